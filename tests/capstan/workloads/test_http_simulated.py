"""The workload `http` in the simulator: the same routes and faults as on real processes, and no silent guess."""

from collections import Counter
from dataclasses import replace

import pytest

from capstan.checkers.object_checks import journal_events
from capstan.checkers.registry import CHECKS, evaluate
from capstan.execution.runner import simulate
from capstan.report.summary import summary
from capstan.runs.runs import world_for
from capstan.scenario import files
from capstan.scenario.reader import read
from capstan.workloads.http_backends import service_behind
from capstan.workloads.http_simulated import SimulatedNetwork
from cluster.base.errors import UsageError
from tests.capstan.checkers.runs import run_check

pytestmark = pytest.mark.slow

SCENARIO = """
capstan: 1
cluster:
  profile: fast
  masters: 1
  workers: 2
  objects:
  - apiVersion: v1
    kind: Service
    metadata: {name: web}
    spec: {selector: {app: web}, ports: [{name: good, port: 80}, {name: wrong, port: 81}]}
  - apiVersion: v1
    kind: Pod
    metadata: {name: web, labels: {app: web}}
    spec: {nodeName: worker-1, containers: [{name: web, image: %(image)s}]}
workloads: [%(workloads)s]
steadyState: {conditions: [endpoints web = 1], after: 5s}
duration: %(seconds)ss
settle: 0s
timeline: [%(timeline)s]
checks: [%(checks)s]
"""


def clients(options="", name="front"):
    return f"{{type: http, name: {name}, clients: 2, rate: 10, at: worker-0, options: {{service: web, {options}}}}}"


def scenario_of(
    timeline="wait: 1s", workloads=None, image="nginx", seconds=1, checks="availability: {atLeast: 95%}", more=""
):
    workloads = workloads or clients()
    return read(SCENARIO % locals() + more, "s.yaml", None, CHECKS)


def play(*args, **options):
    scenario = scenario_of(*args, **options)
    run = simulate(scenario, 1)
    return run, evaluate(run, scenario.checks)


def seen(run, since=0.0, until=1e9):
    return Counter(o.error or o.result for o in run.operations if since <= o.start < until and (o.error or o.result))


def test_an_outage_of_half_the_time_is_half_of_the_requests_and_replays():
    timeline = "wait: 2s, {isolate: 'pods:app=web', for: 4s}"
    run, verdict = play(timeline, seconds=8)
    finding = verdict.results[0].finding
    assert (verdict.outcome, run.strikes[0].proof) == ("violated", "confirmed")
    assert finding.looked_at == pytest.approx(160, abs=1)
    assert finding.figures["answered"] == pytest.approx(0.5, abs=0.01)
    assert finding.figures["silence"] == pytest.approx(4, abs=0.1)
    assert "x no answer within 1 s" in summary(run, verdict)
    assert {(o.key, o.service, o.site) for o in run.operations} == {("http/web", "default/web", "worker-0")}
    again = play(timeline, seconds=8)[0]
    assert (again.meta.digest, again.operations) == (run.meta.digest, run.operations)


def test_requests_meet_delays_pauses_and_ends_of_containers():
    faults = ("delay: 50ms, to: 'pod:web'", "pause: 'pod:web'", "kill: kubelet-1", "kill: proxy-0", "kill: 'pod:web'")
    run, _ = play(", ".join(f"{{{fault}, for: 1s}}, wait: 1500ms" for fault in faults), seconds=8)
    delayed, paused, *unnoticed, killed = (
        [o for o in run.operations if 0.01 < o.start - s.since < 0.5] for s in run.strikes
    )
    assert all(0.1 < o.end - o.start < 0.11 for o in delayed)
    assert all(o.end == pytest.approx(run.strikes[1].until, abs=0.01) for o in paused)
    assert {o.result for group in unnoticed for o in group} == {200}
    assert {o.error for o in killed} <= {"connection refused", "connection reset"}
    assert killed


def test_clients_notice_a_container_that_is_restarted_at_once():
    run, verdict = play("wait: 300ms, restart: 'pod:web'", checks="availability: {atLeast: 100%}")
    failed = [o.start - run.strikes[0].since for o in run.operations if o.error]
    assert (verdict.outcome, max(failed) < 0.2) == ("violated", True)


def test_workloads_are_judged_apart_and_leave_the_checks_of_the_store_alone():
    workloads = f"{clients('port: good')}, {clients('port: 81', 'back')}, {clients('status: 404', 'odd')}, register"
    run, verdict = play(workloads=workloads, checks="linearizable, phantom-writes, serializable-sessions")
    assert [r.finding.outcome for r in verdict.results[:2]] == ["ok", "ok"]
    assert verdict.results[2].finding.outcome != "violated"
    assert run_check("availability", run, workload="front", atLeast=1).outcome == "ok"
    assert "x connection reset" in run_check("availability", run, workload="back", atLeast=1).because[0]
    odd = run_check("availability", run, workload="odd")
    assert odd.summary.startswith("0.0% of 20 requests of odd were answered, 20 failed;")
    assert odd.because[0].endswith("0 of 20 answered (20 x HTTP 200)")
    assert (odd.figures["refused"], odd.figures["unanswered"]) == (1, 0)


def test_a_client_on_a_machine_that_is_off_sees_nothing():
    run, verdict = play(
        "wait: 1s, {poweroff: worker-0, for: 1s}", seconds=4, checks="availability: {atLeast: 99%, during: fault}"
    )
    assert (verdict.outcome, "nothing to check" in verdict.reason) == ("unknown", True)
    assert seen(run, run.strikes[0].until + 1).keys() == {200}


def test_a_server_on_a_machine_that_is_off_does_not_answer():
    run, _ = play("wait: 1s, {poweroff: worker-1, for: 1500ms}", seconds=3)
    assert seen(run, run.strikes[0].since + 0.01, run.strikes[0].until).keys() == {"no answer within 1 s"}


@pytest.mark.parametrize(("image", "options"), [("nginx", "path: /cart"), ("nginx", "text: hello"), ("python", "")])
def test_a_guess_makes_the_verdict_unknown_until_it_is_accepted(image, options):
    run, verdict = play(workloads=clients(options), image=image + (", args: [python, serve.py]" if not options else ""))
    assert (verdict.outcome, f"`standIns: [{image}]`" in verdict.reason) == ("unknown", True)
    accepted = evaluate(replace(run, meta=replace(run.meta, stand_ins=(image,))), scenario_of().checks)
    assert (accepted.outcome, len(accepted.caveats)) == ("holds", 1)


@pytest.mark.fast
@pytest.mark.parametrize(
    ("workload", "words"),
    [("{type: http, options: {service: wbe}}", "no Service default/wbe; the namespace has kubernetes, web"),
     ("{type: http, options: {service: web, namespace: shop}}", "there is no namespace shop either, only default"),
     (clients("port: 8080"), "has no TCP port 8080; it has 80, 81")],
)  # fmt: skip
def test_a_run_cannot_start_without_its_service(workload, words):
    _, verdict = play(workloads=workload)
    assert (verdict.status, verdict.reason.startswith("could not start"), words in verdict.reason) == (2, True, True)


@pytest.mark.fast
@pytest.mark.parametrize(
    "options",
    ["status: 299-200", "method: get", "path: cart", "path: '/a b'", 'headers: {A: "b\\r\\nC: d"}', "headers: {A: [b]}",
     "headers: {Content-Length: 3}", "method: HEAD, text: a"],
)  # fmt: skip
def test_a_request_that_cannot_be_meant_is_refused(options):
    with pytest.raises(UsageError, match="workloads"):
        scenario_of(workloads=clients(options))


def test_real_processes_are_the_default():
    assert world_for(scenario_of(), "", "--world") == "proc"


@pytest.mark.parametrize("name", ["late-policy", "zones-cut-prefer-close", "service-while-a-node-is-lost"])
def test_the_lessons_of_real_processes_hold_in_the_simulator(name):
    scenario = replace(files.load(name), worlds=("sim",))
    verdict = evaluate(simulate(scenario, 1), scenario.checks)
    assert verdict.outcome == "holds", verdict.reason


@pytest.mark.fast
@pytest.mark.parametrize(
    ("host", "path", "service"),
    [
        ("a", "/apis", "shop/front"),
        ("a", "/api/x?y", "shop/api"),
        ("b", "/", "shop/one"),
        ("c", "/", ""),
        ("d", "/", ""),
    ],
)
def test_the_service_behind_a_host_is_named_if_it_is_certain(host, path, service):
    def named(**spec):
        return {"metadata": {"namespace": "shop"}, "spec": spec}

    paths = [{"path": p, "backend": {"service": {"name": name}}} for p, name in (("/", "front"), ("/api", "api"))]
    routes = [
        named(hostnames=[each], rules=[{"backendRefs": [{"name": name} for name in names]}])
        for each, names in (("b", ["one"]), ("c", ["one", "two"]))
    ]
    assert service_behind(host, path, [named(rules=[{"host": "a", "http": {"paths": paths}}])], routes) == service


def test_the_first_request_waits_for_the_proxy_of_its_node():
    scenario = scenario_of("wait: 200ms", seconds=0.2, checks="availability: {atLeast: 100%}")
    assert {evaluate(simulate(scenario, seed), scenario.checks).outcome for seed in range(6)} == {"holds"}


@pytest.mark.parametrize("bound", ["atLeast: 95%", "atMost: 0%, during: fault"])
def test_a_workload_that_fails_before_the_first_fault_and_ever_after_could_not_start(bound):
    timeline = "wait: 500ms, {kill: kubelet-0, for: 200ms}"
    _, verdict = play(timeline, clients("port: wrong"), checks=f"availability: {{{bound}}}")
    assert verdict.status == 2
    assert verdict.reason.startswith("could not start: the workload front was never answered, not even before")


def test_a_workload_that_is_never_answered_could_not_start_though_no_check_looks_at_it():
    _, verdict = play("wait: 500ms, {kill: kubelet-0, for: 200ms}", clients("port: wrong"), checks="steady-state")
    assert verdict.reason.startswith("could not start: the workload front was never answered")


@pytest.mark.parametrize("check", ["availability: {site: front, atLeast: 1%}", "latency: {site: front, atMost: 1s}"])
def test_a_site_that_is_not_there_is_unknown_and_names_those_that_are(check):
    _, verdict = play(checks=check)
    assert verdict.outcome == "unknown"
    assert "(the run has front at worker-0)" in verdict.reason


@pytest.mark.parametrize(("image", "outcome"), [("nginx", "holds"), ("shop:1", "unknown")])
def test_an_answer_of_a_pod_that_the_observer_sees_late_is_held_against_its_manifest(image, outcome, monkeypatch):
    container, asked = SimulatedNetwork._container, []

    def seen_late(network, *key):
        asked.extend(network._unseen)
        return container(network, *key) if asked else {}

    monkeypatch.setattr(SimulatedNetwork, "_container", seen_late)
    run, verdict = play(image=image, more="standIns: [shop:1]")
    assert any("had not seen yet" in data["text"] for _, _, data, _ in journal_events(run, "guess"))
    assert verdict.outcome == outcome


@pytest.mark.parametrize(
    "timeline",
    [
        "{kill: kubelet-0, for: 200ms}",
        "{isolate: 'pod:web', for: 200ms}",
        "{kill: kubelet-0, for: 200ms}, {await: operations of front ok >= 1, within: 1s}",
    ],
)
def test_a_fault_that_strikes_at_once_is_not_blamed_for_a_wrong_port(timeline):
    _, verdict = play(timeline, clients("port: wrong"))
    assert verdict.reason.startswith("could not start: the workload front was never answered, not even before")


def test_a_fault_that_strikes_at_once_is_blamed_for_its_outage_and_lasts_as_written():
    run, verdict = play("{isolate: 'pod:web', name: cut}, {heal: cut, at: 2s}", seconds=2)
    assert verdict.outcome == "violated"
    assert run.operations[0].end < run.strikes[0].since
    assert run.strikes[0].until - run.strikes[0].since == pytest.approx(2, abs=0.002)


def test_clients_that_are_meant_to_get_no_answer_do_not_stop_a_fault():
    run, verdict = play("{kill: kubelet-0, for: 200ms}", clients("port: wrong"), checks="availability: {atMost: 0%}")
    assert (verdict.outcome, len(run.strikes)) == ("holds", 1)


@pytest.mark.parametrize(("options", "is_harmed"), [("", True), ("keepAlive: true", False)])
def test_a_kept_connection_outlasts_the_place_of_its_pod_in_the_service(options, is_harmed):
    spec = "{selector: {app: none}, ports: [{port: 80}]}"
    elsewhere = f"{{apiVersion: v1, kind: Service, metadata: {{name: web}}, spec: {spec}}}"
    run, _ = play(f"wait: 1s, apply: {{object: {elsewhere}}}, wait: 2s", clients(options), seconds=3)
    assert any(operation.error for operation in run.operations) == is_harmed
