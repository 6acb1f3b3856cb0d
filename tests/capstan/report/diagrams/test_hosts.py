"""Hosts over time, faults as bands, and the data of a page."""

from dataclasses import replace

import pytest

from capstan.history.fault_record import LinkCount
from capstan.history.run import InjectedFault, Meta, ObjectEvent, Run
from capstan.report.diagrams import page_data
from capstan.report.diagrams.fault_bands import FAMILIES, fault_bands
from capstan.report.diagrams.hosts import DOWN, PAUSED, UP, host_timelines, leaders_by_term
from capstan.report.latency import series
from capstan.report.messages import match_messages
from capstan.scenario.actions import ACTIONS
from cluster.journal.records import Record
from tests.capstan.report.runs import cluster_run, store_run

pytestmark = pytest.mark.slow

META = Meta("s", "S", "sim", 1, "raft", 10.0, "", "", machines={"store-0": "master-0", "kubelet-0": "worker-0"})


def run(*records: Record, strikes: tuple[InjectedFault, ...] = ()) -> Run:
    return Run(META, "", records=records, strikes=strikes)


def test_changes_of_a_host_are_in_the_order_of_time() -> None:
    lines: tuple[Record, ...] = (
        (5.0, 1, "store-0", 2, "boot", {}),
        (0.0, 1, "store-0", 1, "boot", {}),
        (2.0, 9, "store-0", 1, "pause", {}),
        (3.0, 9, "store-0", 1, "resume", {}),
        (4.0, 9, "store-0", 1, "crash", {}),
        (4.0, 9, "store-0", 1, "exit", {"error": ""}),
    )
    host = host_timelines(run(*lines))[0]
    assert host.life == [(0.0, UP), (2.0, PAUSED), (3.0, UP), (4.0, DOWN), (5.0, UP)]
    assert (host.machine, host.component, host.member) == ("master-0", "store", True)


@pytest.mark.fast
def test_roles_in_the_store_and_elections_by_lease_are_separate() -> None:
    host = host_timelines(
        run(
            (1.0, 1, "store-0", 1, "role", {"term": 3, "role": "leader", "leader": "store-0"}),
            (1.5, 2, "store-0", 1, "log", {"term": 3, "last": 9, "commit": 8, "applied": 7, "snapshot": 0}),
            (2.0, 3, "store-0", 1, "role", {"name": "kube-scheduler", "role": "leader", "holder": "x"}),
            (2.5, 4, "store-0", 1, "log", {"term": 3, "last": "nine"}),
            (3.0, 5, "store-0", 1, "disk-failed", {"error": "EIO"}),
        )
    )[0]
    assert host.roles == [(1.0, 3, "leader", "store-0")]
    assert host.logs == [(1.5, 3, 9, 8, 7, 0)]
    assert host.elections == [(2.0, "kube-scheduler", "leader", "x")]
    assert host.notes == [(3.0, "disk-failed", {"error": "EIO"})]


@pytest.mark.fast
def test_every_term_has_its_leader() -> None:
    found = leaders_by_term(host_timelines(store_run()))
    assert [term for term, _, _ in found] == sorted({term for term, _, _ in found})
    assert len(found) >= 2  # the cut leader was replaced
    assert all(leader.startswith("store-") for _, _, leader in found)


def test_every_apiserver_records_the_revision_of_its_watch_cache() -> None:
    run = cluster_run()
    newest = max(int(row[4]) for row in page_data.api_writes(run) if row[0] < run.meta.seconds - 1)
    apiservers = [host for host in host_timelines(run) if host.component == "apiserver"]
    assert len(apiservers) == 3
    for apiserver in apiservers:
        revisions = [revision for _, revision, _ in apiserver.cached]
        assert revisions == sorted(revisions)
        assert revisions[-1] >= newest


def test_hosts_are_ordered_by_component() -> None:
    names = [host.name for host in host_timelines(cluster_run())]
    assert names[:4] == ["store-0", "store-1", "store-2", "apiserver-0"]
    assert names.index("kubelet-0") < names.index("proxy-0") < names.index("observer")


# -- bands ------------------------------------------------------------------------------------------------------------


def strike(**more: object) -> InjectedFault:
    values: dict[str, object] = {"proof": "confirmed", **more}
    return InjectedFault("s1", "partition", "cut", "f:3", 1.0, 2.0, **values)  # type: ignore[arg-type]


@pytest.mark.fast
@pytest.mark.parametrize(
    ("given", "text"),
    [
        (strike(links=(LinkCount("a", "b", 3, 1), LinkCount("b", "a", 2, 0))), "confirmed: 5 hit, 1 let through"),
        (strike(proof="not confirmed", links=(LinkCount("a", "b", 0, 4),)), "not confirmed: 0 hit, 4 let through"),
        (strike(proof="nothing to hit"), "nothing to hit: there was no message, request or process that it applies to"),
        (strike(error="no such machine"), "could not be injected: no such machine"),
        (strike(), "confirmed"),
    ],
)
def test_the_evidence_of_a_fault_as_text(given: InjectedFault, text: str) -> None:
    (band,) = fault_bands(run(strikes=(given,)))
    assert band.sentence == text
    assert band.data()["proof"] == ("failed" if given.error else given.proof)


def test_a_fault_that_was_never_undone_lasts_to_the_end() -> None:
    (band,) = fault_bands(run(strikes=(replace(strike(), until=None),)))
    assert (band.until, band.open) == (10.0, True)


def test_every_fault_has_a_colour() -> None:
    known = {action for actions in FAMILIES.values() for action in actions}
    faults = {name for name, action in ACTIONS.items() if action.group not in ("objects", "control")}
    assert faults - {"backup"} <= known  # a backup only reads, and has no band


# -- the data of a page -----------------------------------------------------------------------------------------------


def header_of(given: Run) -> tuple[dict[str, object], page_data.Tables]:
    plots = series(given.operations, given.meta.seconds)
    return page_data.build_page_data(
        given, match_messages(given.records), host_timelines(given), fault_bands(given), plots
    )


def test_all_operations_and_messages_are_in_the_page() -> None:
    given = store_run()
    header, tables = header_of(given)
    operations = tables["operations"]
    assert sorted(operations["+number"]) == list(range(len(given.operations)))
    assert operations["+start"] == sorted(operations["+start"])
    unknown = [o.outcome == "unknown" for o in given.operations]
    assert operations["took"].count(-1) == sum(unknown) > 0
    assert len(tables["messages"]["+sent"]) == len(match_messages(given.records))
    fates = header["fates"]
    assert isinstance(fates, list)
    assert fates[0] == ""
    assert "f1" in fates


def test_writes_and_objects_of_a_cluster_are_in_the_page() -> None:
    header, _ = header_of(cluster_run())
    writes = page_data.api_writes(cluster_run())
    assert {"Pod", "Node", "Lease", "Deployment"} <= {row[2] for row in writes}
    assert all(row[7] is not None and len(row[7]) == 3 for row in writes if row[2] == "Pod")
    found = page_data.object_histories(cluster_run().events)
    pods = [o for o in found if o["kind"] == "Pod"]
    assert any(change[2] and change[2]["ready"] for pod in pods for change in pod["changes"])
    nodes = {o["key"]: [c[2]["ready"] for c in o["changes"] if c[2]] for o in found if o["kind"] == "Node"}
    assert any("Unknown" in ready for ready in nodes.values())
    assert header["containers"]


def test_events_of_a_second_observer_are_ignored() -> None:
    node = {"kind": "Node", "metadata": {"name": "n", "resourceVersion": "5"}}
    stale = {"kind": "Node", "metadata": {"name": "n", "resourceVersion": "2"}}
    (history,) = page_data.object_histories(
        [ObjectEvent(1.0, "Node", "ADDED", node), ObjectEvent(2.0, "Node", "MODIFIED", stale, "watcher-1")]
    )
    assert [change[:2] for change in history["changes"]] == [[1.0, "5"]]


def test_a_deletion_is_a_change_without_an_object() -> None:
    pod = {"kind": "Pod", "metadata": {"name": "p", "namespace": "d", "resourceVersion": "5"}}
    (history,) = page_data.object_histories(
        [ObjectEvent(1.0, "Pod", "ADDED", pod), ObjectEvent(2.0, "Pod", "DELETED", pod)]
    )
    assert history["key"] == "d/p"
    assert history["changes"][1] == [2.0, "5", None]


def test_long_values_are_shortened_and_bytes_are_decoded() -> None:
    assert page_data.text_of("x" * 500).endswith("...")
    assert len(page_data.text_of("x" * 500)) == page_data.MAX_TEXT_LENGTH
    assert page_data.text_of({"a": b"\xff"}) == '{"a": "\ufffd"}'
    assert page_data.text_of(None) == ""
