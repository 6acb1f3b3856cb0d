"""Tests the checks on runs with Kubernetes' own programs, which use HTTPS and write nothing to the journal."""

from dataclasses import replace

from tests.capstan.checkers.kubernetes.test_checks import UP, WORKER, endpoints, running, with_proxy
from tests.capstan.checkers.kubernetes.test_leader_leases import FIRST, SECOND, lease, wrote
from tests.capstan.checkers.runs import note, pod, run, run_check, seen
from tests.capstan.checkers.validity.test_grounds import with_meta, written

UUID = "_33f5e0a1-8290-4840-98e6-027b01f2c794"


def test_the_holder_of_a_lease_is_compared_with_the_writer_by_its_host():
    events = [seen(1.0, "ADDED", lease(1, SECOND + UUID))]
    cases = [run(events=events, records=[wrote(5.0, host, 10, "Pod", "default/a")]) for host in (SECOND, FIRST)]
    assert [run_check("one-holder-per-lease", case).outcome for case in cases] == ["ok", "violated"]


def test_the_log_of_etcd_does_not_show_whether_terms_are_durable():
    case = run(records=[note(1, "store-0", "role", {"term": 2, "role": "leader"})])
    assert run_check("term-never-back", case).outcome == "ok"
    assert run_check("term-never-back", with_meta(case, programs={"store-0": "etcd"})).outcome == "unknown"


def test_the_endpoint_of_the_api_needs_no_pod():
    api = note(2, "proxy-1", "endpoints", {"service": "default/kubernetes", "ready": ["127.9.0.250"]})
    case = run(events=[WORKER, seen(1, "ADDED", running())], records=[UP, api, endpoints(2, "10.0.0.1")])
    assert run_check("proxies-follow", with_proxy(case)).outcome == "ok"


def test_what_is_written_while_the_journal_is_read_is_no_gap():
    case = run(30.0, events=[seen(2, "ADDED", pod("p", 5))], records=[written(2, 5), written(21, 6)])
    case = with_meta(case, phases={"boot": (0, 1), "settle": (18, 20)})
    assert run_check("bound-once", case).outcome == "ok"
    assert run_check("bound-once", replace(case, records=(written(2, 5), written(15, 6)))).outcome == "unknown"
