"""What clients of `tcp` and `http` see of simulated servers that start, hang, stop and lose power."""

from collections import Counter

import pytest

from capstan.checkers.registry import CHECKS, evaluate
from capstan.execution.runner import simulate
from capstan.report.summary import summary
from capstan.scenario.notes import notes
from capstan.scenario.reader import read
from capstan.scenario.workloads.tcp_options import TcpRequest
from capstan.scenario.writer import dump
from cluster.base.errors import UsageError

pytestmark = pytest.mark.slow

SCENARIO = """
capstan: 1
cluster:
  profile: fast
  masters: 1
  workers: 2
  startup: %(startup)s
  objects:
  - {apiVersion: v1, kind: Service, metadata: {name: db}, spec: {selector: {app: db}, ports: [{port: 6379}]}}
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: db}
    spec:
      replicas: %(replicas)s
      selector: {matchLabels: {app: db}}
      template: {metadata: {labels: {app: db}}, spec: {containers: [{name: db, %(container)s}]}}
workloads: [%(workloads)s]
steadyState: [endpoints db >= %(replicas)s]
duration: %(seconds)ss
settle: 0s
timeline: [wait: 500ms, %(timeline)s]
checks: [{availability: {atLeast: 100%%}}]
"""
OPEN = "{type: tcp, name: open, clients: 1, rate: 20, timeout: 200ms, options: {service: db}}"
PING = OPEN.replace("open", "ping").replace("db}", 'db, send: "PING\\r\\n"}')
PROBE = "tcpSocket: {port: 6379}, periodSeconds: 1, failureThreshold: 1"
ROUND_TRIP = 0.01


def scenario_of(timeline, container="image: redis", workloads=OPEN, replicas=1, seconds=4, startup="0s"):
    return read(SCENARIO % locals(), "s.yaml", None, CHECKS)


def play(*args, **options):
    return simulate(scenario_of(*args, **options), 1)


def seen(run, workload, since, until):
    """Leaves out a request that the end of the run has cut off before a prompt answer could arrive."""
    until = min(until, run.meta.phases["settle"][1] - ROUND_TRIP)
    return Counter(o.error or o.result for o in run.operations if o.workload == workload and since < o.start < until)


def failed_after(run, fault):
    return [o.start - fault.since for o in run.operations if o.error]


@pytest.mark.fast
def test_a_paused_server_accepts_connections_and_probes_but_does_not_reply():
    faults = "{pause: 'pods:app=db', for: 3s, blocking: true}, {isolate: 'pods:app=db', for: 500ms, kinds: 'tcp.*'}"
    scenario = scenario_of(faults, f"image: redis, livenessProbe: {{{PROBE}}}", f"{OPEN}, {PING}")
    run = simulate(scenario, 1)
    paused, cut = ((fault.since, fault.until - 0.25) for fault in run.strikes)
    assert (set(seen(run, "open", *paused)), set(seen(run, "ping", 0, paused[0] - 0.1))) == ({"connected"}, {"replied"})
    assert set(seen(run, "ping", *paused)) == set(seen(run, "open", *cut)) == {"no answer within 0.2 s"}
    assert not [e for e in run.events if e.kind == "Event" and e.object["reason"] == "Unhealthy"]
    assert {(o.key, o.service) for o in run.operations} == {("tcp/db", "default/db")}
    verdict = evaluate(run, scenario.checks)
    assert (verdict.outcome, "x connected" in summary(run, verdict)) == ("violated", True)


@pytest.mark.fast
def test_the_endpoints_of_a_node_without_power_are_silent_until_they_are_removed():
    run = play("poweroff: 'node-of:app=db', await: endpoints db = 1, wait: 1s", replicas=2, seconds=1)
    removed = next(m.time for m in run.moments if m.text.startswith("await"))
    during = seen(run, "open", run.strikes[0].since, removed)
    assert set(during) == {"connected", "no answer within 0.2 s"}
    assert during["no answer within 0.2 s"] / during.total() == pytest.approx(0.5, abs=0.25)
    assert set(seen(run, "open", removed + 0.3, 1e9)) == {"connected"}


@pytest.mark.parametrize(
    ("hook", "fails"),
    [
        ("", True),
        ("sleep: {seconds: 2}", False),
        ("exec: {command: [sleep, '2']}", False),
        ("exec: {command: [/bin/sh, -c, sleep 2]}", False),
    ],
)
def test_a_hook_keeps_a_server_up_until_late_proxies_have_removed_it(hook, fails):
    container = "image: example.test/db:1" + (f", lifecycle: {{preStop: {{{hook}}}}}" if hook else "")
    run = play("delay: {by: 1s, to: 'kind:proxy'}, delete: 'one of pods:app=db'", container, replicas=2)
    failed = failed_after(run, run.strikes[1])
    assert 0.7 < max(failed) < 1.1 if fails else not failed
    assert all(o.end - o.start < 0.01 for o in run.operations if o.outcome == "ok")
    assert [r[5]["image"] for r in run.records if r[4] == "guess"] == ["example.test/db:1"]


@pytest.mark.parametrize("probe", ["", "readinessProbe", "startupProbe"])
def test_only_a_new_container_without_a_probe_needs_the_time_of_startup(probe):
    container = "image: redis" + (f", {probe}: {{{PROBE}}}" if probe else "")
    run = play("scale: {object: deployment/db, replicas: 2}", container, startup="2s")
    failed = [o.start - run.meta.phases["timeline"][0] for o in run.operations if o.error]
    assert not failed if probe else (0.5 < min(failed) and 2.2 < max(failed) < 2.8)


@pytest.mark.fast(probe="")
@pytest.mark.parametrize("probe", ["", "readinessProbe"])
def test_a_containers_own_start_holds_for_clients_and_probes_alike(probe):
    container = 'image: redis, env: [{name: CAPSTAN_START_SECONDS, value: "1.5"}]'
    run = play("restart: pods:app=db", container + (f", {probe}: {{{PROBE}}}" if probe else ""))
    assert max(failed_after(run, run.strikes[0])) == pytest.approx(2.0 if probe else 1.5, abs=0.2)


@pytest.mark.fast
def test_the_options_are_read_and_written():
    ssl_request = OPEN.replace("db}", "db, sendHex: '00000008 04d2162f', reply: false}")
    scenario = read(dump(scenario_of("heal", workloads=f"{ssl_request}, {PING}", startup="3s")), "s.yaml", None, CHECKS)
    requests = [TcpRequest.of(workload.options) for workload in scenario.workloads]
    assert requests == [TcpRequest(b"\0\0\0\x08\x04\xd2\x16/", False), TcpRequest(b"PING\r\n", True)]
    assert scenario.shape.startup == 3
    assert any("`startup` has no effect on real processes" in text for _, text in notes(scenario))
    for options, said in (("sendHex: abc", "are no bytes"), ("send: a, sendHex: '00'", "both send and sendHex")):
        with pytest.raises(UsageError, match=said):
            scenario_of("heal", workloads=OPEN.replace("db}", f"db, {options}}}"))
