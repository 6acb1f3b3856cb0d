"""The solution is an experiment: it must fail on a raft from which one rule was taken, and hold on the whole one."""

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass
from functools import cache
from itertools import pairwise
from typing import Any

from capstan.course.labs.definition import earlier_lab, edited
from capstan.course.labs.mappings import build, parse_mapping
from capstan.course.labs.process.client import SolutionError
from capstan.course.labs.simulation import Failure, Simulation, StopTrial
from capstan.course.labs.trials.raft.cluster import Cluster
from cluster.base.errors import UsageError

RULES = {
    "finds-the-bug": ("The experiment is violated on the cluster that lacks a rule", "the lab's text"),
    "no-false-alarm": ("The experiment holds on a healthy cluster", "the lab's text"),
    "few-faults": ("The experiment has at most three faults", "the lab's text"),
    "rule-named": ("The experiment names the missing rule; only the teacher's grading says so", "the lab's text"),
}
FILE = "experiment.yaml"
MAX_FAULTS, MAX_SECONDS = 10, 20
CHOICES = {
    "do": ("isolate", "kill"),
    "target": ("leader", "follower", "followers", "all"),
    "checks": ("lost-writes", "linearizable", "availability"),
}


@dataclass(frozen=True, slots=True)
class Fault:
    at: float
    do: str
    target: str
    seconds: float


@dataclass(frozen=True, slots=True)
class Experiment:
    rule: str | None
    checks: list[str]
    faults: list[Any]
    within: float = 5.0


@cache
def _parse(text: str) -> tuple[Experiment, list[Fault]]:
    try:
        experiment = build(Experiment, parse_mapping(text, FILE), FILE)
        faults = [build(Fault, data, f"{FILE}: fault {n}") for n, data in enumerate(experiment.faults, 1)]
    except UsageError as error:
        raise SolutionError(str(error)) from None
    given = {"do": [f.do for f in faults], "target": [f.target for f in faults], "checks": experiment.checks}
    for name, words in given.items():
        for word in words:
            if word not in CHOICES[name]:
                raise SolutionError(f"{FILE}: {name}: no {word!r}; one of {', '.join(CHOICES[name])}")
    if len(faults) > MAX_FAULTS:
        raise SolutionError(f"{FILE}: {len(faults)} faults are too many to run; the lab asks for at most three")
    for number, fault in enumerate(faults, 1):
        end = fault.at + fault.seconds
        if not 0 <= fault.at < end <= MAX_SECONDS:
            remedy = f"it must last for some time between 0 and {MAX_SECONDS} s"
            raise SolutionError(f"{FILE}: fault {number} lasts from {fault.at:g} to {end:g} s; {remedy}")
    return experiment, faults


@cache
def _subject(name: str) -> tuple[dict[str, str], list[str]]:
    lab = earlier_lab(name)
    return lab.files("reference", {"tie_breaker": ""}), lab.imports


def _strike(cluster: Cluster, fault: Fault) -> None:
    sim, names = cluster.sim, list(cluster.members)
    leader = cluster.leaders[max(cluster.leaders)]
    others = [name for name in names if name != leader]
    targets = {"leader": [leader], "follower": others[:1], "followers": others, "all": names}[fault.target]
    sim.scene(f"{fault.do} {', '.join(targets)} for {fault.seconds:g} s", fault.do, fault.seconds)
    for name in targets:
        if fault.do == "isolate":
            sim.cuts.append([name])
            sim.later(fault.seconds, sim.cuts.remove, [name])
        elif (member := cluster.members[name]).up:
            member.crash()
            sim.later(fault.seconds, member.boot)


def _violation(outer: Simulation, replace: Mapping[str, str]) -> Failure | None:
    """In a simulation of its own: its duties would give the missing rule away, and only clients count here."""
    experiment, faults = _parse(outer.solution.files.get(FILE, ""))
    files, imports = _subject(outer.parameters["subject"])
    outer.solution.process.ask("begin", edited(files, replace, "lab.yaml"), imports)
    sim = Simulation(outer.solution, "experiment", outer.seed, outer.trace)
    sim.history, sim.only = outer.history, experiment.checks
    # A raft that lacks a rule may go wrong in any way, which is no fault of the experiment.
    with suppress(StopTrial, *([SolutionError] if replace else [])):
        cluster = Cluster(sim)
        cluster.await_leader()
        cluster.start_clients()
        since = sim.now
        for fault in faults:
            sim.later(fault.at, _strike, cluster, fault)
        sim.run(max((fault.at + fault.seconds for fault in faults), default=0) + 1)
        cluster.finish()
        times = [since, *sorted(o.end for o in sim.history.history() if o.outcome == "ok"), sim.now]
        gap = max(b - a for a, b in pairwise(times))
        sim.require(gap <= experiment.within, "availability", f"no client got an answer for {gap:.1f} s")
        unanswered = sum(operation.outcome != "ok" for operation in sim.history.history())
        if not replace:
            outer.figures |= {"longest-gap": round(gap, 2), "leaders": len(cluster.leaders), "unanswered": unanswered}
    outer.now = sim.now
    return next(iter(sim.failures.values()), None)


def form(sim: Simulation) -> None:
    experiment, faults = _parse(sim.solution.files.get(FILE, ""))
    sim.require(len(faults) <= 3, "few-faults", f"{FILE} has {len(faults)} faults", "a failure that is hard to follow")
    text = f"{FILE} names {experiment.rule!r}, which is not the missing rule"
    sim.require(experiment.rule == sim.parameters["missing"], "rule-named", text, "the bug stays")


def on_healthy(sim: Simulation) -> None:
    found = _violation(sim, {})
    text = f"{FILE} is violated without the bug too, so it measures its own limit and not the rule"
    sim.require(not found, "no-false-alarm", text, found.sentence if found else "")


def on_faulty(sim: Simulation) -> None:
    found = _violation(sim, sim.parameters["bugs"][sim.parameters["missing"]])
    sim.require(found, "finds-the-bug", f"{FILE} holds on the faulty cluster", "nothing that your checks object to")


TRIALS = {"experiment-form": form, "on-healthy": on_healthy, "on-faulty": on_faulty}
