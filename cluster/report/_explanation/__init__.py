"""Says why a run failed, from nothing but its record, so that a run's folder gives the same explanation again.

section     a part of the explanation, and its form for the terminal
scenes      what was seen when a condition failed
outages     when an application did not answer, which clients got what, and what was behind it
own_clients why a client of the user could not work, and what happened around a violation that it saw
pods        the pods that were not well, Warning Events, and the ends of logs
services    the history of each Service's endpoints, and mistakes in a Service
"""

from __future__ import annotations

from cluster.checkers.checker import Verdict
from cluster.history.run import Run
from cluster.report._explanation.outages import outages
from cluster.report._explanation.own_clients import client_problems, violations
from cluster.report._explanation.scenes import last_scene, scenes
from cluster.report._explanation.section import Section, as_lines

__all__ = ["Section", "explain", "explanation_lines"]


def explain(run: Run, verdict: Verdict) -> list[Section]:
    """Returns the parts of the explanation. A run that holds has only its expected violations and its outages."""
    if verdict.outcome == "holds":
        return [*violations(run, verdict), *outages(run)]
    return [*client_problems(run), *violations(run, verdict), *([*scenes(run), *outages(run)] or last_scene(run))]


def explanation_lines(run: Run, verdict: Verdict) -> list[str]:
    """Returns the explanation for the terminal. It is empty if the run holds and no violation was expected."""
    if verdict.outcome == "holds" and all(result.finding.outcome == "ok" for result in verdict.results):
        return []
    return as_lines(explain(run, verdict))
