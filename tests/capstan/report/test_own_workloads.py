"""What the explanation and the ledger say about own clients."""

from capstan.history.run import ContainerLog
from capstan.report.availability import availability_rows
from capstan.report.diagrams.fault_bands import fault_bands
from capstan.report.explanation.outages import outages
from capstan.report.explanation.own_clients import without_routine
from capstan.report.explanation.section import as_lines, each_log_once
from tests.capstan.checkers.clients.test_final_readers import WRITES, by, finals
from tests.capstan.checkers.clients.test_own_clients import OWN, appended, explained, own
from tests.capstan.checkers.runs import cut, obj, op, read, seen, strike


def test_a_violation_that_only_final_reads_show_is_explained_with_the_faults_before():
    case = own("register", *WRITES, *finals(2, 1, since=18), strikes=[strike("kill", 5, 5)])
    assert explained(case, "replicas-agree").splitlines() == [
        "Violation of replicas-agree at 18.0 s:",
        "  The final reads show it, but not when it began.",
        "  The fault `kill it` struck at 5.0 s.",
    ]
    assert explained(case, "linearizable").splitlines() == [
        "Violation of linearizable from 3.0 s to 4.0 s:",
        "  The fault `kill it` struck at 5.0 s.",
        "  A final read shows it only at 19.0 s, so the cause may lie anywhere in between.",
    ]


def test_a_reader_that_failed_is_named_although_others_answered_later():
    case = own("register", *WRITES, read(None, 8, 9, **by("c", outcome="fail", error="LOADING")), *finals(2, 2))
    assert "The final reads of c failed (LOADING)." in explained(case, "lost-writes")


def restarted(name, ready, **metadata):
    def state(restarts):
        container = {"name": "c", "restartCount": restarts, "ready": ready, "state": {"running": {}}}
        status = {"phase": "Running", "conditions": [{"type": "Ready", "status": str(ready)}]}
        return obj("Pod", name, 1 + restarts, meta=metadata, status={**status, "containerStatuses": [container]})

    return seen(0, "ADDED", state(0)), seen(4, "MODIFIED", state(1))


def outage(*, dns_is_ready):
    history = [appended(n, n / 10, **({"outcome": "fail", "error": "no"} if 40 <= n < 60 else {})) for n in range(99)]
    logs = [
        ContainerLog("default/db-0", "c", True, ((1, "probe 0x1f0a"), (2, "probe 0xab12"), (3, "probe 0x77c1"))),
        ContainerLog("default/db-0", "c", False, ((4.5, "loading"), (5, "probe 0xe9d3"))),
        ContainerLog("kube-system/dns", "c", False, ((5, "listens"),)),
    ]
    dns = restarted("dns", dns_is_ready, namespace="kube-system", labels={"k8s-app": "kube-dns"})
    return outages(
        own("append", *history, logs=logs, strikes=[strike("kill", 4, 4)], events=[*restarted("db-0", True), *dns])
    )


def test_an_outage_shows_neither_probes_nor_a_dns_that_works():
    assert [log.lines for log in outage(dns_is_ready=True)[0].logs] == [("loading",)]
    assert [log.lines for log in outage(dns_is_ready=False)[0].logs] == [("loading",), ("listens",)]


def test_a_log_is_shown_once():
    assert as_lines(each_log_once(2 * outage(dns_is_ready=True))).count("    | loading") == 1


def test_the_ledger_has_the_users_names_and_claims_no_majority_or_freshness():
    history = (op("own", ("spread", "1"), 2, 3, "null", **OWN), read((1,), 2, 3, site="master-0", **OWN))
    rows = availability_rows(own("set", *history, strikes=[cut(1, 5)]))
    assert [(r.side, r.what, r.may_be_stale) for r in rows] == [("c", "spread", False), ("master-0", "read", False)]
    assert [r.what for r in availability_rows(own("register", *WRITES)) if r.may_be_stale] == ["read"]


def test_a_pod_stands_on_one_side_of_a_cut():
    fault = strike("partition", 1, 5, groups=(("zk-1",), ("zk-0", "zk-1", "zk-2")))
    assert fault_bands(own("set", strikes=[fault]))[0].sides == [["zk-1"], ["zk-0", "zk-2"]]


def test_a_late_stale_read_is_explained_with_the_faults_since_the_write_that_it_missed():
    case = own("register", *WRITES, read(1, 15, 16, **OWN), strikes=[strike("kill", 5, 5)])
    assert "from 3.0 s to 16.0 s:\n  The fault `kill it` struck at 5.0 s." in explained(case, "linearizable")


def test_a_probe_is_routine_even_if_the_fault_comes_early_but_a_repeated_error_is_not():
    probes, errors = [(n, f"probe {n}") for n in range(12)], [(n, "no leader") for n in range(1, 13)]
    (log,) = without_routine([ContainerLog("default/db-0", "c", False, tuple(sorted(probes + errors)))], 0.5)
    assert list(log.lines) == errors
