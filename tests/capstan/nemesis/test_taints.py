"""The action `taint` removes exactly the taints that it has added."""

import pytest

import capstan
from capstan.nemesis.actions.taints import HOLDERS

pytestmark = pytest.mark.slow

OF_USER = {"key": "dedicated", "value": "batch", "effect": "NoSchedule"}
OF_FAULT = {"key": "chaos", "value": "true", "effect": "NoExecute"}
FIELDS = {"key": "chaos=true", "effect": "NoExecute"}


@pytest.fixture
def cluster():
    with capstan.Cluster.simulated(masters=1, workers=2) as started:
        yield started
        assert not [node for node in started.list("node") if HOLDERS in node["metadata"].get("annotations", {})]


def by_hand(cluster, *taints):
    node = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "worker-0"}, "spec": {"taints": list(taints)}}
    cluster.apply(node, merge=True)


def taints_of(cluster, name="worker-0"):
    return cluster.get("node", name)["spec"].get("taints", [])


def test_the_users_taints_stay(cluster):
    by_hand(cluster, OF_USER)
    with cluster.fault("taint", "worker-0", **FIELDS):
        assert taints_of(cluster) == [OF_USER, OF_FAULT]
    with cluster.fault("taint", "workers", key="dedicated=batch"):
        assert taints_of(cluster) == taints_of(cluster, "worker-1") == [OF_USER]
    assert (taints_of(cluster), taints_of(cluster, "worker-1")) == ([OF_USER], [])


@pytest.mark.parametrize("first_to_end", [0, 1])
def test_the_last_of_two_faults_removes_their_taint(cluster, first_to_end):
    faults = [cluster.fault("taint", "worker-0", **FIELDS) for _ in range(2)]
    faults.pop(first_to_end).heal()
    assert taints_of(cluster) == [OF_FAULT]
    faults.pop().heal()
    assert taints_of(cluster) == []


@pytest.mark.fast
def test_a_fault_whose_taint_was_removed_by_hand_does_not_hold_a_later_one(cluster):
    earlier = cluster.fault("taint", "worker-0", **FIELDS)
    by_hand(cluster, OF_USER)
    cluster.fault("taint", "worker-0", **FIELDS).heal()
    assert taints_of(cluster) == [OF_USER]
    earlier.heal()


@pytest.mark.fast
def test_why_names_the_fault(cluster):
    with cluster.fault("taint", "worker-0", **FIELDS):
        assert "because worker-0 was tainted" in str(cluster.why("node/worker-0"))


@pytest.mark.fast
def test_a_key_that_the_api_refuses_leaves_nothing(cluster):
    with pytest.raises(capstan.StatusError, match="name part must consist of"):
        cluster.fault("taint", "workers", key="two words")
    assert (taints_of(cluster), cluster.faults()) == ([], [])
