"""Makes a cluster that fits an application, and changes the objects only where they name the user's real cluster."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from cluster._base.address_plan import USERS_MACHINE
from cluster._base.errors import UsageError
from cluster._experiments.survival.application import (
    AUTOSCALER,
    CLAIM,
    WORKLOAD_KINDS,
    Application,
    Ref,
    Service,
    Workload,
)
from cluster._kubernetes.api import views
from cluster._kubernetes.api.meta import Object, deep_copy, name_of, namespace_of

HOSTNAME, ZONE = "kubernetes.io/hostname", "topology.kubernetes.io/zone"
ZONE_KEYS = (ZONE, "failure-domain.beta.kubernetes.io/zone")
REQUIRED, PREFERRED = (f"{word}DuringSchedulingIgnoredDuringExecution" for word in ("required", "preferred"))
_OWN_CLASSES = ("standard", "network")
_OWN_NAMESPACES = ("default", "kube-system", "kube-public", "kube-node-lease")
_NODE = {"cpu": 4000, "memory": 8 << 30}
_PODS_PER_WORKER = 40
_MOST_ZONES = 6
_CLIENTS = ("127.0.0.1/32", f"{USERS_MACHINE}/32")
"""The addresses from which a run's clients connect, which no pod has. Those of both pod networks are let in, so that a
kept scenario can be repeated on the other."""


@dataclass(frozen=True, slots=True)
class Stage:
    """A cluster for an application. `objects` are kept in the file `file`, and `notes` say where they differ from
    the user's. A cluster that is up already has neither, and `is_fast` if it has that profile."""

    workers: int
    zones: tuple[str, ...]
    objects: tuple[Object, ...] = ()
    file: str = ""
    notes: tuple[str, ...] = ()
    is_fast: bool = False


def asked_name(service: Service) -> str:
    """Returns the name of the Service that clients connect to. A headless one gets a twin that has an address."""
    return f"{service.ref.name[:55].rstrip('-')}-asked" if service.is_headless else service.ref.name


def stage_for(application: Application, file: str, like: Stage | None = None) -> Stage:
    """Returns the cluster and its objects. With `like`, it has the nodes of that stage."""
    _require_configuration(application)
    zones = like.zones if like else _zones(application)
    staging = _Staging(application, like.workers if like else _workers(application, len(zones)))
    objects = [each for manifest in application.manifests.values() for each in staging.adapt(manifest.object)]
    named = {name_of(obj) for obj in objects if obj["kind"] == "Namespace"}
    missing = sorted({namespace_of(obj) for obj in objects} - {"", *_OWN_NAMESPACES, *named})
    objects += [{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}} for name in missing]
    objects.sort(key=lambda obj: (obj["kind"] != "Namespace", obj["kind"] in (*WORKLOAD_KINDS, "Job", "CronJob")))
    return Stage(staging.workers, zones, tuple(objects), file, tuple(staging.notes))


def node_requirements(spec: Object) -> Iterator[tuple[str, Sequence[str], str]]:
    """Yields the key, the values and the field of each label that a pod asks its node to have."""
    for key, value in (spec.get("nodeSelector") or {}).items():
        yield key, [value], "nodeSelector"
    affinity = (spec.get("affinity") or {}).get("nodeAffinity") or {}
    for term in _node_terms(affinity):
        for each in term.get("matchExpressions") or ():
            if each.get("operator") == "In":
                yield each["key"], each["values"], "affinity.nodeAffinity"


def pod_terms(spec: Object, which: str) -> list[Object]:
    """Returns the terms of "podAffinity" or "podAntiAffinity", the required ones first."""
    affinity = (spec.get("affinity") or {}).get(which) or {}
    return [*(affinity.get(REQUIRED) or ()), *(each["podAffinityTerm"] for each in affinity.get(PREFERRED) or ())]


def _node_terms(affinity: Object) -> list[Object]:
    preferred = [each["preference"] for each in affinity.get(PREFERRED) or ()]
    return [*((affinity.get(REQUIRED) or {}).get("nodeSelectorTerms") or ()), *preferred]


def _apart(workload: Workload, keys: Sequence[str]) -> int:
    """Returns the nodes or zones that its pods need to stay apart, with one more for a rollout."""
    required = ((workload.pod.get("affinity") or {}).get("podAntiAffinity") or {}).get(REQUIRED) or ()
    spread = (each for each in workload.pod.get("topologySpreadConstraints") or () if each["topologyKey"] in keys)
    needed = workload.replicas + 1 if any(term["topologyKey"] in keys for term in required) else 0
    return max([needed, *(each.get("minDomains", 0) for each in spread)])


def _zones(application: Application) -> tuple[str, ...]:
    workloads = application.workloads.values()
    volumes = [{"affinity": {"nodeAffinity": _of_volume(each)}} for each in application.objects("PersistentVolume")]
    specs = [*(each.pod for each in workloads), *volumes]
    asked = [values for spec in specs for key, values, _ in node_requirements(spec) if key in ZONE_KEYS]
    # The first zone of every list comes first, so that no pod is left without one if there are too many.
    named = list(dict.fromkeys([*(values[0] for values in asked), *(zone for values in asked for zone in values)]))
    count = min(_MOST_ZONES, max(2, len(named), *(_apart(each, ZONE_KEYS) for each in workloads)))
    return tuple(dict.fromkeys([*named, *(f"zone-{letter}" for letter in "abcdef")]))[:count]


def _of_volume(volume: Object) -> Object:
    """Returns a PersistentVolume's node affinity in the form of a pod's. Both share their terms."""
    return {REQUIRED: (volume["spec"].get("nodeAffinity") or {}).get("required")}


def _workers(application: Application, zones: int) -> int:
    """Returns at least two for each zone, since only then does the loss of a node differ from that of a zone."""
    workloads = [each for each in application.workloads.values() if each.ref.kind != "DaemonSet"]
    with_ports = (each.replicas + 1 for each in workloads if views.host_ports({"spec": each.pod}))
    crowd = math.ceil(sum(each.replicas for each in workloads) / _PODS_PER_WORKER)
    needed = max(2 * zones, crowd, *with_ports, *(_apart(each, (HOSTNAME,)) for each in workloads))
    return math.ceil(needed / zones) * zones


def _require_configuration(application: Application) -> None:
    """Raises UsageError for a pod that would wait for ever. A Job may still create what is missing."""
    if application.objects("Job"):
        return
    for workload in application.workloads.values():
        for kind, name in _needs(workload):
            if Ref(kind, workload.ref.namespace, name) not in application.manifests and name != "kube-root-ca.crt":
                text = f"{application.title_of(workload.ref)} needs the {kind} {name}, which no manifest has"
                place = application.manifests[workload.ref].place_of(workload.pod_path)
                raise UsageError(text, place=place, remedy="add a file with it; values for a test are enough")


def _needs(workload: Workload) -> Iterator[tuple[str, str]]:
    containers = (*workload.containers, *(workload.pod.get("initContainers") or ()))
    sources = [*(workload.pod.get("volumes") or ())]
    sources += [each for container in containers for each in container.get("envFrom") or ()]
    sources += [each.get("valueFrom") or {} for container in containers for each in container.get("env") or ()]
    for source in sources:
        for word, kind in (("configMap", "ConfigMap"), ("secret", "Secret")):
            found = source.get(word) or source.get(f"{word}Ref") or source.get(f"{word}KeyRef")
            if found and not found.get("optional"):
                yield kind, found.get("secretName") or found.get("name", "")
    yield from ((CLAIM, name) for name in workload.claim_names if not workload.spec.get("volumeClaimTemplates"))
    if (account := workload.pod.get("serviceAccountName", "default")) != "default":
        yield "ServiceAccount", account


class _Staging:
    """Adapts objects one by one, and notes each kind of change once."""

    def __init__(self, application: Application, workers: int) -> None:
        self.workers = workers
        self.notes: dict[str, None] = {}
        self._application = application
        self._hosts: dict[str, str] = {}
        self._classes = {*_OWN_CLASSES, *self._classes_of_volumes()}
        self._is_crowded = self._needs_more_room()

    def adapt(self, given: Object) -> list[Object]:
        """Returns the objects that stand for one of the user's."""
        obj, ref = deep_copy(given), Ref.of(given)
        if ref.kind in (AUTOSCALER, "StorageClass") or obj["apiVersion"].startswith("gateway."):
            return []  # the replicas stay at their least, classes are mapped, and no controller reads a route
        if ref.kind == "Service":
            return self._service(obj, self._application.services[ref])
        if ref.kind == "NetworkPolicy":
            return [obj, *self._admitting_clients(obj)]
        if ref.kind == "PersistentVolume":
            self._adapt_terms(_node_terms(_of_volume(obj)))
        if ref.kind == CLAIM:
            self._adapt_claim(obj["spec"])
        if workload := self._application.workloads.get(ref):
            self._adapt_workload(obj, workload)
        return [obj]

    def _service(self, obj: Object, service: Service) -> list[Object]:
        spec = obj["spec"]
        if not service.is_headless:
            for field in ("clusterIP", "clusterIPs", "externalIPs", "healthCheckNodePort"):
                spec.pop(field, None)  # addresses of the user's own network
        if not (service.is_headless and service.workloads and service.ports):
            return [obj]
        kept = {name: spec[name] for name in ("selector", "ports", "publishNotReadyAddresses") if name in spec}
        metadata = {"name": asked_name(service), "namespace": service.ref.namespace}
        return [obj, {**obj, "metadata": metadata, "spec": kept}]

    def _admitting_clients(self, policy: Object) -> list[Object]:
        spec = policy.get("spec") or {}
        if "Ingress" not in (spec.get("policyTypes") or ["Ingress"]):
            return []
        self.notes["The NetworkPolicies hold between your pods, and let the clients of these runs in."] = None
        metadata = {"name": f"{name_of(policy)[:240]}-clients", "namespace": namespace_of(policy)}
        rules = [{"from": [{"ipBlock": {"cidr": cidr}} for cidr in _CLIENTS]}]
        return [
            {**policy, "metadata": metadata, "spec": {"podSelector": spec.get("podSelector", {}), "ingress": rules}}
        ]

    def _classes_of_volumes(self) -> Iterator[str]:
        return (views.storage_class_name(each) for each in self._application.objects("PersistentVolume"))

    def _adapt_claim(self, spec: Object) -> None:
        given = spec.get("storageClassName")
        if given is None and "ReadWriteMany" in spec.get("accessModes", ()):
            spec["storageClassName"] = "network"
        elif given and given not in self._classes:
            is_local = "local" in given or "hostpath" in given
            spec["storageClassName"] = "standard" if is_local else "network"
            disk = "a disk of one node" if is_local else "a disk that any node can attach"
            self.notes[f"The storage class {given} was taken for {disk}."] = None

    def _adapt_workload(self, obj: Object, workload: Workload) -> None:
        spec = obj["spec"] if workload.ref.kind == "Pod" else obj["spec"]["template"]["spec"]
        if workload.autoscaler:
            obj["spec"]["replicas"] = workload.replicas
            self.notes["Workloads with an autoscaler ran with its minReplicas, as in a quiet hour."] = None
        for template in obj["spec"].get("volumeClaimTemplates") or ():
            self._adapt_claim(template["spec"])
        if self._is_crowded:
            self.notes["The pods' resource requests were lowered, so that all fit; capacity was not tested."] = None
            for container in (*spec["containers"], *(spec.get("initContainers") or ())):
                limits = ((container.get("resources") or {}).get("limits") or {}).items()
                kept = {name: amount for name, amount in limits if name in _NODE}
                container["resources"] = {"requests": {"cpu": "1m", "memory": "1Mi"}, "limits": kept}
        self._adapt_placement(spec)

    def _adapt_placement(self, spec: Object) -> None:
        if spec.get("nodeName"):
            spec["nodeName"] = self._worker(spec["nodeName"])
        if selector := spec.get("nodeSelector"):
            found = (self._requirement(key, [value]) for key, value in selector.items())
            spec["nodeSelector"] = {key: values[0] for key, values in filter(None, found)}
        self._adapt_terms(_node_terms((spec.get("affinity") or {}).get("nodeAffinity") or {}))
        terms = (*pod_terms(spec, "podAffinity"), *pod_terms(spec, "podAntiAffinity"))
        for term in (*terms, *(spec.get("topologySpreadConstraints") or ())):
            term["topologyKey"] = ZONE if term["topologyKey"] in ZONE_KEYS else term["topologyKey"]

    def _adapt_terms(self, terms: Sequence[Object]) -> None:
        for each in (each for term in terms for each in term.get("matchExpressions") or ()):
            if each["operator"] in ("NotIn", "DoesNotExist"):
                continue
            if found := self._requirement(each["key"], each.get("values") or []):
                each.update({"key": found[0]} | ({"values": found[1]} if found[1] else {}))
            else:
                each.pop("values", None)
                each.update(key=HOSTNAME, operator="Exists")

    def _requirement(self, key: str, values: Sequence[str]) -> tuple[str, list[str]] | None:
        """Returns a pod's demand on nodes as this cluster can meet it, or None if every node counts as meeting it."""
        if key == HOSTNAME:
            return key, list(dict.fromkeys(map(self._worker, values)))
        if key in ZONE_KEYS:
            return ZONE, list(values)
        if not key.endswith(("kubernetes.io/os", "kubernetes.io/arch")):
            self.notes[f"Every node counted as having the label {key} that pods ask for."] = None
        return None

    def _worker(self, host: str) -> str:
        worker = self._hosts.setdefault(host, f"worker-{len(self._hosts) % self.workers}")
        if worker != host:
            self.notes[f"The node {host} was played by {worker}."] = None
        return worker

    def _needs_more_room(self) -> bool:
        """Returns whether the pods would not fit into one zone twice, which a rollout after a zone's loss needs."""
        total = dict.fromkeys(_NODE, 0)
        for workload in self._application.workloads.values():
            requests = views.pod_limits({"spec": workload.pod}) | views.pod_requests({"spec": workload.pod})
            if requests.keys() - {*_NODE, "ephemeral-storage", "pods"}:
                return True
            for name in total:
                total[name] += requests.get(name, 0) * workload.replicas
        return any(total[name] > _NODE[name] for name in total)
