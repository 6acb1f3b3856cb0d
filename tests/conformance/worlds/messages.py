"""What arrives under each fault of the network, how often and in which order.

A sender on worker-0 sends the numbers 0 to 199 to a receiver on worker-1. Each case has a kind of message of its own,
which only its faults select, so that all cases share one link. A case states what the manual promises, and every place
has to show that. If its faults draw random numbers, that is a `Shape`, and otherwise the very list.
"""

import asyncio
from collections import Counter
from dataclasses import dataclass
from typing import NamedTuple

from capstan.scenario.actions import ACTIONS
from cluster.bus.rpc import Rpc
from cluster.world.interface import Spec
from tests.conformance.worlds.places import PLACES
from tests.conformance.worlds.script import QUIET, SIMULATED_WAIT, Begin, End, Outcome
from tests.proc.harness import PATIENCE

NUMBERS = list(range(200))
FIRST_HALF, SECOND_HALF = NUMBERS[:100], NUMBERS[100:]
LINK = {"from": "worker-0", "to": "worker-1"}
SENDER, RECEIVER = "numbers-0", "numbers-1"


class Shape(NamedTuple):
    are_all: bool
    most_copies: int
    is_ordered: bool


SOME_LOST = Shape(are_all=False, most_copies=1, is_ordered=True)
REORDERED = Shape(are_all=True, most_copies=1, is_ordered=False)


@dataclass(frozen=True)
class Case:
    """`faults` maps actions to their fields. After the first half, `midway` can "heal" them. After the second, the
    sender gets the fault `then`."""

    name: str
    faults: dict
    expected: list | Shape
    midway: str = ""
    then: str = ""

    @property
    def kind(self):
        return f"numbers.case-{CASES.index(self)}-"


def _on_link(action, **fields):
    return {action: LINK | fields}


_CUT = {"between": [["worker-0"], ["worker-1"]]}
CASES = [
    Case("no fault", {}, NUMBERS),
    Case("partition", {"partition": _CUT}, []),
    Case("partition that ends", {"partition": _CUT}, SECOND_HALF, midway="heal"),
    Case("partition of the other way", {"partition": {"between": _CUT["between"][::-1], "oneWay": True}}, NUMBERS),
    Case("isolate both", {"isolate": {"targets": "worker-0", "direction": "both"}}, []),
    Case("isolate out", {"isolate": {"targets": "worker-0", "direction": "out"}}, []),
    Case("isolate in", {"isolate": {"targets": "worker-0", "direction": "in"}}, NUMBERS),
    Case("constant delay", _on_link("delay", by="100ms", distribution="constant"), NUMBERS),
    Case("delay below the latency", _on_link("delay", by="100us"), NUMBERS),
    Case("delay that ends", _on_link("delay", by="1h"), SECOND_HALF, midway="heal"),
    Case("uniform delay", _on_link("delay", by="100ms", jitter="90ms", distribution="uniform"), REORDERED),
    Case("normal delay", _on_link("delay", by="100ms", jitter="50ms", distribution="normal"), REORDERED),
    Case("exponential delay", _on_link("delay", by="50ms", distribution="exponential"), REORDERED),
    Case("lognormal delay", _on_link("delay", by="50ms", jitter="25ms", distribution="lognormal"), REORDERED),
    Case("pareto delay", _on_link("delay", by="30ms", jitter="10ms", distribution="pareto"), REORDERED),
    Case("loss", _on_link("loss", probability="50%"), SOME_LOST),
    Case("corrupt", _on_link("corrupt", probability="50%"), SOME_LOST),
    Case("duplicate at once", _on_link("duplicate", spread="0s"), sorted(NUMBERS * 2)),
    Case("duplicate later", _on_link("duplicate", spread="200ms"), Shape(True, 2, False)),
    Case("reorder", _on_link("reorder", window="200ms"), REORDERED),
    Case("bandwidth", _on_link("bandwidth", rate="2MB"), NUMBERS),
    Case("dropNth", _on_link("dropNth", n=3, thenEvery=50), [n for n in NUMBERS if n % 50 != 2]),
    Case("delay and loss", _on_link("delay", by="50ms") | _on_link("loss", probability="50%"), SOME_LOST),
    Case("delay and bandwidth", _on_link("delay", by="50ms") | _on_link("bandwidth", rate="2MB"), NUMBERS),
    Case("delay, and the sender is paused", _on_link("delay", by="500ms"), NUMBERS, then="pause"),
    Case("delay, and the sender crashes", _on_link("delay", by="500ms"), NUMBERS, then="crash"),
]


def actions_on_messages():
    """Returns the actions that can select messages of the bus, each of which needs a case."""
    network = {name: spec for name, spec in ACTIONS.items() if spec.group == "network"}
    return {name: spec for name, spec in network.items() if "kinds" in spec.fields and "sim" in spec.worlds}


def _seen(case, numbers):
    if not isinstance(case.expected, Shape) or not numbers:
        return numbers
    return Shape(set(numbers) == set(NUMBERS), max(Counter(numbers).values()), numbers == sorted(numbers))


class _Script:
    """The steps of all cases in one place. `seen` then has what has arrived in each case."""

    def __init__(self, is_simulated, patience):
        self._patience = SIMULATED_WAIT if is_simulated else patience
        self._timeout = patience
        self._rpc = None
        self.outcome = Outcome()
        self.seen = {}

    def steps(self):
        yield self._start_hosts
        for case in CASES:
            yield from self._steps_of(case)
        yield self._look_again

    def _steps_of(self, case):
        names = {action: f"{case.kind}{action}".replace(".", "-").lower() for action in case.faults}
        ends = [End(name) for name in names.values()]
        for action, fields in case.faults.items():
            yield Begin({action: fields | {"kinds": [case.kind]}}, names[action], self.outcome)
        yield lambda context: self._send(case, FIRST_HALF)
        yield from ends if case.midway == "heal" else ()
        yield lambda context: self._send(case, SECOND_HALF)
        yield lambda context: self._strike_and_look(context.world, case)
        yield from () if case.midway == "heal" else ends

    async def _start_hosts(self, context):
        spec = Spec(f"{__package__}.message_hosts:run", {"kinds": [case.kind for case in CASES]})
        await context.world.start(SENDER, "worker-0", spec)
        await context.world.start(RECEIVER, "worker-1", spec)
        self._rpc = Rpc(await context.world.join("numbers-client", "client"))

    async def _send(self, case, numbers):
        order = {"to": RECEIVER, "kind": case.kind, "numbers": numbers, "timeout": self._timeout}
        await self._rpc.call(SENDER, "numbers.send", order, timeout=self._timeout)

    async def _strike_and_look(self, world, case):
        if case.then:
            await getattr(world, case.then)(SENDER)
        loop = asyncio.get_running_loop()
        deadline = loop.time() + self._patience
        while (await self._look())[case.name] != case.expected and loop.time() < deadline:  # noqa: ASYNC110
            await asyncio.sleep(0.05)
        self.seen[case.name] = (await self._look())[case.name]
        if case.then == "pause":
            await world.resume(SENDER)

    async def _look(self):
        arrived = await self._rpc.call(RECEIVER, "numbers.report", None, timeout=self._timeout)
        return {case.name: _seen(case, arrived.get(case.kind, [])) for case in CASES}

    async def _look_again(self, context):
        """Notices a message that has come after all that was expected."""
        await asyncio.sleep(QUIET)
        later = await self._look()
        self.seen |= {case.name: later[case.name] for case in CASES if self.seen[case.name] == case.expected}


def differences(place, patience=PATIENCE):
    """Returns a line for each case in which this place does not deliver what is expected."""
    world, play = PLACES[place]
    script = _Script(world == "sim", patience)
    play(list(script.steps()), 1)
    wrong = [case for case in CASES if script.seen[case.name] != case.expected]
    return [*script.outcome.words, *(f"{case.name}: {script.seen[case.name]} in {place}" for case in wrong)]
