"""Checks that a node can be drained."""

from collections.abc import Mapping

from capstan.checkers.checker import Check, Finding, summarize_located
from capstan.checkers.options import Options
from capstan.history.fault_record import Eviction
from capstan.history.run import InjectedFault, Run


def _check_drains_end(run: Run, _: Options) -> Finding:
    tried = [(fault, eviction) for fault in run.strikes if not fault.error for eviction in fault.evictions]
    refused = [(_describe(fault, eviction), [eviction.node]) for fault, eviction in tried if not eviction.evicted]
    return summarize_located("drains-end", refused, len(tried), "evictions")


def _describe(fault: InjectedFault, eviction: Eviction) -> str:
    budgets = f", which the budget {' and '.join(eviction.budgets)} covers" if eviction.budgets else ""
    return f"{fault.name} at {fault.since:.1f} s could not evict pod {eviction.pod} from {eviction.node}{budgets}"


CHECKS: Mapping[str, Check] = {
    "drains-end": Check(
        "Every `drain` and `evict` evicted all its pods within its time limit.",
        _check_drains_end,
        ("strikes",),
        clusters="together",
    )
}
