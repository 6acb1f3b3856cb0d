"""These cases hold back a message of a write, a snapshot or a change of members while the cluster goes on.

The members' duties judge each step, and in the end all voters must apply one more write. The rows at the end
of this file play one member among scripted peers, which is cheap enough for long times and for many combinations.
"""

from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from functools import partial
from itertools import product

from capstan.course.labs.search.holding import FAST_DISK, MOST_MESSAGES, NEW_LEADER, STALLED, Held, Row, Trap, describe
from capstan.course.labs.simulation import Parcel, Simulation
from capstan.course.labs.trials.raft import member_sweeps, restart_sweeps, snapshot_sweeps
from capstan.course.labs.trials.raft.changing_member import HOSTS
from capstan.course.labs.trials.raft.member import HEARTBEAT, Member
from capstan.course.labs.trials.raft.member_cases import MemberCase
from capstan.course.labs.trials.raft.member_runs import RUNNING, ChangingCluster
from capstan.course.labs.trials.raft.snapshot_cases import SnapshotCase
from capstan.course.labs.trials.raft.snapshot_member import SnapshotMember
from capstan.course.labs.trials.raft.snapshot_runs import CompactingCluster
from store.raft.messages import Append, AppendReply

OPERATION_SECONDS, ELECTION_SECONDS = 2.0, 8.0
"""These are the longest waits before a case goes on. No check depends on them."""
COMPACT_EVERY = 3


class HeldSnapshots:
    """In each case a follower catches up by a snapshot, or the leader gets a write."""

    KINDS: Mapping[int, Sequence[str]] = dict.fromkeys(range(STALLED + 1), ("snapshot", "write"))

    def __init__(self, sim: Simulation, kind: str, way: int) -> None:
        self.sim, self.kind, self.way = sim, kind, way
        self.cluster = self._new_cluster()
        for member in self.cluster.members.values():
            assert isinstance(member, SnapshotMember)
            if sim.seed == 0:
                member.sync_seconds, member.compact_every = FAST_DISK, COMPACT_EVERY
        self.trap, self._late = Trap(sim, self._identify), Held(sim)

    def _new_cluster(self) -> CompactingCluster:
        return CompactingCluster(self.sim)

    def play(self, k: int) -> bool:
        sim, cluster = self.sim, self.cluster
        leader = cluster.await_leader()
        self._write(1)
        self.begin(leader, k)
        sprung = self.trap.sprung
        if sprung and self.way == NEW_LEADER:
            text = f"{describe(sprung, k)}, and so are those to and from {leader.name}, until another member leads"
            sim.scene(text, "partition")
            sim.run(ELECTION_SECONDS, lambda: cluster.leader() not in (None, leader))
        elif sprung:
            sim.scene(describe(sprung, k) + (", and so is all that follows it" if self.way == STALLED else ""), "loss")
        if sprung:
            self.meanwhile()
            sim.scene("the messages that were held back arrive")
        self.trap.clear()
        self._late.deliver()
        self.finish()
        return sprung is not None

    def begin(self, leader: Member, k: int) -> None:
        """Sets the trap and begins the operation, and waits until the trap springs or the operation is over."""
        sim = self.sim
        if self.kind == "write":
            sim.scene(f"{leader.name} gets a write")
            self._set_trap(leader, k)
            self.cluster.write(leader)
        else:
            behind = sim.rng.choice([member for member in self.cluster.voters_of(leader) if member is not leader])
            behind.crash()
            self._write(2 * COMPACT_EVERY)
            sim.run(0.06)  # A compaction may take that long.
            sim.scene(f"{behind.name} restarts behind the snapshot of {leader.name}")
            self._set_trap(leader, k)
            behind.boot()
            sim.run(2 * OPERATION_SECONDS, lambda: self.trap.sprung or len(behind.applied) >= len(leader.applied))
        sim.run(HEARTBEAT / 3, lambda: self.trap.sprung)

    def meanwhile(self) -> None:
        self.sim.scene("further writes are made, and the members compact their logs")
        for _ in range(2):
            self._write(COMPACT_EVERY)
            self.sim.run(HEARTBEAT)

    def finish(self) -> None:
        self.cluster.finish()

    def _write(self, count: int) -> None:
        if leader := self.cluster.leader():
            values = [self.cluster.write(leader) for _ in range(count)]
            self.sim.run(HEARTBEAT, partial(self.cluster.answered.get, values[-1]))

    def _set_trap(self, leader: Member, k: int) -> None:
        self.trap.set(k, partial(self._sort, leader.name))

    def _identify(self, parcel: Parcel) -> Hashable:
        """Returns None for a heartbeat, and one value for all that repeat an Append or a reply."""
        message, link = parcel.message, (parcel.src, parcel.dst, parcel.kind)
        if type(message) is Append:
            return (link, message.term, message.prev_index + len(message.entries)) if message.entries else None
        if type(message) is AppendReply:
            return link, message.term, message.index, message.rejected
        return link, parcel.time

    def _sort(self, leader: str, parcel: Parcel) -> Held | None:
        sprung = self.trap.sprung
        assert sprung is not None
        cut_off = self.way == NEW_LEADER and leader in (parcel.src, parcel.dst)
        follows = self.way == STALLED and (parcel.src, parcel.dst) == (sprung.src, sprung.dst)
        return self._late if parcel is sprung or cut_off or follows else None


class HeldChanges(HeldSnapshots):
    """Each case begins with four voters, and asks for another change while a message is held."""

    KINDS = dict.fromkeys(range(STALLED + 1), ("add", "remove", "resign"))
    """A new member gets a snapshot first. `resign` removes the leader."""
    cluster: ChangingCluster

    def _new_cluster(self) -> ChangingCluster:
        return ChangingCluster(self.sim)

    def begin(self, leader: Member, k: int) -> None:
        sim, cluster = self.sim, self.cluster
        self._voters = [member.name for member in cluster.voters_of(leader)]
        self._followers = sim.rng.sample([name for name in self._voters if name != leader.name], len(self._voters) - 1)
        wanted = self._followers
        if self.kind == "add":
            self._write(COMPACT_EVERY)
            wanted = [*self._voters, next(name for name in HOSTS[:RUNNING] if name not in self._voters)]
        elif self.kind == "remove":
            wanted = [leader.name, *self._followers[1:]]
        self._set_trap(leader, k)
        cluster.want(wanted)
        sim.run(2 * OPERATION_SECONDS, lambda: self.trap.sprung or cluster.has_changed())
        sim.run(HEARTBEAT / 3, lambda: self.trap.sprung)

    def meanwhile(self) -> None:
        self._write(1)
        self.cluster.want([name for name in self._voters if name != self._followers[-1]])
        self.sim.run(OPERATION_SECONDS, self.cluster.has_changed)
        self._write(COMPACT_EVERY)

    def finish(self) -> None:
        self.cluster.want(self._voters)
        self.cluster.await_change()
        super().finish()


def _counted(word: str, way: int, topic: str, play: Callable[[Simulation, int], bool]) -> Row:
    return Row(word, way, topic, lambda sim: partial(play, sim))


def _listed(word: str, way: int, topic: str, scenes: Sequence[Callable[[Simulation], None]]) -> Row:
    def play(sim: Simulation, number: int) -> bool:
        if not 1 <= number <= len(scenes):
            return False
        scenes[number - 1](sim)
        return True

    return _counted(word, way, topic, play)


def _restart_rows(kind: type[SnapshotCase]) -> Iterator[Row]:
    scenes = list(restart_sweeps.restarts(kind))
    for way, first in enumerate(range(0, len(scenes), MOST_MESSAGES)):
        yield _listed("restart", way, _RESTART, scenes[first : first + MOST_MESSAGES])


_RESTART = "a follower loses power, and each kind of message is the first after its restart"
_AGAIN = "a leader is deposed at each message in turn, and is elected again"
_LONG = "messages are lost, or a member is stuck, for 30 s or more"
SNAPSHOT_ROWS = [
    _counted("again", 0, _AGAIN, partial(snapshot_sweeps.second_lead, by_snapshot=False)),
    _counted("again", 1, _AGAIN, partial(snapshot_sweeps.second_lead, by_snapshot=True)),
    _listed("outage", 0, _LONG, snapshot_sweeps.OUTAGES),
    _listed("resend", 0, "snapshots are lost while the leader gets other events", snapshot_sweeps.RESENDINGS),
]
CHANGE_ROWS = [
    *(
        _listed("undone", way, "an uncommitted change is replaced, and the log goes on", scenes)
        for way, scenes in enumerate(member_sweeps.REPLACED)
    ),
    _listed("removed", 0, "a removed member answers in a later term, and is added again", member_sweeps.REMOVED),
    _listed("down", 0, "voters are removed while some are down", member_sweeps.SHRINKS),
    *(
        _counted("change", way, _AGAIN, partial(member_sweeps.second_change, adds=adds, by_snapshot=by_snapshot))
        for way, (adds, by_snapshot) in enumerate(product((False, True), repeat=2))
    ),
    _listed("wait", 0, _LONG, member_sweeps.LONG_WAITS),
]
SNAPSHOT_RESTARTS = list(_restart_rows(SnapshotCase))
CHANGE_RESTARTS = list(_restart_rows(MemberCase))
