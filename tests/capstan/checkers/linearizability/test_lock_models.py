"""Locks, leases and deletes: the search against a brute-force twin, and what each model says of small cases."""

from dataclasses import replace
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from capstan.checkers.linearizability.check import Budget, check_history
from capstan.checkers.linearizability.lock_models import LeaseModel, LockModel
from capstan.checkers.linearizability.models import CasRegister, Model
from capstan.history.record import NEVER, Kind, Operation, Outcome
from tests.capstan.checkers.linearizability.test_search import brute_force
from tests.capstan.checkers.runs import run, run_check
from tests.examples import examples


def op(kind: Kind, value: Any, start: float, end: float, result: Any = None, outcome: Outcome = "ok") -> Operation:
    return Operation("c", 0, kind, "x", value, start, NEVER if outcome == "unknown" else end, outcome, result)


OUTCOMES: st.SearchStrategy[Outcome] = st.sampled_from(["ok", "ok", "ok", "unknown", "fail"])


@st.composite
def of(draw: st.DrawFn, shapes: dict[Kind, tuple[st.SearchStrategy[Any], st.SearchStrategy[Any]]]) -> Operation:
    """One operation; `shapes`: kind to (values, results)."""
    kind = draw(st.sampled_from(sorted(shapes)))
    start = draw(st.integers(0, 8))
    outcome = draw(OUTCOMES)
    values, results = shapes[kind]
    result = draw(results) if outcome == "ok" else None
    return op(kind, draw(values), start, start + draw(st.integers(0, 5)), result, outcome)


none = st.none()
granted = st.sampled_from([True, True, False])
owners = st.sampled_from(["a", "b"])
LOCKS: dict[Kind, Any] = {
    "acquire": (st.one_of(owners, st.tuples(owners, st.integers(1, 3))), granted),
    "release": (owners, granted),
    "keepalive": (owners, granted),
}
LEASES: dict[Kind, Any] = {
    "grant": (st.integers(1, 3), st.just(7)),
    "keepalive": (none, st.sampled_from([3, 3, False])),
    "revoke": (none, st.sampled_from([None, False])),
    "read": (none, st.sampled_from(["k", None])),
}
REGISTERS: dict[Kind, Any] = {
    "write": (st.integers(0, 2), none),
    "delete": (none, st.sampled_from([True, False, None])),
    "read": (none, st.one_of(none, st.integers(0, 2))),
    "cas": (st.tuples(st.integers(0, 2), st.integers(0, 2)), st.booleans()),
}


@settings(max_examples=examples(300), deadline=None)
@given(st.lists(of(LOCKS), max_size=6), st.sampled_from([1.0, 2.0]))
def test_the_search_agrees_with_all_permutations_of_a_lock(history: list[Operation], fastest: float) -> None:
    assert (check_history(history, LockModel(fastest)).outcome == "ok") == brute_force(history, LockModel(fastest))


@settings(max_examples=examples(300), deadline=None)
@given(st.lists(of(LEASES), max_size=6))
def test_the_search_agrees_with_all_permutations_of_a_lease(history: list[Operation]) -> None:
    assert (check_history(history, LeaseModel()).outcome == "ok") == brute_force(history, LeaseModel())


@settings(max_examples=examples(300), deadline=None)
@given(st.lists(of(REGISTERS), max_size=6))
def test_the_search_agrees_with_all_permutations_of_a_register_with_deletes(history: list[Operation]) -> None:
    assert (check_history(history).outcome == "ok") == brute_force(history, CasRegister())


def held_twice() -> list[Operation]:
    return [op("acquire", "a", 0, 1, True), op("acquire", "b", 2, 3, True), op("release", "a", 4, 5)]


CASES: list[tuple[str, Model, list[Operation], str]] = [
    ("two owners at once", LockModel(), held_twice(), "illegal"),
    ("a release was lost", LockModel(), [*held_twice()[:2], op("release", "a", 1.5, 0, None, "unknown")], "ok"),
    ("it expired", LockModel(), [op("acquire", ("a", 1), 0, 0.5, True), op("acquire", ("b", 1), 1, 2, True)], "ok"),
    ("it expired early", LockModel(), [
        op("acquire", ("a", 5), 0, 1, True), op("acquire", ("b", 5), 2, 3, True)
    ], "illegal"),
    ("early by a fast clock", LockModel(2), [
        op("acquire", ("a", 5), 0, 1, True), op("acquire", "b", 2, 3, True)
    ], "ok"),
    ("kept alive", LockModel(), [
        op("acquire", ("a", 2), 0, 1, True), op("keepalive", "a", 1.5, 1.6), op("acquire", "b", 2, 3, True)
    ], "illegal"),
    ("refused while it was free", LockModel(), [op("acquire", "a", 0, 1, False)], "illegal"),
    ("gone before its time", LeaseModel(), [op("grant", 3, 0, 1, 7), op("read", None, 1.5, 2)], "illegal"),
    ("gone after its time", LeaseModel(), [op("grant", 3, 0, 1, 7), op("read", None, 2.5, 3)], "ok"),
    ("revoked", LeaseModel(), [op("grant", 3, 0, 1, 7), op("revoke", None, 1, 1.2), op("read", None, 1.5, 2)], "ok"),
    ("back from the dead", LeaseModel(), [
        op("grant", 1, 0, 1, 7), op("keepalive", None, 3, 4, False), op("read", None, 5, 6, "k")
    ], "illegal"),
]  # fmt: skip


@pytest.mark.parametrize(("name", "model", "history", "expected"), CASES, ids=[s[0] for s in CASES])
def test_cases(name: str, model: Model, history: list[Operation], expected: str) -> None:
    assert check_history(history, model).outcome == expected


def test_the_state_of_a_lock_names_its_owner() -> None:
    verdict = check_history([held_twice()[0], op("release", "b", 2, 3, True)], LockModel())
    assert verdict.message.endswith('the lock held by a, and then comes the release of "x" by c (2.000 to 3.000 s)')


def test_without_enough_configurations_the_result_is_unknown() -> None:
    history = [op("cas", (i, i + 1), 0, 9, True) for i in range(12)] * 2 + [op("write", 0, 0, 9)] * 2
    verdict = check_history([*history, op("read", None, 10, 11, -1)], budget=Budget(configurations=300))
    assert verdict.outcome == "unknown"
    assert "undecided after 300 configurations" in verdict.message
    assert verdict.keys[0].order


def test_each_model_checks_its_own_keys() -> None:
    """A lock, a lease and a register side by side."""
    parts = [
        op("acquire", "a", 0, 1, True),
        replace(op("grant", 3, 1, 2, 7), key="l"),
        replace(op("keepalive", None, 2, 3, 3), key="l"),
        replace(op("read", None, 3, 4, "k"), key="l"),
        replace(op("write", 1, 4, 5), key="r"),
        replace(op("read", None, 5, 6, 1), key="r"),
    ]
    counts = {
        m: run_check("linearizable", run(operations=parts), model=m).looked_at for m in ("register", "lock", "lease")
    }
    assert counts == {"register": 2, "lock": 1, "lease": 3}
    assert run_check("phantom-writes", run(operations=parts)).outcome == "ok"
