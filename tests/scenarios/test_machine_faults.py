"""Masters that are nodes, orderly shutdowns and failing runtimes, in the simulator.

tests/fidelity/stories/written.py holds the same faults against real kubelets.
"""

import json

import pytest

from capstan import Cluster, UsageError
from capstan.checkers.registry import CHECKS, evaluate
from capstan.execution.runner import simulate
from capstan.scenario import reader
from cluster.api import meta, views
from cluster.config.spec import PROFILES
from tests.fidelity.gates import AS_MEASURED

ROLE = "node-role.kubernetes.io/control-plane"
PERIODS = {"shutdownGracePeriod": "10s", "shutdownGracePeriodCriticalPods": "4s"}
SLOW_TO_END = {"lifecycle": {"preStop": {"sleep": {"seconds": 20}}}}


def pod(name, node="worker-0", container=(), **fields):
    spec = {"nodeName": node, "containers": [{"name": "c", "image": "nginx", **dict(container)}], **fields}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": spec}


def daemonset(name, **fields):
    spec = {"containers": [{"name": "c", "image": "nginx"}], **fields}
    spec = {
        "selector": {"matchLabels": {"app": name}},
        "template": {"metadata": {"labels": {"app": name}}, "spec": spec},
    }
    return {"apiVersion": "apps/v1", "kind": "DaemonSet", "metadata": {"name": name}, "spec": spec}


def start(cluster, *pods):
    for each in pods:
        cluster.apply(each)
        cluster.wait(f"pod {meta.name_of(each)} is Ready")


def readiness(cluster, node="worker-0"):
    return meta.condition(cluster.get("Node", node), "Ready")


def status(cluster, name):
    return cluster.get("Pod", name)["status"]


def mirror(cluster, name):
    return cluster.get("Pod", name, "kube-system")


def restarts(cluster, name):
    return mirror(cluster, name)["status"]["containerStatuses"][0]["restartCount"]


@pytest.fixture
def kubeadm():
    with Cluster.simulated(masters=1, workers=1, master_nodes=True) as cluster:
        cluster.sleep(1)
        yield cluster


@pytest.fixture
def prepared():
    with Cluster.simulated(masters=1, workers=2, kubelet=PERIODS) as cluster:
        yield cluster


def test_only_a_daemonset_that_tolerates_the_taint_runs_on_a_master(kubeadm):
    kubeadm.apply(daemonset("plain"))
    kubeadm.apply(daemonset("tolerant", tolerations=[{"key": ROLE, "effect": "NoSchedule"}]))
    kubeadm.sleep(2)
    places = {(meta.labels_of(each)["app"], views.pod_node(each)) for each in kubeadm.list("Pod")}
    assert places == {("plain", "worker-0"), ("tolerant", "worker-0"), ("tolerant", "master-0")}
    assert meta.labels_of(kubeadm.get("Node", "master-0"))[ROLE] == ""


def test_a_deleted_mirror_pod_returns_and_its_program_goes_on(kubeadm):
    before = meta.uid_of(mirror(kubeadm, "etcd-master-0"))
    kubeadm.delete("Pod", "etcd-master-0", "kube-system")
    kubeadm.sleep(3)
    after = mirror(kubeadm, "etcd-master-0")
    assert (meta.uid_of(after) != before, views.pod_ready(after), restarts(kubeadm, "etcd-master-0")) == (True, True, 0)


def test_a_paused_program_is_restarted_and_a_killed_one_stays_down(kubeadm):
    kubeadm.pause("scheduler-0")
    killed = kubeadm.kill("controller-manager-0")
    kubeadm.sleep(12)
    assert (restarts(kubeadm, "kube-scheduler-master-0"), len(kubeadm.faults())) == (1, 1)
    assert not views.pod_ready(mirror(kubeadm, "kube-controller-manager-master-0"))
    steps = kubeadm.why("pod/kube-scheduler-master-0", "kube-system").steps
    assert [step.rule for step in steps if step.rule in ("container-stopped", "heal")] == ["container-stopped"]
    assert kubeadm.why("scheduler-0").headline == "scheduler-0 has started again because scheduler-0 was paused."
    killed.heal()
    kubeadm.wait(lambda: views.pod_ready(mirror(kubeadm, "kube-controller-manager-master-0")), 5)


def test_a_fault_on_a_mirror_pod_is_refused_with_the_name_of_its_program(kubeadm):
    target = "pod:kube-system/etcd-master-0"
    for entry in ({"kill": target}, {"isolate": target}, {"partition": f"{target} | worker-0"}):
        with pytest.raises(UsageError, match="name its program: store-0"):
            kubeadm.strike(entry | {"for": 1})
    assert not kubeadm.faults()


def test_a_managed_master_is_no_node(prepared):
    with pytest.raises(UsageError, match="master-0"):
        prepared.fault("runtime", "master-0")
    with pytest.raises(UsageError, match="--master-nodes"):
        prepared.wait("node master-0 is Ready")


@pytest.mark.slow
def test_a_shutdown_ends_critical_pods_last(prepared):
    critical = pod("critical", container=SLOW_TO_END, priorityClassName="system-node-critical")
    start(prepared, pod("quick"), pod("slow", container=SLOW_TO_END), critical)
    began = prepared.time()
    prepared.poweroff("worker-0", way="graceful")
    assert 10 <= prepared.time() - began < 10.5
    assert (readiness(prepared)["status"], readiness(prepared)["message"]) == ("False", "node is shutting down")
    ends = [status(prepared, name)["containerStatuses"][0]["state"] for name in ("quick", "slow")]
    quick, slow = (meta.parse_time(each["terminated"]["finishedAt"]) for each in ends)
    assert 5 <= slow - quick <= 8
    assert meta.condition(prepared.get("Pod", "quick"), "DisruptionTarget")["reason"] == "TerminationByKubelet"
    assert prepared.why("pod/quick").headline == "quick has succeeded because worker-0 was shut down."


def test_a_pod_that_a_reboot_has_ended_stays_ended(prepared):
    start(prepared, pod("sleeper", container={"command": ["sleep", "1d"]}))
    prepared.strike({"restart": "worker-0", "way": "graceful"})
    prepared.sleep(3)
    found = status(prepared, "sleeper")
    assert (readiness(prepared)["status"], found["phase"], found["reason"]) == ("True", "Failed", "Terminated")


def test_without_a_grace_period_a_shutdown_is_a_power_cut():
    with Cluster.simulated(masters=1, workers=2) as cluster:
        start(cluster, pod("web"))
        assert "without a shutdownGracePeriod" in repr(cluster.poweroff("worker-0", way="graceful"))
        cluster.sleep(3)
        assert (readiness(cluster)["status"], status(cluster, "web")["phase"]) == ("Unknown", "Running")


@pytest.mark.slow
@pytest.mark.parametrize("way", ["down", "hang"])
def test_without_its_runtime_a_node_is_not_ready_by_its_own_word(prepared, way):
    start(prepared, pod("old"), pod("doomed"))
    fault = prepared.fault("runtime", "worker-0", way=way)
    prepared.apply(pod("new"))
    prepared.delete("Pod", "doomed")
    prepared.sleep(8)
    taints = {(taint["key"], taint["effect"]) for taint in views.taints(prepared.get("Node", "worker-0"))}
    assert (readiness(prepared)["status"], ("node.kubernetes.io/not-ready", "NoExecute") in taints) == ("False", True)
    assert (views.pod_ready(prepared.get("Pod", "old")), status(prepared, "new")["phase"]) == (True, "Pending")
    assert prepared.get("Pod", "doomed") is not None
    assert prepared.why("node/worker-0").headline.endswith("the container runtime of worker-0 had failed.")
    fault.heal()
    prepared.wait("pod new is Ready", 5)
    prepared.wait(lambda: prepared.get("Pod", "doomed") is None and readiness(prepared)["status"] == "True", 5)


def test_a_kubelet_that_starts_without_its_runtime_stays_silent(prepared):
    prepared.fault("runtime", "worker-0")
    prepared.strike({"restart": "kubelet-0"})
    prepared.sleep(4)
    assert readiness(prepared)["status"] == "Unknown"
    assert "the container runtime of worker-0 had failed" in prepared.why("node/worker-0").headline


SHUTDOWN = {"poweroff": "worker-1", "way": "graceful"}


@pytest.mark.parametrize(
    ("timeline", "outcome"),
    [
        ([{**SHUTDOWN, "for": 3}], "ok"),
        ([{"runtime": "worker-1", "for": 7}], "ok"),
        ([{"runtime": "worker-1", "for": 2.5}], "nothing moved"),
        ([{"cordon": "worker-0, worker-2", "for": 6}, {**SHUTDOWN, "for": 7}], "violated"),
    ],
)
@pytest.mark.slow
@pytest.mark.fast(outcome="nothing moved")
def test_the_check_failover_judges_a_node_that_announces_its_loss(timeline, outcome):
    shape = {"masters": 1, "workers": 3, "kubelet": PERIODS, "objects": ["deployment-spread.yaml"]}
    document = {
        "capstan": 1,
        "cluster": {"profile": "fast", **(shape | {"timers": {"default-toleration-seconds": 3}})},
        "settle": 1,
    }
    document |= {
        "steadyState": ["endpoints web = 6"],
        "timeline": timeline,
        "checks": [{"failover": {"workload": "web"}}],
    }
    scenario = reader.read(json.dumps(document), "failover.yaml", None, CHECKS)
    finding = evaluate(simulate(scenario, 0), scenario.checks).results[0].finding
    expected = ("ok", False) if outcome == "nothing moved" else (outcome, True)
    assert (finding.outcome, "evicted" in finding.figures) == expected, finding.summary


def set_clock_back(cluster):
    """Returns the seconds within which the node would be lost."""
    grace = cluster.spec.timing.node_monitor_grace
    cluster.sleep(grace / 4)
    cluster.fault("clockJump", "worker-0", by="-10m")
    return 1.5 * grace


def test_a_clock_that_is_set_back_costs_the_node_as_in_kubernetes_1_34(seed):
    """The kubelet's next status update makes it ready again. That may be due at once, so polling could miss it."""
    with Cluster.simulated(masters=1, workers=2, profile="kubernetes", feature_gates=AS_MEASURED, seed=seed) as cluster:
        cluster.wait("node worker-0 is Unknown", within=set_clock_back(cluster))
        lost_at = cluster.time()
        cluster.wait("node worker-0 is Ready", within=cluster.spec.timing.node_status_update + 1)
        assert cluster.why("node/worker-0", at=lost_at).headline.endswith("because the clock of worker-0 was wrong.")


@pytest.mark.parametrize("profile", PROFILES)
def test_a_clock_that_is_set_back_costs_no_node_with_the_circuit_breaker(profile, seed):
    with Cluster.simulated(masters=1, workers=2, profile=profile, seed=seed) as cluster:
        within = set_clock_back(cluster)
        with pytest.raises(AssertionError, match="node worker-0 is Unknown"):
            cluster.wait("node worker-0 is Unknown", within=within)


@pytest.mark.slow
@pytest.mark.parametrize("profile", PROFILES)
def test_a_noschedule_taint_does_not_wake_the_daemonset_controller_as_in_kubernetes(profile):
    with Cluster.simulated(masters=1, workers=2, profile=profile) as cluster:
        cluster.apply(daemonset("agent"))
        cluster.sleep(5)
        taints = {"spec": {"taints": [{"key": "repair", "effect": "NoSchedule"}]}}
        cluster.strike({"patch": {"object": "node/worker-0", "patch": taints}})
        cluster.sleep(2)
        assert cluster.get("DaemonSet", "agent")["status"].get("numberMisscheduled", 0) == 0


def test_a_daemonset_counts_a_node_again_as_soon_as_it_loses_its_taint():
    with Cluster.simulated(masters=1, workers=2, profile="kubernetes") as cluster:
        cluster.apply(daemonset("agent"))
        cluster.sleep(5)

        def misscheduled_after(name, patch):
            cluster.strike({"patch": {"object": name, "patch": patch}})
            cluster.sleep(1)
            return cluster.get("DaemonSet", "agent")["status"]["numberMisscheduled"]

        misscheduled_after("node/worker-0", {"spec": {"taints": [{"key": "repair", "effect": "NoSchedule"}]}})
        assert misscheduled_after("daemonset/agent", {"spec": {"revisionHistoryLimit": 3}}) == 1
        assert misscheduled_after("node/worker-0", {"spec": {"taints": None}}) == 0


@pytest.mark.slow
@pytest.mark.parametrize("profile", PROFILES)
def test_a_daemonset_waits_all_of_min_ready_seconds_again_as_in_kubernetes(profile):
    with Cluster.simulated(masters=1, workers=2, profile=profile) as cluster:
        agent = daemonset("agent")
        agent["spec"]["minReadySeconds"] = 10
        cluster.apply(agent)
        cluster.sleep(3)
        cluster.delete("Pod", meta.name_of(cluster.list("Pod")[0]))
        cluster.sleep(14)
        assert cluster.get("DaemonSet", "agent")["status"]["numberAvailable"] == 1
        cluster.sleep(6)
        assert cluster.get("DaemonSet", "agent")["status"]["numberAvailable"] == 2


@pytest.mark.parametrize(("gates", "was_unready"), [(AS_MEASURED, True), ({}, False)])
def test_a_restarted_kubelet_reports_a_probed_pod_as_unready_for_a_moment_as_in_kubernetes_1_34(gates, was_unready):
    with Cluster.simulated(masters=1, workers=1, feature_gates=gates) as cluster:
        start(cluster, pod("web", container={"readinessProbe": {"tcpSocket": {"port": 80}, "periodSeconds": 2}}))
        cluster.sleep(2)
        before = meta.condition(cluster.get("Pod", "web"), "Ready")
        cluster.strike({"restart": "kubelet-0"})
        cluster.sleep(5)
        after = meta.condition(cluster.get("Pod", "web"), "Ready")
        assert (after["status"], after != before) == ("True", was_unready)
        assert ("because kubelet-0 was" in cluster.why("pod/web").headline) == was_unready


@pytest.mark.slow
@pytest.mark.parametrize(("gates", "expected"), [(AS_MEASURED, "Unknown"), ({}, "True")])
def test_a_manager_that_wakes_beside_its_successor_marks_a_healthy_node_as_in_kubernetes_1_34(gates, expected):
    with Cluster.simulated(masters=2, workers=1, profile="kubernetes", feature_gates=gates) as cluster:
        timing = cluster.spec.timing
        cluster.wait("lease kube-controller-manager is held")

        def lease(name="kube-controller-manager", namespace="kube-system"):
            return cluster.get("Lease", name, namespace)["spec"]

        # A renewal that has come since the manager's last pass would spare the node.
        cluster.sleep(timing.node_lease_renew)
        renewal = lease("worker-0", "kube-node-lease")
        cluster.wait(lambda: lease("worker-0", "kube-node-lease") != renewal)
        cluster.sleep(1.1 * timing.node_monitor_period)
        (sleeper,) = cluster.find("leader:controller-manager")
        pause = cluster.pause(sleeper)
        cluster.sleep(1.1 * timing.node_monitor_grace)
        successor = lease()["holderIdentity"]
        pause.heal()
        cluster.sleep(0.2)
        assert readiness(cluster)["status"] == expected
        if expected == "Unknown":
            assert cluster.why("node/worker-0").headline.endswith(f"because {sleeper} was paused.")
        cluster.sleep(timing.leader_lease)
        assert (readiness(cluster)["status"], lease()["holderIdentity"]) == ("True", successor)
        assert cluster.why(sleeper).headline == f"{sleeper} has started again because {sleeper} was paused."


@pytest.mark.slow
@pytest.mark.parametrize("fault", ["kill", "isolate"])
def test_adding_a_member_while_another_is_down_warns_that_etcd_refuses_it(capsys, fault):
    with Cluster.simulated(masters=3, workers=0) as cluster:
        cluster.add_member()
        assert capsys.readouterr().err == ""
        (follower, *_) = cluster.find("followers:store")
        getattr(cluster, fault)(follower)
        cluster.add_member()
        assert f"etcd would refuse a new member while it cannot reach {follower}" in capsys.readouterr().err


@pytest.mark.slow
@pytest.mark.parametrize(("seconds", "states"), [(20, ["True", "True"]), (110, ["False", "True"])])
def test_a_kubelet_that_wakes_from_a_long_pause_reports_its_runtime_as_down_once(seconds, states):
    """Kubernetes 1.34.3 did so in three of five runs, 0.1 s after the pause, and was ready again 10 s later."""
    with Cluster.simulated(masters=1, workers=2, profile="kubernetes") as cluster:
        with cluster.pause("kubelet-0"):
            cluster.sleep(seconds)
        cluster.sleep(1)
        first, headline = readiness(cluster), cluster.why("node/worker-0").headline
        cluster.sleep(11)
        assert [first["status"], readiness(cluster)["status"]] == states
        if first["status"] == "False":
            assert first["message"] == "container runtime is down"
            assert "kubelet-0 was paused" in headline
