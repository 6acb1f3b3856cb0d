"""Decides which of a cluster's choices a saved scenario can repeat, and writes that of a cluster which plays one."""

import math
import os
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any, NamedTuple

from capstan.checkers.registry import CHECKS
from capstan.scenario import files, stored, writer
from capstan.simulation.actions import Action
from cluster.base.units import format_duration
from cluster.world import choices
from cluster.world.choices import Choice


class Chosen(NamedTuple):
    """A choice that was made at the time `since`, and was over at `until`."""

    choice: Choice
    since: float
    until: float | None


def as_actions(made: Sequence[Chosen], hosts: Sequence[str]) -> list[Action]:
    """Returns the choices of a whole cluster as actions, of which those of hosts have an entry.

    A new whole cluster has other messages under way, and its timeline begins only after its boot. A list of choices
    would neither fit it, nor keep its order with the user's other actions."""
    actions = []
    for number, (choice, since, until) in enumerate(made):
        if choice.action in (choices.START, choices.HEAL):  # they are the ends of others
            continue
        action = Action(since, since, choice.sentence(), _entry(choice, hosts), ids=(f"choice {number}",), ended=until)
        actions.append(replace(action, names=choice.hosts))
    return actions


def _entry(choice: Choice, hosts: Sequence[str]) -> dict[str, Any] | None:
    named = list(choice.hosts)
    if choice.action == choices.KILL:
        return {"kill": {"targets": named, "disk": choice.disk}}
    if choice.action == choices.PAUSE:
        return {"pause": named}
    if choice.action == choices.ISOLATE:
        return {"partition": {"between": [named, [name for name in hosts if name not in named]]}}
    return None


def played_document(
    request: Mapping[str, Any], play: Mapping[str, Any], made: Sequence[Choice], now: float, folder: Path
) -> dict[str, Any]:
    """Returns the scenario that the input `play` has begun, with the choices that were made, for a file in `folder`.

    `play` is its progress, as the question `choices` gives it."""
    scenario = files.parse(
        request["text"], request["place"], request["folder"] or None, CHECKS, unstated=stored.EARLIER
    )
    document = writer.scenario_to_dict(scenario)
    if scenario.folder:
        document["folder"] = os.path.relpath(scenario.folder, folder.resolve())
    if play["leftAt"] is None:
        return document
    document["choices"] = [choice.to_data() for choice in made]
    if play["healedAt"] is None:
        document["duration"] = format_duration(max(scenario.seconds, math.ceil(now)))
    # What the checks were expected to find was true of the path that the user has left.
    for check in (each for each in document["checks"] if isinstance(each, dict)):
        check.pop("expect", None)
        check.pop("because", None)
    return {name: value for name, value in document.items() if name not in ("tests", "controls", "teaches")}
