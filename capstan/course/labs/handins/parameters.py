"""Finds the parameters that a solution was written for, when no student.yaml names its author."""

import json
import re
from collections.abc import Mapping
from itertools import islice, product
from typing import Any

from capstan.course.labs import grading
from capstan.course.labs.definition import Lab
from capstan.course.labs.isolation import Isolation
from capstan.course.labs.ours import with_ours
from capstan.course.labs.process.client import SolutionProcess
from capstan.course.labs.simulation import Solution

SEEDS, MOST_CANDIDATES = 20, 32


def in_constants(lab: Lab, files: Mapping[str, str]) -> dict[str, Any]:
    """Returns the parameters that still stand in the constants of the lab's skeleton."""
    text = "\n".join(files.values())
    found: dict[str, Any] = {}
    for name, choices in lab.parameters.items():
        if line := re.search(rf"^{re.escape(name.upper())}\b[^=\n]*= *([^#\n]*)", text, re.MULTILINE):
            found.update((name, c) for c in choices if json.dumps(c) == line[1].strip().replace("'", '"'))
    return found


def best_fit(
    lab: Lab, files: Mapping[str, str], first: Mapping[str, Any], known: Mapping[str, Any], isolation: Isolation
) -> dict[str, Any]:
    """Returns the parameters under which the solution breaks the fewest rules, and `first` if none are better.

    Those in `known` are not varied.
    """
    choices = {name: [known[name]] if name in known else values for name, values in lab.parameters.items()}
    others = ({**first, **dict(zip(choices, values, strict=True))} for values in product(*choices.values()))
    candidates = [dict(first), *(other for other in islice(others, MOST_CANDIDATES) if other != first)]
    with SolutionProcess(grading.cpu_seconds(SEEDS * len(candidates) * lab.cost), isolation) as process:
        for seed in range(SEEDS):
            if len(candidates) == 1:
                break
            solutions = [Solution(lab, with_ours(lab, files, each), each, process) for each in candidates]
            runs = [list(grading.play(solution, seed)) for solution in solutions]
            faults = [(bool(run[-1].error), sum(len(sim.failures) for sim in run)) for run in runs]
            candidates = [each for each, found in zip(candidates, faults, strict=True) if found == min(faults)]
            if min(faults)[0]:
                break
    return {name: candidates[0][name] for name in lab.parameters}
