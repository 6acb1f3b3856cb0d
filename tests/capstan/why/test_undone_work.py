"""What a controller has left undone is blamed on the fault that keeps the controller manager from leading."""

import pytest

from tests.capstan.why.test_later_moments import patch, roots, small, web
from tests.zoo.objects import pod, workload

pytestmark = pytest.mark.slow
MANAGER = "controller-manager-0"


def test_a_daemonset_leaves_out_a_new_node_because_no_manager_takes_its_taint_off():
    with small(workers=1) as cluster:
        cluster.apply(workload("DaemonSet", "agent"))
        cluster.wait("daemonset agent ready = 1")
        fault = cluster.kill(MANAGER)
        cluster.strike("join")
        cluster.sleep(5)
        answers = [cluster.why(name) for name in ("daemonset/agent", "node/worker-1")]
    for answer in answers:
        assert roots(answer) == set(fault.ids)
        assert [step.subject for step in answer.steps if step.rule == "awaits-leader"] == ["Node/worker-1"]


def test_a_daemonset_whose_pod_is_not_moved_to_another_node_waits_for_the_manager():
    def label(node, value):
        patch(cluster, f"node/{node}", {"metadata": {"labels": {"agent": value}}})

    with small(workers=2) as cluster:
        label("worker-0", "yes")
        cluster.apply(workload("DaemonSet", "agent", pod=pod("x", nodeSelector={"agent": "yes"})["spec"]))
        cluster.wait("daemonset agent ready = 1")
        fault = cluster.kill(MANAGER)
        label("worker-0", None)
        label("worker-1", "yes")
        cluster.sleep(5)
        answer = cluster.why("daemonset/agent")
    assert roots(answer) == set(fault.ids)
    assert [difference.count for difference in answer.differences] == [1]


def lost(cluster):
    fault = cluster.poweroff("worker-0")
    cluster.wait("node worker-0 has taint node.kubernetes.io/unreachable:NoSchedule")
    return fault.heal


def cordoned(cluster):
    patch(cluster, "node/worker-0", {"spec": {"unschedulable": True}})
    cluster.wait("node worker-0 has taint node.kubernetes.io/unschedulable:NoSchedule")
    return lambda: patch(cluster, "node/worker-0", {"spec": {"unschedulable": False}})


@pytest.mark.parametrize("close", [lost, cordoned])
def test_the_manager_is_the_root_of_a_closed_node_only_when_the_reason_of_its_taint_is_over(close):
    with small(workers=1) as cluster:
        end = close(cluster)
        cluster.apply(web(1))
        cluster.sleep(2)
        fault = cluster.kill(MANAGER)
        cluster.sleep(2)
        [before] = cluster.why("deployment/web").roots
        assert before.fault not in fault.ids
        end()
        cluster.sleep(5)
        assert roots(cluster.why("node/worker-0")) == set(fault.ids)
        answer = cluster.why("deployment/web", verify=True)
    assert roots(answer) == set(fault.ids)
    assert [replay.verdict for replay in answer.replays] == ["confirmed"]


def test_a_pressure_that_is_over_is_no_root_of_its_taint():
    hog = pod("hog", nodeName="worker-0")
    hog["spec"]["containers"][0]["env"] = [{"name": "CAPSTAN_DISK_GROWTH", "value": "20Gi"}]
    kubelet = {"evictionHard": {"nodefs.available": "50%"}, "evictionPressureTransitionPeriod": "5s"}
    with small(workers=1, kubelet=kubelet) as cluster:
        cluster.apply(hog)
        cluster.wait("node worker-0 has taint node.kubernetes.io/disk-pressure:NoSchedule")
        cluster.apply(web(1))
        cluster.sleep(1)
        fault = cluster.kill(MANAGER)
        cluster.sleep(30)
        answer = cluster.why("deployment/web")
    assert roots(answer) == set(fault.ids)
    assert "pressure-lasts" not in {step.rule for step in answer.steps}


def test_a_taint_of_the_user_stays_the_root_while_the_manager_is_down():
    with small(workers=1) as cluster:
        end = cordoned(cluster)
        cluster.apply(web(1))
        cluster.sleep(2)
        cluster.kill(MANAGER)
        end()
        taint = cluster.fault("taint", "worker-0", key="repair", effect="NoSchedule")
        cluster.sleep(5)
        assert roots(cluster.why("deployment/web")) == set(taint.ids)
