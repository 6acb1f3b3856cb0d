"""A member gives the student's core its clock, timer and disk, and judges the duties between them."""

from collections import defaultdict, deque
from collections.abc import Callable, Iterable, Sequence
from functools import partial
from math import inf

from capstan.course.labs.process.client import SolutionError
from capstan.course.labs.shells.raft import Node, RaftShell
from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.raft.duties import CoreDuties
from cluster.labs.raft import Config, Entry, HardState, Ready, Stored
from store.raft.messages import AppendReply, Message, SnapshotMeta, VoteReply

HEARTBEAT, ELECTION, CLOCK_ERROR = 0.3, 1.0, 0.05


def member_names(sim: Simulation) -> tuple[str, ...]:
    return tuple(f"store-{number}" for number in range(sim.parameters.get("members", 4)))


def is_quorum(sim: Simulation, group: Iterable[str]) -> bool:
    return outweighs(member_names(sim), sim.parameters.get("tie_breaker"), group)


def outweighs(names: Sequence[str], double: str | None, group: Iterable[str]) -> bool:
    """Returns whether the group has more than half of the votes of `names`, of which that of `double` counts twice."""
    return 2 * sum(1 + (name == double) for name in set(group)) > len(names) + (double in names)


class Member:
    """`observe` is called after each call of the core. A write takes `sync_seconds`, which may be 0."""

    def __init__(
        self,
        sim: Simulation,
        name: str,
        send: Callable[[Message], None],
        observe: Callable[[Member, Ready], None] = lambda member, ready: None,
    ) -> None:
        self.sim, self.name, self._send, self._observe = sim, name, send, observe
        self.peers = [other for other in member_names(sim) if other != name]
        self.hard = HardState()
        self.log: list[Entry] = []
        """This log and `hard` are what is durable."""
        self.sync_seconds, self.clock_rate = 0.0, 1.0
        self.heartbeat_seconds, self.election_seconds, self.clock_error = HEARTBEAT, ELECTION, CLOCK_ERROR
        self.up = False
        self._clock = 0.0
        self._life = 0

    @property
    def leads(self) -> bool:
        return self.up and self.node.role == "leader"

    @property
    def is_writing(self) -> bool:
        return bool(self._writes)

    def now(self) -> float:
        self._clock = max(self._clock, self.sim.now * self.clock_rate)
        return self._clock

    def _is_quorum(self, group: Iterable[str]) -> bool:
        return is_quorum(self.sim, group)

    def boot(self) -> None:
        sim = self.sim
        self.up, self.node = True, Node("", 0, "", None, inf)
        self.applied: list[Entry] = []
        self.reads: dict[int | None, int | None] = {}
        self._writes: deque[tuple[int, Ready, list[Message]]] = deque()
        self._number, self._timer, self._idle_at, self._led = 0, inf, 0.0, 0
        self._voters: dict[int, set[str]] = defaultdict(lambda: {self.name})
        self._acks: dict[tuple[int, str], int] = defaultdict(int)
        self._duties = CoreDuties(self.hard, SnapshotMeta(), self.log, self._broken, self._is_quorum)
        times = self.heartbeat_seconds, self.election_seconds
        config = Config(self.name, member_names(sim), *times, lease_clock_error=self.clock_error)
        self.take(self._start(sim.parameters.get("module", "raft"), config))

    def _start(self, module: str, config: Config) -> Node:
        self.shell = self.sim.start(self.name, RaftShell)
        return self.shell.boot(module, config, Stored(self.hard, self.log), self.sim.rng.getrandbits(32), self.now())

    def crash(self) -> None:
        """Writes under way are lost."""
        self.up = False
        self._life += 1
        self.sim.note(self.name, "crash")

    def receive(self, message: Message) -> None:
        if not self.up:
            return
        if type(message) is VoteReply and message.granted:
            self._voters[message.term].add(message.src)
        elif type(message) is AppendReply and not message.rejected:
            self._acks[message.term, message.src] = max(self._acks[message.term, message.src], message.index)
        self._duties.received(message)
        self.take(self.shell.step(message, self.now()))

    def take(self, node: Node) -> None:
        """Carries out what a call of the core has returned."""
        before, self.node, ready = self.node, node, node.ready or Ready()
        self._refuse_nonsense(ready)
        self._number += 1
        self._duties.ready(self._number, ready, node.term if self.leads else 0)
        if (node.role, node.term, node.leader) != (before.role, before.term, before.leader):
            self._on_role_change(before)
        for message in ready.immediate:
            self._send(message)
        if ready._writes:  # noqa: SLF001
            self._writes.append((self._number, ready, []))
            self._idle_at = max(self._idle_at, self.sim.now) + self.sync_seconds
            self.sim.later(self._idle_at - self.sim.now, self._synced, self._life)
        for message in ready.messages:
            (self._writes[-1][2].append if self._writes else self._send)(message)
        if ready.committed:
            self._on_commit(ready.committed)
        for context, index in ready.read_states:
            self.reads[context] = index
        self._arm_timer()
        self._observe(self, ready)

    def _broken(self, rule: str, sentence: str) -> None:
        self.sim.require(False, rule, f"{self.name} {sentence}", unsafe=True)

    def _refuse_nonsense(self, ready: Ready) -> None:
        problem = ""
        if self.node.role not in ("follower", "pre-candidate", "candidate", "leader"):
            problem = f"its role is {self.node.role!r}, not 'follower', 'candidate' or 'leader'"
        for message in ready.immediate + ready.messages:
            if message.src != self.name or message.dst not in self.peers:
                problem = f"a message from {message.src!r} to {message.dst!r}; src is its own name, dst another member"
        if ready.entries and any(e.index != n for n, e in enumerate(ready.entries, max(1, ready.entries[0].index))):
            problem = f"Ready.entries has the indexes {[e.index for e in ready.entries]}; they count up, from 1 on"
        if ready.read_states and any(len(state) != 2 for state in ready.read_states):
            problem = "an item of Ready.read_states is not (context, index)"
        if problem:
            raise SolutionError(f"answers nonsense: {problem} ({self.name})")

    def _require_quorum(self, group: Sequence[str], rule: str, sentence: str) -> None:
        self.sim.require(self._is_quorum(group), rule, sentence)

    def _on_role_change(self, before: Node) -> None:
        node = self.node
        self.sim.note(self.name, "role", term=node.term, role=node.role, leader=node.leader)
        if node.term < (earlier := max(before.term, self.hard.term)):
            self._broken("term-never-back", f"went back from term {earlier} to term {node.term}")
        if self.leads:
            self._led = node.term
            voters = sorted(self._voters[node.term])
            text = f"{self.name} leads term {node.term} with the votes of {', '.join(voters)} alone"
            self._require_quorum(voters, "elected-by-quorum", text)

    def _on_commit(self, committed: list[Entry]) -> None:
        self.applied += committed
        entry, term = committed[-1], self.node.term
        last = max(len(self.log), entry.index)
        self.sim.note(self.name, "log", term=term, last=last, commit=entry.index, applied=entry.index)
        # A leader that commits its own removal has stepped down by the end of that call.
        if entry.term == term == self._led:
            holders = [peer for peer in self.peers if self._acks[term, peer] >= entry.index]
            holders += [self.name] * (entry in self.log[entry.index - 1 : entry.index])
            text = f"{self.name} committed entry {entry.index}, known to be durable on {', '.join(holders) or 'none'}"
            self._require_quorum(holders, "committed-by-quorum", text)

    def _synced(self, life: int) -> None:
        if life != self._life:
            return
        number, ready, messages = self._writes.popleft()
        self._store(ready)
        self._duties.durable(number)
        for message in messages:
            self._send(message)
        node = self.shell.advance()
        if node.ready and node.ready.hard == self.hard and not node.ready.entries:
            problem = "ready() returns the stored `hard` again and again; return it only when it has changed"
            if not self._writes:
                raise SolutionError(f"{self.sim.place_of('ready')}: {problem}")
        self.take(node)

    def _store(self, ready: Ready) -> None:
        self.hard = ready.hard or self.hard
        if ready.entries:
            self.log[ready.entries[0].index - 1 :] = ready.entries

    def _arm_timer(self) -> None:
        if self.node.deadline < self._timer:
            self._timer = at = self.node.deadline
            self.sim.later(at / self.clock_rate - self.sim.now, partial(self._on_timer, self._life, at))

    def _on_timer(self, life: int, at: float) -> None:
        if life != self._life or at != self._timer:
            return
        # A little after the deadline, as a real timer: `>` is as right as `>=`.
        self._timer, self._clock = inf, max(self.now(), at + 1e-9)
        if self.node.deadline < self._clock:
            self.take(self.shell.tick(self._clock))
            self.sim.require_later(self.name, self.node.deadline, self._clock)
        self._arm_timer()
