"""These cases play every short order of commands, snapshots and restores on one running follower.

New servers then start from its last snapshot, and must have the values and the sessions of the whole log. In further
cases each kind of value is replaced by each other kind while the follower is behind. One client works at a time on the
stand-in for Raft, so each operation has only one right result.
"""

from collections.abc import Callable, Iterator, Sequence
from functools import partial
from itertools import pairwise, product
from sys import maxsize
from typing import Any

from capstan.course.labs.search.holding import MOST_MESSAGES, Case, Row
from capstan.course.labs.search.stage import Operation, Stage
from capstan.course.labs.shells.crowd import COMMIT_SECONDS
from capstan.course.labs.shells.faulty_crowd import FORWARD
from capstan.course.labs.shells.lone_follower import LoneFollowerShell
from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.kv import StoreOperations
from capstan.course.labs.trials.service import brief

MOST_STEPS = 4
"""An order has at most so many steps between the follower's first command and its last snapshot."""
KEY, LAST_VALUE = "x", "last"
_VALUES = (None, "", "0", "text")
"""None stands for a key that is not written."""
_TOPIC = "a running server applies, takes snapshots and is restored in each short order"


class _Follower:
    def __init__(self, sim: Simulation, shell: LoneFollowerShell) -> None:
        operations = StoreOperations(sim)
        self._sim, self._shell, self._separator = sim, shell, operations.separator
        self._stage = stage = Stage(sim, shell, operations)
        self._name = sim.rng.choice([name for name in stage.servers if name != stage.leaders[""]])
        self._writer = stage.join()
        self._value, self._writes = "", 0
        self._last_request = 0
        """This is the number of the message with which the writer's last operation began."""
        shell.lag(self._name)

    def play(self, order: Sequence[_Step]) -> None:
        self._write("append")
        self._apply()
        for step in order:
            step(self)
        self.snapshot()
        self._judge_snapshot()

    def play_replacements(self, kind: str, *, restarts: bool) -> None:
        """Shows a `restore` that keeps a part of the earlier state, such as a key that the snapshot leaves out."""
        sim, stage = self._sim, self._stage
        values = {f"key-{number}": pair for number, pair in enumerate(product(_VALUES, repeat=2))}
        stage.narrates = False
        sim.scene(f"{self._writer} puts empty and other values")
        for key, (old, _) in values.items():
            if old is not None:
                stage.call(self._writer, ["put", key, old])
        self._apply()
        sim.scene(f"{self._name} falls behind, while each kind of value is replaced by each other with a {kind}")
        for key, (old, new) in values.items():
            if new is not None:
                stage.call(self._writer, ["put", key, new] if kind == "put" else ["cas", key, old or "", new])
        self._write("put")
        sim.scene(f"{self._name} is restored from the snapshot of another server")
        self._shell.restore_ahead(self._name)
        if restarts:
            self._apply()
            self.snapshot()
            self._restart_from_snapshot()
        else:
            sim.scene(f"{self._name} leads")
            stage.lead("", self._name)
        reader = stage.join()
        for key, (old, new) in values.items():
            self._expect(reader, ["get", key], (old or "") if new is None else new)

    def new_command(self) -> None:
        self._write(self._sim.rng.choice(("append", "put", "cas", "failing cas")))
        self._apply()

    def repeated_command(self) -> None:
        self._sim.scene(f"copies of the last request of {self._writer} arrive")
        self._repeat(self._last_request)
        self._apply()

    def snapshot(self) -> None:
        self._sim.scene(f"{self._name} takes a snapshot, if it has applied a command since its last")
        self._shell.take_snapshot(self._name)

    def restore(self) -> None:
        self._sim.scene(f"{self._name} falls behind, and the next request arrives twice")
        self._write("append", twice=True)
        self._sim.scene(f"{self._name} is restored from the snapshot of another server")
        self._shell.restore_ahead(self._name)

    def _apply(self) -> None:
        self._sim.scene(f"{self._name} applies the commands that it lacks")
        self._shell.apply_rest(self._name)

    def _write(self, kind: str, *, twice: bool = False) -> None:
        self._writes += 1
        old, new = self._value, str(self._writes)
        operation, self._value = {
            "append": (["append", KEY, new], old + self._separator + new),
            "put": (["put", KEY, new], new),
            "cas": (["cas", KEY, old, new], new),
            # A copy of it succeeds in the end, if the snapshot lacks its session.
            "failing cas": (["cas", KEY, LAST_VALUE, new], old),
        }[kind]
        self._last_request = self._stage.report.messages
        self._stage.begin(self._writer, operation)
        if twice:
            self._repeat(self._last_request)
        self._stage.await_answers()

    def _repeat(self, first: int) -> None:
        self._shell.repeat(first, maxsize, [self._writer], [], FORWARD, 0.0)
        self._stage.proceed(3 * COMMIT_SECONDS)

    def _restart_from_snapshot(self) -> None:
        self._sim.scene(f"all servers restart from the last snapshot of {self._name}, which then leads")
        self._shell.share_snapshot(self._name)
        self._stage.lead("", self._name, self._stage.servers)

    def _judge_snapshot(self) -> None:
        sim, stage = self._sim, self._stage
        self._restart_from_snapshot()
        reader = stage.join()
        self._expect(reader, ["get", KEY], self._value)
        self._expect(reader, ["put", KEY, LAST_VALUE], None)
        sim.scene(f"copies of all requests of {self._writer} arrive")
        self._repeat(0)
        self._expect(reader, ["get", KEY], LAST_VALUE)

    def _expect(self, client: str, operation: Operation, expected: Any) -> None:
        result = self._stage.call(client, operation)
        text = f"{client} answered {brief(operation)} with {brief(result)} after a restore, not {brief(expected)}"
        self._sim.insist(result == expected, "state-in-snapshot", text, "an operation is lost, or took effect twice")


_Step = Callable[[_Follower], None]
_COMMANDS: Sequence[_Step] = (_Follower.new_command, _Follower.repeated_command)


def _orders() -> Iterator[Sequence[_Step]]:
    """Yields the orders in which each snapshot follows a command, the shortest first."""
    for length in range(MOST_STEPS + 1):
        for order in product((*_COMMANDS, _Follower.snapshot, _Follower.restore), repeat=length):
            pairs = pairwise((*order, _Follower.snapshot))
            if all(before in _COMMANDS for before, step in pairs if step is _Follower.snapshot):
                yield order


def _begin(cases: Sequence[_Step], sim: Simulation) -> Case:
    shell = sim.start("crowd", LoneFollowerShell)

    def play(number: int) -> bool:
        if not 1 <= number <= len(cases):
            return False
        # A case must draw the same operations when it is played alone.
        sim.rng.seed(f"{number}/{sim.seed}")
        cases[number - 1](_Follower(sim, shell))
        return True

    return play


_ORDERS = [partial(_Follower.play, order=order) for order in _orders()]
_REPLACEMENTS = [
    partial(_Follower.play_replacements, kind=kind, restarts=restarts)
    for kind, restarts in product(("put", "cas"), (False, True))
]
ROWS = [
    Row("replace", 0, "a restore replaces each kind of value by each other", partial(_begin, _REPLACEMENTS)),
    *(
        Row("restore", way, _TOPIC, partial(_begin, _ORDERS[first : first + MOST_MESSAGES]))
        for way, first in enumerate(range(0, len(_ORDERS), MOST_MESSAGES))
    ),
]
