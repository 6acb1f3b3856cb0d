"""Finds the workloads of own clients whose data no check judges, or whose losses all would miss."""

from collections.abc import Iterator, Sequence

from capstan.checkers.application import Application
from capstan.checkers.checker import Check, Needs
from capstan.checkers.clients.acknowledged import is_acknowledged_write
from capstan.checkers.validity.gaps import Gap, gap
from capstan.history.crash_states import sweeps_in
from capstan.history.run import Run


def unjudged_data(run: Run, applications: Sequence[Application], checks: Sequence[Check]) -> Iterator[Gap]:
    """The `applications` are those that some check has judged."""
    asked = {name for application in applications for name in application.workloads} & run.meta.own_clients.keys()
    writing = dict.fromkeys(o.workload for o in run.operations if o.workload in asked and is_acknowledged_write(o))
    needs = [check.needs for check in checks if not check.needs.requests]
    gaps: dict[str, list[str]] = {}
    for workload in writing:
        if key := _gap(run, workload, needs):
            gaps.setdefault(key, []).append(workload)
    for sweep in sweeps_in(run.finals):
        if not sweep.sees_losses:
            gaps.setdefault("losses-unjudged", []).extend(sweep.may_lose or sweep.workloads)
    return (gap(key, workloads=", ".join(workloads)) for key, workloads in gaps.items())


def _gap(run: Run, workload: str, needs: Sequence[Needs]) -> str:
    type = run.meta.own_clients[workload]
    reading = [each for each in needs if type in each.clients]
    has_own_check = any(each.any_workload for each in needs)
    if not reading and not has_own_check:
        return "data-unjudged"
    sees_losses = has_own_check or any(each.sees_losses for each in reading)
    return "losses-unjudged" if _has_taken_data(run) and not sees_losses else ""


def _has_taken_data(run: Run) -> bool:
    return any(fault.did("wiped", "damaged") or any(v.bytes for v in fault.losses or ()) for fault in run.strikes)
