"""Makes the probes of a running container, each when it is due."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any

from nodes._kubelet.context import KubeletContext
from nodes._kubelet.observed_state import Object
from nodes._kubelet.probes import Health, ProbeSpec, ProbeState, Purpose, begin, health, runnable, with_address
from nodes._kubelet.runtime import ContainerKey, ProbeResult


@dataclass(frozen=True, slots=True)
class ProbeTarget:
    """`began`: when the container started to run (monotonic)."""

    key: ContainerKey
    container: Object
    ip: str
    began: float


class Prober:
    """Calls `failed(purpose, message)` when a probe fails, and `changed()` when `health` has changed."""

    def __init__(
        self,
        context: KubeletContext,
        target: ProbeTarget,
        specs: Mapping[Purpose, ProbeSpec],
        failed: Callable[[Purpose, str], None],
        changed: Callable[[], None],
    ) -> None:
        self._context = context
        self.target = target
        self._specs = specs
        self._failed = failed
        self._changed = changed
        self._outcomes: dict[Purpose, bool | None] = {}
        self._tasks: dict[Purpose, asyncio.Task[None]] = {}
        self._closed = False

    @property
    def health(self) -> Health:
        return health(self._specs, self._outcomes)

    def prime(self, started: bool, ready: bool) -> None:
        """Take over the results of an earlier boot of the kubelet, so that its restart does not make the pod
        unready."""
        if started and "startup" in self._specs:
            self._outcomes["startup"] = True
        if ready and "readiness" in self._specs:
            self._outcomes["readiness"] = True

    def update(self) -> None:
        """Start and stop series of probes as the results so far require."""
        wanted = () if self._closed else runnable(self._specs, self._outcomes)
        for purpose in wanted:
            if purpose not in self._tasks:
                self._tasks[purpose] = self._context.spawn(self._series(purpose))
        for purpose in [p for p in self._tasks if p not in wanted]:
            self._tasks.pop(purpose).cancel()

    def close(self) -> None:
        self._closed = True
        self.update()

    async def _series(self, purpose: Purpose) -> None:
        clock = self._context.host.clock
        state = begin(self._specs[purpose], self.target.began, clock.monotonic())
        while True:
            await asyncio.sleep(max(state.due - clock.monotonic(), 0.0))
            result = await self._probe(state)
            state = state.observe(result.ok, clock.monotonic())
            if not result.ok:
                self._failed(purpose, result.message)
            if state.outcome is not None and self._outcomes.get(purpose) != state.outcome:
                before = self.health
                self._outcomes[purpose] = state.outcome
                if self.health != before:
                    self._changed()
                if purpose == "startup":
                    self._tasks.pop(purpose, None)  # the result is final
                    self.update()
                    return

    async def _probe(self, state: ProbeState) -> ProbeResult:
        spec = state.spec
        try:
            action: Mapping[str, Any] = with_address(spec.action, self.target.container, self.target.ip)
        except ValueError as error:
            return ProbeResult(False, str(error))
        try:
            async with asyncio.timeout(spec.timeout):
                return await self._context.runtime.probe(self.target.key, action, spec.timeout)
        except TimeoutError:
            return ProbeResult(False, f"no answer within {spec.timeout:g} s")
