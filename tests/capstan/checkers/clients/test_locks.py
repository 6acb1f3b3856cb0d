"""Locks and leases: mutual exclusion, and leases that last as long as granted."""

from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from capstan.history.record import Kind, Operation, Outcome
from tests.capstan.checkers.runs import cut, op, run, run_check
from tests.examples import examples


def acquire(owner: str, start: float, end: float, lasting: float = 0.0, **more: Any) -> Operation:
    return op(
        "acquire", (owner, lasting) if lasting else owner, start, end, more.pop("result", True), client=owner, **more
    )


def release(owner: str, start: float, end: float, **more: Any) -> Operation:
    return op("release", owner, start, end, more.pop("result", True), client=owner, **more)


def keep(owner: str, start: float, end: float, result: Any = True) -> Operation:
    return op("keepalive", owner, start, end, result, client=owner)


EXCLUSIVE: list[tuple[str, list[Operation], str]] = [
    ("one after the other", [acquire("a", 0, 1), release("a", 2, 3), acquire("b", 2.5, 4)], ""),
    (
        "both",
        [acquire("a", 0, 1), acquire("b", 2, 3), release("a", 5, 6)],
        'a held "x" from 1.000 s to 5.000 s, and b from 3.000 s to the end',
    ),
    ("refused", [acquire("a", 0, 1), acquire("b", 2, 3, result=False)], ""),
    (
        "a release of unknown outcome is one",
        [acquire("a", 0, 1), release("a", 2, 3, outcome="unknown"), acquire("b", 4, 5)],
        "",
    ),
    ("lapsed", [acquire("a", 0, 1, 2), acquire("b", 1, 2.5, 2)], ""),
    ("not lapsed", [acquire("a", 0, 1, 4), acquire("b", 2, 3, 4)], "from 1.000 s to 4.000 s, and b from 3.000 s"),
    (
        "kept alive",
        [acquire("a", 0, 1, 2), keep("a", 1.5, 1.8), acquire("b", 2, 3, 2)],
        "from 1.000 s to 3.500 s, and b",
    ),
    ("a keepalive found it expired", [acquire("a", 0, 1, 9), keep("a", 1.5, 1.8, False), acquire("b", 2, 3, 2)], ""),
    ("two locks", [acquire("a", 0, 1), acquire("b", 2, 3, key="y")], ""),
]


@pytest.mark.parametrize(("case", "history", "expected"), EXCLUSIVE, ids=[s[0] for s in EXCLUSIVE])
def test_lock_exclusion(case: str, history: list[Operation], expected: str) -> None:
    finding = run_check("lock-exclusive", run(operations=history))
    assert finding.outcome == ("violated" if expected else "ok"), finding
    assert expected in finding.summary


def test_two_holders_are_explained_by_the_partition() -> None:
    history = [acquire("a", 0, 1, site="master-0"), acquire("b", 6, 7, site="master-1")]
    finding = run_check("lock-exclusive", run(operations=history, strikes=[cut(5, 10)]))
    assert finding.because[1].startswith("master-0 was cut off from master-1, master-2 from 5.0 s to 10.0 s")


def lease(start: float, end: float, **more: Any) -> Operation:
    return op("grant", 3, start, end, 7, **more)


def look(start: float, end: float, found: Any) -> Operation:
    return op("read", None, start, end, found)


LEASES: list[tuple[str, list[Operation], str]] = [
    ("there", [lease(0, 1), look(2, 2.5, "k")], ""),
    ("gone in time", [lease(0, 1), look(2, 3, None)], ""),
    (
        "gone too early",
        [lease(0, 1), look(1.5, 2, None)],
        "had expired 2.000 s after the start of the grant",
    ),
    (
        "kept alive, gone too early",
        [lease(0, 1), op("keepalive", None, 2, 2.2, 3), look(3, 4, None)],
        "had expired 2.000 s after the start of the keepalive",
    ),
    ("kept alive, gone in time", [lease(0, 1), op("keepalive", None, 2, 2.2, 3), look(3, 5, None)], ""),
    ("revoked", [lease(0, 1), op("revoke", None, 1, 1.2), look(1.5, 2, None)], ""),
    ("perhaps revoked", [lease(0, 1), op("revoke", None, 1, 1.2, outcome="unknown"), look(1.5, 2, None)], ""),
    ("revoked while it was looked for", [lease(0, 1), look(1.5, 2, None), op("revoke", None, 1.8, 2.2)], ""),
    (
        "not revoked for certain",
        [lease(0, 1), op("revoke", None, 1, 1.2, outcome="fail"), look(1.5, 2, None)],
        "had expired 2.000 s after the start of the grant",
    ),
    (
        "found by a keepalive",
        [lease(0, 1), op("keepalive", None, 1.5, 2, False)],
        "had expired 2.000 s after the start of the grant",
    ),
]


@pytest.mark.parametrize(("case", "history", "expected"), LEASES, ids=[s[0] for s in LEASES])
def test_lease_expiry(case: str, history: list[Operation], expected: str) -> None:
    finding = run_check("lease-not-early", run(operations=history))
    assert finding.outcome == ("violated" if expected else "ok"), finding
    assert expected in finding.summary
    by_search = run_check("linearizable", run(operations=history), model="lease")
    assert by_search.outcome == finding.outcome


def test_a_fast_clock_shortens_leases() -> None:
    history = [lease(0, 1), look(1.5, 2, None)]
    assert run_check("lease-not-early", run(operations=history), clockRate=1.5).outcome == "ok"


@st.composite
def about_a_lease(draw: st.DrawFn) -> Operation:
    kind: Kind = draw(st.sampled_from(["read", "read", "keepalive", "revoke"]))
    start = draw(st.integers(1, 8))
    outcome: Outcome = draw(st.sampled_from(["ok", "ok", "ok", "unknown", "fail"]))
    results: dict[str, list[Any]] = {"read": ["k", None], "keepalive": [3, False], "revoke": [None, False]}
    result = draw(st.sampled_from(results[kind])) if outcome == "ok" else None
    return op(kind, None, start, start + draw(st.integers(0, 4)), result, outcome=outcome)


def test_an_order_cannot_go_back_before_an_expiry() -> None:
    """The longer read may have seen the end of the lease; then the shorter one, which returned before, has not."""
    reads = [op("read", None, 1, 3, None), op("read", None, 2, 2, None)]
    case = run(operations=[lease(0, 1), *reads])
    assert run_check("lease-not-early", case).outcome == "violated"
    assert run_check("linearizable", case, model="lease").outcome == "violated"
    assert run_check("linearizable", run(operations=[lease(0, 1), reads[0]]), model="lease").outcome == "ok"


@settings(max_examples=examples(400), deadline=None)
@given(st.lists(about_a_lease(), max_size=6))
def test_an_early_expiry_has_no_legal_order(history: list[Operation]) -> None:
    case = run(operations=[lease(0, 1), *history])
    if run_check("lease-not-early", case).outcome == "violated":
        assert run_check("linearizable", case, model="lease").outcome == "violated"
