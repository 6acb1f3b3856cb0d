"""Runs one controller of a federation with the queue, workers and backoff of the controller manager."""

import asyncio
from contextlib import ExitStack
from functools import partial
from typing import cast

from cluster.client.cache import Cache
from cluster.config.spec import Timing
from cluster.controllers.controller import Controller, Failure
from cluster.controllers.manager import Recorder, Runner
from cluster.controllers.plan import DONE, Object, Plan
from cluster.controllers.plan_executor import PlanExecutor
from cluster.federation.controllers.reconciler import Reconciler
from cluster.federation.controllers.watches import BothSides, Watches
from cluster.world.host import Host

_MECHANISMS = {
    "cluster-status-controller": "cluster-health",
    "cluster-monitor": "cluster-health",
    "eviction-controller": "cluster-eviction",
    "execution-controller": "work-execution",
}
"""The names under which a control run switches these controllers off."""


async def run(host: Host, timing: Timing, reconciler: Reconciler, hub: Watches, member: Watches | None = None) -> None:
    """Reconciles until it is cancelled."""
    with ExitStack() as listening:
        async with asyncio.TaskGroup() as group:
            await _Runner(host, timing, reconciler, hub, member, group, listening).run()


class _View(BothSides):
    objects_read = 0
    """This count paces some controllers in `Runner`, but none of a federation."""


class _Runner(Runner):
    def __init__(
        self,
        host: Host,
        timing: Timing,
        reconciler: Reconciler,
        hub: Watches,
        member: Watches | None,
        group: asyncio.TaskGroup,
        listening: ExitStack,
    ) -> None:
        controller = reconciler.controller
        self._view = _View(hub, member)
        self._more_kinds = reconciler.more_kinds
        self._group = group
        self._listening = listening
        self._watched: dict[str, None] = {}
        self._set_up(host, timing, controller, cast(Cache, self._view), _executor(controller, hub, member))

    async def run(self) -> None:
        for kind in self.controller.kinds:
            self._watch(kind)
        for kind in self.controller.kinds:
            await self._wait_listed(kind)
        for kind in self.controller.kinds:
            for obj in self._view.list(kind):
                self._changed(kind, None, obj)
        await self.lead()

    def _watch(self, kind: str) -> None:
        self._watched[kind] = None
        side, plain = self._view.side(kind)
        self._listening.callback(side.listen(plain, partial(self._changed, kind), partial(self._needs, kind)))

    def _needs(self, wanted: str) -> bool:
        kinds = self.controller.kinds
        return wanted in kinds or any(
            wanted in self._more_kinds(kind, obj) for kind in kinds for obj in self._view.list(kind)
        )

    async def _wait_listed(self, kind: str) -> None:
        side, plain = self._view.side(kind)
        await side.wait_listed(plain)

    def _changed(self, kind: str, old: Object | None, new: Object | None) -> None:
        if new is not None and kind in self.controller.kinds:
            for wanted in self._more_kinds(kind, new):
                if wanted in self._watched:
                    side, plain = self._view.side(wanted)
                    side.resume(plain)
                else:
                    self._watch(wanted)
                    self._group.create_task(self._begin_with(wanted))
        super()._changed(kind, old, new)

    async def _begin_with(self, kind: str) -> None:
        await self._wait_listed(kind)
        if self._leading:
            await self._enqueue_all()

    def _reconcile(self, key: str) -> Plan | None:
        """Manifests and reported statuses have no schema, so more can go wrong with them than with built-in kinds."""
        if self._host.is_disabled(_MECHANISMS.get(self.controller.name, "")):
            return DONE
        try:
            return super()._reconcile(key)
        except (AttributeError, LookupError, ArithmeticError, RecursionError) as error:
            self._failed(key, Failure("reconcile", "", type(error).__name__, str(error)), None)
            return None

    def _resynced_kinds(self) -> tuple[str, ...]:
        return tuple(self._watched)


def _executor(controller: Controller, hub: Watches, member: Watches | None) -> PlanExecutor:
    executor = PlanExecutor(hub.client, hub.cache, Recorder(hub.client, controller))
    if member is not None:
        executor.other = PlanExecutor(member.client, member.cache, Recorder(member.client, controller))
        executor.other.other = executor
    return executor
