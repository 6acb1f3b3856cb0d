"""The Node object as its kubelet writes it: labels, addresses, capacity, conditions.

Kubernetes: "Node Status". What others add to a Node (taints, more labels, other conditions) stays.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from fractions import Fraction
from typing import Any

from cluster.api import meta, quantity
from cluster.api.kubelet_settings import settings_of
from cluster.api.meta import Object
from cluster.config.addresses import KUBELET_PORT
from nodes.kubelet.config import Config

LEASE_NAMESPACE = "kube-node-lease"
OWN_CONDITIONS = ("MemoryPressure", "DiskPressure", "PIDPressure", "Ready")
_NO_PRESSURE_EVENTS = {
    "MemoryPressure": "NodeHasSufficientMemory",
    "DiskPressure": "NodeHasNoDiskPressure",
    "PIDPressure": "NodeHasSufficientPID",
}
_PRESSURE_EVENTS = {"MemoryPressure": "NodeHasInsufficientMemory", "DiskPressure": "NodeHasDiskPressure"}
_PRESSURE_WORDS = {
    "MemoryPressure": ("KubeletHasInsufficientMemory", "kubelet has insufficient memory available"),
    "DiskPressure": ("KubeletHasDiskPressure", "kubelet has disk pressure"),
}


@dataclass(frozen=True, slots=True)
class Machine:
    """`trouble`: why the node is not ready, "" if it is."""

    boot_id: str
    images: Sequence[tuple[str, int]] = ()
    trouble: str = ""
    pressure: Sequence[str] = ()
    """The conditions of pressure that are true."""
    has_runtime: bool = True


@dataclass(frozen=True, slots=True)
class NodeEvent:
    type: str
    reason: str
    message: str


def labels_of(config: Config) -> dict[str, str]:
    labels = {
        "kubernetes.io/hostname": config.node,
        "kubernetes.io/os": "linux",
        "kubernetes.io/arch": "amd64",
        "beta.kubernetes.io/os": "linux",
        "beta.kubernetes.io/arch": "amd64",
    }
    if config.zone:
        labels["topology.kubernetes.io/zone"] = config.zone
        labels["topology.kubernetes.io/region"] = config.zone.rpartition("-")[0] or config.zone
    return {**labels, **config.labels}


def new_node(config: Config) -> Object:
    """The Node to create, without its status."""
    spec: Object = {"podCIDR": config.pod_cidr, "podCIDRs": [config.pod_cidr], "providerID": f"capstan://{config.node}"}
    if config.taints:
        spec["taints"] = [dict(taint) for taint in config.taints]
    return {
        "apiVersion": "v1",
        "kind": "Node",
        "metadata": {"name": config.node, "labels": labels_of(config) | config.first_labels},
        "spec": spec,
    }


def adoption(config: Config, node: Object) -> Object | None:
    """The merge patch for a Node that exists already; None if there is nothing to change."""
    patch: Object = {}
    labels = {k: v for k, v in labels_of(config).items() if meta.labels_of(node).get(k) != v}
    if labels:
        patch["metadata"] = {"labels": labels}
    if not (node.get("spec") or {}).get("podCIDR"):
        patch["spec"] = {"podCIDR": config.pod_cidr, "podCIDRs": [config.pod_cidr]}
    return patch or None


def allocatable_of(config: Config, node: Object | None = None) -> dict[str, int]:
    """Returns what pods may request in whole numbers, with cpu in milli-cores."""
    return quantity.resources(_capacity(config, node or {}) | _reduced(config))


def _reduced(config: Config) -> dict[str, str]:
    """Returns the allocatable amounts that reserves and thresholds have made smaller than the capacity."""
    reduced = settings_of(config.settings, config.capacity).allocatable if config.settings else {}
    return {name: quantity.format_resource(name, amount) for name, amount in reduced.items()}


def _capacity(config: Config, node: Object) -> dict[str, str]:
    """Returns the node's own resources, and those that others have added to its capacity."""
    return {**config.capacity, **((node.get("status") or {}).get("capacity") or {}), **config.capacity}


def _resources(config: Config, node: Object) -> Object:
    """Returns capacity and allocatable as parts of a merge patch, in which None removes a resource."""
    status, capacity = node.get("status") or {}, _capacity(config, node)
    allocatable = {**capacity, **{name: None for name in status.get("allocatable") or () if name not in capacity}}
    allocatable.update(_reduced(config))
    if capacity != config.capacity and _amounts(capacity) == _amounts(status.get("capacity")):
        return {"allocatable": allocatable}  # writing the others' resources could bring back one that has just gone
    return {"capacity": dict(config.capacity), "allocatable": allocatable}


def node_status(config: Config, node: Object, machine: Machine, now: float) -> Object:
    """The status as it should be. Heartbeats have the time `now`, transitions only if the condition changed."""
    stamp = meta.timestamp(now)
    conditions = list((node.get("status") or {}).get("conditions") or ())
    for type, words in (
        ("MemoryPressure", ("KubeletHasSufficientMemory", "kubelet has sufficient memory available")),
        ("DiskPressure", ("KubeletHasNoDiskPressure", "kubelet has no disk pressure")),
        ("PIDPressure", ("KubeletHasSufficientPID", "kubelet has sufficient PID available")),
    ):
        if type in machine.pressure:
            conditions = meta.set_condition(conditions, type, "True", *_PRESSURE_WORDS[type], stamp)
        else:
            conditions = meta.set_condition(conditions, type, "False", *words, stamp)
    if machine.trouble:
        conditions = meta.set_condition(conditions, "Ready", "False", "KubeletNotReady", machine.trouble, stamp)
    else:
        conditions = meta.set_condition(
            conditions, "Ready", "True", "KubeletReady", "kubelet is posting ready status", stamp
        )
    for entry in conditions:
        if entry["type"] in OWN_CONDITIONS:
            entry["lastHeartbeatTime"] = stamp
    return {
        **_resources(config, node),
        "addresses": [
            {"type": "InternalIP", "address": config.node_ip},
            {"type": "Hostname", "address": config.node},
        ],
        "conditions": conditions,
        "nodeInfo": {
            "architecture": "amd64",
            "operatingSystem": "linux",
            "osImage": "Capstan",
            "kernelVersion": "",
            "kubeletVersion": config.version,
            "kubeProxyVersion": config.version,
            "containerRuntimeVersion": f"capstan-{config.runtime}://{1 if machine.has_runtime else 'Unknown'}",
            "machineID": config.node,
            "systemUUID": config.node,
            "bootID": machine.boot_id,
        },
        "daemonEndpoints": {"kubeletEndpoint": {"Port": KUBELET_PORT}},
        "images": [{"names": [name], "sizeBytes": size} for name, size in machine.images],
    }


def status_event(name: str, reason: str) -> NodeEvent:
    return NodeEvent("Normal", reason, f"Node {name} status is now: {reason}")


def start_events(name: str) -> list[NodeEvent]:
    """A kubelet that starts announces the absence of pressure, whatever its Node says."""
    no_pressure = [status_event(name, reason) for reason in _NO_PRESSURE_EVENTS.values()]
    return [NodeEvent("Normal", "Starting", "Starting kubelet."), *no_pressure]


def transition_events(node: Object, wanted: Object) -> list[NodeEvent]:
    """Returns the Events that tell how the `wanted` status differs from the node's."""
    name, written, events = meta.name_of(node), node.get("status") or {}, []
    old_boot, boot = (written.get("nodeInfo") or {}).get("bootID"), wanted["nodeInfo"]["bootID"]
    if old_boot and old_boot != boot:
        events.append(NodeEvent("Warning", "Rebooted", f"Node {name} has been rebooted, boot id: {boot}"))
    before = {entry["type"]: entry.get("status") for entry in written.get("conditions") or ()}
    after = {entry["type"]: entry.get("status") for entry in wanted["conditions"]}
    reasons = {**_NO_PRESSURE_EVENTS, "Ready": "NodeReady" if after["Ready"] == "True" else "NodeNotReady"}
    reasons |= {type: reason for type, reason in _PRESSURE_EVENTS.items() if after[type] == "True"}
    return events + [status_event(name, reason) for type, reason in reasons.items() if before.get(type) != after[type]]


def differs(wanted: Mapping[str, Any], written: Mapping[str, Any]) -> bool:
    """Whether more than heartbeats has changed. Fields that others have added do not count."""
    return any(
        value != written.get(key) and _meaning(key, value) != _meaning(key, written.get(key))
        for key, value in wanted.items()
    )


def _meaning(field: str, value: Any) -> Any:
    return _amounts(value) if field in ("capacity", "allocatable") else _without_times(value)


def _amounts(resources: Mapping[str, str | None] | None) -> dict[str, Fraction]:
    """The apiserver stores a quantity in whole thousandths and in a spelling of its own, such as 8Gi for 8192Mi."""
    stated = {name: amount for name, amount in (resources or {}).items() if amount is not None}
    return {name: quantity.parse(quantity.rounded_up(amount)) for name, amount in stated.items()}


def _without_times(value: Any) -> Any:
    """Returns the value without times, and without what is empty, which the apiserver does not store."""
    if isinstance(value, list):
        value = [_without_times(item) for item in value]
    elif isinstance(value, Mapping):
        rest = (
            (k, _without_times(v)) for k, v in value.items() if k not in ("lastHeartbeatTime", "lastTransitionTime")
        )
        value = {k: v for k, v in rest if v is not None}
    return value or None


def lease(config: Config, owner: Object | None, now: float) -> Object:
    """The node's Lease, renewed `now`. As in Kubernetes the node itself is its holder."""
    metadata: Object = {"name": config.node, "namespace": LEASE_NAMESPACE}
    if owner is not None:
        reference = meta.owner_reference(owner, controller=False)
        metadata["ownerReferences"] = [reference]
    return {
        "apiVersion": "coordination.k8s.io/v1",
        "kind": "Lease",
        "metadata": metadata,
        "spec": {
            "holderIdentity": config.node,
            "leaseDurationSeconds": max(round(config.timing.node_lease_duration), 1),
            "renewTime": meta.micro_timestamp(now),
        },
    }
