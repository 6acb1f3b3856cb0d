"""Gets the bodies of a simulated run's messages by repeating the run."""

from __future__ import annotations

from pathlib import Path

from cluster._base.errors import UsageError
from cluster._experiments.execution import known_secrets
from cluster._experiments.execution.context import RunEnvironment
from cluster._experiments.execution.runner import simulate
from cluster._experiments.history.run import Run
from cluster._library.experiments.repetition import scenario_to_repeat
from cluster._library.messages.body_text import body_text
from cluster._world.journal import Record
from cluster._world.message_filter import MessageFilter

MAX_BYTES = 256 << 20
_OVERHEAD = 250
"""Python needs this many bytes to keep one more body."""
NOT_KEPT = "(body left out: it is from before the chosen time, or the chosen messages are too many)"


class ReplayedBodies:
    """Repeats the run that is recorded in `place`. Raises UsageError unless that gives the very same run."""

    def __init__(self, place: Path, run: Run, wanted: MessageFilter, since: float = 0.0) -> None:
        scenario = scenario_to_repeat(place, run)
        self._secrets = known_secrets.of_scenario(scenario)
        self._wanted = wanted
        self._since = since
        self._bodies: dict[tuple[str, int], tuple[str, bytes]] = {}
        self._size = 0
        environment = RunEnvironment(schedule=run.meta.schedule, tap=self._keep)
        if simulate(scenario, run.meta.seed, environment=environment).meta.digest != run.meta.digest:
            text = "the replay differs from this run, so it has other messages"
            raise UsageError(text, place=str(place), remedy="`replay` says why; run the scenario again", status=1)

    def _keep(self, sent: Record, packed: bytes) -> None:
        time, _, src, _, _, kind, dst, id = sent[:8]
        if time >= self._since and self._size < MAX_BYTES and self._wanted.has_message(src, dst, kind):
            self._bodies[src, id] = kind, packed
            self._size += len(packed) + _OVERHEAD

    def body_of(self, src: str, id: int) -> str:
        found = self._bodies.get((src, id))
        if found is None:
            return NOT_KEPT
        return body_text(*found, self._secrets)
