"""A scenario can give single workers their zone and their capacity, and a disk can stay in its zone."""

import pytest

from capstan.checkers.registry import CHECKS
from capstan.execution.runner import simulate
from capstan.scenario.reader import read
from capstan.scenario.writer import dump
from cluster.base.errors import UsageError

SCENARIO = """
capstan: 1
cluster:
  profile: fast
  masters: 1
  workers: 3
  zones: [a, a, b]
  capacity: {worker-2: {cpu: 16}}
  objects:
  - apiVersion: storage.k8s.io/v1
    kind: StorageClass
    metadata: {name: cloud}
    provisioner: network.disk.capstan
    parameters: {zonal: "true"}
    volumeBindingMode: WaitForFirstConsumer
  - apiVersion: v1
    kind: PersistentVolumeClaim
    metadata: {name: data}
    spec: {storageClassName: cloud, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
  - apiVersion: v1
    kind: Pod
    metadata: {name: big}
    spec:
      containers: [{name: big, image: nginx, resources: {requests: {cpu: 10, memory: 1Gi}}}]
      volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
steadyState: [pod big is Ready]
duration: 1s
settle: 0s
checks: [steady-state]
"""


def test_the_pod_goes_to_the_one_big_worker_and_its_disk_stays_in_that_zone():
    scenario = read(dump(read(SCENARIO, "s.yaml", None, CHECKS)), "s.yaml", None, CHECKS)
    last = {event.kind: event.object for event in simulate(scenario, 0).events}
    assert last["Pod"]["spec"]["nodeName"] == "worker-2"
    (term,) = last["PersistentVolume"]["spec"]["nodeAffinity"]["required"]["nodeSelectorTerms"]
    assert term["matchExpressions"] == [{"key": "topology.kubernetes.io/zone", "operator": "In", "values": ["b"]}]


@pytest.mark.parametrize(
    ("right", "wrong", "said"),
    [
        ("worker-2:", "worker-3:", "there is no worker 'worker-3'"),
        ("cpu: 16", "cpu: many", "cluster.capacity: worker-2: "),
        ("cpu: 16", "cpu: -1", "a resource is negative"),
        ("{worker-2: {cpu: 16}}", "{cpu: 16}", "it maps workers to their resources"),
        ("[a, a, b]", "[a, a]", "a zone stands twice"),
    ],
)
def test_a_mistake_is_refused(right, wrong, said):
    with pytest.raises(UsageError, match=said):
        read(SCENARIO.replace(right, wrong), "s.yaml", None, CHECKS)
