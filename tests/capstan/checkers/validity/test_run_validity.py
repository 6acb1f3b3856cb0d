"""Faults that took effect, and the steady state."""

from typing import Any

import pytest

from capstan.history.fault_record import LinkCount
from capstan.history.run import TimelineEvent
from tests.capstan.checkers.runs import run, run_check, strike


def test_faults_must_take_effect() -> None:
    hit = strike("loss", 1, 2, "store-0", proof="confirmed", links=(LinkCount("a", "b", 3, 0),))
    idle = strike("loss", 3, 4, "store-0", proof="nothing to hit", id="s2")
    passed = strike("loss", 5, 6, "store-0", proof="not confirmed", links=(LinkCount("a", "b", 0, 4),), id="s3")
    failed = strike("pause", 5, 6, "store-0", error="no such host", id="s4")
    assert run_check("faults-hit", run(strikes=[hit])).outcome == "ok"
    assert run_check("faults-hit", run(strikes=[hit, idle])).outcome == "unknown"
    finding = run_check("faults-hit", run(strikes=[hit, idle, passed]))
    assert (finding.outcome, finding.summary) == ("violated", "loss it at 5.0 s: not confirmed (0 hit, 4 let through)")
    finding = run_check("faults-hit", run(strikes=[hit, idle, failed]))
    assert (finding.outcome, finding.missing) == ("unknown", "fault")
    assert finding.summary.startswith("pause it at 5.0 s could not be injected: no such host")
    assert run_check("faults-hit", run(strikes=[failed, passed])).outcome == "violated"


def test_the_steady_state_must_hold_again() -> None:
    before = TimelineEvent(1, "store has a leader", "", "ok", role="steady")
    for outcome in ("ok", "violated", "unknown"):
        after = TimelineEvent(9, "store has a leader", "", outcome, role="steady again")
        assert run_check("steady-state", run(moments=[before, after])).outcome == outcome


A, B = "store-0", "store-1"
CONVERGED: list[tuple[str, dict[str, Any], str]] = [
    (
        "equal",
        {"finals": {"store": {A: {"revision": 5, "hash": "h"}, B: {"revision": 5, "hash": "h"}}}},
        "",
    ),
    (
        "behind",
        {"finals": {"store": {A: {"revision": 5, "hash": "h"}, B: {"revision": 4, "hash": "i"}}}},
        "at 2 different revisions",
    ),
    (
        "differ",
        {"finals": {"store": {A: {"revision": 5, "hash": "h"}, B: {"revision": 5, "hash": "i"}}}},
        "replicas differ at the same revision: store-0: h at revision 5; store-1: i at revision 5",
    ),
]


@pytest.mark.parametrize(("case", "parts", "sentence"), CONVERGED, ids=[c[0] for c in CONVERGED])
def test_replicas_converge(case: str, parts: dict[str, Any], sentence: str) -> None:
    finding = run_check("converged", run(**parts))
    assert finding.outcome == ("violated" if sentence else "ok"), finding
    assert sentence in finding.summary


def test_one_replica_alone_is_unknown() -> None:
    assert run_check("converged", run(finals={"store": {A: {"revision": 5, "hash": "h"}}})).outcome == "unknown"


def test_too_few_hits_are_unknown() -> None:
    case = run(strikes=[strike("loss", 1, 2, proof="confirmed", links=(LinkCount("a", "b", 3, 9),))] * 2)
    assert run_check("faults-hit", case, atLeast=6).outcome == "ok"
    few = run_check("faults-hit", case, atLeast=7)
    assert (few.outcome, few.summary) == ("unknown", "the faults were too short or too weak: 6 hits of at least 7")
