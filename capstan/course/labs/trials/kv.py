"""These trials run a key-value store on the student's Raft, whose clients and servers are the student's too."""

from collections.abc import Callable, Iterator, Sequence
from functools import partial
from itertools import count, islice
from types import NoneType
from typing import Any

from capstan.checkers.linearizability.check import check_history
from capstan.checkers.linearizability.text_model import TextRegister
from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials import service
from capstan.course.labs.trials.raft.member import is_quorum
from capstan.course.labs.trials.service import Budget, Operations, Service, brief
from capstan.course.labs.trials.service_hosts import Client
from capstan.history.record import Kind

RULES = {
    **service.RULES,
    "one-order": ("One order of all operations explains every result, and agrees with real time", "Raft thesis 6.3"),
    "minority-silent": ("Servers without a quorum answer no operation, not even a get", "Raft thesis 6.4"),
    "small-sessions": ("A server's memory does not grow with the number of operations", "Raft thesis 6.3"),
}
BUDGET = Budget(messages=8, entries=3, bytes=800, seconds=0.2)
LIST, REGISTER = "x", "y"
"""The workload uses these keys. The first is only appended to, so a get shows all that has happened to it."""
LONG_SEEDS = 12
"""Each of the two long trials, of memory and of long faults, is played in one of so many seeds."""
ABSENCE, OUTAGE = 65.0, 100.0
"""The long faults last so many seconds. A pause between retries that doubles without a limit misses the end of one."""
MEMORY_GROWTH = 240
MEMORY_ROUNDS = (15, 8)
"""Memory is measured after so many rounds of eight operations, and again after so many more."""
_KINDS: dict[str, tuple[Kind, type]] = {
    "get": ("read", str),
    "put": ("write", NoneType),
    "append": ("append", NoneType),
    "cas": ("cas", bool),
}


class StoreOperations(Operations):
    def __init__(self, sim: Simulation) -> None:
        super().__init__(sim)
        self.separator: str = sim.parameters.get("separator", ",")

    def record_call(self, client: str, operation: list[Any]) -> int:
        name, key, *values = operation
        value: Any = None
        if name == "append":
            value = self.separator + values[0]
        elif name == "put":
            value = values[0]
        elif name == "cas":
            value = values
        return self.sim.history.invoke(client, _KINDS[name][0], key, value, self.sim.now)

    def record_answer(self, number: int, operation: list[Any], result: Any) -> None:
        self.sim.history.ok(number, self.sim.now, result)

    def fits(self, operation: list[Any], result: Any) -> bool:
        return type(result) is _KINDS[operation[0]][1]

    def judge_order(self, key: str) -> None:
        operations = [operation for operation in self.sim.history.history() if operation.key == key]
        result = check_history(operations, TextRegister(operations))
        if result.outcome != "unknown":
            stuck = result.keys[0].stuck
            text = f"{stuck.client} got a result that no order explains: {result.message}" if stuck else ""
            self.sim.require(not stuck, "one-order", text, f"the {stuck.sentence()}" if stuck else "")


class Store(Service):
    """A store is a service with the operations get, put, append and cas."""

    module, window_messages, operation_messages = "kv", 900, 20
    operations: StoreOperations

    def __init__(self, sim: Simulation) -> None:
        self.operations = StoreOperations(sim)
        self.separator = self.operations.separator
        self._values = map(str, count(1))
        self.latest = ""
        """This is the value of REGISTER, as far as the last answer shows it."""
        super().__init__(sim)
        self.group = self.groups[""]

    def next_value(self) -> str:
        return next(self._values)

    def draw_operation(self) -> list[Any]:
        value = self.next_value()
        on_list = [["append", LIST, value], ["append", LIST, value], ["get", LIST]]
        swap = ["cas", REGISTER, self.latest, value]
        on_register = [["put", REGISTER, value], ["append", REGISTER, value], ["get", REGISTER], swap, swap]
        return self.sim.rng.choice([*on_list, *on_register])

    def note_answer(self, client: Client) -> None:
        (name, key, *values), result = client.operation, client.result
        if key == LIST and name == "append":
            self.note_append(key, values[0])
        elif key == LIST:
            self.judge_elements(client, key, result.split(self.separator)[1:])
        elif key == REGISTER and result is not False:
            before = self.latest + self.separator if name == "append" else ""
            self.latest = result if name == "get" else before + values[-1]

    def lone_client(self) -> None:
        """Judges the meaning of each operation, and its cost when the store holds a large value."""
        sim, joint = self.sim, self.separator
        sim.scene("nothing fails, and one client works alone")
        odd = " a|b,c;d:e\n\"'é"
        self.expect(["put", "large", sim.rng.randbytes(2000).hex()], None)
        cases: list[tuple[list[Any], Any]] = [
            (["get", odd], ""),
            (["append", odd, odd], None),
            (["append", odd, odd], None),
            (["cas", odd, odd, "no"], False),
            (["get", odd], 2 * (joint + odd)),
            (["put", odd, ""], None),
            (["cas", odd, "", "yes"], True),
            (["cas", "", "", "new"], True),
            (["append", "", ""], None),
            (["get", ""], "new" + joint),
            (["get", odd], "yes"),
        ]
        cost = self.expect_within(BUDGET, "an operation", cases)
        sim.figures["operation-ms"] = round(cost["seconds"] * 1000, 1)

    def copies(self) -> None:
        """Lets copies of a client's writes arrive at once, after another client's write, and after its next one."""
        sim, first = self.sim, len(self.letters)
        slow, other = sim.rng.sample(self.clients, 2)
        for name, key in (("append", LIST), ("put", REGISTER), ("cas", REGISTER)):
            sim.scene(f"every message arrives twice, but those to {slow.name} are lost", "loss")
            sim.duplicates, self.intercept = 1, lambda letter: letter.dst == slow.name
            self.ask(slow, [name, key, *[self.latest] * (name == "cas"), self.next_value()])
            sim.run(0.3)
            sim.duplicates = 0
            self.call(other, ["get", key])
            if key == REGISTER:
                self.call(other, ["put", key, self.next_value()])
            sim.scene("the fault ends")
            self.settle()
            if name == "put":
                self.call(other, ["get", key])
        sim.scene(f"copies of the old messages of {slow.name} arrive")
        old = [letter for letter in self.letters[first:] if letter.src == slow.name]
        self.repeat(old[:4] + old[4:][-8:], 0.1)
        sim.run(0.3)
        for key in (LIST, REGISTER):
            self.call(other, ["get", key])

    def minority(self) -> None:
        """Leaves two clients with a leader that has lost its quorum, while the third writes on the other side."""
        sim = self.sim
        self.settle()
        leader = self.group.leading_server()
        side = [leader.name, sim.rng.choice(leader.member.peers)]
        if not is_quorum(sim, set(self.group.servers) - set(side)):
            side.pop()
        early, late, other = sim.rng.sample(self.clients, 3)
        sim.scene(f"a partition cuts off {', '.join(side)}, {early.name} and {late.name}", "partition")
        sim.cuts = [[*side, early.name, late.name]]
        asked = {early: self.draw_operation(), late: ["get", LIST]}
        self.ask(early, asked[early])
        self.call(other, ["append", LIST, self.next_value()])
        self.ask(late, asked[late])
        sim.run(1.2)
        for client, operation in asked.items():
            text = f"{client.name} answered {brief(operation)}, although it reached only {' and '.join(side)}"
            sim.require(client.operation, "minority-silent", text, "an answer that the majority does not know of")

    def similar_texts(self) -> None:
        """Judges that keys and values are kept exactly, however long or similar they are."""
        self.sim.scene("nothing fails, and one client works alone")
        texts = {"k": " 007\n", "K": "None", " k": self.sim.rng.randbytes(2000).hex()}
        for key, value in texts.items():
            self.expect(["put", key, value], None)
        self.expect(["cas", "K", "none", ""], False)
        for key, value in texts.items():
            self.expect(["get", key], value)

    def absence(self) -> None:
        """Keeps a client from its answer for long."""
        sim, away = self.sim, self.clients[0]
        self.call(away, ["get", LIST])  # It finds the leader now, since it could not do so without answers.
        sim.scene(f"{away.name} gets no answer and is cut off for {ABSENCE:g} s", "loss")
        self.intercept = lambda letter: letter.dst == away.name
        self.ask(away, ["append", LIST, self.next_value()])
        sim.run(0.3)
        sim.cuts, end = [[away.name]], sim.now + ABSENCE
        sim.run(max(end - sim.now, 0))
        self.call(self.clients[-1], ["get", LIST])
        sim.scene(f"{away.name} reaches the servers again after {ABSENCE:g} s")
        self.settle()
        self.call(away, ["get", LIST])

    def outage(self) -> None:
        self.sim.scene(f"all servers lose power for {OUTAGE:g} s", "poweroff")
        for server in self.servers:
            server.crash()
        self.ask(self.clients[0], ["append", LIST, self.next_value()])
        self.sim.run(OUTAGE)
        self.sim.scene(f"the servers return after {OUTAGE:g} s without power")
        self.settle()

    def separate_servers(self) -> None:
        self.sim.scene("all servers restart and do not reach each other, but the clients reach them", "partition")
        self.sim.cuts, self.past_cuts = [[server.name] for server in self.servers], True
        for server in self.servers:
            server.crash()
            server.restart()

    def faults(self, rounds: int) -> None:
        """Plays so many different faults while the clients work."""
        sim = self.sim
        scenes: list[tuple[Callable[[], None], float]] = [
            (self.lose_answers, 1.5),
            (self.spoil_network, 2),
            (self.repeat_old_messages, 1),
            (self.separate_servers, 2),
            (partial(self.crash_server, 5), 3),
            (partial(self.crash_server, 5), 3),
            (partial(self.depose_leader, 5), 3.5),
            (partial(self.crash_client, 6), 0.5),
        ]
        for begin, seconds in sim.rng.sample(scenes, rounds):
            begin()
            self.keep_busy(9, seconds / 4)
            sim.run(seconds)
            sim.scene("the fault ends")
            self.settle()
            self.call(sim.rng.choice(self.clients), ["get", REGISTER])

    def finish(self) -> None:
        """Ends all faults, reads what is left, and judges the whole history."""
        sim = self.sim
        sim.scene("all faults end")
        self.settle()
        for client, key in zip(self.clients, (LIST, REGISTER), strict=False):
            self.call(client, ["get", key])
        for key in (LIST, REGISTER):
            self.operations.judge_order(key)


def kv_run(sim: Simulation) -> None:
    store = Store(sim)
    store.lone_client()
    store.copies()
    store.minority()
    store.faults(3)
    store.finish()
    sim.figures |= {
        "longest-wait": round(max(store.waits), 2),
        "extra-entries": float(store.used["entries"] - len(store.waits)),
    }


def memory_round(values: Iterator[str]) -> Iterator[list[list[str]]]:
    """Yields an operation of each kind for two clients at a time."""
    for name, arguments in (("put", 1), ("append", 1), ("cas", 2), ("get", 0)):
        yield [[name, key, *islice(values, arguments)] for key in "ab"]


def judge_growth(sim: Simulation, servers: Sequence[str], early: Sequence[int], late: Sequence[int]) -> None:
    for server, before, after in zip(servers, early, late, strict=True):
        text = f"{server} held {before} bytes after 120 operations, and {after} after 64 more"
        sim.require(after - before < MEMORY_GROWTH, "small-sessions", text, "the servers will run out of memory")


def kv_memory(sim: Simulation) -> None:
    if sim.seed % LONG_SEEDS:
        return
    store, values, sizes = Store(sim), map(str, count(1000)), []
    sim.scene("nothing fails, and two clients work on the same two keys for long")
    for rounds in MEMORY_ROUNDS:
        for _ in range(rounds):
            for operations in memory_round(values):
                for client, operation in zip(store.clients, operations, strict=False):
                    store.ask(client, operation)
                store.await_answers(store.clients, "right-results")
        sim.run(1)
        sizes.append([server.shell.memory() for server in store.servers])
    judge_growth(sim, [server.name for server in store.servers], *sizes)


def kv_long_faults(sim: Simulation) -> None:
    if sim.seed % LONG_SEEDS != LONG_SEEDS // 2:
        return
    store = Store(sim)
    store.similar_texts()
    store.absence()
    sim.reset_steps()
    store.outage()
    store.finish()


TRIALS = {
    "kv-run": kv_run,
    "kv-long-faults": kv_long_faults,
    "kv-memory": kv_memory,
}
