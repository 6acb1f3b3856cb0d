"""This module runs a replicated service under test: its network, its clients' operations, its budgets, and ambushes.

The student designs the messages, so no ambush looks into one. It counts messages, proposals or commits, and strikes
at a number that the seed draws.
"""

import reprlib
from collections import Counter, deque
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any

from capstan.course.labs.process.client import SolutionError
from capstan.course.labs.process.values import encode
from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.raft.member import member_names
from capstan.course.labs.trials.service_hosts import Client, Group, Host, Server
from store.duties import DUTIES

RULES = {
    "right-results": ("Without faults, each operation gets the result that the text states", "the lab's text"),
    "own-answer": ("A client answers each operation once, with a result of that operation", "Raft thesis 6.3"),
    "applied-once": ("An operation takes effect once, however often its request arrives", "Raft thesis 6.3"),
    "appends-kept": ("A get shows every append that was answered before the get began", "Herlihy and Wing 1990"),
    "answers-resume": ("A client that reaches a quorum gets its answer within 30 s", "Raft thesis 6.1, 6.2"),
    "quick-answers": ("Without faults, operations are answered within the stated time", "the lab's text"),
    "message-budget": ("Clients and servers keep to the budgets of messages and log entries", "the lab's text"),
    "byte-budget": ("Messages and log entries keep to the budget of bytes", "the lab's text"),
}
PATIENCE = 30.0
"""An answer that must come has so many seconds, so that no row of split votes decides a grade."""
WINDOW = 3.0
"""The rate of messages is judged over so many seconds."""
ECHO = 8
"""So many messages may follow from one that the trial repeats, or from an old entry that a new leader applies."""
MAX_STEPS = 150_000
"""One trial may have so many calls and messages. That leaves room for a solution that uses all of its budgets."""
CLIENTS = 3


@dataclass(frozen=True, slots=True)
class Budget:
    """A budget is the most that an operation without faults may cost on average."""

    messages: int
    entries: int
    bytes: int
    seconds: float


@dataclass(frozen=True, slots=True)
class Letter:
    src: str
    dst: str
    message: Any


def brief(value: Any) -> str:
    shortener = reprlib.Repr()
    shortener.maxstring = 70
    return shortener.repr(value)


class Operations:
    """A subclass enters the operations of one service into the history, whatever hosts they run on."""

    def __init__(self, sim: Simulation) -> None:
        self.sim = sim

    def record_call(self, client: str, operation: list[Any]) -> int:
        """Enters the operation into the history, and returns its number there."""
        raise NotImplementedError

    def record_answer(self, number: int, operation: list[Any], result: Any) -> None:
        raise NotImplementedError

    def fits(self, operation: list[Any], result: Any) -> bool:
        """Returns whether the result has the type that the operation calls for."""
        raise NotImplementedError

    def judge_answer(self, client: str, operation: list[Any], result: Any) -> None:
        """Judges the form of an answer. The `operation` is empty if the client has none."""
        if operation and self.fits(operation, result):
            self.sim.judged.add("own-answer")
            return
        what = f"to {brief(operation)}" if operation else "while it had no operation"
        text = f"{client} gave the answer {brief(result)} {what}"
        self.sim.insist(False, "own-answer", text, f"{client} got an answer that is not that of its operation")


class Service:
    """A service has its hosts, and judges the rules that hold for every service. A subclass defines the operations.

    `used` counts messages, entries and bytes. `intercept` takes a letter off the network by returning True.
    `past_cuts` lets clients reach all servers, whatever separates the servers. In any WINDOW, the hosts may send
    `window_messages`, and `operation_messages` more for each operation that begins."""

    module: str
    window_messages: int
    operation_messages: int
    operations: Operations
    group_type = Group

    def __init__(self, sim: Simulation, groups: Sequence[str] = ("",)) -> None:
        self.sim, sim.max_steps = sim, MAX_STEPS
        if sim.trace:
            sim.trace.unpacks = True
        self.used: Counter[str] = Counter()
        self.letters: list[Letter] = []
        self.intercept: Callable[[Letter], object] | None = None
        self.past_cuts = False
        self.waits: list[float] = []
        self.narrated: set[Client] = set()
        """The next answer of each of these clients becomes a step of the search."""
        self._ambush: tuple[str, int, Callable[[Host], object]] | None = None
        self._window: deque[tuple[float, int]] = deque()
        self._excess = self._left = self._shift = 0
        self._appended: dict[str, dict[str, float]] = {}
        self.servers_of = {group: [f"{group}-{name}".lstrip("-") for name in member_names(sim)] for group in groups}
        self.groups = {name: self.group_type(self, name) for name in groups}
        self.servers = [server for group in self.groups.values() for server in group.servers.values()]
        self.hosts: dict[str, Host] = {server.name: server for server in self.servers}
        self.clients: list[Client] = []
        for server in self.servers:
            server.boot()
        for _ in range(CLIENTS):
            self.add_client()
        self.await_leaders()
        sim.judged.update(DUTIES)

    def add_client(self) -> None:
        client = Client(self, f"client-{len(self.hosts) - len(self.servers)}")
        self.hosts[client.name] = client
        self.clients.append(client)
        client.boot()

    def await_leaders(self) -> list[Server]:
        return [group.leading_server() for group in self.groups.values()]

    def heal(self) -> None:
        """Ends all faults. A new client takes the place of one that has crashed."""
        self.sim.heal()
        self.intercept, self._ambush, self.past_cuts = None, None, False
        for server in self.servers:
            server.restart()
        self.clients = [client for client in self.clients if client.up]
        while len(self.clients) < CLIENTS:
            self.add_client()

    # ── what a subclass defines ──────────────────────────────────────────────────────────────────────────────

    def draw_operation(self) -> list[Any]:
        raise NotImplementedError

    def note_answer(self, client: Client) -> None:
        """Judges and notes what the client's result shows by itself."""
        raise NotImplementedError

    def booted(self, host: Host) -> None:
        """Is called after each start of a client or server."""

    # ── operations ───────────────────────────────────────────────────────────────────────────────────────────

    def ask(self, client: Client, operation: list[Any]) -> None:
        client.operation, client.since = operation, self.sim.now
        client.number = self.operations.record_call(client.name, operation)
        self._charge(-self.operation_messages)
        client.take(client.shell.ask(operation, client.now))

    def answered(self, client: Client, result: Any) -> None:
        operation = client.operation
        if client in self.narrated:
            self.narrated.remove(client)
            self.sim.scenes.append(f"{client.name} gets {brief(result)} for {brief(operation)}")
        self.operations.judge_answer(client.name, operation, result)
        client.result = result
        self.operations.record_answer(client.number, operation, result)
        self.note_answer(client)
        self.waits.append(self.sim.now - client.since)
        client.operation = []

    def await_answers(self, clients: Iterable[Client], rule: str = "answers-resume") -> None:
        waiting = list(clients)
        self.sim.run(PATIENCE, lambda: not any(client.operation for client in waiting))
        for client in waiting:
            text = f"{client.name} still waits for the answer to {brief(client.operation)}"
            self.sim.insist(not client.operation, rule, text, f"no answer in {PATIENCE:g} s")

    def call(self, client: Client, operation: list[Any], rule: str = "answers-resume") -> Any:
        self.ask(client, operation)
        self.await_answers([client], rule)
        return client.result

    def expect(self, operation: list[Any], expected: Any) -> None:
        """Calls the first client, which must return the expected result."""
        client = self.clients[0]
        result = self.call(client, operation, "right-results")
        text = f"{client.name} answered {brief(operation)} with {brief(result)}, not {brief(expected)}"
        self.sim.insist(result == expected, "right-results", text, "a wrong result, although nothing failed")

    def expect_within(self, budget: Budget, what: str, cases: Sequence[tuple[list[Any], Any]]) -> dict[str, float]:
        """Plays operations with their expected results, and returns and judges their average cost."""
        sim, before, since = self.sim, self.used.copy(), self.sim.now
        for operation, expected in cases:
            self.expect(operation, expected)
        cost = {unit: (self.used[unit] - before[unit]) / len(cases) for unit in ("messages", "entries", "bytes")}
        cost["seconds"] = (sim.now - since) / len(cases)
        rules = ("message-budget", "message-budget", "byte-budget", "quick-answers")
        for (unit, amount), rule in zip(cost.items(), rules, strict=True):
            most = getattr(budget, unit)
            text = f"{self.clients[0].name} and the servers took {round(amount, 2):g} {unit} for {what} on average"
            sim.require(amount <= most, rule, f"{text}; the budget is {most:g}", "operations are slow or costly")
        return cost

    def keep_busy(self, operations: int, pause: float) -> None:
        """Lets idle clients begin so many operations in all, with up to `pause` seconds between two beginnings."""
        self._left = operations
        self._shift += 1
        self._work(self._shift, pause)

    def settle(self) -> None:
        """Ends all faults and the clients' work, and waits for the answers that are due."""
        self._left = 0
        self.heal()
        self.await_answers(self.clients)

    def _work(self, shift: int, pause: float) -> None:
        if shift == self._shift and self._left:
            if idle := [client for client in self.clients if client.up and not client.operation]:
                self._left -= 1
                self.ask(self.sim.rng.choice(idle), self.draw_operation())
            self.sim.later(self.sim.rng.choice((0.002, pause / 4, pause)), self._work, shift, pause)

    # ── keys that are only appended to ───────────────────────────────────────────────────────────────────────

    def note_append(self, key: str, element: str) -> None:
        self._appended.setdefault(key, {})[element] = self.sim.now

    def judge_elements(self, client: Client, key: str, elements: Sequence[str]) -> None:
        """Judges what a get has returned for a key to which every element is appended by one operation."""
        counts, read = Counter(elements), f"{client.name} read {key!r}"
        twice = next((element for element, count in counts.items() if count > 1), None)
        text = f"{read} and found {twice!r} more than once, although one operation appended it"
        self.sim.require(twice is None, "applied-once", text, "an append took effect twice")
        due = ((element, time) for element, time in self._appended.get(key, {}).items() if time <= client.since)
        lost, time = next((each for each in due if each[0] not in counts), (None, 0.0))
        text = f"{read} from {client.since:.3f} s on and missed {lost!r}, whose append was answered at {time:.3f} s"
        self.sim.require(lost is None, "appends-kept", text, "an answered append is missing")

    # ── the network and its budget ───────────────────────────────────────────────────────────────────────────

    def send(self, src: str, dst: str, message: Any) -> None:
        if dst not in self.hosts:
            raise SolutionError(f"answers nonsense: a message to {brief(dst)}, which is no host ({src})")
        letter = Letter(src, dst, message)
        self.letters.append(letter)
        self.used.update(messages=1, bytes=len(encode(message)))
        self._charge(1)
        if self._excess > self.window_messages:
            budget = f"{self.window_messages} messages and {self.operation_messages} for each new operation"
            text = f"{src} and the other hosts sent more in {WINDOW:g} s than the budget of {budget}"
            self.sim.insist(False, "message-budget", text, "the service floods the network")
        self._transmit(letter, lost=bool(self.intercept and self.intercept(letter)))
        self._count("message", self.hosts[src])
        self._count("client message" if isinstance(self.hosts[src], Client) else "server message", self.hosts[src])

    def repeat(self, letters: Iterable[Letter], seconds: float) -> None:
        """Delivers copies of earlier messages, at moments within the next seconds."""
        for letter in letters:
            self.sim.later(self.sim.rng.uniform(0, seconds), self._repeat, letter)

    def _repeat(self, letter: Letter) -> None:
        self._charge(-ECHO)
        self._transmit(letter, lost=False)

    def _transmit(self, letter: Letter, *, lost: bool) -> None:
        sim, cuts, src, dst = self.sim, self.sim.cuts, self.hosts[letter.src], self.hosts[letter.dst]
        kind = "request" if isinstance(src, Client) else "answer" if isinstance(dst, Client) else "between-servers"
        if lost:
            sim.cuts = [[dst.name]]
        elif self.past_cuts and kind != "between-servers":
            sim.cuts = []
        sim.send(src.name, dst.name, f"{self.module}.{kind}", letter.message, partial(dst.receive, src.name))
        sim.cuts = cuts

    def _charge(self, messages: int) -> None:
        window, now = self._window, self.sim.now
        window.append((now, messages))
        self._excess += messages
        while window[0][0] < now - WINDOW:
            self._excess -= window.popleft()[1]

    # ── ambushes ─────────────────────────────────────────────────────────────────────────────────────────────

    def proposed(self, server: Server, command: bytes) -> None:
        self.used.update(entries=1, bytes=len(command))
        self._count("proposal", server)

    def committed(self, server: Server, inherited: int) -> None:
        self._charge(-ECHO * inherited)
        self._count("commit", server)

    def ambush(self, event: str, number: int, strike: Callable[[Host], object]) -> None:
        """Calls `strike` with the host at which the event happens for that number of times from now on."""
        self._ambush = event, number, strike

    def _count(self, event: str, host: Host) -> None:
        if self._ambush and self._ambush[0] == event:
            _, number, strike = self._ambush
            self._ambush = (event, number - 1, strike) if number > 1 else None
            if number == 1:
                strike(host)

    def lose_answers(self) -> None:
        deaf = [client.name for client in self.sim.rng.sample(self.clients, 2)]
        self.sim.scene(f"all messages to {' and '.join(deaf)} are lost", "loss")
        self.intercept = lambda letter: letter.dst in deaf

    def spoil_network(self) -> None:
        self.sim.scene("the network loses, repeats and delays messages", "loss")
        self.sim.loss, self.sim.duplicates, self.sim.late = 0.15, 0.2, 0.2

    def repeat_old_messages(self) -> None:
        self.sim.scene("copies of old messages arrive")
        self.repeat(self.sim.rng.sample(self.letters, min(len(self.letters), 30)), 1)

    def crash_server(self, most: int) -> None:
        """Sets an ambush that crashes a server, or cuts the power of its whole group, within `most` events."""
        event, whole = self.sim.rng.choice(("proposal", "commit", "server message")), self.sim.rng.random() < 0.4

        def strike(host: Host) -> None:
            assert isinstance(host, Server)
            others = f", and so do all other servers{' of its group' * bool(host.group.name)}" * whole
            moment = "a message" if event == "server message" else f"a {event}"
            self.sim.scene(f"{host.name} loses power right after {moment}{others}", "poweroff", 0)
            for server in host.group.servers.values() if whole else [host]:
                server.crash()
                self.sim.later(self.sim.rng.uniform(0.1, 1 if whole else 3), server.restart)

        self.ambush(event, self.sim.rng.randint(1, most), strike)

    def depose_leader(self, most: int) -> None:
        """Sets an ambush that cuts a leader off from the servers, but not from the clients, within `most` events."""
        event = self.sim.rng.choice(("proposal", "commit"))

        def strike(host: Host) -> None:
            self.sim.scene(f"{host.name} is cut off from the other servers right after a {event}", "partition")
            self.sim.cuts, self.past_cuts = [[host.name]], True

        self.ambush(event, self.sim.rng.randint(1, most), strike)

    def crash_client(self, most: int) -> None:
        """Sets an ambush that crashes a client for good within `most` messages of clients."""

        def strike(host: Host) -> None:
            self.sim.scene(f"{host.name} crashes right after a message, and never returns", "kill", 0)
            host.crash()

        self.ambush("client message", self.sim.rng.randint(1, most), strike)
