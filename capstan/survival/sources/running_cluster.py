"""Reads the application that runs in a cluster, as the manifests that would install it again."""

from pathlib import Path

from capstan.connection.cluster_folder import hides_faults
from capstan.connection.running_cluster import RunningCluster
from capstan.nemesis.live.fault_list import current_status
from capstan.runs.runs import spec_to_run_on
from capstan.survival.application.model import AUTOSCALER, BUDGET, CLAIM, WORKLOAD_KINDS, Application, Manifest
from capstan.survival.application.staging import Stage
from capstan.survival.sources import exported
from cluster.api import views
from cluster.api.meta import Object
from cluster.base.errors import UsageError
from cluster.config.name_ranges import listed
from cluster.faults.held.listing import by_fault, faults_in

_KINDS = (
    *("Service", "Ingress", "NetworkPolicy", AUTOSCALER, BUDGET, CLAIM),
    *("ConfigMap", "Secret", "ServiceAccount", "Role", "RoleBinding"),
    *("Job", "ResourceQuota", "LimitRange"),
    *WORKLOAD_KINDS,
)


def refuse_gym(where: Path) -> None:
    """Raises UsageError while a round of the gym is open in the cluster."""
    if hides_faults(where):
        raise UsageError("the gym's incident would spoil its runs", place="survive", remedy="end the round first")


async def read_cluster(where: Path, namespace: str, notes: list[str]) -> tuple[list[Manifest], Stage]:
    """Returns the objects of one namespace, or without one of all but Kubernetes' own, and the cluster's nodes.

    Sentences about workloads that are left out, and about faults in force, are added to `notes`."""
    spec = spec_to_run_on(where)
    refuse_gym(where)
    if spec.federation is not None or spec.runtime == "simulated":
        remedy = "name a cluster whose workers run containers, or give the manifests instead"
        raise UsageError(f"the cluster {where.name} runs no programs", place="--cluster", remedy=remedy)
    if spec.timers:
        remedy = "start it again with `up --timer none`, or give the manifests instead"
        text = f"the cluster {where.name} was started with --timer, so Kubernetes' times do not follow from it"
        raise UsageError(text, place="--cluster", remedy=remedy)
    found: list[Object] = []
    async with RunningCluster.at(where) as running:
        client = await running.client()
        faults = by_fault(faults_in(await current_status(running)))
        nodes = (await client.list("Node"))["items"]
        found += (await client.list("StorageClass"))["items"]
        for kind in _KINDS:
            found += (await client.list(kind, namespace))["items"]
    zones = tuple(sorted({views.node_zone(each) for each in nodes} - {""}))
    if not namespace:
        found = [obj for obj in found if not exported.is_in_system_namespace(obj)]
    manifests, remarks = exported.as_written([Manifest(obj, lambda _: f"the cluster {where.name}") for obj in found])
    notes += remarks
    if faults:
        earlier = listed([f"{id} ({rows[0]['type']})" for id, rows in faults.items()])
        notes.append(f"Your faults stay in force during all runs, and may change the answer: {earlier}.")
    return manifests, Stage(len(nodes), zones, is_fast=spec.profile == "fast")


def services_of_others(application: Application) -> list[str]:
    """Returns the Services whose pods no workload keeps, as those of an operator. In a cluster that is no mistake."""
    selecting = (each for each in application.services.values() if each.spec.get("selector"))
    return [f"{each.ref.namespace}/{each.ref.name}" for each in selecting if not each.workloads]
