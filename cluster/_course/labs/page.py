"""A traced trial as the page that every run of the product has."""

from collections.abc import Iterator

from cluster._course.labs.simulation import Simulation
from cluster._course.labs.trace import Trace
from cluster._course.labs.trials.registry import RULES
from cluster._experiments.checkers.checker import CheckResult, Finding, Verdict
from cluster._experiments.history.fault_record import Proof
from cluster._experiments.history.fault_table import NATURES, UNKNOWN
from cluster._experiments.history.run import InjectedFault, Meta, Run
from cluster._experiments.report.page import render_report
from cluster._world.journal import DROP


def _faults(trace: Trace, end: float) -> Iterator[InjectedFault]:
    starts = [*(scene[0] for scene in trace.scenes), end]
    for number, (since, text, action, seconds) in enumerate(trace.scenes, 1):
        if action:
            until = starts[number] if seconds is None else since + seconds
            lost = sum(record[4] == DROP and since <= record[0] <= until for record in trace.records)
            network = NATURES.get(action, UNKNOWN).family == "network"
            proof: Proof = "nothing to hit" if network and not lost else "confirmed"
            effect = f"{lost} messages lost" if network else ""
            yield InjectedFault(f"s{number}", action, text, "", since, until, proof=proof, effect=effect)


def render_trial(sim: Simulation, replay: str) -> str:
    trace, lab = sim.trace, sim.solution.lab
    assert trace is not None
    machines = {host: host for host in trace.boots}
    meta = Meta(sim.trial, lab.title, "sim", sim.seed, "", sim.now + 0.01, "", replay, profile="", machines=machines)
    faults = tuple(_faults(trace, sim.now))
    run = Run(meta, "", sim.history.history(), faults, tuple(trace.moments), tuple(trace.records))
    results = tuple(
        CheckResult(Finding(f.rule, "violated", f.sentence, 1, (f"at {f.time:.3f} s", *RULES[f.rule])))
        for f in sim.failures.values()
    )
    if results:
        return render_report(run, Verdict("violated", results[0].finding.summary, results))
    return render_report(run, Verdict("unknown", sim.error) if sim.error else Verdict("holds", "no rule was broken"))
