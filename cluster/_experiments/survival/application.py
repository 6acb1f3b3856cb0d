"""The user's objects, as workloads and the Services in front of them."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import pairwise
from typing import Any, NamedTuple

from cluster._base.errors import UsageError
from cluster._containers.simulated.manifest import claimed_ports
from cluster._kubernetes.api import patch, views
from cluster._kubernetes.api.defaults import default
from cluster._kubernetes.api.kinds import KINDS
from cluster._kubernetes.api.meta import Object, dict_or_empty, labels_of, name_of, namespace_of
from cluster._kubernetes.api.selectors import from_label_selector
from cluster._kubernetes.api.validate import validate

WORKLOAD_KINDS = ("Deployment", "StatefulSet", "DaemonSet", "ReplicaSet", "Pod")
AUTOSCALER, BUDGET, CLAIM = "HorizontalPodAutoscaler", "PodDisruptionBudget", "PersistentVolumeClaim"
_READ_KINDS = (*WORKLOAD_KINDS, "Service", "Ingress", "NetworkPolicy", "PersistentVolume", AUTOSCALER, BUDGET, CLAIM)
"""Their fields are read before any apiserver has seen them, so they are validated here."""
_DAEMONS = 4
"""The pods that a DaemonSet counts as having, one on each worker of the usual cluster."""


class Ref(NamedTuple):
    """Names one object."""

    kind: str
    namespace: str
    name: str

    @classmethod
    def of(cls, obj: Mapping[str, Any]) -> Ref:
        return cls(obj["kind"], namespace_of(obj), name_of(obj))


@dataclass(frozen=True, slots=True)
class Manifest:
    """One object as the user wrote it, with its namespace. `place_of` finds a field such as "spec.replicas" in the
    user's files."""

    object: Object
    place_of: Callable[[str], str]


@dataclass(frozen=True, slots=True)
class Workload:
    """An object that keeps pods running. `spec` and `pod` have their defaults. `pods` selects its pods and no
    others, as a target does. With an `autoscaler`, `replicas` is the least that it allows."""

    ref: Ref
    spec: Object
    pod: Object
    labels: Mapping[str, str]
    replicas: int
    pods: str = ""
    autoscaler: Ref | None = None

    @property
    def pod_path(self) -> str:
        return "spec" if self.ref.kind == "Pod" else "spec.template.spec"

    @property
    def containers(self) -> Sequence[Object]:
        containers: Sequence[Object] = self.pod["containers"]
        return containers

    @property
    def lasting_containers(self) -> list[Object]:
        """The containers that run for as long as the pod does, which includes its sidecars."""
        init = self.pod.get("initContainers") or ()
        return [*self.containers, *(each for each in init if each.get("restartPolicy") == "Always")]

    @property
    def claim_names(self) -> list[str]:
        """The claims that all its pods share."""
        claims = (volume.get("persistentVolumeClaim") for volume in self.pod.get("volumes") or ())
        return [claim["claimName"] for claim in claims if claim]

    @property
    def has_claims(self) -> bool:
        return bool(self.claim_names or self.spec.get("volumeClaimTemplates"))

    def probes(self, kind: str) -> list[Object]:
        """Returns the probes of one kind, such as "readinessProbe", of all its containers."""
        return [container[kind] for container in self.containers if kind in container]


@dataclass(frozen=True, slots=True)
class Service:
    """A Service that has pods. `name` is what the answer calls it."""

    ref: Ref
    name: str
    spec: Object
    workloads: tuple[Ref, ...]

    @property
    def is_headless(self) -> bool:
        return self.spec.get("clusterIP") == "None"

    @property
    def ports(self) -> list[Object]:
        return [port for port in self.spec.get("ports") or () if port["protocol"] == "TCP"]


class Application:
    """Raises UsageError, with the place in the user's files, for an object that Kubernetes would refuse."""

    def __init__(self, manifests: Iterable[Manifest]) -> None:
        self.manifests: dict[Ref, Manifest] = {}
        self._defaulted: dict[str, list[Object]] = {}
        for manifest in manifests:
            self._add(manifest)
        found = [self._workload(obj) for kind in WORKLOAD_KINDS for obj in self.objects(kind)]
        self.workloads = {each.ref: replace(each, pods=_selector(each, found)) for each in found if each.replicas}
        self._has_namespaces = len({each.ref.namespace for each in found}) > 1
        self.services = {each.ref: each for each in map(self._service, self.objects("Service"))}

    def _add(self, manifest: Manifest) -> None:
        obj, ref = manifest.object, Ref.of(manifest.object)
        if (first := self.manifests.setdefault(ref, manifest)) is not manifest:
            text = f"{ref.kind} {ref.name} is also in {first.place_of('')}"
            raise UsageError(text, place=manifest.place_of(""), remedy="name the files of one installation only")
        if ref.kind in _READ_KINDS and obj["apiVersion"] == KINDS[ref.kind].api_version:
            obj = default(obj)
            for error in validate(obj):
                raise UsageError(f"{ref.kind} {ref.name}: {error}", place=manifest.place_of(error.path))
        self._defaulted.setdefault(ref.kind, []).append(obj)

    def objects(self, kind: str, namespace: str | None = None) -> list[Object]:
        """Returns the objects of one kind, with their defaults if this module reads that kind."""
        return [obj for obj in self._defaulted.get(kind, ()) if namespace in (None, namespace_of(obj))]

    def name_of(self, ref: Ref) -> str:
        return f"{ref.name}.{ref.namespace}" if self._has_namespaces else ref.name

    def title_of(self, ref: Ref) -> str:
        return f"{ref.kind} {self.name_of(ref)}"

    def budgets(self, workload: Workload) -> list[Object]:
        near = self.objects(BUDGET, workload.ref.namespace)
        return [each for each in near if from_label_selector(each["spec"].get("selector")).matches(workload.labels)]

    def services_of(self, workload: Ref) -> list[Service]:
        return [each for each in self.services.values() if workload in each.workloads]

    def serving_container(self, workload: Workload) -> tuple[int, int | str]:
        """Returns the index of the container that its first Service leads to, and the port there."""
        given = (port for service in self.services_of(workload.ref) for port in service.ports)
        ports = [port["targetPort"] for port in sorted(given, key=is_for_metrics)]
        for port in ports:
            for index, container in enumerate(workload.containers):
                if port in (*claimed_ports(container), *(each.get("name") for each in container.get("ports") or ())):
                    return index, port
        return 0, next(iter(ports), 0)

    def settings_of(self, workload: Workload) -> str:
        """Returns its containers' arguments and variables as one text, with the values that ConfigMaps give them."""
        words: list[str] = []
        for container in workload.lasting_containers:
            words += [*(container.get("command") or ()), *(container.get("args") or ())]
            words += [f"{entry['name']}={entry.get('value', '')}" for entry in container.get("env") or ()]
            for source in container.get("envFrom") or ():
                name = (source.get("configMapRef") or {}).get("name", "")
                if found := self.manifests.get(Ref("ConfigMap", workload.ref.namespace, name)):
                    words += [f"{key}={value}" for key, value in dict_or_empty(found.object.get("data")).items()]
        return " ".join(words)

    def patched(self, patches: Iterable[Object]) -> Application:
        """Returns the application with these strategic merge patches. One that names no object is a new object."""
        manifests = dict(self.manifests)
        for each in patches:
            if old := manifests.get(Ref.of(each)):
                manifests[Ref.of(each)] = replace(old, object=patch.apply(old.object, each, "strategic"))
            else:
                manifests[Ref.of(each)] = Manifest(each, lambda _: "a patch")
        return Application(manifests.values())

    def _workload(self, obj: Object) -> Workload:
        ref, spec = Ref.of(obj), obj["spec"]
        template = obj if ref.kind == "Pod" else spec["template"]
        replicas = _DAEMONS if ref.kind == "DaemonSet" else spec.get("replicas", 1)
        if ref.kind == "Pod" and spec["restartPolicy"] != "Always":  # it is meant to end, like a Job's
            replicas = 0
        workload = Workload(ref, spec, template["spec"], labels_of(template), replicas)
        for autoscaler in self.objects(AUTOSCALER, ref.namespace):
            wanted = dict_or_empty(autoscaler.get("spec"))
            target = dict_or_empty(wanted.get("scaleTargetRef"))
            if replicas and (target.get("kind"), target.get("name")) == (ref.kind, ref.name):
                least = wanted.get("minReplicas")
                return replace(workload, replicas=least if type(least) is int else 1, autoscaler=Ref.of(autoscaler))
        return workload

    def _service(self, obj: Object) -> Service:
        ref, selector = Ref.of(obj), obj["spec"].get("selector") or {}
        near = (each for each in self.workloads.values() if each.ref.namespace == ref.namespace)
        behind = tuple(each.ref for each in near if selector and selector.items() <= each.labels.items())
        return Service(ref, self.name_of(ref), obj["spec"], behind)


def _selector(workload: Workload, everything: Sequence[Workload]) -> str:
    """Returns a selector for the workload's pods and no others. Those of Jobs often have the same labels."""
    ref = workload.ref
    if ref.kind == "Pod":
        return f"{ref.namespace}/.metadata.name={ref.name}"
    others = [each for each in everything if each.ref.namespace == ref.namespace and each.ref != ref]
    labels = workload.spec["selector"].get("matchLabels") or workload.labels
    if any(labels.items() <= each.labels.items() for each in others):
        labels = workload.labels
    wider = (each for each in others if labels.items() <= each.labels.items())
    absent = {min(extra) for each in wider if (extra := each.labels.keys() - labels.keys())}
    terms = [*(f"{key}={value}" for key, value in labels.items()), *(f"{key}!=*" for key in sorted(absent))]
    terms += ["job-name!=*"] * ("job-name" not in workload.labels)
    return f"{ref.namespace}/{'+'.join(terms)}"


def is_for_metrics(port: Object) -> bool:
    """Returns whether a Service's port is, by its name, not the one that users call."""
    return any(word in port.get("name", "") for word in ("metrics", "prom", "admin"))


def allows_eviction(budget: Object, replicas: int) -> int:
    """Returns how many of so many healthy pods the budget lets go at one time."""
    spec = budget["spec"]
    if "maxUnavailable" in spec:
        return views.int_or_percent(spec["maxUnavailable"], replicas, round_up=True)
    return replicas - views.int_or_percent(spec.get("minAvailable", 0), replicas, round_up=True)


def patience(probe: Object) -> float:
    """Returns the seconds after which a probe has certainly given up on a container that hangs."""
    return float((probe["failureThreshold"] + 1) * max(probe["periodSeconds"], probe["timeoutSeconds"]))


def pre_stop_sleep(container: Object) -> int:
    """Returns the seconds for which a container's preStop hook states that it sleeps."""
    hook = (container.get("lifecycle") or {}).get("preStop") or {}
    words = " ".join((hook.get("exec") or {}).get("command") or ()).replace(";", " ").split()
    slept = (after.removesuffix("s") for word, after in pairwise(words) if word.endswith("sleep"))
    return max([int((hook.get("sleep") or {}).get("seconds", 0)), *map(int, filter(str.isdecimal, slept))])


def closure(start: Iterable[Ref], edges: Mapping[Ref, Iterable[Ref]]) -> Iterator[Ref]:
    """Yields each workload that can be reached from these, themselves first."""
    seen = list(dict.fromkeys(start))
    known = set(seen)
    for ref in seen:
        yield ref
        seen += (new := sorted(set(edges.get(ref, ())) - known))
        known.update(new)
