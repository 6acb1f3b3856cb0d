"""Latency percentiles and their limit."""

import re
from dataclasses import replace

import pytest

from tests.capstan.checkers.runs import cut, read, run, run_check


def test_latency_is_compared_with_its_limit() -> None:
    history = [read(1, i, i + (2 if i == 5 else 0.5), client=f"c{i}", site="master-1") for i in range(10)]
    case = run(operations=history, strikes=[cut(5, 6)])
    assert run_check("latency", case, percentile=50, atMost="600ms").outcome == "ok"
    slow = run_check("latency", case, percentile=99, atMost=1)
    assert (slow.outcome, slow.evidence["operations"][0]) == ("violated", 5)
    assert run_check("latency", case, percentile=99, atMost=1, during="partition").figures["max"] == 2.0
    assert run_check("latency", case).outcome == "unknown"


@pytest.mark.parametrize(("answered", "count", "advised"), [(7, 100, 6), (7, 10, 69), (2, 3, 66)])
def test_the_advised_percentile_allows_for_lost_requests(answered: int, count: int, advised: int) -> None:
    history = [read(1, i, i + 0.5, client=f"c{i}", site="master-1") for i in range(count)]
    case = run(operations=[*history[:answered], *(replace(each, outcome="failed") for each in history[answered:])])
    finding = run_check("latency", case, atMost=1)
    assert (finding.outcome, re.findall(r"`percentile: (\d+)`", finding.summary)) == ("violated", [str(advised)])
    assert run_check("latency", case, percentile=advised, atMost=1).outcome == "ok"
