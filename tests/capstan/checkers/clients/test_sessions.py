"""Session guarantees."""

import pytest

from capstan.history.record import Operation
from tests.capstan.checkers.runs import op, read, run, run_check, write

OLD_NEW = [write(1, 0, 1, client="w"), write(2, 2, 3, client="w")]


SESSIONS: list[tuple[str, str, list[Operation], bool]] = [
    ("monotonic-reads", "an older value", [*OLD_NEW, read(2, 4, 5), read(1, 6, 7)], False),
    ("monotonic-reads", "the same, then newer", [*OLD_NEW, read(1, 4, 5), read(1, 6, 7), read(2, 8, 9)], True),
    ("monotonic-reads", "two clients", [*OLD_NEW, read(2, 4, 5), read(2, 5, 6), read(1, 6, 7, client="d")], True),
    ("monotonic-reads", "nothing after something", [*OLD_NEW, read(2, 4, 5), read(None, 6, 7)], False),
    (
        "monotonic-reads",
        "nothing after a delete",
        [*OLD_NEW, read(2, 4, 5), op("delete", None, 5, 6, client="w"), read(None, 6, 7)],
        True,
    ),
    ("monotonic-reads", "an older revision", [read(1, 0, 1, revision=5), read(1, 2, 3, revision=4)], False),
    ("monotonic-reads", "of another key too", [read(1, 0, 1, revision=5), read(1, 2, 3, revision=4, key="y")], False),
    ("read-your-writes", "own write missed", [write(1, 0, 1, client="w"), write(2, 2, 3), read(1, 4, 5)], False),
    ("read-your-writes", "own write seen", [write(2, 2, 3), read(2, 4, 5)], True),
    ("read-your-writes", "somebody's newer", [write(2, 2, 3), write(3, 4, 5, client="w"), read(3, 6, 7)], True),
    ("read-your-writes", "own write gone", [write(2, 2, 3), read(None, 4, 5)], False),
    ("read-your-writes", "before its revision", [write(2, 2, 3, revision=7), read(9, 4, 5, revision=6)], False),
    (
        "read-your-writes",
        "unknown is no promise",
        [write(2, 2, 3, outcome="unknown"), write(1, 0, 1), read(1, 4, 5)],
        True,
    ),
    ("monotonic-writes", "in order", [write(1, 0, 1, revision=3), write(2, 2, 3, revision=4)], True),
    ("monotonic-writes", "swapped", [write(1, 0, 1, revision=4), write(2, 2, 3, revision=3)], False),
    ("writes-follow-reads", "after", [read(1, 0, 1, revision=3), write(2, 2, 3, revision=4)], True),
    ("writes-follow-reads", "before", [read(1, 0, 1, revision=3), write(2, 2, 3, revision=3)], False),
]


@pytest.mark.parametrize(("guarantee", "case", "history", "holds"), SESSIONS, ids=[f"{s[0]}: {s[1]}" for s in SESSIONS])
def test_a_session_guarantee(guarantee: str, case: str, history: list[Operation], holds: bool) -> None:
    finding = run_check(guarantee, run(operations=history))
    assert finding.outcome == ("ok" if holds else "violated")
    together = run_check("serializable-sessions", run(operations=history), guarantees=[guarantee])
    assert together.outcome == finding.outcome
    if not holds:
        assert "c: after the " in finding.summary
        first, second = finding.evidence["operations"]
        assert history[first].start < history[second].start


def test_without_revisions_the_order_of_writes_is_unknown() -> None:
    assert run_check("monotonic-writes", run(operations=[write(1, 0, 1), write(2, 2, 3)])).outcome == "unknown"
