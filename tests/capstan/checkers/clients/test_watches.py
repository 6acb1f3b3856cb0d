"""Watches of the store: order and completeness."""

from typing import Any

import pytest

from capstan.history.run import StoreWatchEvent
from tests.capstan.checkers.runs import run, run_check, watched, write

ORDER: list[tuple[str, list[StoreWatchEvent], str]] = [
    ("in order", [watched("a", 1, 1), watched("a", 2, 2), watched("b", 1, 1)], ""),
    (
        "back in time",
        [watched("a", 2, 2), watched("a", 1, 1)],
        'a went back to revision 1 (put of 1 on "x") at 1.000 s, after revision 2 at 2.000 s',
    ),
    ("two keys of one transaction", [watched("a", 1, 1), watched("a", 1, 1, key="y")], ""),
    ("delivered twice", [watched("a", 1, 1), watched("a", 1, 1)], 'a got the put of 1 on "x" at revision 1 twice'),
    (
        "two values of one revision",
        [watched("a", 1, 1), watched("b", 1, 2)],
        'at revision 1 a got a put of 1 on "x", but b a put of 2 on "x"',
    ),
    (
        "delete and put",
        [watched("a", 1, None, type="delete"), watched("b", 1, 2)],
        'at revision 1 a got a delete on "x", but b a put of 2 on "x"',
    ),
    ("began again", [watched("a", 1, 1), watched("a", 1, mode="began"), watched("a", 2, 2)], ""),
]


@pytest.mark.parametrize(("case", "watches", "expected"), ORDER, ids=[s[0] for s in ORDER])
def test_watch_order(case: str, watches: list[StoreWatchEvent], expected: str) -> None:
    finding = run_check("watch-order", run(watches=watches))
    assert finding.outcome == ("violated" if expected else "ok")
    assert expected in finding.summary


def three(watcher: str, *left_out: int) -> list[StoreWatchEvent]:
    return [watched(watcher, r, r) for r in (1, 2, 3) if r not in left_out]


COMPLETE: list[tuple[str, dict[str, Any], str]] = [
    ("all of it", {"watches": [*three("a"), *three("b")]}, ""),
    (
        "a gap",
        {"watches": [*three("a"), *three("b", 2)]},
        'b got revision 3 but not revision 2 of "x": a got the put of 2 on "x"',
    ),
    (
        "a gap that the store announced",
        {"watches": [*three("a"), watched("b", 1, 1), watched("b", 2, mode="lost"), watched("b", 3, 3)]},
        "",
    ),
    ("began late", {"watches": [*three("a"), *three("b", 1)]}, ""),
    (
        "began early, as recorded",
        {"watches": [*three("a"), watched("b", 0, mode="began"), *three("b", 1)]},
        'b got revision 2 but not revision 1 of "x": a got the put of 1 on "x"',
    ),
    (
        "got nothing",
        {"watches": [*three("a"), watched("b", 0, mode="began")]},
        'b did not get revision 1 of "x" (1.000 s) by the end of the run: a got the put of 1 on "x"',
    ),
    (
        "the tail",
        {"watches": [*three("a"), *three("b", 3)]},
        'b did not get revision 3 of "x" (3.000 s) by the end of the run: a got the put of 3 on "x"',
    ),
    ("the tail, just now", {"watches": [*three("a", 3), *three("b", 3), watched("a", 3, 3, time=19.5)]}, ""),
    (
        "an acknowledged write",
        {"watches": three("a", 2), "operations": [write(2, 1, 2, revision=2)]},
        'a got revision 3 but not revision 2 of "x": the write of 2 to "x"',
    ),
    ("a write of unknown outcome", {"watches": three("a"), "operations": [write(9, 1, 2, outcome="unknown")]}, ""),
]


@pytest.mark.parametrize(("case", "parts", "expected"), COMPLETE, ids=[s[0] for s in COMPLETE])
def test_watch_completeness(case: str, parts: dict[str, Any], expected: str) -> None:
    finding = run_check("watch-complete", run(**parts))
    assert finding.outcome == ("violated" if expected else "ok"), finding
    assert expected in finding.summary
