"""What one raft member knows, and its step back to follower. election.py, leader.py and follower.py act on it."""

from collections import deque
from dataclasses import dataclass
from enum import StrEnum
from math import inf
from random import Random
from typing import Final

from cluster.journal.decisions.values import Decision, Earlier, Started, Trigger
from store.raft.adaptive_timeout import AdaptiveTimeout
from store.raft.confchange import Configurations
from store.raft.config import Config
from store.raft.log import Log
from store.raft.messages import Configuration, HardState, Message, Refused, SnapshotMeta
from store.raft.progress import Progress
from store.raft.read_index import ReadIndexQueue, ReadState


class Role(StrEnum):
    FOLLOWER = "follower"
    PRE_CANDIDATE = "pre-candidate"
    CANDIDATE = "candidate"
    LEADER = "leader"


FOLLOWER: Final = Role.FOLLOWER
LEADER: Final = Role.LEADER
"""For the hot paths: the look-up of an enum's member costs three function calls."""


@dataclass(slots=True)
class Incoming:
    """A snapshot that arrives in chunks. `src`: the sender of the file; "": receiving began before a restart. `offset`:
    the shell has all bytes before it. `installing`: it has all of them, and makes them durable."""

    meta: SnapshotMeta
    src: str
    offset: int = 0
    installing: bool = False


@dataclass(frozen=True, slots=True)
class Outgoing:
    """A snapshot file of `size` bytes that a leader sends to followers that need one."""

    meta: SnapshotMeta
    size: int


@dataclass(slots=True)
class Transfer:
    """A leadership transfer under way (3.10), given up at `until`."""

    to: str
    until: float
    sent: bool = False


class _Reasons:
    """What decisions.py remembers."""

    def __init__(self) -> None:
        self.decisions: deque[Decision] = deque(maxlen=256)
        """Those that the shell has not taken yet. A shell need not take any, hence the limit."""
        self.cause: Trigger = Started()
        """Why this member has no leader."""
        self.campaign_at = 0.0
        self.failure: dict[str, list[str]] = {}
        """How its last campaign failed."""
        self.answers: dict[str, tuple[int, bool, str]] = {}
        """Its last answer to each candidate."""
        self.commit_cause: Earlier | None = None
        """Set while the next commit is worth a note."""
        self.awaited_index = 0
        self.awaited_since = 0.0
        self.is_stalled = False


class State:
    """Plain attributes; `now` is the time of the call that is being handled, in seconds."""

    def __init__(self, config: Config, log: Log, configurations: Configurations, rng: Random, now: float) -> None:
        self.config = config
        self.id = config.id
        self.disk_id = 0
        """Of our own disk."""
        self.log = log
        self.configurations = configurations
        self.rng = rng
        self.now = now
        self.term = 0
        self.vote = ""
        self.durable = HardState()
        """Term, vote and disk id that would survive a crash now."""
        self.pending_hard_states: deque[tuple[int, HardState]] = deque()
        """Those that the shell is writing, by the number of the write."""
        self.role = FOLLOWER
        self.leader = ""
        self.last_contact = -inf
        """When a leader of any term last sent something: for an election timeout after that we vote for no other."""
        self.election_timeout = AdaptiveTimeout(config)
        self._stored_last = log.last
        self._was_replaying = False
        """Whether entries from before this member's start were still to be applied at the last contact."""
        self.election_at = inf
        self.spread = 0.0
        """The election timeout as a multiple of the least one, as drawn last; 0: to be drawn again."""
        self.leases = config.leases
        self.votes: dict[str, bool] = {}
        self.voter_ids: dict[str, int] = {}
        """Disk ids of the voters in the founding election."""
        self.refused_at = 0
        """Index of the newest committed configuration that has no place for us, according to a leader."""
        self.refused: Refused | None = None
        """That message, until the shell has it."""
        self.followers: dict[str, Progress] = {}
        self.reads = ReadIndexQueue()
        self.transfer: Transfer | None = None
        self.grace_used = False
        """A silence was ignored once, because we were stalled ourselves (Node.tick: `was_stalled`)."""
        self.dirty = False
        """Something has happened since a leader last looked for what to send."""
        self.commit_notice_at = inf
        """When a leader sends the commit index by itself, if no Append has carried it by then; inf: all have it."""
        self.quorum_check_at = inf
        """When a leader checks its quorum at the latest."""
        self.lease_given_up = False
        """This leader has sent a TimeoutNow; whenever it arrives, voters elect another in spite of their promises."""
        self.outbox: list[Message] = []
        """To be sent when all that is to be stored is durable."""
        self.immediate: list[Message] = []
        """To be sent at once if term and vote are durable: these messages promise no entries that are not."""
        self.read_states: list[ReadState] = []
        self.incoming: Incoming | None = None
        self.chunks: list[tuple[SnapshotMeta, int, bytes]] = []
        """(snapshot, offset, bytes) that arrived, for the shell to store."""
        self.install: SnapshotMeta | None = None
        """It is complete, and the next Ready says so."""
        self.installing = 0
        """The number of the Ready that said so; 0: none."""
        self.outgoing: Outgoing | None = None
        self.snapshot_wanted = False
        """A follower needs a snapshot, and the next Ready requests one from the shell."""
        self.snapshot_asked = False
        """One was requested since the last heartbeat."""
        self.reasons = _Reasons()
        self._voter_in: Configuration | None = None
        self._is_voter = False

    @property
    def configuration(self) -> Configuration:
        return self.configurations.current

    @property
    def is_voter(self) -> bool:
        """Do we vote, with this disk, in the configuration in force? Needed every turn, so the answer is kept."""
        configuration = self.configurations.current
        if configuration is not self._voter_in:
            self._voter_in = configuration
            self._is_voter = configuration.votes_with_disk(self.id, self.disk_id)
        return self._is_voter

    @property
    def promotable(self) -> bool:
        """May we campaign? As a voter, or while our removal is not known to be committed: until then perhaps no other
        member can win, if only the removed ones have the entry that removes them (4.2.2)."""
        if self.refused_at and self.refused_at >= self.configurations.index:
            return False
        if self.is_voter:
            return True
        return any(known.votes_with_disk(self.id, self.disk_id) for known in self.configurations.since(self.log.commit))

    @property
    def in_lease(self) -> bool:
        """May a leader count on our vote? Then we ignore campaigns (4.2.3, 6.4.1). A higher term that we have seen
        since changes nothing: the promise was for a time."""
        return self.config.check_quorum and self.has_live_leader

    @property
    def has_live_leader(self) -> bool:
        """Do we lead, or has a leader sent something within the least election timeout?"""
        return self.role is LEADER or self.now < self.last_contact + self.election_timeout.least

    def peers(self) -> list[str]:
        """The other voters, of both sets."""
        configuration = self.configuration
        return [name for name in configuration.members if name != self.id and configuration.votes(name)]

    def grant_grace(self, was_stalled: bool) -> bool:
        """Ignore this silence, because we were stalled ourselves? Only once in a row, or a machine that is always late
        would never elect."""
        self.grace_used = was_stalled and not self.grace_used
        return self.grace_used

    def reset_election_timer(self) -> None:
        """Draw a new election timeout (3.4). While a cluster is being founded there is no leader to wait for, so it is
        short, and a little longer after each campaign that failed. It is then always drawn from a wide range, because
        the founders need every vote."""
        config = self.config
        if config.election_max_seconds and not self.configuration.founding:
            self.election_at = self.now + self.rng.uniform(config.election_seconds, config.election_max_seconds)
            return
        least, self.spread = self.election_timeout.least, 1 + self.rng.random()
        if self.configuration.founding:
            least = min(least, config.heartbeat_seconds * (1 + self.term))
        self.election_at = self.now + least * self.spread
        if config.election_max_seconds or least * self.spread < config.election_seconds:
            self.spread = 0.0

    def observe_leader(self, leader: str) -> None:
        """A valid message of this term's leader arrived. The same election timeout starts again; a new one is drawn for
        every campaign, and with `election_max_seconds` here too."""
        if self.role is not FOLLOWER or self.leader != leader:
            self.become_follower(self.term, leader)
        self.grace_used = False
        now, timeout = self.now, self.election_timeout
        if self.term != timeout.term:
            timeout.start_term(self.term, self.last_contact)
        elif now - self.last_contact > timeout.notable and not self._was_replaying:
            timeout.observe_silence(now - self.last_contact, now)
        # A member that has restarted applies its whole log when it learns the commit index, and reads no message
        # meanwhile. Taken for a delay, that would double the time of the next failover.
        self._was_replaying = self.log.applied < min(self._stored_last, self.log.last)
        if now >= timeout.review_at:
            timeout.decay(now)
        self.last_contact = now
        if self.spread:
            self.election_at = now + timeout.least * self.spread
        else:
            self.reset_election_timer()  # the last one is not to be kept

    def observe_deposed_leader(self, term: int) -> None:
        """A message of an earlier term's leader arrived: it was only late when it was replaced."""
        timeout = self.election_timeout
        last = self.last_contact if term == timeout.term else timeout.last_contact_in(term)
        timeout.observe_silence(self.now - last, self.now)

    def become_follower(self, term: int, leader: str) -> None:
        """A term never goes back, and a new one brings a new vote (3.3)."""
        led = self.role is LEADER
        if term != self.term:
            self.term = term
            self.vote = ""
        self.role = FOLLOWER
        self.leader = leader
        self.votes = {}
        if led:
            self.followers = {}
            self.read_states.extend(self.reads.reject_all())
            self.transfer = None
            self.outgoing = None
            self.snapshot_wanted = self.snapshot_asked = False
            # Only a leader has no timer. Others keep theirs: a candidate that cannot win must not delay one that can.
            self.reset_election_timer()
