"""Tells the world of each fault, since a cluster that stands by itself has no run's log. `why/standing.py` reads it."""

from collections.abc import Mapping
from functools import partial
from typing import Any

from capstan.history import restores
from capstan.history.run import InjectedFault
from capstan.nemesis.actions.action import ActionContext, ActionResult
from capstan.nemesis.evidence import directions_of
from capstan.scenario.actions import ACTIONS
from cluster.journal.reasons import STRUCK, STRUCK_AGAIN, UNDONE
from cluster.world.interface import World

_DECIDING_ARGS = ("way", "disk", "unsynced", "probability", "kinds", "containers", *restores.ARGS)
"""The effects of a fault depend on these. Other arguments may hold the values of Secrets."""


def note_fault(action: ActionContext, result: ActionResult, since: float) -> None:
    """Notes a fault that began at the world's time `since`, and later its further rules and its end."""
    if not ACTIONS[action.step.action].is_fault:
        return
    hub = action.context.hub
    entry = _entry(action, result) if getattr(hub.world, "traces_inputs", False) else None
    note_struck(hub.world, action.step.action, result, since, planned=action.step.lasting, text=hub.typed, entry=entry)
    which = {"name": result.name, "since": since}
    action.on_installed = lambda rules: hub.world.note_fault(STRUCK_AGAIN, {**which, "rules": rules})
    result.on_undone = partial(hub.world.note_fault, UNDONE, which)


def _entry(action: ActionContext, result: ActionResult) -> Mapping[str, Any] | None:
    """A deletion has none. A replay repeats its writes, and its manifests may hold the values of Secrets."""
    from capstan.nemesis.entries import entry_of  # runs and real processes do without this import

    return None if ACTIONS[action.step.action].group == "objects" else entry_of(action, result)


def note_choice(world: World, id: str, fault: InjectedFault, *, lasts: bool) -> None:
    """Notes the beginning of a choice in a simulated cluster. Only `note_end_of_choice` ends it, and no `heal`."""
    args = {name: fault.args[name] for name in _DECIDING_ARGS if name in fault.args}
    data = {"id": id, "action": fault.action, "name": fault.name, "text": fault.text, "since": fault.since}
    data |= {"lasts": lasts, "repeats": False, "is_choice": True, "planned": 0.0, "ends_containers": False}
    data |= {"targets": fault.targets, "args": args, "rules": fault.rules, "directions": fault.directions}
    world.note_fault(STRUCK, data | {"installed": [], "evictions": [], "objects": []})


def note_end_of_choice(world: World, fault: InjectedFault) -> None:
    world.note_fault(UNDONE, {"name": fault.name, "since": fault.since})


def note_struck(
    world: World,
    action: str,
    result: ActionResult,
    since: float,
    *,
    planned: float,
    text: str,
    entry: Mapping[str, Any] | None = None,
) -> None:
    """Notes the beginning of a fault that is to last `planned` seconds. `text` is the command that its user typed.

    `entry` does the same in a replay."""
    data = {
        "id": result.id or result.joint_id,
        "action": action,
        "name": result.name,
        "text": text,
        "since": since,
        "lasts": result.undo is not None,
        "repeats": result.is_loop,
        "is_held": bool(result.id),
        "planned": planned,
        "targets": result.targets,
        "args": {name: result.args[name] for name in _DECIDING_ARGS if name in result.args},
        "rules": result.rules,
        "installed": list(result.installed),
        "directions": directions_of(result),
        "evictions": [(each.pod, each.node, each.evicted) for each in result.evictions],
        "objects": result.objects,
        "ends_containers": result.losses is not None,
    }
    world.note_fault(STRUCK, data if entry is None else {**data, "entry": entry, "spends_rules": result.spends_rules})
