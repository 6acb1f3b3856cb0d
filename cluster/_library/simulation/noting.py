"""Lets a simulated cluster's log of inputs know what the library has done to it. Other worlds keep no such log."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Any, Protocol, runtime_checkable

from cluster._experiments.scenario.actions import ACTIONS

if TYPE_CHECKING:
    from cluster._experiments.execution.nemesis.action import ActionResult
    from cluster._experiments.scenario.model import Step
    from cluster._world.interface import World


@runtime_checkable
class _LogsInputs(Protocol):
    def note_action(self, action: Mapping[str, Any]) -> None: ...

    def note_spec(self, data: bytes) -> None: ...


def note_spec(world: World, file: Path) -> None:
    if isinstance(world, _LogsInputs):
        world.note_spec(file.read_bytes())


def note_change(world: World, since: float, text: str, entry: Mapping[str, Any] | None) -> None:
    """Notes a change of workers or members that has begun at the world's time `since`."""
    if isinstance(world, _LogsInputs):
        world.note_action({"since": since, "text": text, "entry": entry, "writes": True})


def note_step(world: World, since: float, step: Step, result: ActionResult) -> None:
    """Notes an entry that was carried out. The writes of one that is no fault are noted one by one."""
    spec = ACTIONS[step.action]
    if not isinstance(world, _LogsInputs) or (spec.group == "objects" and not spec.is_fault):
        return
    from cluster._experiments.scenario.model import Step
    from cluster._experiments.scenario.writer import step_to_dict

    # Starting a process again ends the fault that has stopped it, which a timeline has as that entry's `for`.
    ends = bool(spec.ends) and (bool(result.hits) or not result.rules)
    entry = None if ends else step_to_dict(Step(step.place, step.action, step.args, lasting=step.lasting))
    ids = [result.id] if result.id else list(result.rules)
    writes = spec.is_stored or spec.deletes or spec.reshapes
    fields = {
        "text": result.name,
        "entry": entry,
        "ends": ends,
        "ids": ids if spec.reversible else [],
        "writes": writes,
    }
    world.note_action({"since": since, **fields})
