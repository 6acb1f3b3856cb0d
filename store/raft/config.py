"""The configuration of a raft member: name, timing in seconds, limits; validated once."""

from dataclasses import dataclass

from cluster.base.errors import UsageError


@dataclass(frozen=True, slots=True)
class Config:
    """`members`: the first voters, until the log or a snapshot holds a configuration. Empty for a member that joins an
    existing cluster."""

    id: str
    members: tuple[str, ...]
    heartbeat_seconds: float = 0.1
    election_seconds: float = 1.0
    """The least election timeout; each is drawn from [1, 2) times this (3.4, 9.3), or up to `election_max_seconds`."""
    patience: float = 5.0
    """The election timeout grows up to this many times where delays are observed (adaptive_timeout.py); 1: never."""
    max_append_bytes: int = 1 << 20
    """Largest payload of one Append; a single larger entry is sent alone."""
    max_inflight: int = 64
    """Appends under way to one follower before the leader waits for an answer."""
    max_inflight_bytes: int = 16 << 20
    """Payload under way to one follower before the leader waits for an answer."""
    snapshot_chunk_bytes: int = 1 << 20
    snapshot_window: int = 4
    """Chunks under way to one follower."""
    retain_entries: int = 1000
    """Entries kept in memory below a compaction, for followers that lag a little."""
    retain_bytes: int = 1 << 62
    """But at most so many bytes of them."""
    commit_delay_seconds: float = 0.0
    """How long a leader waits for the next Append to carry a new commit index before it sends the index alone. Under
    load there is always a next one, which saves two messages a write; followers apply the last write so much later."""
    check_quorum: bool = True
    """A leader steps down when no majority has answered for `election_seconds` (6.2), and voters ignore campaigns while
    they have a leader (4.2.3)."""
    pre_vote: bool = True
    """A member first asks whether it could win, and gets no such promise from a voter that has a leader (9.6)."""
    lease_clock_error: float = 0.05
    """While one member's clock advances by t, no other's advances by more than t * (1 + this): lease reads (6.4.1) are
    safe only as long as that holds. 0: no leases."""
    wait_for_own_vote: bool = False
    """Whether the only voter leads only once its vote is durable. If it leads at once, its log is safe too, but after a
    crash it may lead in the same term again."""
    paper: bool = False
    """Whether the messages are those of the paper's figures. A follower gets one entry at a time, and learns the commit
    index only with an entry or a heartbeat. All get their heartbeats together. A refused candidate stays one."""
    commit_own_term: bool = True
    """Whether a leader commits by counting only entries of its own term (3.6.2). False is unsafe, and a member then
    lets a leader overwrite entries that it took for committed."""
    election_max_seconds: float = 0.0
    """The longest election timeout, which may equal the least (0: twice the least). With it, each heartbeat draws a new
    timeout, so that all timeouts are independent samples of exactly this range."""

    @property
    def leases(self) -> bool:
        """Without check-quorum voters promise nothing to a leader, so there is no lease."""
        return self.check_quorum and self.lease_clock_error > 0

    def __post_init__(self) -> None:
        checks = (
            (bool(self.id), "id", "a name"),
            (len(set(self.members)) == len(self.members), "members", "each name once"),
            (self.heartbeat_seconds > 0, "heartbeat_seconds", "more than 0"),
            (
                self.election_seconds >= 2 * self.heartbeat_seconds,
                "election_seconds",
                f"at least two heartbeats of {self.heartbeat_seconds} s",
            ),
            (self.patience >= 1, "patience", "1 (the election timeout stays as it is) or more"),
            (
                not self.election_max_seconds or round(self.election_max_seconds - self.election_seconds, 9) >= 0,
                "election_max_seconds",
                f"at least the least timeout of {self.election_seconds} s",
            ),
            (not self.election_max_seconds or self.patience == 1, "patience", "1 beside election_max_seconds"),
            (self.max_append_bytes > 0, "max_append_bytes", "more than 0"),
            (self.max_inflight > 0, "max_inflight", "more than 0"),
            (self.max_inflight_bytes > 0, "max_inflight_bytes", "more than 0"),
            (self.snapshot_chunk_bytes > 0, "snapshot_chunk_bytes", "more than 0"),
            (self.snapshot_window > 0, "snapshot_window", "more than 0"),
            (self.retain_entries >= 0, "retain_entries", "0 or more"),
            (self.retain_bytes >= 0, "retain_bytes", "0 or more"),
            (
                0 <= self.commit_delay_seconds <= self.heartbeat_seconds,
                "commit_delay_seconds",
                "from 0 to a heartbeat",
            ),
            (0 <= self.lease_clock_error < 1, "lease_clock_error", "from 0 (no leases) to less than 1"),
        )
        for holds, name, right in checks:
            if not holds:
                raise UsageError(f"{name}={getattr(self, name)!r} is not possible", place="raft", remedy=right)
