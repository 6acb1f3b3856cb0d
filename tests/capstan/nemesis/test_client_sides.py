"""A partition deals out the clients of every type of workload, and none gets through to the other side.

tests/proc/test_client_sides.py has the clients that need real processes."""

import json

import pytest

from capstan.checkers.fault_windows import side_index
from capstan.execution.runner import simulate
from capstan.scenario import sections
from capstan.scenario.workloads.own_client import USUAL_CHECKS
from capstan.workloads.registry import WORKLOADS
from tests.capstan.checkers.validity.test_client_places import application
from tests.capstan.controls.playing import load
from tests.capstan.workloads import test_host_clients

SIMULATED = [name for name, type in WORKLOADS.items() if "sim" in type.worlds]
BUILT_IN = [name for name in SIMULATED if not sections.WORKLOADS[name].needs_client]
OF_SERVERS = [f"type: {name}" for name in BUILT_IN if not WORKLOADS[name].asks_pods]
OF_PODS = [name for name in BUILT_IN if WORKLOADS[name].asks_pods]


def run_of(cluster, workload, sides):
    text = f"""
    capstan: 1
    cluster: {{profile: fast, {cluster}}}
    workload: {{rate: 10, timeout: 300ms, {workload}}}
    settle: 0s
    timeline: [wait: 300ms, {{partition: {sides}, for: 1s, blocking: true}}]
    checks: [faults-hit]
    """
    return simulate(load(text), 0)


def reached_sides(run):
    """Returns for each client its side, and the sides of the hosts with which it has exchanged messages."""
    (cut,) = run.strikes
    side_of = {name: number for number, side in enumerate(cut.groups) for name in side}
    found = {name: (cut.place_of(name).side, set()) for name in run.meta.machines if "-client-" in name}
    for time, _, host, _, event, *rest in run.records:
        if event == "deliver" and cut.since < time < cut.until:
            for client, server in ((host, rest[1]), (rest[1], host)):
                if client in found:
                    found[client][1].add(side_of[run.meta.machines[server]])
    return list(found.values())


@pytest.mark.slow
@pytest.mark.fast(workload="type: register, reads: serializable")
@pytest.mark.parametrize(
    "workload", [*OF_SERVERS, "type: register, reads: serializable", "type: register, reads: lease"]
)
def test_clients_of_servers_stay_on_their_sides(workload):
    cluster = "workers: 0" if WORKLOADS[workload.split()[1].strip(",")].needs == "cluster" else "only: store"
    clients = reached_sides(run_of(f"masters: 3, {cluster}", workload, "master-0 | rest"))
    assert {side for side, _ in clients} == {0, 1}
    assert all(reached <= {side} for side, reached in clients)
    assert any(reached for _, reached in clients)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("masters", "clients", "sides", "dealt"),
    [
        (3, 1, "master-0 | rest", [1]),
        (3, 3, "master-0 | master-1", [0, 1, 0]),
        (5, 3, "'master-3, master-4 | rest'", [1, 1, 0]),
        (3, 2, "master-0 | master-1 | master-2", [0, 1]),
    ],
)
def test_each_side_gets_a_client_and_the_largest_gets_the_first(masters, clients, sides, dealt):
    run = run_of(f"only: store, masters: {masters}", f"type: register, clients: {clients}", sides)
    assert [place.side for place in run.strikes[0].places] == dealt


@pytest.mark.slow
@pytest.mark.fast(type="http", option="", sides="worker-0 | rest")
@pytest.mark.parametrize("sides", ["worker-0 | rest", "pod:web-0 | rest"])
@pytest.mark.parametrize(
    ("type", "option"),
    [*((name, each) for name in OF_PODS for each in ("", "computed: true")), ("http", "keepAlive: true")],
)
def test_only_the_clients_on_the_side_of_a_pod_reach_it(type, option, sides):
    cluster = f"masters: 1, workers: 2, objects: {json.dumps(application('web', 0))}"
    run = run_of(cluster, f"type: {type}, options: {{service: web, {option}}}", sides)
    (cut,) = run.strikes
    during = [o for o in run.operations if cut.since + 0.05 < o.start < cut.until - 0.4]
    assert {(side_index(run, cut, o), o.outcome == "ok") for o in during} == {(0, True), (1, False)}


@pytest.mark.slow
@pytest.mark.parametrize("type", [name for name in USUAL_CHECKS if name != "custom"])
def test_clients_of_own_hosts_are_on_the_sides_of_those(type):
    timeline = "duration: 1s\nsettle: 0s\ntimeline: [{partition: server-1 | rest, at: 100ms, for: 800ms}]"
    run = simulate(test_host_clients.scenario(type, timeline), 0)
    (cut,) = run.strikes
    during = [o for o in run.operations if cut.since < o.start < cut.until]
    assert {side_index(run, cut, o) for o in run.operations} == {0, 1}
    assert {side_index(run, cut, o) for o in during if o.outcome == "ok" and o.end < cut.until} == {1}
