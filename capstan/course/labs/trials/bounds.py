"""Exceeds the bounds that a service has chosen: of its clients, of their operations, retries and IDs, and of time.

The counts rise until something is forgotten. The last one is measured, since it lies beyond the largest number in the
solution's code.
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from math import ceil, inf, prod
from typing import Any

from capstan.course.labs.process.client import OutOfCpuError, SolutionError
from capstan.course.labs.shells.constants import ConstantsShell
from capstan.course.labs.shells.crowd import CrowdShell
from capstan.course.labs.simulation import Simulation, StopTrial
from capstan.course.labs.trials.raft.member import member_names
from capstan.course.labs.trials.service import PATIENCE, brief

COUNTS = (20, 150, 1100)
LARGEST_BOUND = 10_000
"""A greater number in a solution is not taken for a bound, since exceeding it would take too long."""
MOST_CALLS = 500_000
"""No further client or operation begins after so many calls, so that a talkative design keeps its CPU time."""
BATCH = 50
"""The operations in one call of the shell, which must not look like an endless loop."""
RETRIES, MOST_RETRIES = 500, 100_000
"""The retries in one call of the shell, and those of a client whose pauses never stop growing."""
DAY = 86_400.0
ID_BITS, ID_SAMPLES = 40, 1000
MANY_SEEDS = 40


@dataclass(frozen=True, slots=True)
class Dialect:
    """How to speak to a service. An operation appends to each of `keys`. `owners` are two configurations, or none."""

    module: str
    keys: tuple[str, ...]
    owners: tuple[list[str], ...] = ()
    snapshots: bool = False


def counts(sim: Simulation, module: str) -> list[int]:
    """Returns rising counts, of which the last exceeds every number in the module and its helpers."""
    files = {file: text for file, text in sim.solution.files.items() if file.endswith(".py")}
    if module != "raft":
        files.pop("raft.py", None)
    shell = sim.start("constants", ConstantsShell, boots=False)
    largest = max(shell.largest(files, LARGEST_BOUND), shell.largest_global(module, LARGEST_BOUND))
    beyond = largest + largest // 10
    return [*COUNTS, beyond] if beyond > COUNTS[-1] else list(COUNTS)


class Crowd:
    """A service without faults, whose clients append the numbers from 1 on."""

    def __init__(self, sim: Simulation, dialect: Dialect) -> None:
        self.sim, self.dialect = sim, dialect
        self._appended = self._joined = 0
        self._stranded: list[tuple[str, list[Any], Any]] = []
        """The name, the operation and the right result of each client that is cut off."""
        groups = {"": list(member_names(sim))}
        if dialect.owners:
            groups = {group: [f"{group}-{name}" for name in member_names(sim)] for group in "abc"}
        self.shell = sim.start("crowd", CrowdShell)
        self.shell.boot(dict(sim.solution.files), sim.solution.lab.imports, dialect.module, groups, PATIENCE)
        if dialect.owners:
            self.shell.configure(dialect.owners[0])
        self.shell.elect(1)

    def next_append(self) -> list[Any]:
        self._appended += 1
        steps = [["append", key, f"<{self._appended}>"] for key in self.dialect.keys]
        return steps if self.dialect.owners else steps[0]

    def next_name(self) -> str:
        self._joined += 1
        return f"client-{self._joined}"

    def join(self, seed: int | None = None) -> str:
        name = self.next_name()
        self.shell.join(name, self.sim.rng.getrandbits(64) if seed is None else seed)
        return name

    def insist_answered(self, answered: object, name: str, what: str) -> None:
        text = f"{name} still waits for the answer to {what}"
        self.sim.insist(answered, "answers-resume", text, f"no answer in {PATIENCE:g} s")

    def visit(self, clients: int, operation: Callable[[], list[Any]]) -> list[str]:
        """Lets so many new clients do one operation each, and returns their names."""
        visitors: list[str] = []
        while len(visitors) < clients and self.shell.calls() < MOST_CALLS:
            names = [self.next_name() for _ in range(min(BATCH, clients - len(visitors)))]
            seeds = [self.sim.rng.getrandbits(64) for _ in names]
            done = self.shell.visit(names, seeds, [operation() for _ in names])
            if done < len(names):
                self.insist_answered(False, names[done], "its first operation")
            visitors += names
        return visitors

    def work(self, name: str, operations: int) -> None:
        for first in range(0, operations, BATCH):
            if self.shell.calls() >= MOST_CALLS:
                return
            batch = [self.next_append() for _ in range(min(BATCH, operations - first))]
            done = len(self.shell.work(name, batch))
            self.insist_answered(done == len(batch), name, f"its operation number {first + done + 1}")

    def strand(self) -> None:
        """Cuts off two clients before their answers: one appends, and one has a result that the servers must keep."""
        self._stranded = [self._strand(None), self._strand(self._telling_operation())]

    def strand_one(self) -> str:
        """Cuts off a client that appends before its answer, and returns its name."""
        self._stranded = [self._strand(None)]
        return self._stranded[0][0]

    def _strand(self, case: tuple[list[Any], Any] | None) -> tuple[str, list[Any], Any]:
        name = self.join()
        self.work(name, 1)  # It finds the leader now, since it could not do so without answers.
        nothing = [None] * len(self.dialect.keys) if self.dialect.owners else None
        operation, result = case or (self.next_append(), nothing)
        self.sim.scene(f"{name} begins {brief(operation)}, gets no answer, and is cut off")
        self.shell.strand(name, operation)
        return name, operation, result

    def _telling_operation(self) -> tuple[list[Any], Any]:
        """Returns an operation and its result, which is another one the second time."""
        if not self.dialect.owners:
            return ["cas", "y", "", "taken"], True
        keys = [key.replace("k", "y") for key in self.dialect.keys]
        steps = [*(["append", key, "once"] for key in keys), *(["get", key] for key in keys)]
        return steps, [None] * len(keys) + ["once"] * len(keys)

    def finish(self, after: str) -> None:
        """Lets the sessions travel, if they can, and then judges that the stranded clients are still known."""
        if self.dialect.snapshots:
            self.sim.scene("all servers restart from their snapshots")
            self.shell.restart_from_snapshots()
            self.shell.elect(2)
        if self.dialect.owners:
            self.sim.scene("the shards move to other groups")
            self.shell.configure(self.dialect.owners[1])
            self.shell.wait(5)
        self.sim.scene("the two clients reach the servers again, and copies of old requests arrive")
        self.rescue(after)

    def rescue(self, after: str) -> None:
        """Ends the fault of the stranded clients, and judges their answers and the keys."""
        results = []
        for name, operation, _ in self._stranded:
            answers = self.shell.rescue(name)
            self.insist_answered(answers, name, f"{brief(operation)} after {after}")
            results.append(answers[0])
        self.shell.repeat_requests()
        self._judge_keys(after)
        for (name, operation, expected), result in zip(self._stranded, results, strict=True):
            text = f"{name} answered {brief(operation)} with {brief(result)} after {after}, not {brief(expected)}"
            self.sim.insist(result == expected, "own-answer", text, f"{name} got a wrong result")

    def read(self, key: str) -> list[Any]:
        return [["get", key]] if self.dialect.owners else ["get", key]

    def tally(self, key: str) -> tuple[str, list[int]]:
        """Returns the name of a new client, and how often it finds each number in the key, from 1 on."""
        name = self.join()
        results = self.shell.work(name, [self.read(key)])
        self.insist_answered(results, name, brief(self.read(key)))
        found = Counter(part.partition(">")[0] for part in str(results[0]).split("<"))
        return name, [found[str(number)] for number in range(1, self._appended + 1)]

    def _judge_keys(self, after: str) -> None:
        for key in self.dialect.keys:
            name, times = self.tally(key)
            read = f"{name} read {key!r} after {after}"
            if 0 in times:
                text = f"{read} and missed '<{times.index(0) + 1}>', whose append was answered"
                self.sim.insist(False, "appends-kept", text, "an answered append is missing")
            if max(times) > 1:
                text = f"{read} and found '<{times.index(max(times)) + 1}>' more than once"
                self.sim.insist(False, "applied-once", text, "an append took effect twice")


def many_clients(sim: Simulation, dialect: Dialect, clients: int) -> None:
    crowd = Crowd(sim, dialect)
    crowd.strand()
    sim.scene(f"{clients:,} other clients come, append once and go")
    crowd.visit(clients, crowd.next_append)
    crowd.finish(f"{clients:,} clients")


def many_operations(sim: Simulation, dialect: Dialect, operations: int) -> None:
    crowd = Crowd(sim, dialect)
    crowd.strand()
    busy = crowd.join()
    sim.scene(f"{busy} appends {operations:,} times")
    crowd.work(busy, operations)
    crowd.finish(f"{operations:,} operations")


def long_absence(sim: Simulation, dialect: Dialect, clients: int) -> None:
    """Shows sessions that end with time, also if that happens only when there are many."""
    crowd = Crowd(sim, dialect)
    crowd.strand()
    sim.scene(f"a day passes, while {clients:,} other clients come and go")
    for _ in range(3):
        crowd.shell.skip(DAY / 3)
        crowd.visit(ceil(clients / 3), crowd.next_append)
    crowd.finish(f"a day and {clients:,} clients")


def many_retries(sim: Simulation, dialect: Dialect, further: int) -> None:
    """Keeps a client cut off for as long as its pauses grow, and ends the fault when one begins that is too long.

    The `further` retries let the fault end at another place of the client's round through the servers."""
    least = counts(sim, dialect.module)[-1]
    crowd = Crowd(sim, dialect)
    name, longest = crowd.strand_one(), 0.0
    for retries in range(RETRIES, MOST_RETRIES, RETRIES):
        before, longest = longest, max(longest, crowd.shell.retry(name, RETRIES, 0.0))
        grows = longest > before + 1e-6  # Less is an error of rounding.
        if longest > PATIENCE or (retries >= least and not grows):
            break
    # A pause may also follow from the time that has passed.
    longest = max(longest, crowd.shell.retry(name, 3 + further, DAY))
    pause = f"{name} has set no timer" if longest == inf else f"the pauses of {name} have reached {longest:.2f} s"
    sim.scene(f"the fault lasts for long and ends right after a retry, when {pause}")
    crowd.rescue("a long fault")


def equal_draws(sim: Simulation, dialect: Dialect) -> None:
    """Measures how many IDs the clients can have, if the servers confuse two clients that draw the same numbers."""
    sim.scene("two clients draw the same random numbers, and each appends once")
    if not _confuses_twins(sim, dialect):
        return
    sim.scene(f"the servers take the two for one, so the messages of {ID_SAMPLES:,} other clients are compared")
    sim.solution.process.ask("begin", sim.solution.files, sim.solution.lab.imports)
    crowd = Crowd(sim, dialect)
    names: list[str] = []
    # Equal IDs may leave a client without an answer, which `many_clients` judges.
    for _ in range(ID_SAMPLES):
        names.append(crowd.next_name())
        crowd.shell.visit(names[-1:], [sim.rng.getrandbits(64)], [crowd.read(dialect.keys[0])])
    ids = variety(crowd.shell.sent_by(names))
    text = f"client-2 is taken for client-1 when they draw the same numbers, and a client has only about {ids:,} IDs"
    # The samples lack some values of each byte, which costs the estimate far less than one bit.
    holds = ids >= 2 ** (ID_BITS - 1)
    sim.require(holds, "appends-kept", f"{text}; it needs 2**{ID_BITS}", "the append of one of two clients is lost")


def _confuses_twins(sim: Simulation, dialect: Dialect) -> bool:
    crowd, seed = Crowd(sim, dialect), sim.rng.getrandbits(64)
    sim.only = ()  # With enough IDs this never happens, so whatever comes of it is no failure.
    try:
        for name in (crowd.join(seed), crowd.join(seed)):
            crowd.work(name, 1)
        return crowd.tally(dialect.keys[0])[1] != [1, 1]
    except OutOfCpuError:
        raise
    except StopTrial, SolutionError:
        return True
    finally:
        sim.only = None


def variety(samples: Sequence[bytes]) -> int:
    """Returns how many texts can be made of the bytes that the samples of each length have at each place."""
    by_length: dict[int, list[bytes]] = defaultdict(list)
    for sample in samples:
        by_length[len(sample)].append(sample)
    return sum(prod(len(set(place)) for place in zip(*alike, strict=True)) for alike in by_length.values())


def kv_many_operations(sim: Simulation) -> None:
    """Plays a part of the search under some seeds, for a teacher's copy of lab 12 that has no search."""
    if sim.seed % MANY_SEEDS == MANY_SEEDS - 1:
        many_operations(sim, Dialect("kv", ("x",)), COUNTS[-1])


RULES: dict[str, tuple[str, str]] = {}
TRIALS = {"kv-many-operations": kv_many_operations}
