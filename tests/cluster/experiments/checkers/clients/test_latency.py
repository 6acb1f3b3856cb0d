"""Latency percentiles and their limit."""

from cluster._legacy.adapters.unused_checks import over_time
from tests.cluster.experiments.checkers.runs import cut, read, run, run_check


def test_latency_is_compared_with_its_limit_and_counted_over_time() -> None:
    history = [read(1, i, i + (2 if i == 5 else 0.5), client=f"c{i}") for i in range(10)]
    case = run(operations=history, strikes=[cut(5, 6)])
    assert run_check("latency", case, percentile=50, atMost="600ms").outcome == "ok"
    slow = run_check("latency", case, percentile=99, atMost=1)
    assert (slow.outcome, slow.evidence["operations"][0]) == ("violated", 5)
    assert run_check("latency", case, percentile=99, atMost=1, during="partition").figures["max"] == 2.0
    assert run_check("latency", case).outcome == "unknown"
    windows = over_time(history, 5.0)
    assert [(w.since, w.count, w.percentiles[-1]) for w in windows] == [(0.0, 5, 0.5), (5.0, 5, 2.0)]
    assert over_time([], 1.0) == []
