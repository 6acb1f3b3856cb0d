"""Gets the bodies of a simulated run's messages by repeating the run."""

from capstan.execution.context import RunEnvironment
from capstan.execution.runner import simulate
from capstan.history.bodies import Body
from capstan.history.run import Run
from capstan.scenario.model import Scenario
from cluster.base.errors import UsageError
from cluster.bus.message_filter import MessageFilter
from cluster.journal.records import Record

MAX_BYTES = 256 << 20
_OVERHEAD = 450
"""Python needs this many bytes to keep one more body."""


def replayed_bodies(scenario: Scenario, run: Run, wanted: MessageFilter, since: float, place: str) -> list[Body]:
    """Returns the first of the chosen bodies. Raises UsageError unless the scenario gives the very same run."""
    bodies: list[Body] = []
    size = 0

    def keep(sent: Record, packed: bytes) -> None:
        nonlocal size
        time, _, src, _, _, kind, dst = sent[:7]
        if time >= since and size < MAX_BYTES and wanted.has_message(src, dst, kind):
            bodies.append((sent, packed))
            size += len(packed) + _OVERHEAD

    environment = RunEnvironment(schedule=run.meta.schedule, tap=keep)
    if simulate(scenario, run.meta.seed, environment=environment).meta.digest != run.meta.digest:
        text = "the replay differs from this run, so it has other messages"
        raise UsageError(text, place=place, remedy="`replay` says why; run the scenario again", status=1)
    return bodies
