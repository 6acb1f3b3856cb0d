"""Starts the members of a federation in the hub's world, and registers them with the hub."""

from __future__ import annotations

from cluster.addons.install import install
from cluster.addresses import BALANCER, machine_ip
from cluster.api._federation import names
from cluster.client.client import Client, Object
from cluster.config import ClusterSpec, _Member
from cluster.topology import API_PORT


def cluster_object(name: str, member: _Member, spec: ClusterSpec) -> Object:
    """Returns the Cluster that stands for a member in the hub."""
    places = {"provider": member.provider, "region": member.region, "zones": list(member.zones)}
    return {
        "apiVersion": names.API_VERSIONS[names.CLUSTER],
        "kind": "Cluster",
        "metadata": {"name": name, "labels": dict(member.labels), "annotations": {names.APISERVERS: str(spec.masters)}},
        "spec": {
            "syncMode": "Pull" if member.pull else "Push",
            "apiEndpoint": f"https://{machine_ip(spec.subnet, BALANCER)}:{API_PORT}",
            **{field: value for field, value in places.items() if value},
        },
    }


async def register(hub: Client, name: str, member: _Member, spec: ClusterSpec) -> None:
    """Creates a member's Cluster as soon as the hub serves that kind. One that exists stays as it is."""
    await install(hub, [cluster_object(name, member, spec)])
