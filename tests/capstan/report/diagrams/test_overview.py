"""The rows of the strip on a report's first screen."""

from dataclasses import replace
from functools import cache
from itertools import pairwise

import pytest

from capstan.history.record import NEVER, Operation
from capstan.history.run import Meta, ObjectEvent, Run
from capstan.report.diagrams.overview import MAX_ROWS, MOST_BARS, overview_of
from tests.capstan.report.runs import store_run
from tests.capstan.report.test_explanation import crowded, shop


def endpoints(time, name, count):
    metadata = {"name": name, "namespace": "default", "labels": {"kubernetes.io/service-name": name}}
    ready = [{"targetRef": {"name": f"{name}-{n}"}} for n in range(count)]
    return ObjectEvent(time, "EndpointSlice", "MODIFIED", {"metadata": metadata, "endpoints": ready})


@cache
def many_services():
    """Thirty Services have a workload each for 420 s. From 200 s on, svc-7 is down and svc-9 has one pod less."""
    names, events, operations = [f"svc-{n}" for n in range(30)], [], []
    for name in names:
        service = {"metadata": {"name": name, "namespace": "default"}, "spec": {"selector": {"app": name}}}
        events += [ObjectEvent(0.0, "Service", "ADDED", service), endpoints(0.5, name, 2)]
    events += [endpoints(200.0, "svc-7", 0), endpoints(200.0, "svc-9", 1)]
    for time in range(1, 420, 3):
        for name in names:
            outcome = "fail" if name == "svc-7" and time > 200 else "ok"
            request = Operation(f"{name}-client-0", 0, "read", f"http/{name}", None, time, time + 0.01, outcome)
            operations.append(replace(request, workload=name, service=f"default/{name}"))
    meta = Meta("many", "", "sim", 0, "raft", 420.0, "", "", phases={"timeline": (1.0, 420.0)})
    return Run(meta, "", tuple(operations), events=tuple(events))


def test_the_worst_rows_come_first_and_the_others_share_one():
    whole = overview_of(many_services())
    few = whole.condensed()
    assert (whole.rows, few.rows) == (60, MAX_ROWS)
    assert [few.workloads[0].name, few.workloads[-1].name] == ["svc-7", "26 other workloads"]
    assert few.workloads[0].note == "47.9% of 140 answered"
    assert sum(row.total for row in few.workloads) == len(many_services().operations)
    down, fewer, *_, rest = few.gauges
    assert (down.name, down.changes) == ("svc-7", [(0.0, 0, "ok"), (0.5, 2, "ok"), (200.0, 0, "fail")])
    assert (fewer.name, fewer.changes[-1]) == ("svc-9", (200.0, 1, "unknown"))
    assert (rest.name, rest.changes[-1]) == ("24 others", (0.5, 48, "ok"))


def test_a_shared_row_has_the_colour_of_its_worst_service():
    lost = [endpoints(300.0, f"svc-{n}", 0) for n in range(10)]
    run = replace(many_services(), events=(*many_services().events, *lost))
    assert overview_of(run).condensed().gauges[-1].changes[-1] == (300.0, 40, "fail")


@pytest.mark.parametrize("seconds", [1, 13, 420])
def test_a_steady_rate_makes_bars_of_one_height(seconds):
    request = Operation("c", 0, "read", "x", None, 0, 0, "ok")
    operations = tuple(replace(request, start=3 + n / 10, end=3.01 + n / 10) for n in range(seconds * 10))
    found = overview_of(Run(Meta("s", "", "sim", 0, "raft", seconds + 3, "", ""), "", operations))
    (row,) = found.workloads
    rates = [count / (b - a) for count, (a, b) in zip(row.counts["ok"], pairwise(found.edges), strict=True)]
    assert rates == pytest.approx([10] * len(rates))
    assert 2 <= len(rates) <= MOST_BARS


def test_a_request_that_the_end_of_the_run_cut_off_is_no_failure():
    run = many_services()
    cut = replace(run.operations[0], start=420.0, end=NEVER, outcome="unknown")
    assert overview_of(replace(run, operations=(*run.operations, cut))) == overview_of(run)


@pytest.mark.slow
def test_only_the_services_of_the_application_have_a_row():
    assert [gauge.name for gauge in overview_of(crowded()).gauges] == ["web"]
    (db,) = overview_of(shop()).gauges
    assert [(count, tone) for _, count, tone in db.changes[-3:]] == [(1, "ok"), (0, "fail"), (1, "ok")]


def test_a_run_without_services_has_its_pods_and_nodes_and_one_of_the_store_only_its_clients():
    events = tuple(event for event in shop().events if event.kind != "Service")
    gauges = overview_of(replace(shop(), events=events)).gauges
    assert {gauge.name: gauge.changes[-2][1:] for gauge in gauges} == {"pods": (1, "unknown"), "nodes": (1, "unknown")}
    store = overview_of(store_run())
    assert ([row.name for row in store.workloads], store.gauges) == (["clients"], [])
