"""The field that sends a pod to a broken node is a root beside what has broken that node, and only then."""

import pytest

from tests.capstan.why.test_later_moments import roots, small, web
from tests.zoo.objects import pod

pytestmark = pytest.mark.slow
EAGER = [{"key": "example.com/other", "operator": "Exists"}, {"effect": "NoSchedule", "operator": "Exists"}]
PINNED = "spec.template.spec.nodeName"


@pytest.mark.fast(field=[PINNED])
@pytest.mark.parametrize(
    ("field", "fields"),
    [("spec.template.spec.tolerations[1]", {"tolerations": EAGER}), (PINNED, {"nodeName": "worker-0"})],
)
def test_a_replay_confirms_the_field_and_the_fault(field, fields):
    with small(workers=2) as cluster:
        fault = cluster.poweroff("worker-0")
        cluster.sleep(4)
        cluster.apply(web(2, **fields))
        cluster.sleep(2)
        answer = cluster.why("deployment/web", verify=True)
    assert roots(answer) == {*fault.ids, field}
    assert [replay.verdict for replay in answer.replays] == ["confirmed", "confirmed"]


def test_the_schedulers_choice_for_a_replacement_is_a_step():
    with small(workers=2) as cluster:
        cluster.apply(web(2, tolerations=EAGER))
        cluster.sleep(2)
        fault = cluster.poweroff("worker-0")
        cluster.sleep(5)
        assert roots(cluster.why("deployment/web")) == set(fault.ids)  # this pod was there before
        cluster.sleep(18)
        answer = cluster.why("deployment/web")
    assert roots(answer) == {*fault.ids, "spec.template.spec.tolerations[1]"}
    assert [step.facts["node"] for step in answer.steps if step.rule == "pod-bound"] == ["worker-0"]


def test_the_field_is_no_root_if_no_other_node_would_do():
    with small(workers=1) as cluster:
        fault = cluster.poweroff("worker-0")
        cluster.sleep(4)
        cluster.apply(web(1, tolerations=EAGER))
        cluster.sleep(2)
        assert roots(cluster.why("deployment/web")) == set(fault.ids)


def test_the_field_is_no_root_of_a_second_loss_after_the_node_has_returned():
    with small(workers=2) as cluster:
        first = cluster.poweroff("worker-0")
        cluster.sleep(4)
        cluster.apply(web(1, nodeName="worker-0"))
        first.heal()
        cluster.wait("deployment web ready = 1")
        second = cluster.poweroff("worker-0")
        cluster.sleep(4)
        assert roots(cluster.why("deployment/web")) == set(second.ids)


def test_a_node_name_is_the_root_of_the_pods_that_a_node_under_pressure_rejects():
    hog = pod("hog", nodeName="worker-0")
    hog["spec"]["containers"][0]["env"] = [{"name": "CAPSTAN_DISK_GROWTH", "value": "20Gi"}]
    with small(workers=2, kubelet={"evictionHard": {"nodefs.available": "50%"}}) as cluster:
        cluster.apply(hog)
        cluster.wait("node worker-0 has taint node.kubernetes.io/disk-pressure:NoSchedule")
        cluster.apply(web(1, nodeName="worker-0"))
        cluster.sleep(0.1)
        for _ in range(5):  # at some of these moments a new pod has not been rejected yet
            cluster.sleep(0.011)
            answer = cluster.why("deployment/web")
            assert roots(answer) == {PINNED}
            assert {"threshold-met", "pod-rejected"} <= {step.rule for step in answer.steps}
