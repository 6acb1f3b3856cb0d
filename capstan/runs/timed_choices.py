"""Turns a scenario's choices into a timeline, so that a finding of the simulator can be tried on real processes.

Real processes cannot be stopped between two messages. So each choice becomes the nearest fault, at the time that it
has in the simulator. That is another experiment, and it says so: it may hold although the choices do not.
"""

from typing import Any

import yaml

from capstan.checkers.registry import CHECKS
from capstan.execution.runner import simulate
from capstan.history.run import AT_ONCE, InjectedFault
from capstan.scenario import reader
from capstan.scenario.model import Scenario
from capstan.scenario.writer import scenario_to_dict
from cluster.base.errors import UsageError
from cluster.world import choices
from cluster.world.choices import UNTIL_HEALING, Choice

_MARGIN = 0.03
"""A fault of hosts comes so much later than its choice, and one of messages begins so much earlier."""
_NOTE = "each choice is a fault at its simulated time, which real processes may pass at another step"


def as_timeline(scenario: Scenario, seed: int) -> Scenario:
    """Returns a scenario without choices, whose `text` is its file. Raises UsageError if the choices do not fit."""
    for choice, place in zip(scenario.choices, scenario.choice_places, strict=False):
        if choice.action in (choices.HOLD, *choices.NO_FAULTS):
            raise UsageError(f"real processes have nothing like `{choice.action}`", place=place, remedy="--world sim")
    run = simulate(scenario, seed)
    began = run.meta.phases.get("timeline", (0.0, 0.0))[0]
    faults = {fault.name: fault for fault in run.strikes}
    entries = []
    for choice in scenario.choices:
        if (fault := faults.get(str(choice))) is None:
            text = f"the simulator never reaches `{choice.at}`, so that choice has no time"
            raise UsageError(text, place=scenario.place, remedy="run it with --world sim, and mend the list")
        entries.append(_entry(choice, fault, fault.since - began))
    document = scenario_to_dict(scenario)
    del document["choices"]
    own = [{"sequence": document["timeline"]}] if scenario.timeline else []
    document["timeline"] = [{"say": _NOTE}, {"parallel": own + entries}]
    document["title"] = f"{scenario.title} (its choices as timed faults)"
    document["duration"] = max([scenario.seconds, *(each["at"] + each.get("for", 0.0) for each in entries)])
    document.pop("worlds", None)
    text = yaml.safe_dump(document, sort_keys=False)
    return reader.read(text, scenario.place, scenario.folder or None, CHECKS, inputs=scenario.inputs)


def _entry(choice: Choice, fault: InjectedFault, since: float) -> dict[str, Any]:
    hosts = list(choice.hosts)
    if choice.action == choices.KILL:
        return {"kill": {"targets": hosts, "disk": choice.disk}} | _times(since + _MARGIN, choice.seconds)
    if choice.action == choices.PAUSE:
        return {"pause": hosts} | _times(since + _MARGIN, choice.seconds)
    if choice.action == choices.TIMEOUT:
        jump = {"targets": [f"machine of {name}" for name in hosts], "by": choice.seconds or 1}
        return {"clockJump": jump} | _times(since, UNTIL_HEALING)
    senders, receivers = map(list, (fault.directions or ())[0])
    if choice.action == choices.ISOLATE:
        return {"partition": {"between": [senders, receivers]}} | _times(since, choice.seconds)
    fields: dict[str, Any] = {"from": senders, "to": receivers, "kinds": list(fault.args.get("kinds", ["*"]))}
    times = _times(since - _MARGIN, 2 * _MARGIN if choice.is_of_one_message else choice.seconds + _MARGIN)
    if choice.action == choices.LOSS:
        return {"loss": fields} | times
    wait = 1.0 if choice.seconds == UNTIL_HEALING else max(choice.seconds, 0.001)
    if choice.action == choices.DUPLICATE:
        return {"duplicate": fields | {"spread": wait}} | times
    return {"delay": fields | {"by": wait}} | times


def _times(since: float, seconds: float) -> dict[str, float]:
    lasting = {} if seconds == UNTIL_HEALING else {"for": round(max(seconds, 2 * AT_ONCE), 3)}
    return {"at": round(max(since, 0.0), 3)} | lasting
