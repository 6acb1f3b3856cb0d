"""Turns a scenario's choices into a timeline, so that a finding of the simulator can be tried on real processes.

Real processes cannot be stopped between two messages. So each choice becomes the nearest fault, at the time that it
has in the simulator. That is another experiment, and it says so: it may hold although the choices do not.
"""

from __future__ import annotations

from typing import Any

import yaml

from cluster._base.errors import UsageError
from cluster._experiments.checkers.registry import CHECKS
from cluster._experiments.execution.runner import simulate
from cluster._experiments.history.run import InjectedFault
from cluster._experiments.scenario import reader
from cluster._experiments.scenario.model import Scenario
from cluster._experiments.scenario.writer import scenario_to_dict

_MARGIN = 0.03
"""A fault of hosts comes so much later than its choice, and one of messages begins so much earlier."""
_NOTE = "each choice is a fault at its simulated time, which real processes may pass at another step"


def as_timeline(scenario: Scenario, seed: int) -> Scenario:
    """Returns a scenario without choices, whose `text` is its file."""
    run = simulate(scenario, seed)
    made = [fault for fault in run.strikes if "moment" in fault.args]
    if len(made) < len(scenario.choices):
        text = (
            f"the simulator makes only {len(made)} of its {len(scenario.choices)} choices, so the others have no time"
        )
        raise UsageError(text, place=scenario.place, remedy="--world sim says where they stop fitting")
    began = run.meta.phases.get("timeline", (0.0, 0.0))[0]
    entries = [_entry(fault, fault.since - began) for fault in made]
    document = scenario_to_dict(scenario)
    del document["choices"]
    lanes = [{"sequence": document["timeline"]}] if scenario.timeline else []
    document["timeline"] = [{"say": _NOTE}, {"parallel": lanes + entries}]
    document["title"] = f"{scenario.title} (its choices as timed faults)"
    document["duration"] = max([scenario.seconds, *(each["at"] + each.get("for", 0.0) for each in entries)])
    document.pop("worlds", None)
    return reader.read(yaml.safe_dump(document, sort_keys=False), scenario.place, scenario.folder or None, CHECKS)


def _entry(fault: InjectedFault, since: float) -> dict[str, Any]:
    seconds = None if fault.until is None else max(fault.until - fault.since, _MARGIN)
    hosts = list(fault.targets)
    action: dict[str, Any]
    if fault.action == "kill":
        action = {"kill": {"targets": hosts, "disk": fault.args["disk"]}}
    elif fault.action == "pause":
        action = {"pause": hosts}
    elif fault.action == "clockJump":
        machines = [f"machine of {name}" for name in hosts]
        action, seconds = {"clockJump": {"targets": machines, "by": fault.args["by"] or 1}}, None
    else:
        return _on_links(fault, since, seconds)
    return action | _times(since + _MARGIN, seconds)


def _on_links(fault: InjectedFault, since: float, seconds: float | None) -> dict[str, Any]:
    senders, receivers = map(list, (fault.directions or ())[0])
    if fault.action == "isolate":
        return {"partition": {"between": [senders, receivers]}} | _times(since, seconds)
    fields: dict[str, Any] = {"from": senders, "to": receivers}
    if "kinds" in fault.args:
        fields["kinds"] = list(fault.args["kinds"])
    wait = round(seconds or 1.0, 3)
    fields |= {"loss": {}, "duplicate": {"spread": wait}}.get(fault.action, {"by": wait})
    action = "delay" if fault.action == "reorder" else fault.action
    return {action: fields} | _times(since - _MARGIN, seconds if "messages" in fault.args else 2 * _MARGIN)


def _times(since: float, seconds: float | None) -> dict[str, float]:
    return {"at": round(max(since, 0.0), 3)} | ({} if seconds is None else {"for": round(seconds, 3)})
