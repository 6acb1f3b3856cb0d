"""The rules for a `crashPoint` that records a volume, or that replays the state of a bundle."""

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

from capstan.scenario.actions import ACTIONS
from capstan.scenario.model import Scenario, Step

CHECK = "crash-states"
_OF_LIVE_CUTS = ("n", "upTo", "spare", "calls", "volume", "files", "containers", "unsynced", "restart", "untilReady")
_OF_RECORDS = ("states", "search")


def tries_states(step: Step) -> bool:
    return step.action == "crashPoint" and bool(step.args.get("record") or step.args.get("state"))


def bundle_of(step: Step) -> Path:
    """Returns the folder that `state` names. It is found from the scenario's file, so that a bundle can be moved."""
    return Path(step.place.rpartition(":")[0]).parent / str(step.args["state"])


def with_absolute_bundles(scenario: Scenario) -> Scenario:
    """Returns the scenario in a form that names the same bundles wherever its text is read."""

    def anchored(step: Step) -> Step:
        if step.action == "crashPoint" and step.args.get("state"):
            return replace(step, args={**step.args, "state": str(bundle_of(step).absolute())})
        return replace(step, steps=tuple(map(anchored, step.steps))) if step.steps else step

    return replace(scenario, timeline=tuple(map(anchored, scenario.timeline)))


def problems(step: Step) -> Iterator[tuple[str, str]]:
    """Yields each field of a crash point that would be ignored, with the remedy."""
    fields, args = ACTIONS[step.action].fields, step.args
    given = [name for name in args if args[name] != fields[name].default]
    if not tries_states(step):
        for name in given:
            if name in _OF_RECORDS:
                yield f"`{name}` without `record`", "add the time for which to record, such as record: 5s"
        return
    kind = "state" if args.get("state") else "record"
    unused = (*_OF_LIVE_CUTS, "order", *_OF_RECORDS) if kind == "state" else _OF_LIVE_CUTS
    for name in given:
        if (kind, name) == ("state", "record"):
            yield "`record` has no use beside `state`", "leave it out, or write `states` for the number of states"
        elif name in unused:
            yield f"`{name}` has no use beside `{kind}`", "leave it out"
