"""What NetworkPolicies allow between two ends (networking.k8s.io/v1)."""

from collections.abc import Mapping
from dataclasses import dataclass
from ipaddress import ip_address, ip_network
from typing import Any, Literal

from cluster.api import meta, views
from cluster.api.selectors import from_label_selector

Object = Mapping[str, Any]
Direction = Literal["Ingress", "Egress"]
KINDS = ("NetworkPolicy", "Pod", "Namespace")


@dataclass(frozen=True, slots=True)
class Peer:
    """`pod`: "namespace/name", or "" for an end that is no pod."""

    ip: str
    pod: str = ""


@dataclass(frozen=True, slots=True)
class Decision:
    """`reason`: "" if no policy selects the pod."""

    allowed: bool
    reason: str = ""


def essentials(kind: str, obj: Object) -> dict[str, Any]:
    """The part of an object that decisions depend on."""
    spec = obj.get("spec") or {}
    if kind == "NetworkPolicy":
        return dict(spec)
    containers = [*(spec.get("containers") or ()), *(spec.get("initContainers") or ())]
    ports = {
        f"{port['name']}/{port.get('protocol') or 'TCP'}": port["containerPort"]
        for container in containers
        for port in container.get("ports") or ()
        if port.get("name")
    }
    return {"labels": dict(meta.labels_of(obj)), "ports": ports}


class PolicySet:
    """The policies, pods and namespaces that one node knows of: their `essentials` by kind and key."""

    def __init__(self) -> None:
        self.objects: dict[str, dict[str, Object]] = {kind: {} for kind in KINDS}

    def set(self, kind: str, key: str, value: Object | None) -> bool:
        """None removes it. Returns whether that is a change."""
        before = self.objects[kind].pop(key, None)
        if value is not None:
            self.objects[kind][key] = value
        return before != value

    def decide(self, direction: Direction, source: Peer, target: Peer, port: int, protocol: str) -> Decision:
        """For the target's ingress, or the source's egress; a connection needs both. `port`: the target pod's."""
        own, other = (target, source) if direction == "Ingress" else (source, target)
        namespace = own.pod.partition("/")[0]
        pod = self.objects["Pod"].get(own.pod)
        selecting = []
        for key, spec in self.objects["NetworkPolicy"].items():
            if key.partition("/")[0] != namespace or direction not in _types(spec):
                continue
            if pod is None:  # a policy holds from a pod's first moment
                return Decision(False, f"denied until the node knows the labels of {own.pod}")
            if not _selects(spec.get("podSelector"), pod["labels"]):
                continue
            selecting.append(key)
            for rule in spec.get(direction.lower()) or ():
                peers, ports = rule.get("from" if direction == "Ingress" else "to"), rule.get("ports")
                if peers and not any(self._is_peer(entry, namespace, other) for entry in peers):
                    continue
                if not ports or any(self._is_port(entry, target, port, protocol) for entry in ports):
                    return Decision(True, f"allowed by {key}")
        return Decision(False, f"denied by {', '.join(sorted(selecting))}") if selecting else Decision(True)

    def _is_peer(self, entry: Object, namespace: str, peer: Peer) -> bool:
        if block := entry.get("ipBlock"):
            return _within(peer.ip, block["cidr"]) and not any(_within(peer.ip, c) for c in block.get("except") or ())
        pod = self.objects["Pod"].get(peer.pod)
        if pod is None or not _selects(entry.get("podSelector"), pod["labels"]):
            return False
        theirs = peer.pod.partition("/")[0]
        if entry.get("namespaceSelector") is None:
            return theirs == namespace
        found = self.objects["Namespace"].get(theirs)
        return found is not None and _selects(entry["namespaceSelector"], found["labels"])

    def _is_port(self, entry: Object, target: Peer, port: int, protocol: str) -> bool:
        if (entry.get("protocol") or "TCP") != protocol:
            return False
        wanted = entry.get("port")
        if isinstance(wanted, str):
            pod = self.objects["Pod"].get(target.pod)
            return pod is not None and pod["ports"].get(f"{wanted}/{protocol}") == port
        return wanted is None or bool(wanted <= port <= (entry.get("endPort") or wanted))


def between_pods(policies: PolicySet, source: Object, target: Object, port: int, protocol: str) -> tuple[bool, str]:
    """Returns whether one pod may connect to another, and why. A pod with hostNetwork counts as its node: no selector
    matches it, and it reaches all pods of that node."""
    specs = [pod.get("spec") or {} for pod in (source, target)]
    a, b = (
        Peer(views.pod_ip(pod), "" if spec.get("hostNetwork") else meta.key_of(pod))
        for pod, spec in zip((source, target), specs, strict=True)
    )
    if not a.pod and b.pod and specs[0].get("nodeName") and specs[0]["nodeName"] == specs[1].get("nodeName"):
        return True, "it has hostNetwork, and a node always reaches its own pods"
    owners: dict[Direction, Peer] = {"Egress": a, "Ingress": b}
    found = {way: policies.decide(way, a, b, port, protocol) for way, own in owners.items() if own.pod and a != b}
    why = "; ".join(f"{way.lower()} {each.reason}" for way, each in found.items() if each.reason)
    return all(each.allowed for each in found.values()), why or "no policy applies"


def _types(spec: Object) -> list[str]:
    return spec.get("policyTypes") or (["Ingress", "Egress"] if spec.get("egress") else ["Ingress"])


def _selects(selector: Object | None, labels: Mapping[str, str]) -> bool:
    return not selector or from_label_selector(selector).matches(labels)


def _within(ip: str, cidr: str) -> bool:
    try:
        return ip_address(ip) in ip_network(cidr, strict=False)
    except ValueError:
        return False
