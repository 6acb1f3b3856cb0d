"""The helpers for final reads that earlier releases offered. The checks now note such gaps in their tally."""

from collections.abc import Sequence
from dataclasses import replace

from cluster._experiments.checkers.checker import Finding
from cluster._experiments.checkers.datatypes.final_reads import FINAL
from cluster._experiments.history.record import Operation


def final_reads(history: Sequence[Operation]) -> list[Operation]:
    return [o for o in history if o.mode == FINAL and o.outcome == "ok"]


def missing_final_reads(history: Sequence[Operation]) -> str:
    """Why the end is not known; "" if every node answered the last of them."""
    last = {o.site: o for o in history if o.mode == FINAL}
    silent = ", ".join(f"{site} ({o.error})" for site, o in last.items() if o.outcome != "ok")
    return "there are no final reads" if not last else silent and f"no final read was answered by {silent}"


def unless_unread(finding: Finding, history: Sequence[Operation]) -> Finding:
    why = missing_final_reads(history)
    return replace(finding, outcome="unknown", summary=why) if why and finding.outcome == "ok" else finding
