"""Availability per side of a partition."""

from typing import Any

from capstan.history.record import Operation
from tests.capstan.checkers.runs import cut, run, run_alone, write


def asked(site: str, outcome: Any, start: float, **more: Any) -> Operation:
    return write(
        start, start, start + 0.1, site=site, outcome=outcome, error="" if outcome == "ok" else "NoQuorum", **more
    )


def test_availability_is_counted_per_side() -> None:
    history = [
        asked("master-0", "ok", 1),
        asked("store-0", "fail", 6),
        asked("master-0", "unknown", 7),
        asked("master-1", "ok", 6),
        asked("master-2", "ok", 7),
    ]
    case = run(operations=history, strikes=[cut(5, 10)])
    minority = run_alone("availability", case, site="minority", during="partition", atMost=0)
    assert (minority.outcome, minority.looked_at) == ("ok", 2)
    assert minority.figures == {"answered": 0.0, "refused": 0.5, "unanswered": 0.5, "silence": 1.0}
    majority = run_alone("availability", case, site="majority", during="partition", atLeast="100%")
    assert (majority.outcome, majority.looked_at) == ("ok", 2)
    low = run_alone("availability", case, during="fault", atLeast=0.9)
    assert low.outcome == "violated"
    assert "50.0% of 4 operations during the faults were answered" in low.summary
    assert "write (minority): 0 of 2 answered, 1 refused, 1 unanswered" in low.because
    assert "2 times NoQuorum: a majority cannot be reached; a read was refused" in low.because
    assert run_alone("availability", case, kind="read", atLeast=1).outcome == "unknown"


def test_an_answer_that_came_after_the_fault_does_not_count_against_an_upper_limit() -> None:
    def judged(start):
        case = run(operations=[asked("master-0", "unknown", 6), asked("master-0", "ok", start)], strikes=[cut(5, 10)])
        return run_alone("availability", case, during="partition", atMost=0)

    assert judged(9.8).outcome == "violated"
    assert judged(9.95).outcome == "ok"
    assert "1 answer came only when the fault was over" in judged(9.95).summary
