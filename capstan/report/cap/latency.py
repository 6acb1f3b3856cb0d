"""Latency without a partition, the "else" in PACELC (Abadi 2012), for each side and kind of operation."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from capstan.checkers.clients.requests import requests_of
from capstan.history.record import Operation
from capstan.report.cap.ledger import by_side_and_kind, ledger_of
from cluster.base.quantiles import quantile


@dataclass(frozen=True, slots=True)
class LatencyRow:
    """`p50`, `p99`: seconds over the answered operations; None without any. `stale`: stale reads, which replicas that
    are updated asynchronously return even without a partition."""

    side: str
    what: str
    tried: int
    answered: int
    p50: float | None
    p99: float | None
    stale: int


def latencies(history: Sequence[Operation], order: Sequence[Any]) -> list[LatencyRow]:
    """One row for each side and kind of operation, in the order of the history. `order`: the values in the order of
    their writes."""
    ledger = ledger_of(history, order)
    rows: list[LatencyRow] = []
    for (side, what), selected in by_side_and_kind(history).items():
        took = sorted(r.latency for r in requests_of(selected) if r.outcome == "ok")
        p50, p99 = (quantile(took, share) if took else None for share in (0.5, 0.99))
        counts = ledger.row(selected, side)
        rows.append(LatencyRow(side, what, counts.tried, counts.answered, p50, p99, counts.stale))
    return rows
