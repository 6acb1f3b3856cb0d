"""A traced trial as the page that every run of the product has."""

from collections.abc import Iterator

from capstan.checkers.checker import CheckResult, Finding, Verdict
from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trace import Trace
from capstan.course.labs.trials.registry import RULES
from capstan.history.fault_record import Proof
from capstan.history.fault_table import NATURES, UNKNOWN
from capstan.history.run import InjectedFault, Meta, Run
from capstan.report.page import render_report
from cluster.journal.records import DROP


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
