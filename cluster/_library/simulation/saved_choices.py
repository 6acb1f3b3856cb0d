"""Decides which of a cluster's choices a saved scenario can repeat, and writes that of a cluster which plays one."""

from __future__ import annotations

import math
import os
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from cluster._base.units import format_duration
from cluster._experiments.checkers.registry import CHECKS
from cluster._experiments.scenario import reader, writer
from cluster._world import choices
from cluster._world.choices import Choice


def repeatable(made: Sequence[Choice], *, is_exact: bool) -> tuple[list[Choice], list[str]]:
    """Returns the choices to keep, and the sentences of the others.

    Only if a run of the file `is_exact` do its messages have the same names, and are under way at the same times."""
    kept, left_out = [], []
    held: set[choices.Messages | None] = set()
    for choice in made:
        if choice.action == choices.HOLD:
            held.add(choice.messages)
        ends_hold = choice.action == choices.HEAL and choice.messages is not None and choice.messages in held
        needs_names = choice.is_of_one_message or choice.action in (choices.HOLD, choices.DELIVER) or ends_hold
        if needs_names and not is_exact:
            left_out.append(choice.sentence())
        else:
            kept.append(choice)
    return kept, left_out


def played_document(
    request: Mapping[str, Any], play: Mapping[str, Any], made: Sequence[Choice], now: float, folder: Path
) -> dict[str, Any]:
    """Returns the scenario that the input `play` has begun, with the choices that were made, for a file in `folder`.

    `play` is its progress, as the question `choices` gives it."""
    scenario = reader.read(request["text"], request["place"], request["folder"] or None, CHECKS)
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
