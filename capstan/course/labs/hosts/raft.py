"""A member of the store whose Raft is a student's.

`store/member.py` does the disk, the state machine and the services, and watches the duties of `store/duties.py`.
`StudentNode` gives it the interface of our node, and watches the rules about quorums that only the labs have.
"""

import reprlib
from collections import deque
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import accumulate
from math import inf
from random import Random
from typing import Any, NoReturn

from capstan.course.labs.hosts.seam import Seam, Seams
from capstan.course.labs.shells import raft as shells
from cluster.base.errors import HaltError, StatusError
from cluster.labs import raft as lab
from cluster.world.host import Host
from store import config as store_config
from store import member
from store.raft.config import Config as RaftConfig
from store.raft.messages import Append, AppendReply, Configuration, Entry, HardState, Message, Vote, VoteReply
from store.raft.node import FollowerStatus, Node, NotLeaderError, Ready, Role, RoleChange, Status, Stored
from store.raft.progress import ProgressState
from store.server.state_machine import StateMachine
from store.server.storage import RecoveredState, Storage
from store.server.term_guard import TermGuard

NEVER = 1 << 60
"""The number of entries and bytes after which a snapshot is saved."""
APPEND_ENTRIES = 256
"""An Append is cut to so many entries. More would let a follower catch up faster, but each write repeats them."""
_ROLES = {str(role): role for role in Role}


@dataclass(frozen=True, slots=True)
class Config:
    folders: Mapping[str, str]
    config: store_config.Config
    kept: Mapping[str, str] = field(default_factory=dict)


async def run(host: Host, config: Config) -> None:
    seams = Seams(host, config.folders, config.kept)
    without_snapshots = replace(config.config, snapshot_entries=NEVER, snapshot_bytes=NEVER)
    subclass: Any = partial(StudentMember, seams.by_part["store"])
    await seams.run(member.run(host, without_snapshots, subclass))


class StudentMember(member.Member):
    def __new__(cls, seam: Seam, *args: Any) -> StudentMember:
        return super().__new__(cls)

    def __init__(
        self,
        seam: Seam,
        host: Host,
        config: store_config.Config,
        storage: Storage,
        recovered: RecoveredState,
        machine: StateMachine,
        publish: Callable[[], None],
    ) -> None:
        if recovered.snapshot is not None:
            remedy = "after `down`, `up --replace none` runs our Raft on it"
            raise HaltError(f"the disk of {host.name} has a snapshot, which a lab's Raft cannot read; {remedy}")
        super().__init__(host, config, storage, recovered, machine, publish)
        self._seam = seam
        stored = Stored(recovered.hard, entries=recovered.entries)
        self.node = StudentNode(self._raft_config(), stored, host.rng, host.clock.monotonic())
        self.node.boot(seam, host.clock.monotonic())
        self.term_guard = TermGuard(host.name, self.node, recovered.hard.term, is_blank=recovered.is_blank)

    def _on_broken_duty(self, duty: str, sentence: str) -> None:
        self._seam.broken(duty, sentence)


class StudentNode(Node):
    """Calls the student's core through the labs' shell, and joins the Readys of one turn into one of ours."""

    def __init__(self, config: RaftConfig, stored: Stored, rng: Random, now: float) -> None:
        super().__init__(config, Stored(), rng, now)  # compiled callers need a Node, but none of its methods runs
        self.decisions.clear()  # a student's Raft gives no reasons
        self._config, self._stored, self._seed = config, stored, rng.getrandbits(32)
        self._peers = [name for name in config.members if name != config.id]
        self._log = list(stored.entries)
        self._durable = self._proposed = len(self._log)
        self._commit = self._applied = self._may_commit = self._count = 0
        self._now = now
        self._core = shells.Node("follower", stored.hard.term, "", None, inf)
        self._shown = RoleChange(Role.FOLLOWER, stored.hard.term, "")
        self._work = lab.Ready()
        self._writes: deque[tuple[int, Entry | None]] = deque()
        """The core's writes under way: the number of our Ready, and the last entry."""
        self._promised: dict[int, bytes] = {}
        """The proposals of this term that are not in the log yet, by the index that they must get."""
        self._reads: dict[int, tuple[int, float]] = {}
        """Maps each read under way to the least index that may answer it and the time at which it came."""
        self._matched = (0, 0)
        """The latest leader's term, and how far its Appends have shown this log to be its own."""
        self._replayed_term = -1
        self._knows_leader = True
        self._begin_term()

    def _begin_term(self) -> None:
        self._voters = {self._config.id}
        self._acked = dict.fromkeys(self._peers, 0)
        self._answered = dict.fromkeys(self._peers, -inf)

    def boot(self, seam: Seam, now: float) -> None:
        self._seam, self._shell, parameters = seam, shells.RaftShell(seam.load), seam.code.parameters
        self._tie_breaker = parameters.get("tie_breaker")
        self._knows_disks, self._knows_reads = bool(parameters.get("disks")), bool(parameters.get("reads"))
        stored = lab.Stored(self._stored.hard, tuple(self._log)) if self._knows_disks else lab.Stored()
        core = seam.call(self._shell.boot, parameters.get("module", "raft"), self._config, stored, self._seed, now)
        if not self._knows_disks and self._stored.hard.term:
            core = self._replay(core, now)
        self._take(core)

    def _replay(self, core: shells.Node, now: float) -> shells.Node:
        """Gives a Raft of lab 3, which always starts empty, its stored term and log in one Append.

        That cannot give it its vote, so `step` drops the requests for votes of that term."""
        seam, term = self._seam, self._stored.hard.term
        self._replayed_term, self._knows_leader = term, False
        if core.ready and core.ready.hard:
            seam.call(self._shell.advance)
        append = Append(self._peers[0], self._config.id, term, 0, 0, tuple(self._log), 0)
        core = self._copied(seam.call(self._shell.step, append, now))
        if core.term != term or list(core.ready.entries if core.ready else ()) != self._log:
            seam.broken("log-matching", f"did not take its {len(self._log)} stored entries from an Append at its start")
        if core.ready and (core.ready.hard or core.ready.entries):
            seam.call(self._shell.advance)
        return replace(core, ready=None)

    # ── what the member calls ────────────────────────────────────────────────────────────────────────────────

    @property
    def term(self) -> int:
        return self._core.term

    @property
    def role(self) -> Role:
        return _ROLES[self._core.role]

    @property
    def leader(self) -> str:
        return self._core.leader if self._knows_leader or self.term != self._replayed_term else ""

    def deadline(self) -> float:
        return float(self._core.deadline)

    def tick(self, now: float, *, was_stalled: bool = False) -> None:
        # A little after the deadline, as in the labs: `>` is as right as `>=`.
        now = self._at(max(now, self._core.deadline + 1e-6))
        self._take(self._seam.call(self._shell.tick, now))
        if self._core.deadline <= now:
            self._seam.nonsense(f"after tick({now:.3f}) its deadline is still {self._core.deadline:.3f}")

    def step(self, message: Message, now: float) -> None:
        current = message.term == self.term
        if isinstance(message, Append):
            self._knows_leader |= current
            if self.term_at(message.prev_index) == message.prev_term:
                matched = message.prev_index + len(message.entries)
                self._may_commit = max(self._may_commit, min(message.commit, matched))
                self._matched = max(self._matched, (message.term, matched))
        elif isinstance(message, AppendReply) and current:
            self._answered[message.src] = self._at(now)
            if not message.rejected:
                self._acked[message.src] = max(self._acked[message.src], message.index)
        elif isinstance(message, VoteReply) and current and message.granted:
            self._voters.add(message.src)
        elif isinstance(message, Vote) and message.term <= self._replayed_term:
            return
        self._take(self._seam.call(self._shell.step, message, self._at(now)))

    def propose(self, datas: Sequence[bytes], now: float) -> int:
        self._require_lead()
        first = max(self._proposed, len(self._log)) + 1
        for index, data in enumerate(datas, first):
            self._proposed, self._promised[index] = index, data
            self._take(self._seam.call(self._shell.propose, data, self._at(now)))
        return first

    def read_index(self, context: int, now: float) -> None:
        """Starts a read. A core of a lab without reads is given an empty entry, whose commit confirms the read."""
        self._require_lead()
        if self._knows_reads:
            self._reads[context] = (self._commit, self._at(now))
            self._take(self._seam.call(self._shell.read_index, context, self._at(now)))
        else:
            self._reads[context] = (self.propose([b""], now), now)

    def lease_read(self, now: float) -> int | None:
        index = self._seam.ask(self._shell.lease_read, self._at(now)) if self._knows_reads else None
        if index is not None:
            self._check_read("lease-bounded", index, self._commit, now - self._config.election_seconds)
        return index

    def ready(self) -> Ready | None:
        work, now = self._work, RoleChange(self.role, self.term, self.leader)
        if now == self._shown and work == lab.Ready():
            return None
        changed, self._shown, self._work = None if now == self._shown else now, now, lab.Ready()
        self._count += 1
        reads: Any = work.read_states
        must_sync = work.hard is not None or bool(work.entries)
        parts = (work.hard, work.entries, work.immediate, work.messages, work.committed, reads)
        return Ready(self._count, *parts, must_sync, changed, False, (), None, None)

    def advance(self, ready: Ready) -> None:
        while self._writes and self._writes[0][0] <= ready.number:
            _, last = self._writes.popleft()
            if last is not None and self.term_at(last.index) == last.term:
                self._durable = max(self._durable, last.index)
            core = self._seam.call(self._shell.advance)
            if core.ready and not self._writes and getattr(core.ready, "hard", None) == ready.hard is not None:
                self._seam.nonsense("ready() returns the stored `hard` again; return it only when it has changed")
            self._take(core)

    def applied_to(self, index: int) -> None:
        self._applied = index

    def term_at(self, index: int) -> int:
        return self._log[index - 1].term if 0 < index <= len(self._log) else 0

    def configuration_at(self, index: int) -> Configuration:
        return Configuration(self._config.members)

    def status(self) -> Status:
        followers = tuple(
            FollowerStatus(name, True, ProgressState.REPLICATE, match, match + 1, max(self._answered[name], 0.0), 0)
            for name, match in self._acked.items()
            if self.role is Role.LEADER
        )
        position = (self._commit, self._applied, 1, len(self._log))
        return Status(
            self._config.id, self.role, self.term, self.leader, *position, self.configuration_at(0), followers
        )

    def propose_configuration(self, target: Configuration, now: float) -> int:
        self._refuse("change its members")

    def transfer_leader(self, to: str, now: float) -> None:
        self._refuse("hand over the lead; kill the leader instead")

    def _refuse(self, what: str) -> NoReturn:
        raise StatusError("MethodNotAllowed", f"the store runs {self._seam.code.title}, and cannot {what}")

    def _require_lead(self) -> None:
        if self.role is not Role.LEADER:
            raise NotLeaderError(self.leader)

    def _at(self, now: float) -> float:
        self._now = max(self._now, now)
        return self._now

    # ── what the core wants done ─────────────────────────────────────────────────────────────────────────────

    def _take(self, core: shells.Node) -> None:
        core = self._copied(core)
        ready = core.ready or lab.Ready()
        self._refuse_nonsense(core, ready)
        self._change_role(core)
        if ready.entries:
            self._store(ready.entries)
        if ready.hard or ready.entries:
            self._writes.append((self._count + 1, ready.entries[-1] if ready.entries else None))
        for message in ready.immediate + ready.messages:
            if isinstance(message, AppendReply) and not message.rejected and message.term == core.term:
                self._check_acknowledgement(message)
        work = self._work
        work.hard = ready.hard or work.hard
        # In lab 3 a write is durable at once, so a leader may count its own copy: its Appends wait for the disk.
        (work.immediate if self._knows_disks else work.messages).extend(ready.immediate)
        work.messages += ready.messages
        if ready.committed:
            self._check_commit(ready.committed)
            self._commit = ready.committed[-1].index
            work.committed += ready.committed
        self._answer_reads(ready.read_states)

    def _copied(self, core: shells.Node) -> shells.Node:
        """Returns a copy that the core cannot change any more. Stops the host for a value of another type."""
        try:
            ready = None
            if (theirs := core.ready) is not None:
                hard = theirs.hard and HardState(_whole(theirs.hard.term), _text(theirs.hard.vote))
                immediate, messages = (list(map(self._message, each)) for each in (theirs.immediate, theirs.messages))
                reads = [(_whole(context), index and _whole(index)) for context, index in theirs.read_states]
                ready = lab.Ready(hard, _entries(theirs.entries), immediate, messages, _entries(theirs.committed))
                ready.read_states += reads
            return shells.Node(_text(core.role), _whole(core.term), _text(core.leader), ready, core.deadline + 0.0)
        except (AttributeError, TypeError, ValueError) as error:
            self._seam.nonsense(f"in its Ready, role, term, leader or deadline: {error}")

    def _message(self, m: Any) -> Message:
        """Returns a copy of the message, and of a long Append only the beginning, which is an Append too.

        A lab's Raft may send all that a follower lacks with each write, and for a dead one that grows without end."""
        head = (_text(m.src), _text(m.dst), _whole(m.term))
        if isinstance(m, Vote):
            return Vote(*head, _whole(m.last_index), _whole(m.last_term))
        if isinstance(m, VoteReply):
            return VoteReply(*head, bool(m.granted))
        if isinstance(m, AppendReply):
            hints = _whole(m.hint_index), _whole(m.hint_term)
            return AppendReply(*head, _whole(m.index), bool(m.rejected), *hints, _whole(m.round))
        if not isinstance(m, Append):
            raise TypeError(f"a {type(m).__name__} is none of the lab's four messages")
        silent = self._answered.get(m.dst, -inf) < self._now - self._config.election_seconds
        entries = _entries(m.entries[: 1 if silent else APPEND_ENTRIES])
        fitting = sum(size <= self._config.max_append_bytes for size in accumulate(len(e.data) for e in entries))
        previous = _whole(m.prev_index), _whole(m.prev_term)
        return Append(*head, *previous, tuple(entries[: max(1, fitting)]), _whole(m.commit), _whole(m.round))

    def _refuse_nonsense(self, core: shells.Node, ready: lab.Ready) -> None:
        nonsense = self._seam.nonsense
        if core.role not in _ROLES:
            nonsense(f"its role is {core.role!r}, not 'follower', 'candidate' or 'leader'")
        for message in ready.immediate + ready.messages:
            if message.src != self._config.id or message.dst not in self._peers:
                nonsense(f"a message from {message.src!r} to {message.dst!r}; src is its own name, dst another member")
        if ready.entries and any(e.index != n for n, e in enumerate(ready.entries, max(1, ready.entries[0].index))):
            nonsense(f"Ready.entries has the indexes {[e.index for e in ready.entries]}; they count up, from 1 on")

    def _change_role(self, core: shells.Node) -> None:
        before, self._core = self._core, core
        if core.term < before.term:
            self._seam.broken("term-never-back", f"went back from term {before.term} to term {core.term}")
        if (core.role, core.term) == (before.role, before.term):
            return
        if before.role == "leader":
            self._may_commit = max(self._may_commit, self._on_a_quorum())
            self._work.read_states += [(context, None) for context in self._reads]
            self._reads, self._promised, self._proposed = {}, {}, 0
        if core.term != before.term:
            self._begin_term()
            self._proposed = 0
        if core.role == "leader" and not self._is_quorum(self._voters):
            text = f"leads term {core.term} with the votes of {', '.join(sorted(self._voters))} alone"
            self._seam.broken("elected-by-quorum", text)

    def _store(self, entries: list[Entry]) -> None:
        first, work = entries[0].index, self._work
        if first > len(self._log) + 1:
            self._seam.broken("log-matching", f"wrote entry {first} to a log that ends at {len(self._log)}")
        for entry in entries:
            if self._promised.pop(entry.index, entry.data) != entry.data:
                self._seam.broken("writes-answered", f"has something else than the proposed write at {entry.index}")
        kept = next((e.index - 1 for e in entries if self.term_at(e.index) != e.term), entries[-1].index)
        if kept < min(len(self._log), self._commit):
            self._seam.broken("cut-only-conflicts", f"replaced entry {kept + 1}, which was committed")
        self._durable = min(self._durable, kept)
        self._log[first - 1 :] = entries
        work.entries = [entry for entry in work.entries if entry.index < first] + entries

    def _is_quorum(self, names: Iterable[str]) -> bool:
        def votes(group: Iterable[str]) -> int:
            return sum(1 + (name == self._tie_breaker) for name in group)

        return 2 * votes(names) > votes(self._config.members)

    def _holders(self, index: int) -> list[str]:
        copies = {self._config.id: self._durable, **self._acked}
        return [name for name, last in copies.items() if last >= index]

    def _on_a_quorum(self) -> int:
        return max((n for n in (self._durable, *self._acked.values()) if self._is_quorum(self._holders(n))), default=0)

    def _check_acknowledgement(self, reply: AppendReply) -> None:
        """A committed entry, and one of the leader's own term, are the leader's without an Append that shows it."""
        shown = self._matched[1] if self._matched[0] == reply.term else 0
        if reply.index > max(shown, self._may_commit) and self.term_at(reply.index) != reply.term:
            text = f"acknowledged entry {reply.index} to {reply.dst}, whose Appends have matched only up to {shown}"
            self._seam.broken("ack-what-matches", text)

    def _check_commit(self, committed: list[Entry]) -> None:
        for entry in committed:
            if self._log[entry.index - 1 : entry.index] != [entry]:
                self._seam.broken("apply-in-order", f"applied an entry {entry.index} that is not in its log")
        index = committed[-1].index
        if index <= self._may_commit:
            return
        if self.role is not Role.LEADER:
            text = f"committed entry {index}, but Appends have shown only {self._may_commit} as committed and matching"
            self._seam.broken("commit-what-matches", text)
        if not self._is_quorum(holders := self._holders(index)):
            text = f"committed entry {index}, known to be durable on {', '.join(holders) or 'none'}"
            self._seam.broken("committed-by-quorum", text)

    def _answer_reads(self, states: Sequence[Sequence[Any]]) -> None:
        if not self._knows_reads:
            states = [(context, index) for context, (index, _) in self._reads.items() if index <= self._commit]
        for context, index in states:
            if (asked := self._reads.pop(context, None)) is not None:
                if index is not None and self._knows_reads:
                    self._check_read("read-confirmed", index, *asked)
                self._work.read_states.append((context, index))

    def _check_read(self, rule: str, index: int, least: int, since: float) -> None:
        """Stops the host unless a quorum has answered since that time, and the index is new enough."""
        if self.term_at(self._commit) != self.term:
            self._seam.broken(rule, f"allowed a read before it had committed an entry of its term {self.term}")
        if index < least:
            self._seam.broken(rule, f"allowed a read at entry {index}, although it had committed entry {least}")
        recent = [self._config.id, *(name for name, time in self._answered.items() if time >= since)]
        if not self._is_quorum(recent):
            text = f"allowed a read, but in the last {self._now - since:.3f} s it knew only of {', '.join(recent)}"
            self._seam.broken(rule, f"{text} that they follow it")


def _whole(value: object) -> int:
    if type(value) is not int or abs(value) >= NEVER:
        raise TypeError(f"{reprlib.repr(value)} is no term or index")
    return value


def _text(value: object) -> str:
    if not isinstance(value, str):
        raise TypeError(f"{reprlib.repr(value)} is not a text")
    return "".join(value)  # a member of an enum becomes its value


def _entries(values: Iterable[Any]) -> list[Entry]:
    entries = list(values)
    for each in entries:
        if not isinstance(each, Entry) or [type(each.term), type(each.index), type(each.data)] != [int, int, bytes]:
            raise TypeError(f"{reprlib.repr(each)} is not an Entry(term, index, bytes)")
    return entries
