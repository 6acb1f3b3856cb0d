"""Raft's safety properties on journals written by hand."""

from typing import Any

import pytest

from tests.capstan.checkers.invariants import find_duplicate_leaders
from tests.capstan.checkers.runs import note, run, run_check, strike


def role(time: float, host: str, term: int, name: str = "leader", boot: int = 1) -> tuple[Any, ...]:
    return note(time, host, "role", {"term": term, "role": name, "leader": host}, boot)


def log(time: float, host: str, term: int, last: int, commit: int, boot: int = 1, **more: Any) -> tuple[Any, ...]:
    data = {"term": term, "last": last, "commit": commit, "applied": more.pop("applied", commit), "snapshot": 0, **more}
    return note(time, host, "log", data, boot)


A, B = "store-0", "store-1"
CASES: list[tuple[str, str, dict[str, Any], str]] = [
    ("one-leader-per-term", "one", {"records": [role(1, A, 1), role(2, A, 1), role(3, B, 2)]}, ""),
    (
        "one-leader-per-term",
        "two",
        {"records": [role(1, A, 1), role(2, B, 1)]},
        "term 1 has two leaders: store-0 (boot 1) from 1.000 s",
    ),
    ("one-leader-per-term", "another boot", {"records": [role(1, A, 1), role(2, A, 1, boot=2)]}, "store-0 (boot 2)"),
    ("one-leader-per-term", "followers", {"records": [role(1, A, 1), role(2, B, 1, "follower")]}, ""),
    ("term-never-back", "forward", {"records": [role(1, A, 1), role(2, A, 3, "follower")]}, ""),
    (
        "term-never-back",
        "back",
        {"records": [role(1, A, 3), role(2, A, 2, "follower")]},
        "went back from 3 at 1.000 s to 2 at 2.000 s",
    ),
    (
        "term-never-back",
        "back over a restart",
        {"records": [role(1, A, 3), role(2, A, 2, "follower", 2)]},
        "went back from 3 at 1.000 s to 2",
    ),
    (
        "term-never-back",
        "its disk was wiped",
        {
            "records": [role(1, A, 3), role(2, A, 1, "follower", 2)],
            "strikes": [strike("kill", 1.5, None, A, args={"disk": "wipe"})],
        },
        "",
    ),
    (
        "commit-never-back",
        "forward",
        {"records": [log(1, A, 1, 5, 3), log(2, A, 1, 6, 5), log(3, A, 1, 6, 0, boot=2)]},
        "",
    ),
    (
        "commit-never-back",
        "back",
        {"records": [log(1, A, 1, 5, 3), log(2, A, 1, 5, 2)]},
        "commit index went back from 3 at 1.000 s to 2",
    ),
    (
        "commit-never-back",
        "cut below",
        {"records": [log(1, A, 1, 5, 3), log(2, A, 1, 2, 2)]},
        "its log ends at index 2 at 2.000 s, though index 3",
    ),
    (
        "commit-never-back",
        "applied too soon",
        {"records": [log(1, A, 1, 5, 3, applied=4)]},
        "had applied index 4 at 1.000 s, but only 3 was committed",
    ),
    (
        "commit-never-back",
        "beyond its log",
        {"records": [log(1, A, 1, 5, 6, applied=5)]},
        "had commit index 6 at 1.000 s, but its log ends at 5",
    ),
    ("leader-completeness", "complete", {"records": [log(1, A, 1, 5, 4), role(2, B, 2), log(2.1, B, 2, 6, 4)]}, ""),
    (
        "leader-completeness",
        "incomplete",
        {"records": [log(1, A, 1, 5, 4), role(2, B, 2), log(2.1, B, 2, 3, 3)]},
        "store-1 (boot 1) was elected in term 2 at 2.000 s with a log that ends at index 3, though store-0 (boot 1) "
        "had committed index 4",
    ),
    ("removed-never-leads", "gone", {"records": [role(1, A, 1)], "strikes": [strike("shrink", 2, None, A)]}, ""),
    (
        "removed-never-leads",
        "leads",
        {"records": [role(4, A, 1)], "strikes": [strike("shrink", 2, None, A)]},
        "though it was removed by 3.000 s",
    ),
    (
        "log-matching-from-journal",
        "same",
        {"records": [log(1, A, 1, 5, 4, hash="h"), log(1, B, 1, 5, 4, hash="h")]},
        "",
    ),
    (
        "log-matching-from-journal",
        "differ",
        {"records": [log(1, A, 1, 5, 4, hash="h"), log(1, B, 1, 5, 4, hash="i")]},
        "at index 4 the state of store-0",
    ),
    (
        "log-matching-from-journal",
        "in the end",
        {"finals": {"store": {A: {"revision": 5, "hash": "h"}, B: {"revision": 5, "hash": "i"}}}},
        "at revision 5 the state of store-0 is h, that of store-1 i",
    ),
]


@pytest.mark.parametrize(("check", "case", "parts", "expected"), CASES, ids=[f"{s[0]}: {s[1]}" for s in CASES])
def test_cases(check: str, case: str, parts: dict[str, Any], expected: str) -> None:
    finding = run_check(check, run(**parts))
    assert finding.outcome == ("violated" if expected else "ok"), finding
    assert expected in finding.summary + finding.proof


def test_evidence_is_where_to_look() -> None:
    finding = run_check("one-leader-per-term", run(records=[note(0, A, "boot"), role(1, A, 1), role(2, B, 1)]))
    assert finding.evidence["records"] == [1, 2]


def test_duplicate_leaders_are_found_in_a_journal_alone() -> None:
    records = [role(1, A, 1), role(1, A, 1), role(1, B, 2), role(1, "store-2", 2), role(1, B, 3)]
    (violation,) = find_duplicate_leaders(records)
    assert violation.sentence == "term 2 has two leaders: store-1 (boot 1) and store-2 (boot 1)"
    assert violation.evidence == (records[2], records[3])


def test_followers_other_components_and_messages_do_not_count_as_leaders() -> None:
    send = (1.0, 1, "store-0", 1, "send", "raft.append", "store-1", 1, 0, 10)
    scheduler = note(1, "scheduler-0", "role", {"term": None, "role": "leader"})
    assert find_duplicate_leaders([role(1, A, 1), role(1, B, 1, "follower"), scheduler, send]) == []


def test_a_restarted_member_may_not_lead_its_old_term() -> None:
    assert len(find_duplicate_leaders([role(1, A, 4), role(2, A, 4, boot=2)])) == 1
