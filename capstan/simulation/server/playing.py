"""Plays a scenario in a simulated cluster, so that its user can stop it, look at it, and leave its path.

The scenario's own runner works inside the simulation, and starts the hosts. So the cluster does what `capstan run`
does, message for message, until the user changes something. The time stops at each sentence that is *said*: those of
the entries `say`, and further ones that come with their times, such as the steps of a finding.
"""

from collections.abc import Callable, Mapping
from contextvars import Context
from typing import Any

from capstan.checkers.registry import CHECKS
from capstan.execution.context import RunEnvironment
from capstan.execution.recording.run_log import RunLog
from capstan.execution.runner import Runner
from capstan.scenario import files, stored
from capstan.simulation.server.steering import Steering
from cluster.base.errors import UsageError
from cluster.sim.chooser import Chooser

_AFTER_LEAVING = 600.0
"""Seconds by which the healing is put off once the user has left the path, and for which the clients go on."""


class Play:
    """One scenario, from the fields of the input `play`. Raises UsageError if the simulator cannot run it.

    `on_say` is called after each sentence."""

    def __init__(self, steering: Steering, request: Mapping[str, Any], on_say: Callable[[], None]) -> None:
        self.scenario = files.parse(
            request["text"], request["place"], request["folder"] or None, CHECKS, unstated=stored.EARLIER
        )
        self.said: list[tuple[float, Mapping[str, Any]]] = []
        """The time and the fields of each sentence so far."""
        self.left_at: float | None = None
        """The time of the user's first change. Nothing is said after it, since that might be untrue."""
        self.healed_at: float | None = None
        self.is_over = False
        self.problem = ""
        self._steering, self._on_say, self._world = steering, on_say, steering.world
        self._has_waited = False
        environment = RunEnvironment(steering=self)
        self.runner = Runner(self._world, self.scenario, self._world.seed, environment, self._end_stride)
        self._title, self._times = request["title"], request["times"]
        self.runner.listen(self._say)
        for time, fields in request["sentences"]:
            self._world.loop.call_at(time, self._say, fields, context=Context())

    @property
    def has_halted(self) -> bool:
        """Whether a broken invariant has stopped the hosts for good."""
        return any(host.boot is not None and host.boot.dead for host in self._world.network.hosts.values())

    async def run(self) -> None:
        try:
            await self.runner.run()
        except UsageError as error:
            self.problem = str(error)
        self.problem = self.problem or self.runner.log.problem
        self.is_over = True
        if self.problem:
            self._on_say()

    def leave_path(self) -> None:
        if self.left_at is None:
            self.left_at = self._world.time()
            self._steering.chooser.forget_listed()

    def _end_stride(self, time: float, line: str) -> None:
        """A page has to learn of a fault in its instant. Else its clients would act by the speed of the computer."""
        self._world.loop.horizon = self._world.time()

    def _say(self, fields: Mapping[str, Any]) -> None:
        if self.left_at is None:
            self.said.append((self._world.time(), {**fields, **self._outlook()}))
            self._on_say()

    def _outlook(self) -> dict[str, Any]:
        """Returns what the page shows beside the next sentence, and the seconds from it to the one that follows."""
        count, times = len(self.said) + 1, self._times
        gap = times[count] - times[count - 1] if count < len(times) else None
        return {"title": self._title, "count": max(count, len(times)), "gap": gap}

    # ── as the steering of the run's environment ─────────────────────────────────────────────────────────────

    def attach(self, chooser: Chooser, log: RunLog) -> None:
        self._steering.adopt(chooser)

    def pause(self) -> float:
        if self.left_at is None or self._has_waited:
            self.healed_at = self._world.time()
            return 0.0
        self._has_waited = True
        return _AFTER_LEAVING
