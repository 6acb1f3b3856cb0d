"""Percentiles and rates over time."""

import math

from hypothesis import given
from hypothesis import strategies as st

from capstan.history.record import NEVER, Operation, Outcome
from capstan.report.latency import BINS, overall, series, width_for


def operation(start: float, took: float = 0.01, outcome: Outcome = "ok") -> Operation:
    end = NEVER if outcome == "unknown" else start + took
    return Operation("c", 0, "read", "k", None, start, end, outcome)


@given(st.floats(0.1, 100_000))
def test_a_run_has_a_limited_number_of_intervals(seconds: float) -> None:
    assert seconds / width_for(seconds) <= BINS + 1e-6


def test_operations_count_in_the_interval_of_their_start_by_outcome() -> None:
    history = [
        operation(0.5, 0.2),
        operation(0.6, 0.4),
        operation(1.5, outcome="fail"),
        operation(2.5, outcome="unknown"),
    ]
    found = series(history, 3.0, 1.0)
    assert list(found.times) == [0.5, 1.5, 2.5]
    assert found.rates == {"ok": [2, 0, 0], "fail": [0, 1, 0], "unknown": [0, 0, 1]}
    assert [v and round(v, 3) for v in found.latency["max"]] == [0.4, None, None]
    assert found.latency["p50"][1] is None


def test_the_rate_of_a_shorter_last_interval_is_right() -> None:
    found = series([operation(2.2), operation(2.3)], 2.5, 1.0)
    assert found.rates["ok"][-1] == 4.0
    assert math.isclose(found.times[-1], 2.25)


def test_few_operations_get_long_intervals() -> None:
    few, many = [operation(n / 2) for n in range(20)], [operation(n / 1000) for n in range(10_000)]
    assert series(few, 10.0).width > series(many, 10.0).width


def test_without_answers_there_are_no_percentiles() -> None:
    assert overall([operation(0.0, outcome="fail")]) == {}
    assert series([], 1.0).rates["ok"] == [0.0] * len(series([], 1.0).times)
    assert set(overall([operation(0.0)])) == {"p50", "p95", "p99", "max"}


def test_a_computed_request_that_took_no_time_has_no_latency() -> None:
    computed, sent = (Operation("c", 0, "read", "http/web", None, 1.0, end, "ok", 200) for end in (1.0, 1.5))
    assert overall([computed]) == {}
    assert overall([computed, computed, sent])["p50"] == 0.5
    assert set(series([computed], 2.0).latency["max"]) == {None}
