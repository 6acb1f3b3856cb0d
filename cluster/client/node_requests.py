"""Every request that a node's programs make to the API, and what the node loses while that request fails.

The losses follow Kubernetes' kubelet and kube-proxy, CoreDNS and ingress-nginx. `tests/scenarios/test_node_requests.py`
makes each request fail and compares the outcome with this list, and it refuses a request that is not listed. The table
in docs/reference/without-api.md is made from it.
"""

from dataclasses import dataclass
from enum import Enum
from typing import Literal

Sender = Literal["kubelet", "kube-proxy", "kube-dns", "kube-ingress"]


class Work(Enum):
    """Something that a node does."""

    RESTARTS = "restarts of containers"
    STARTS = "starts of new pods"
    MOUNTS = "mounts of disks"
    REFRESHES = "changes of mounted files"
    RESIZES = "expansions of disks"
    REMOVALS = "removals of deleted pods"
    POD_STATUS = "the status of pods"
    EVENTS = "Events about pods"
    MIRRORS = "mirror pods"
    RELEASES = "releases of deleted disks"
    NODE_STATUS = "the status of the Node"
    HEARTBEATS = "heartbeats"
    NEW_LEASE = "a deleted Lease's return"
    SCRAPES = "scrapes with a token"
    ROUTES = "changes of Services and endpoints"
    POLICIES = "changes of network policies"
    ANSWERS = "all answers"
    REPORTS = "statuses and Events"


ON_PODS = frozenset(
    Work[name]
    for name in "RESTARTS STARTS MOUNTS REFRESHES RESIZES REMOVALS POD_STATUS EVENTS MIRRORS RELEASES".split()
)
"""All that a kubelet does only once it has had a list of its pods."""


@dataclass(frozen=True, slots=True)
class NodeRequest:
    """Requests with one purpose. `names` are those of the bus, or for a program in a pod "METHOD plural".

    While they fail, a program that goes on `loses` that work. One that restarts meanwhile loses `after_restart` too,
    since its caches were in memory."""

    sender: Sender
    purpose: str
    names: tuple[str, ...]
    loses: frozenset[Work] = frozenset()
    after_restart: frozenset[Work] = frozenset()
    is_cached: bool = False


def _watch(sender: Sender, purpose: str, kinds: str, loses: set[Work], after_restart: set[Work]) -> NodeRequest:
    if sender in ("kubelet", "kube-proxy"):
        names = tuple(f"{kind}.{verb}" for kind in kinds.split() for verb in ("list", "watch"))
    else:
        names = tuple(f"GET {plural}" for plural in kinds.split())
    return NodeRequest(sender, purpose, names, frozenset(loses), frozenset(after_restart - loses), is_cached=True)


def _call(purpose: str, names: str, loses: set[Work], after_restart: frozenset[Work] = frozenset()) -> NodeRequest:
    return NodeRequest("kubelet", purpose, tuple(names.split()), frozenset(loses), after_restart - loses)


_UNREGISTERED = frozenset({Work.NODE_STATUS, Work.MOUNTS, Work.RESIZES, Work.RELEASES})
"""A new kubelet takes up a disk, even one that is mounted, only after its first report of the Node's status."""
_OF_PROXY = {Work.ROUTES, Work.POLICIES}

NODE_REQUESTS = (
    _watch("kubelet", "its pods", "pod", {Work.STARTS, Work.MOUNTS, Work.REMOVALS, Work.MIRRORS}, {*ON_PODS}),
    _watch("kubelet", "its Node", "node", {Work.MOUNTS, Work.NODE_STATUS, Work.RELEASES}, {*ON_PODS}),
    _watch("kubelet", "Services, for variables", "service", set(), {Work.RESTARTS, Work.STARTS, Work.MOUNTS}),
    _watch("kubelet", "each ConfigMap of its pods", "configmap", {Work.STARTS, Work.REFRESHES}, {Work.RESTARTS}),
    _watch("kubelet", "each Secret of its pods", "secret", {Work.STARTS, Work.REFRESHES}, {Work.RESTARTS}),
    NodeRequest(
        "kubelet",
        "the tokens of pods",
        ("serviceaccount.token",),
        frozenset({Work.STARTS}),
        frozenset({Work.RESTARTS}),
        is_cached=True,
    ),
    _call("claims and their volumes", "persistentvolumeclaim.get persistentvolume.get", {Work.MOUNTS, Work.RESIZES}),
    _call("the new size of a claim", "persistentvolumeclaim.patch-status", {Work.RESIZES}),
    _call("the status of a pod", "pod.patch-status pod.get", {Work.POD_STATUS, Work.REMOVALS}),
    _call("the end of a deletion", "pod.delete", {Work.REMOVALS}),
    _call("a master's mirror pods", "pod.create", {Work.MIRRORS}),
    _call("the health of a master's apiserver", "apiserver.health", set()),
    _call("Events", "event.create event.patch", {Work.EVENTS}),
    _call("the registration", "node.create", set(), _UNREGISTERED),
    _call("the Node, before a write", "node.get", {Work.MOUNTS, Work.NEW_LEASE}, _UNREGISTERED),
    _call("the Node's status", "node.patch-status", {Work.NODE_STATUS, Work.MOUNTS}, _UNREGISTERED),
    _call("the Node's labels, and its list of disks to erase", "node.patch", {Work.RELEASES}),
    _call("the heartbeat", "lease.renew", {Work.HEARTBEATS}),
    _call("its Lease", "lease.get lease.create", {Work.NEW_LEASE}, frozenset({Work.HEARTBEATS})),
    NodeRequest(
        "kubelet",
        "reviews of its scrapers",
        ("tokenreview.create", "subjectaccessreview.create"),
        after_restart=frozenset({Work.SCRAPES}),
        is_cached=True,
    ),
    _watch("kube-proxy", "Services and their endpoints", "service endpointslice", {Work.ROUTES}, _OF_PROXY),
    _watch("kube-proxy", "its Node, for the zone", "node", set(), _OF_PROXY),
    _watch("kube-proxy", "policies and what they select", "networkpolicy namespace pod", {Work.POLICIES}, _OF_PROXY),
    _watch("kube-dns", "Services and their endpoints", "services endpointslices", {Work.ROUTES}, {Work.ANSWERS}),
    _watch(
        "kube-ingress",
        "routes and their backends",
        "services secrets namespaces endpointslices ingresses ingressclasses "
        "gatewayclasses gateways httproutes referencegrants",
        {Work.ROUTES, Work.REPORTS},
        {Work.ANSWERS},
    ),
    _watch(
        "kube-ingress",
        "further kinds of the Gateway API",
        "v1 grpcroutes tlsroutes tcproutes udproutes listenersets backendtlspolicies",
        set(),
        set(),
    ),
    NodeRequest(
        "kube-ingress",
        "statuses, Events and the Services of Gateways",
        ("PUT status", "POST events", "POST services", "PUT services", "DELETE services"),
        frozenset({Work.REPORTS}),
    ),
)
