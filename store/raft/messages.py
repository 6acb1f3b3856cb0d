"""The messages between raft members and the state that they store, named after Ongaro's thesis.

Every message has `src`, `dst` (member names, which are bus addresses) and `term`; every reply also `src_id`, the id of
the disk that answers (store/raft/__init__.py has the reason). store/codec.py turns them into bytes.
"""

from dataclasses import dataclass

NORMAL = 0
"""`Entry.kind` of a command; one with empty data is the no-op with which every leader begins its term (3.6.2)."""
CONFIGURATION = 1
"""`Entry.kind` of a new `Configuration`, encoded by confchange.encode."""


@dataclass(frozen=True, slots=True)
class Entry:
    """`index` counts from 1; `data` is opaque to raft."""

    term: int
    index: int
    data: bytes
    kind: int = NORMAL


@dataclass(frozen=True, slots=True)
class HardState:
    """What must survive a crash besides the log. `commit` only saves work at a restart and need not be synced; it is
    never beyond what was durable before it was written. `id`: of this disk, drawn when it was empty; 0: not yet."""

    term: int = 0
    vote: str = ""
    commit: int = 0
    id: int = 0


@dataclass(frozen=True, slots=True)
class Configuration:
    """The membership. `outgoing` has members only in joint consensus (4.3): then it takes a majority of each set.

    `ids`: the disk id of each of `members`, in that order; 0 for learners, which decide nothing. Empty while the
    cluster is being founded and no id is known yet.
    """

    voters: tuple[str, ...]
    learners: tuple[str, ...] = ()
    outgoing: tuple[str, ...] = ()
    ids: tuple[int, ...] = ()

    @property
    def members(self) -> tuple[str, ...]:
        """All that get the log, each once, in a fixed order."""
        return tuple(dict.fromkeys(self.voters + self.outgoing + self.learners))

    @property
    def founding(self) -> bool:
        return not self.ids

    def votes(self, member: str) -> bool:
        return member in self.voters or member in self.outgoing

    def disk_id_of(self, member: str) -> int:
        """Of the disk that may vote under that name; 0: none, or not known yet."""
        return dict(zip(self.members, self.ids, strict=False)).get(member, 0)

    def votes_with_disk(self, member: str, id: int) -> bool:
        """Does the member with that disk vote here?"""
        return self.votes(member) and (self.founding or self.disk_id_of(member) == id)


@dataclass(frozen=True, slots=True)
class SnapshotMeta:
    """A snapshot holds the effect of every entry up to `index`, where `configuration` was in force."""

    index: int = 0
    term: int = 0
    configuration: Configuration = Configuration(())


@dataclass(frozen=True, slots=True)
class PreVote:
    """Would the member vote for `src` in `term`, one above its own? This changes no term (9.6)."""

    src: str
    dst: str
    term: int
    last_index: int
    last_term: int


@dataclass(frozen=True, slots=True)
class PreVoteReply:
    """`term`: that of the request if granted, else the voter's own."""

    src: str
    dst: str
    term: int
    granted: bool
    src_id: int = 0


@dataclass(frozen=True, slots=True)
class Vote:
    """RequestVote (3.4). `transfer`: the leader has started this election itself, so voters do not ignore it."""

    src: str
    dst: str
    term: int
    last_index: int
    last_term: int
    transfer: bool = False


@dataclass(frozen=True, slots=True)
class VoteReply:
    src: str
    dst: str
    term: int
    granted: bool
    src_id: int = 0


# Append and AppendReply are most of all messages. So they are not frozen, and have an `__init__` that can be compiled.


@dataclass(slots=True, init=False)
class Append:
    """AppendEntries (3.5); without `entries` it is a heartbeat. `round`: of the leader's read rounds (6.4)."""

    src: str
    dst: str
    term: int
    prev_index: int
    prev_term: int
    entries: tuple[Entry, ...]
    commit: int
    round: int = 0

    def __init__(
        self,
        src: str,
        dst: str,
        term: int,
        prev_index: int,
        prev_term: int,
        entries: tuple[Entry, ...],
        commit: int,
        round: int = 0,
    ) -> None:
        self.src, self.dst, self.term = src, dst, term
        self.prev_index, self.prev_term = prev_index, prev_term
        self.entries, self.commit, self.round = entries, commit, round


@dataclass(slots=True, init=False)
class AppendReply:
    """`index`: the follower's log agrees with the leader's up to here, and is durable; if `rejected`, the `prev_index`
    that did not match. The hints (3.5): the follower's last entry whose term is not above the leader's `prev_term`."""

    src: str
    dst: str
    term: int
    index: int
    rejected: bool = False
    hint_index: int = 0
    hint_term: int = 0
    round: int = 0
    src_id: int = 0

    def __init__(
        self,
        src: str,
        dst: str,
        term: int,
        index: int,
        rejected: bool = False,
        hint_index: int = 0,
        hint_term: int = 0,
        round: int = 0,
        src_id: int = 0,
    ) -> None:
        self.src, self.dst, self.term = src, dst, term
        self.index, self.rejected, self.round = index, rejected, round
        self.hint_index, self.hint_term, self.src_id = hint_index, hint_term, src_id


@dataclass(slots=True)  # not frozen: the shell fills in `data`
class InstallSnapshot:
    """One chunk (5.1): `size` bytes at `offset`; `done` marks the last one. The leader's shell reads `data` from the
    snapshot's file when it sends the message."""

    src: str
    dst: str
    term: int
    index: int
    snap_term: int
    configuration: Configuration
    offset: int
    size: int
    data: bytes = b""
    done: bool = False

    @property
    def meta(self) -> SnapshotMeta:
        return SnapshotMeta(self.index, self.snap_term, self.configuration)


@dataclass(frozen=True, slots=True)
class SnapshotReply:
    """`index`: of the snapshot. `done`: the follower has all of it, or more; else it has all bytes before `offset` and
    wants the next."""

    src: str
    dst: str
    term: int
    index: int
    offset: int
    done: bool = False
    src_id: int = 0


@dataclass(frozen=True, slots=True)
class TimeoutNow:
    """Leadership transfer (3.10): the receiver campaigns at once."""

    src: str
    dst: str
    term: int


@dataclass(frozen=True, slots=True)
class Refused:
    """The committed configuration at `index` has no place for `dst`: it was removed (`disk_id` 0), or another disk than
    its present one is the member of that name (`disk_id` is that disk's). This holds in every term.

    `lost` not 0: it is the right disk, but it has lost entries up to that index, which it had acknowledged in
    `term`."""

    src: str
    dst: str
    term: int
    index: int
    disk_id: int
    lost: int = 0


Message = (
    PreVote
    | PreVoteReply
    | Vote
    | VoteReply
    | Append
    | AppendReply
    | InstallSnapshot
    | SnapshotReply
    | TimeoutNow
    | Refused
)

MESSAGES: tuple[type[Message], ...] = (
    PreVote,
    PreVoteReply,
    Vote,
    VoteReply,
    Append,
    AppendReply,
    InstallSnapshot,
    SnapshotReply,
    TimeoutNow,
    Refused,
)
"""Every type of message, for tests."""
