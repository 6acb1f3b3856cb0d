"""Reads the objects, hosts and faults of a cluster from its disks and its world, which is no input."""

import re
from collections import Counter
from dataclasses import dataclass

from capstan.why.gathering.evidence import evidence_of_cluster
from capstan.why.gathering.simulated_evidence import evidence_of_simulation
from cluster.api.kinds import KINDS
from cluster.faults.held.listing import faults_in
from cluster.journal.decisions.values import DECISION
from cluster.supervisor.control_protocol import STATES, call_blocking

_WRITTEN_KINDS = ("Deployment", "StatefulSet", "ConfigMap", "Secret", "Namespace", "Node", "Widget")
_OF_THIS_CLUSTER = re.compile(r"last-applied|deployment\.kubernetes\.io/|capstan\.io/|node\.kubernetes\.io/")
_OF_THIS_FAULT = ("id", "partOf", "since", "expires", "hit", "passed", "parts", "attended", "owner")
_DRAWN = re.compile(r"(-[a-z0-9]{6,10})-[a-z0-9]{5}$")


@dataclass
class State:
    """`hosts` has the state of each host and the number of its boots.

    `lost_leases` has the host and the boot of each recorded loss of a Lease."""

    objects: dict
    hosts: dict
    faults: list
    lost_leases: set


def _objects(evidence):
    read = evidence.objects(evidence.now, None)
    return {kind: list(read(kind)) for kind in (*KINDS, "Widget")}


def _state(evidence, hosts, status):
    decisions = ((host, boot, data) for _, _, host, boot, kind, data in evidence.notes if kind == DECISION)
    lost = {(host, boot) for host, boot, data in decisions if data["rule"] == "lease-lost"}
    return State(_objects(evidence), hosts, faults_in(status), lost)


def of_cluster(layout):
    status = call_blocking(layout.control, "status")
    hosts = {name: (STATES.get(host["state"], "down"), host["boot"]) for name, host in status["hosts"].items()}
    return _state(evidence_of_cluster(layout), hosts, status)


async def of_run(context):
    world = context.world
    statuses = await world.host_statuses()
    hosts = {name: (statuses[name].state, statuses[name].boot) for name in world.hosts()}
    return _state(evidence_of_simulation(context), hosts, world.held.status())


def exactly(state):
    """Returns all that two clusters with the same inputs have in common, by a name for each part."""
    parts = {f"host/{name}": host for name, host in state.hosts.items()}
    parts |= {f"fault/{row['id']}": row for row in state.faults}
    for kind, objects in state.objects.items():
        parts |= {f"{kind}/{obj['metadata'].get('namespace', '')}/{obj['metadata']['name']}": obj for obj in objects}
    return parts


def in_effect(state, *, with_restarts, may_exit):
    """Returns the workloads, nodes, hosts and faults without times, IDs and drawn names, by a name for each part.

    For the programs in `may_exit`, an earlier boot is not counted if it is on record as having lost its Lease."""
    lost = Counter(host for host, boot in state.lost_leases if boot < state.hosts[host][1])
    parts = {}
    for name, (condition, boots) in state.hosts.items():
        excused = lost[name] if name.rpartition("-")[0] in may_exit else 0
        parts[f"host/{name}"] = condition, boots - excused
    for kind in _WRITTEN_KINDS:
        for obj in state.objects[kind]:
            if obj["metadata"]["name"] != "kube-root-ca.crt" and obj["metadata"].get("namespace") != "kube-system":
                parts[f"{kind.lower()}/{obj['metadata']['name']}"] = _as_written(obj)
    for pod in state.objects["Pod"]:
        parts.setdefault(f"pods/{_workload_of(pod)}", Counter())[_pod(pod, with_restarts)] += 1
    for row in state.faults:
        fields = {name: _ends(value) for name, value in row.items() if name not in _OF_THIS_FAULT}
        parts.setdefault(f"fault/{row['type']} {' '.join(fields['src'] + fields['dst'])}", []).append(fields)
    return parts


def placement(state):
    return Counter((_workload_of(pod), pod["spec"].get("nodeName")) for pod in state.objects["Pod"])


def _workload_of(pod):
    return pod["metadata"]["labels"].get("app") or pod["metadata"]["name"]


def _as_written(obj):
    metadata, spec = obj["metadata"], dict(obj.get("spec", {}))
    annotations = {
        key: text for key, text in metadata.get("annotations", {}).items() if not _OF_THIS_CLUSTER.search(key)
    }
    if obj["kind"] == "Node":
        taints = [taint for taint in spec.get("taints") or () if not _OF_THIS_CLUSTER.search(taint["key"])]
        spec = {"unschedulable": bool(spec.get("unschedulable")), "taints": taints}
    return {"labels": metadata.get("labels") or {}, "annotations": annotations, "spec": spec, "data": obj.get("data")}


def _pod(pod, with_restarts):
    """The scheduler draws among equal nodes, so the node is no part of it."""
    restarts = sum(each["restartCount"] for each in pod["status"].get("containerStatuses") or ())
    marks = sorted(key for key in pod["metadata"]["labels"] if key.startswith("mark-"))
    return pod["status"]["phase"], "deletionTimestamp" in pod["metadata"], restarts if with_restarts else None, *marks


def _ends(value):
    """Only a cluster that is up has a machine for commands, which a rule for all machines names too."""
    if not isinstance(value, list | tuple):
        return value
    return sorted(_DRAWN.sub("", str(name)) for name in value if name not in ("client", "observer"))


def differences(one, other):
    return {name: (one.get(name), other.get(name)) for name in {**one, **other} if one.get(name) != other.get(name)}
