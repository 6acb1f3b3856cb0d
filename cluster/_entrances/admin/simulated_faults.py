"""Lists the faults of a simulated cluster, which has no supervisor and only one user."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from cluster._entrances.admin.faults import joint_id, not_in_force
from cluster._entrances.admin.results import FaultInForce
from cluster._experiments.execution.injector import undo
from cluster._experiments.execution.nemesis.action import ActionResult
from cluster._experiments.scenario.actions import ACTIONS
from cluster._world.faults import to_data
from cluster._world.interface import World
from cluster._world.proc.world import by_fault

_HOST_STATES = {"down": "down", "off": "down", "paused": "paused"}
"""Maps `ActionSpec.holds` to the state of the hosts. A fault is over once none is in it, whatever brought them back."""


def _is_overruled(fault: FaultInForce, states: Mapping[str, str]) -> bool:
    state = _HOST_STATES.get(ACTIONS[fault.type].holds)
    return state is not None and all(states.get(name) != state for name in fault.targets)


class SimulatedFaults:
    """Gives IDs to the faults that are no rules, and lists them together with the world's rules."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._held: list[tuple[FaultInForce, ActionResult]] = []
        self._wholes: dict[str, str] = {}

    def add(self, action: str, result: ActionResult, lasting: float) -> None:
        result.joint_id = joint_id(result)
        if result.joint_id:
            self._wholes |= dict.fromkeys(result.rules, result.joint_id)
        elif not result.rules:
            result.id, until = f"h{len(self._held) + 1}", self._world.time() + lasting if lasting else None
            self._held.append((FaultInForce(result.id, action, result.targets, until), result))
        if result.on_listed is not None:
            result.on_listed(result.id or result.joint_id)

    async def _rules(self) -> dict[str, list[dict[str, Any]]]:
        rules = await self._world.rules_in_force()
        return by_fault({**to_data(rule), "partOf": self._wholes.get(rule.id, rule.id)} for rule in rules)

    async def in_force(self) -> list[FaultInForce]:
        states = {name: status.state for name, status in (await self._world.host_statuses()).items()}
        return [FaultInForce.of_parts(id, rows) for id, rows in (await self._rules()).items()] + [
            fault for fault, result in self._held if result.undo is not None and not _is_overruled(fault, states)
        ]

    async def heal(self, id: str) -> None:
        """Raises UsageError if no fault in force has this ID."""
        rules = [r.id for r in await self._world.rules_in_force() if id in (r.id, self._wholes.get(r.id))]
        if not rules and id not in (ids := [fault.id for fault in await self.in_force()]):
            raise not_in_force(id, ids)
        for rule in rules:
            await self._world.heal(rule)
        for result in (result for fault, result in self._held if fault.id == id):
            await undo(result)
