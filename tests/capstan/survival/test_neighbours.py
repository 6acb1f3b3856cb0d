"""In a running cluster, faults on nodes spare what would not come back, and the answer names what else they struck."""

import pytest

from capstan.survival.application.model import Ref
from capstan.survival.trials import neighbours
from capstan.survival.trials.observation import Observation, PodLife

WEB = Ref("Deployment", "shop", "web")


def seen(*pods):
    return Observation(pods=pods, since=5.0, until=9.0, nodes=frozenset({"worker-0"}))


@pytest.mark.parametrize(
    ("kind", "said"), [("Pod", "remove the pod other/a for good"), ("Job", "the Job other/a fail")]
)
def test_a_pod_that_is_not_ready_keeps_the_faults_on_nodes_away_until_it_has_finished(kind, said):
    owner = Ref(kind, "other", "a")
    assert said in neighbours.irreplaceable_pod(seen(PodLife("other/a", owner, 0.0)))
    assert neighbours.irreplaceable_pod(seen(PodLife("other/a", owner, 0.0, finished=1.0))) == ""


def test_other_workloads_on_the_struck_node_are_named():
    pods = [
        PodLife("shop/web-1", WEB, 0.0, "worker-0"),
        PodLife("bank/api-1", Ref("Deployment", "bank", "api"), 0.0, "worker-0"),
        PodLife("bank/db-0", Ref("StatefulSet", "bank", "db"), 0.0, "worker-1"),
    ]
    assert neighbours.irreplaceable_pod(seen(*pods)) == ""
    assert neighbours.struck_neighbours(seen(*pods), {WEB}) == {"Deployment bank/api"}
