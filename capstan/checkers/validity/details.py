"""Describes the setting of a run in clauses. None of them doubts a check: what does is a gap, and makes it unknown."""

from collections.abc import Iterator, Sequence

from capstan.checkers.application import (
    Application,
    changes_reaching_pods,
    pods_under,
    struck_targets,
    without_addons,
)
from capstan.checkers.checker import Check
from capstan.checkers.clients.acknowledged import is_acknowledged_write
from capstan.checkers.clients.final_readers import some_names
from capstan.checkers.clients.requests import workload_of
from capstan.checkers.fault_windows import hitting
from capstan.checkers.validity.fairness import names_pods, on_pods
from capstan.checkers.validity.gaps import Detail
from capstan.history.crash_states import sweeps_in
from capstan.history.run import Run

SHORTER_TIMERS = "profile: fast"
"""A running cluster that lacks only this setting has Kubernetes' own timers, so its verdict is no kinder."""


def of_applications(run: Run, applications: Sequence[Application]) -> Iterator[Detail]:
    """Yields what the faults have spared of the applications that checks have judged. That may be the very claim."""
    if hitting(run) or any(each.role == "change" for each in run.moments):
        if any(_was_touched(run, each) for each in applications):
            for each in applications:
                own = without_addons(each)  # a single lookup makes kube-dns a part of an application
                if not _was_touched(run, own):
                    yield Detail(
                        "application-untouched", f"no pod was touched in {each.title}{_struck_nodes(run, [own])}"
                    )
        elif applications:
            yield Detail("no-pod-touched", f"no pod of the application was touched{_struck_nodes(run, applications)}")
    yield from (
        Detail("pods-unknown", f"any pod may belong to {each.title} ({each.unseen})")
        for each in applications
        if each.unseen
    )


def _was_touched(run: Run, application: Application) -> bool:
    return bool(on_pods(run, application) or changes_reaching_pods(run, application))


def _struck_nodes(run: Run, applications: Sequence[Application]) -> str:
    """Returns the clause that tells a fault on the nodes of these applications from one on the masters."""
    pods = [pod for each in applications for pod in each.members]
    nodes: set[str] = set()
    for fault in hitting(run):
        nodes |= {pod.node for pod in pods_under(run, pods, fault)} & struck_targets(fault)
    return f": the faults struck {some_names(sorted(nodes))}, but made no pod there unready" if nodes else ""


def of_timeline(run: Run) -> Iterator[Detail]:
    if SHORTER_TIMERS in run.meta.unapplied:
        yield Detail("real-timers", f"the running cluster has Kubernetes' timers, and not those of `{SHORTER_TIMERS}`")
    unmoved = (event.condition for event in run.moments if event.never_false and event.outcome == "ok")
    yield from (Detail("never-false", f"`{condition.text}` held all the time") for condition in unmoved if condition)
    yield from (
        Detail("fault-left-out", f"chance left out the fault at {event.place}")
        for event in run.moments
        if event.role == "left out"
    )
    yield from (
        Detail("link-not-met", f"nothing was sent over the entry of `links` at {place}")
        for place in run.meta.unmet_links
    )


def of_answers(run: Run, asking_pods: Sequence[str], applications: Sequence[Application]) -> Iterator[Detail]:
    judged = {name for application in applications for name in application.workloads}
    if idle := [name for name in asking_pods if name not in judged]:
        yield Detail("answers-unjudged", f"no check judges the answers to {', '.join(idle)}")
    is_asked = run.meta.asks_pods or run.meta.tests or any(event.role == "await" for event in run.moments)
    if not is_asked and any(map(names_pods, hitting(run))):
        yield Detail("pods-unasked", "no client asked the pods")


def of_data(run: Run, checks: Sequence[Check]) -> Iterator[Detail]:
    """Yields the workloads of own clients whose data no check judges, or whose losses all of them would miss."""
    own, needs = run.meta.own_clients, [check.needs for check in checks if not check.needs.requests]
    for name in dict.fromkeys(workload_of(o) for o in run.operations if o.workload in own and is_acknowledged_write(o)):
        reading = [each for each in needs if each.any_workload or own[name] in each.clients]
        if not reading:
            yield Detail("data-unjudged", f"no check judges the data of {name}")
        elif _has_taken_data(run) and not any(each.any_workload or each.sees_losses for each in reading):
            yield _losses_unjudged(name)
    for sweep in (each for each in sweeps_in(run.finals) if not each.sees_losses):
        yield from map(_losses_unjudged, sweep.may_lose or sweep.workloads)


def _losses_unjudged(workload: str) -> Detail:
    return Detail("losses-unjudged", f"no check looks for lost writes of {workload}")


def _has_taken_data(run: Run) -> bool:
    return any(fault.did("wiped", "damaged") or any(v.bytes for v in fault.losses or ()) for fault in run.strikes)
