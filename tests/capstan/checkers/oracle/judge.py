"""Plays one seed, and holds the checks against the oracle."""

from collections import Counter
from dataclasses import dataclass, field

from capstan.checkers.registry import ManualCheckRequest
from capstan.execution.runner import simulate
from tests.capstan.checkers.oracle import drawing, limits, plants, promises
from tests.capstan.checkers.oracle.tables import Tables

FALSE, DIFFERING, MISSED, ERROR = "false violation", "differing verdict", "missed plant", "error"
STAGE_EVERY = 100
"""A stage with all its plants costs as much as ten runs, so only each seed that is a multiple of this gets one too."""


@dataclass
class Judged:
    """`counts` has what was compared, by its sort and its check. `mistakes` has a sort, a check and a sentence."""

    counts: Counter = field(default_factory=Counter)
    mistakes: list = field(default_factory=list)


def play(document):
    run = simulate(drawing.read(document), document["seed"])
    # A run stops as soon as Raft's safety is violated.
    assert run.meta.complete or promises.excuse_of(ManualCheckRequest("raft-safety"), run), run.meta.problem
    return run


def stage_of(seed):
    document = drawing.draw_stage(seed)
    return plants.Stage(play(document), document)


def judge(seed):
    judged = judge_run(seed)
    if seed % STAGE_EVERY == 0:
        _plant_all(stage_of(seed), judged)
    return judged


def judge_run(seed):
    document, judged = drawing.draw(seed), Judged()
    run = play(document)
    if not run.meta.complete:
        judged.counts["as in Kubernetes", "raft-safety"] += 1
        return judged
    for request, finding in promises.findings(run, document):
        is_excused = finding.outcome == "violated" and promises.excuse_of(request, run)
        judged.counts["as in Kubernetes" if is_excused else finding.outcome, request.check] += 1
        if finding.outcome == "violated" and not is_excused:
            judged.mistakes.append((FALSE, request.check, f"{dict(request.options)}: {finding.summary}"))
    for probe in limits.probes(run, Tables(run, document)):
        judged.counts["limits", f"{probe.check} {probe.limit}"] += 1
        if probe.outcome != probe.expected:
            text = f"{probe.options} is {probe.outcome}, and the naive measure is {probe.measure}: {probe.summary}"
            judged.mistakes.append((DIFFERING, probe.check, text))
    return judged


def _plant_all(stage, judged):
    for check in plants.PLANTED:
        for plant in stage.plants(check):
            judged.counts["plants", check] += 1
            if not plant.is_found:
                judged.mistakes.append((MISSED, check, str(plant)))
