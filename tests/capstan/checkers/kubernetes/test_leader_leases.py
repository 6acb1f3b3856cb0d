"""Leader election by Lease: writes of components that do not hold it."""

from typing import Any

from tests.capstan.checkers.runs import note, obj, run, run_check, seen, with_meta

NAME = "kube-controller-manager"


def wrote(time: float, host: str, revision: int, kind: str = "Lease", key: str = f"kube-system/{NAME}") -> Any:
    """An apiserver's note."""
    data = {
        "kind": kind,
        "key": key,
        "revision": revision,
        "verb": "update",
        "user": host,
        "message": [host, 1, revision],
    }
    return note(time, "apiserver-1", "write", data)


def lease(revision: int, holder: str) -> dict[str, Any]:
    found = obj("Lease", NAME, revision, spec={"holderIdentity": holder})
    found["metadata"]["namespace"] = "kube-system"
    return found


FIRST, SECOND = "controller-manager-0", "controller-manager-1"


def test_only_the_lease_holder_may_write() -> None:
    held = [wrote(1.0, FIRST, 1), wrote(5.0, SECOND, 9)]
    acts = [wrote(2.0, FIRST, 2, "Pod", "default/a"), wrote(6.0, SECOND, 10, "Pod", "default/b")]
    assert run_check("one-holder-per-lease", run(records=[*held, *acts])).outcome == "ok"
    late = run_check("one-holder-per-lease", run(records=[*held, *acts, wrote(7.0, FIRST, 11, "Pod", "default/c")]))
    assert late.outcome == "violated"
    assert f"{FIRST} wrote as the leader at 7.000 s" in late.summary
    assert f"but {SECOND} has held the Lease kube-controller-manager since 5.000 s" in late.summary


def test_a_late_observer_event_does_not_make_a_violation() -> None:
    """Its apiserver lost its power: master-lost, seed 1."""
    records = [wrote(1.0, FIRST, 1), wrote(5.0, SECOND, 9), wrote(5.5, SECOND, 10, "Pod", "default/a")]
    events = [seen(1.0, "ADDED", lease(1, FIRST)), seen(8.0, "MODIFIED", lease(9, SECOND))]
    assert run_check("one-holder-per-lease", run(records=records, events=events)).outcome == "ok"


def test_without_write_events_of_leases_the_observer_counts() -> None:
    records = [wrote(5.5, SECOND, 10, "Pod", "default/a")]
    assert (
        run_check("one-holder-per-lease", run(records=records, events=[seen(1.0, "ADDED", lease(1, FIRST))])).outcome
        == "violated"
    )
    given_back = [seen(1.0, "ADDED", lease(1, FIRST)), seen(4.0, "MODIFIED", lease(8, ""))]
    assert run_check("one-holder-per-lease", run(records=records, events=given_back)).outcome == "ok"


def test_a_restarted_leader_needs_a_new_identity() -> None:
    records = [wrote(1.0, FIRST, 1), wrote(2.0, FIRST, 2, "Pod", "default/a"), wrote(3.0, FIRST, 3)]
    records[-1][-1]["message"] = [FIRST, 2, 1]
    for suffix, outcome in (("a", "violated"), ("b", "ok")):
        before, after = lease(1, f"{FIRST}_{'a' * 36}"), lease(3, f"{FIRST}_{suffix * 36}")
        events = [seen(1.0, "ADDED", before), seen(3.0, "MODIFIED", after)]
        assert run_check("one-holder-per-lease", run(records=records, events=events)).outcome == outcome
        of_earlier_release = with_meta(run(records=records, events=events), timing={"leader_lease": 15.0})
        assert run_check("one-holder-per-lease", of_earlier_release).outcome == "unknown"
