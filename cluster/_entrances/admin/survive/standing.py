"""Reads the application that runs in a cluster, as the manifests that would install it again."""

from __future__ import annotations

from pathlib import Path

from cluster._base.errors import UsageError
from cluster._entrances.admin.objects.kinds import with_type_meta
from cluster._entrances.admin.runs import spec_to_run_on
from cluster._entrances.admin.session import Session, hides_faults
from cluster._experiments.survival.application import AUTOSCALER, BUDGET, CLAIM, WORKLOAD_KINDS, Application, Manifest
from cluster._experiments.survival.staging import Stage
from cluster._kubernetes.api import meta, views
from cluster._kubernetes.api.kinds import KINDS
from cluster._kubernetes.api.meta import Object

_KINDS = (
    *("Service", "Ingress", "NetworkPolicy", AUTOSCALER, BUDGET, CLAIM),
    *("ConfigMap", "Secret", "ServiceAccount", "Role", "RoleBinding"),
    *WORKLOAD_KINDS,
)
_MADE_BY_CLUSTER = (("Service", "kubernetes"), ("ConfigMap", "kube-root-ca.crt"), ("ServiceAccount", "default"))


def refuse_gym(where: Path) -> None:
    """Raises UsageError while a round of the gym is open in the cluster."""
    if hides_faults(where):
        raise UsageError("its runs would heal the gym's incident", place="survive", remedy="end the round first")


async def read_cluster(where: Path, namespace: str) -> tuple[list[Manifest], Stage]:
    """Returns the objects of one namespace, or without one of all but Kubernetes' own, and the cluster's nodes."""
    spec = spec_to_run_on(where)
    refuse_gym(where)
    if spec.federation is not None or spec.runtime == "simulated":
        remedy = "name a cluster whose workers run containers, or give the manifests instead"
        raise UsageError(f"the cluster {where.name} runs no programs", place="--cluster", remedy=remedy)
    found = []
    async with Session.at(where) as session:
        client = await session.client()
        nodes = (await client.list("Node"))["items"]
        for kind in _KINDS:
            items = (with_type_meta(KINDS[kind], each) for each in (await client.list(kind, namespace))["items"])
            found += [_as_written(each) for each in items if _is_the_users(each, namespace)]
    zones = tuple(sorted({views.node_zone(each) for each in nodes} - {""}))
    manifests = [Manifest(each, lambda _: f"the cluster {where.name}") for each in found]
    return manifests, Stage(len(nodes), zones, is_fast=spec.profile == "fast")


def services_of_others(application: Application) -> list[str]:
    """Returns the Services whose pods no workload keeps, as those of an operator. In a cluster that is no mistake."""
    selecting = (each for each in application.services.values() if each.spec.get("selector"))
    return [f"{each.ref.namespace}/{each.ref.name}" for each in selecting if not each.workloads]


def _is_the_users(obj: Object, namespace: str) -> bool:
    if obj["kind"] in ("Pod", "ReplicaSet") and meta.controller_of(obj):
        return False
    is_elsewhere = not namespace and meta.namespace_of(obj).startswith("kube-")
    return not (is_elsewhere or meta.deleting(obj) or (obj["kind"], meta.name_of(obj)) in _MADE_BY_CLUSTER)


def _as_written(obj: Object) -> Object:
    metadata = {name: obj["metadata"][name] for name in ("name", "namespace", "labels") if name in obj["metadata"]}
    written = {name: value for name, value in obj.items() if name != "status"} | {"metadata": metadata}
    if obj["kind"] in (CLAIM, "Pod"):
        written["spec"] = {name: each for name, each in obj["spec"].items() if name not in ("volumeName", "nodeName")}
    return written
