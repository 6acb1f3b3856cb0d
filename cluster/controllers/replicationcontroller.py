"""Keeps the number of pods that a ReplicationController specifies, by the rules of ReplicaSets."""

from functools import partial

from cluster.controllers import replicaset
from cluster.controllers.controller import Controller, workload_keys

KIND = "ReplicationController"

CONTROLLER = Controller(
    name="replication-controller",
    kinds=(KIND, "Pod"),
    keys=workload_keys(KIND),
    reconcile=partial(replicaset.reconcile, kind=KIND),
    paced=True,
)
