"""A traced trial as the page that every run of the product has."""

from __future__ import annotations

from cluster.checkers.checker import CheckResult, Finding, Verdict
from cluster.history.run import Meta, Run
from cluster.labs.simulation import Simulation
from cluster.labs.trials.registry import RULES
from cluster.report.page import render_report


def render_trial(sim: Simulation, replay: str) -> str:
    trace, lab = sim.trace, sim.solution.lab
    assert trace is not None
    machines = {host: host for host in trace.boots}
    meta = Meta(sim.trial, lab.title, "sim", sim.seed, "", sim.now + 0.01, "", replay, profile="", machines=machines)
    run = Run(meta, "", tuple(sim.history.history()), moments=tuple(trace.moments), records=tuple(trace.records))
    results = tuple(
        CheckResult(Finding(f.rule, "violated", f.sentence, 1, (f"at {f.time:.3f} s", *RULES[f.rule])))
        for f in sim.failures.values()
    )
    if results:
        return render_report(run, Verdict("violated", results[0].finding.summary, results))
    return render_report(run, Verdict("unknown", sim.error) if sim.error else Verdict("holds", "no rule was broken"))
