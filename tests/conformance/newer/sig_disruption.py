"""Disruption budgets, evictions and preemption."""

from datetime import UTC, datetime

from tests.conformance.newer.catalog import subject
from tests.conformance.newer.expectations import expect, refusal
from tests.conformance.newer.objects import HELD, READY, condition, name_of, pod, shell, workload
from tests.conformance.newer.routines import (
    check_operations,
    check_two_namespaces,
    evict,
    ready_pods,
    start_pod,
    untainted_nodes,
)

disruption = subject("[sig-apps] DisruptionController")
preemption = subject("[sig-scheduling] SchedulerPreemption [Serial]", kubelet=True)

KIND = "PodDisruptionBudget"


def budget(api, available):
    return {"spec": {"selector": {"matchLabels": api.labels}, "minAvailable": available}}


def protect(api, replicas, available):
    api.of(KIND).create("it", budget(api, available))
    api.of("ReplicaSet").create("web", workload(api, replicas=replicas))
    return settled(api, replicas, available)


def settled(api, replicas, available):
    """Waits until the budget has counted all pods, and returns the name of one."""
    pods = ready_pods(api, replicas)
    status = {"currentHealthy": replicas, "desiredHealthy": available, "disruptionsAllowed": replicas - available}
    api.of(KIND).wait("it", {"status": status})
    return name_of(pods[0])


@disruption(
    "Listing PodDisruptionBudgets for all namespaces should list and delete a collection of PodDisruptionBudgets"
)
def collection(api):
    check_two_namespaces(api, KIND, budget(api, 1), budget(api, 2))


@disruption("should create a PodDisruptionBudget")
def operations(api):
    check_operations(api, KIND, budget(api, "10%"), [budget(api, "20%"), budget(api, 3)])


@disruption("should observe PodDisruptionBudget status updated", kubelet=True)
def status_is_counted(api):
    protect(api, replicas=3, available=1)
    expect(api.of(KIND).get("it"), {"status": {"expectedPods": 3, "disruptionsAllowed": 2, "observedGeneration": 1}})


@disruption("should update/patch PodDisruptionBudget status", kubelet=True)
def status_is_written(api):
    name = protect(api, replicas=1, available=1)
    budgets, now = api.of(KIND), datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
    for write, disrupted in ((budgets.update, {name: now}), (budgets.patch, None)):
        write("it/status", {"status": {"disruptedPods": disrupted}})
        expect(budgets.get("it/status"), {"status": {"disruptedPods": disrupted}})


@disruption("should block an eviction until the PDB is updated to allow it", kubelet=True)
def eviction(api):
    budgets, blocked = api.of(KIND), {"code": 429, "details": {"causes": [{"reason": "DisruptionBudget"}]}}
    name = protect(api, replicas=3, available=3)
    expect(refusal(lambda: evict(api, name)), blocked)
    budgets.update("it", budget(api, 2))
    evict(api, settled(api, replicas=3, available=2))
    budgets.patch("it", budget(api, 3))
    name = settled(api, replicas=3, available=3)
    expect(refusal(lambda: evict(api, name)), blocked)
    budgets.delete("it")
    evict(api, name)
    api.of("Pod").wait(name, None)


@preemption("validates pod disruption condition is added to the preempted pod")
def preempted_pod(api):
    nodes, pods = api.of("Node"), api.of("Pod")
    status, resource = f"{untainted_nodes(api)[0]}/status", f"example.com/{api.namespace}"
    nodes.patch(status, {"status": {"capacity": {resource: "1"}}})
    api.cleanup.callback(nodes.patch, status, {"status": dict.fromkeys(("capacity", "allocatable"), {resource: None})})
    api.of("PriorityClass").create(api.namespace, {"value": 100})
    greedy = shell(resources={"limits": {resource: "1"}})
    pods.release_afterwards("victim")
    start_pod(api, "victim", pod(greedy) | HELD)
    pods.create("urgent", pod(greedy, priorityClassName=api.namespace))
    victim = pods.wait("victim", {"metadata": {"deletionTimestamp": bool}})
    expect(victim, condition("DisruptionTarget", reason="PreemptionByScheduler"))
    pods.patch("victim", {"metadata": {"finalizers": None}})
    pods.wait("victim", None)
    pods.wait("urgent", READY)
