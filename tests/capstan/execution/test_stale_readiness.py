"""What the API says of containers that a fault has ended is no answer to a condition on readiness."""

import pytest

from capstan.checkers.registry import CHECKS, evaluate
from capstan.execution.runner import simulate
from capstan.scenario.reader import read

pytestmark = pytest.mark.slow

CONDITIONS = (
    "pods app=nginx ready = 3",
    "pods app=nginx are Ready",
    "deployment nginx ready = 3",
    "deployment nginx is rolled out",
    "endpoints nginx = 3",
)
SERVICE = (
    "{apiVersion: v1, kind: Service, metadata: {name: nginx}, spec: {selector: {app: nginx}, ports: [{port: 80}]}}"
)
DEPLOYMENT = """{apiVersion: apps/v1, kind: Deployment, metadata: {name: nginx}, spec: {replicas: 3,
  selector: {matchLabels: {app: nginx}}, template: {metadata: {labels: {app: nginx}}, spec: {containers: [
    {name: nginx, image: nginx,
     readinessProbe: {tcpSocket: {port: 80}, initialDelaySeconds: 2, periodSeconds: 1}}]}}}}"""
CUT = "{poweroff: worker-0, for: 100ms, blocking: true}"


def play(*entries, after="30s"):
    text = f"""
capstan: 1
cluster: {{masters: 1, workers: 1, profile: kubernetes, objects: [{DEPLOYMENT}, {SERVICE}]}}
steadyState: {{conditions: [{CONDITIONS[0]}], after: {after}}}
duration: 200ms
settle: 0s
checks: [steady-state]
timeline: [{", ".join(entries)}]
"""
    scenario = read(text, "s.yaml", None, CHECKS)
    run = simulate(scenario, 1)
    return run, evaluate(run, scenario.checks)


def awaits(**fields):
    more = "".join(f", {name}: {value}" for name, value in fields.items())
    return f"{{parallel: [{', '.join(f'{{await: {each}{more}}}' for each in CONDITIONS)}]}}"


@pytest.mark.parametrize("fault", [CUT, "{restart: 'pods:app=nginx'}", "{kill: 'pods:app=nginx', for: 100ms}"])
def test_only_new_containers_end_a_wait_for_readiness(fault):
    run, _ = play(fault, awaits(within="30s"))
    waits = [moment for moment in run.moments if moment.role == "await"]
    assert [moment.outcome for moment in waits] == ["ok"] * len(CONDITIONS)
    assert min(moment.time for moment in waits) >= run.strikes[0].since + 2


def test_pods_that_are_not_back_in_time_violate_the_steady_state():
    _, verdict = play("{poweroff: worker-0}", after="2s")  # the kubelet has its pods after one second
    assert verdict.reason.startswith(
        "steady-state: steady state again: pods app=nginx ready = 3 (the count was 0) did not"
    )


def test_a_kubelet_that_cannot_report_leaves_the_condition_unknown():
    run, _ = play("{isolate: worker-0}", CUT, f"{{await: {CONDITIONS[0]}, within: 5s}}")
    [wait] = [moment for moment in run.moments if moment.role == "await"]
    assert wait.outcome == "unknown"
    assert "still describes containers that a fault has ended" in wait.text


def test_while_the_machine_is_off_conditions_show_what_kubernetes_believes():
    run, _ = play("{poweroff: worker-0}", awaits(within="1s"))
    assert [moment.outcome for moment in run.moments if moment.role == "await"] == ["ok"] * len(CONDITIONS)


@pytest.mark.parametrize("condition", ["node worker-0 is Ready", "all nodes are Ready"])
def test_a_node_is_ready_again_only_when_its_new_boot_has_reported(condition):
    wait = f"{{await: {condition}, within: 5s}}"
    run, _ = play("{isolate: worker-0, for: 7s}", CUT, wait, wait.replace("5s", "30s"))
    cut_off, back = (moment for moment in run.moments if moment.role == "await")
    assert (cut_off.outcome, back.outcome) == ("unknown", "ok")
    assert "node worker-0 still describes a boot that a fault has ended" in cut_off.text
