"""Lost, phantom and duplicated writes."""

from typing import Any

import pytest

from capstan.history.record import Operation
from tests.capstan.checkers.runs import op, read, run, run_check, watched, write

OLD_NEW = [write(1, 0, 1, client="w"), write(2, 2, 3, client="w")]


LOST: list[tuple[str, dict[str, Any], str]] = [
    ("kept", {"operations": [*OLD_NEW, read(2, 4, 5)]}, ""),
    (
        "an acknowledged write is gone",
        {"operations": [*OLD_NEW, read(1, 4, 5)]},
        'but at the end "x" is 1',
    ),
    (
        "gone from the last state",
        {"operations": OLD_NEW, "finals": {"keys": {"x": 1}}},
        'but at the end "x" is 1',
    ),
    (
        "all gone",
        {"operations": OLD_NEW, "finals": {"keys": {"x": None}}},
        'but at the end "x" does not exist',
    ),
    ("concurrent: either may stay", {"operations": [write(1, 0, 3), write(2, 2, 4), read(1, 5, 6)]}, ""),
    (
        "unknown: it may be newer",
        {"operations": [write(1, 0, 1, outcome="unknown"), write(2, 2, 3), read(1, 5, 6)]},
        "",
    ),
    (
        "by revision",
        {"operations": [write(1, 0, 3, revision=4), write(2, 2, 4, revision=5), read(1, 5, 6)]},
        "was acknowledged after",
    ),
    (
        "a serializable read says nothing",
        {"operations": [*OLD_NEW, read(2, 4, 5), read(1, 6, 7, mode="serializable")]},
        "",
    ),
    (
        "a list's element",
        {
            "operations": [
                op("txn", (("append", "l", 1),), 0, 1, (("append", "l", 1),), key=""),
                op("txn", (("r", "l", None),), 2, 3, (("r", "l", ()),), key=""),
            ]
        },
        'the last read of "l" has no 1',
    ),
    (
        "the store says so",
        {"operations": OLD_NEW, "finals": {"conflicts": [{"key": "x", "writes": 3}]}},
        "dropped 3 writes",
    ),
]


@pytest.mark.parametrize(("case", "parts", "expected"), LOST, ids=[s[0] for s in LOST])
def test_lost_writes(case: str, parts: dict[str, Any], expected: str) -> None:
    finding = run_check("lost-writes", run(**parts))
    assert finding.outcome == ("violated" if expected else "ok")
    assert expected in finding.summary


PHANTOM: list[tuple[str, list[Operation], str]] = [
    ("written", [write(1, 0, 1), read(1, 2, 3)], ""),
    ("by a swap", [op("cas", (None, 1), 0, 1, True), read(1, 2, 3)], ""),
    (
        "by nobody",
        [write(1, 0, 1), read(2, 2, 3)],
        "2 was never written",
    ),
    ("refused", [write(1, 0, 1, outcome="fail", error="Conflict"), read(1, 2, 3)], "which was refused (Conflict)"),
    (
        "by a swap that did not",
        [op("cas", (5, 1), 0, 1, False), read(1, 2, 3)],
        "1 was never written",
    ),
    ("unknown may be seen", [write(1, 0, 1, outcome="unknown"), read(1, 2, 3)], ""),
    (
        "later",
        [read(1, 0, 1), write(1, 2, 3)],
        "1 was written only later,",
    ),
]


@pytest.mark.parametrize(("case", "history", "expected"), PHANTOM, ids=[s[0] for s in PHANTOM])
def test_phantom_writes(case: str, history: list[Operation], expected: str) -> None:
    finding = run_check("phantom-writes", run(operations=history))
    assert finding.outcome == ("violated" if expected else "ok")
    assert expected in finding.summary


DUPLICATED: list[tuple[str, dict[str, Any], str]] = [
    ("once", {"operations": [*OLD_NEW, read(1, 1.1, 1.2), read(2, 4, 5)]}, ""),
    (
        "back again",
        {"operations": [*OLD_NEW, read(1, 1.1, 1.2), read(2, 4, 5), read(1, 6, 7)]},
        '1 was written to "x" once, but was read again after 2 had replaced it',
    ),
    (
        "only stale",
        {
            "operations": [
                *OLD_NEW,
                read(1, 1.1, 1.2, revision=1),
                read(2, 4, 5, revision=2),
                read(1, 6, 7, revision=1),
            ]
        },
        "",
    ),
    ("written twice", {"operations": [*OLD_NEW, write(1, 5, 6), read(1, 1.1, 1.2), read(2, 4, 5), read(1, 7, 8)]}, ""),
    (
        "watched twice",
        {"operations": OLD_NEW, "watches": [watched("a", 3, 1), watched("a", 4, 2), watched("a", 5, 1)]},
        "took effect at revision 3 and again at 5",
    ),
    (
        "twice in a list",
        {"operations": [op("txn", (("r", "l", None),), 2, 3, (("r", "l", (1, 1)),), key="")]},
        '"l" has an element twice',
    ),
]


@pytest.mark.parametrize(("case", "parts", "expected"), DUPLICATED, ids=[s[0] for s in DUPLICATED])
def test_duplicated_writes(case: str, parts: dict[str, Any], expected: str) -> None:
    finding = run_check("duplicated-writes", run(**parts))
    assert finding.outcome == ("violated" if expected else "ok")
    assert expected in finding.summary


def test_a_conflict_reported_by_several_replicas_counts_once() -> None:
    rows = [{"key": "x", "stamp": [1, 0, "a"], "writes": n, "replica": f"store-{n}"} for n in (1, 3)]
    finding = run_check(
        "lost-writes", run(finals={"conflicts": [*rows, {"key": "y", "stamp": [2, 0, "b"], "writes": 1}]})
    )
    assert (finding.looked_at, len(finding.because)) == (4, 2)
    assert 'dropped 3 writes to "x"' in finding.summary
