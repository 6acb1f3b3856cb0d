"""Lets a simulated machine's clock show the latest of the clock faults that are left, as the supervisor does."""

from __future__ import annotations

from collections.abc import Container
from dataclasses import dataclass

from cluster._base.cluster_names import in_world
from cluster._experiments.execution.nemesis.action import ActionResult
from cluster._experiments.scenario.actions import ACTIONS
from cluster._world.interface import World


@dataclass(frozen=True, slots=True, eq=False)
class _Setting:
    machines: tuple[str, ...]
    offset: float
    rate: float
    since: float


class SimulatedClocks:
    """Keeps the clock faults of a cluster's user, since the end of any clock fault sets its machines to true time."""

    def __init__(self, world: World, cluster: str) -> None:
        self._world = world
        self._cluster = cluster
        self._settings: list[_Setting] = []

    def add(self, action: str, result: ActionResult) -> None:
        """Takes note of a fault if it has set the clocks of machines. That of a pod is a rule."""
        own_undo = result.undo
        if ACTIONS[action].group != "clock" or result.rules or own_undo is None:
            return
        offset, rate = float(result.args.get("by", 0.0)), float(result.args.get("rate", 1.0))
        setting = _Setting(result.targets, offset, rate, self._world.time())
        self._settings.append(setting)

        async def undo() -> None:
            await own_undo()
            self._settings = [each for each in self._settings if each is not setting]
            await self.restore({in_world(self._cluster, machine) for machine in setting.machines})

        result.undo = undo

    async def restore(self, names: Container[str]) -> None:
        """Sets the clocks of these machines again, if faults hold them. The names are those of the whole world."""
        latest = {machine: each for each in self._settings for machine in each.machines}
        drifts = {machine: each.rate for each in self._settings if each.rate != 1 for machine in each.machines}
        for machine, setting in sorted(latest.items()):
            if in_world(self._cluster, machine) not in names:
                continue
            if machine in drifts:
                await self._world.drift(machine, drifts[machine])
            gained = (self._world.time() - setting.since) * (setting.rate - 1)
            await self._world.skew(machine, offset=setting.offset + gained, rate=setting.rate)
