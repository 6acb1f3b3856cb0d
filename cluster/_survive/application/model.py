"""The user's objects, as workloads and the Services in front of them."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import pairwise
from typing import NamedTuple

from cluster._base.documents import remedies
from cluster._base.errors import UsageError
from cluster._experiments.scenario.user_workloads import Ref as Ref
from cluster._experiments.scenario.user_workloads import Workload as Workload
from cluster._experiments.scenario.user_workloads import lasting_containers as lasting_containers
from cluster._experiments.scenario.user_workloads import notices_hangs as notices_hangs
from cluster._kubernetes.api import patch
from cluster._kubernetes.api.batch.strategy import prepare_job
from cluster._kubernetes.api.defaults import default
from cluster._kubernetes.api.field_errors import UNKNOWN_FIELD, FieldError
from cluster._kubernetes.api.kinds import KINDS
from cluster._kubernetes.api.meta import Object, dict_or_empty, labels_of, name_of, namespace_of
from cluster._kubernetes.api.selectors import from_label_selector
from cluster._kubernetes.api.validate import validate
from cluster._survive.refusals import refuse_all

WORKLOAD_KINDS = ("Deployment", "StatefulSet", "DaemonSet", "ReplicaSet", "ReplicationController", "Pod")
BATCH_KINDS = ("Job", "CronJob")
AUTOSCALER, BUDGET, CLAIM = "HorizontalPodAutoscaler", "PodDisruptionBudget", "PersistentVolumeClaim"
_READ_KINDS = (
    *WORKLOAD_KINDS,
    *BATCH_KINDS,
    *("Service", "Ingress", "NetworkPolicy", "ResourceQuota", "LimitRange", "Namespace"),
    *("Node", "PersistentVolume", "StorageClass", AUTOSCALER, BUDGET, CLAIM),
)
"""Their fields are read before any apiserver has seen them, so they are validated here."""
_DAEMONS = 6
"""The pods that a DaemonSet counts as having, one on each worker of the usual cluster."""
ADDRESS = "Address"
"""The kind of a Ref whose name is the HOST:PORT of a dependency outside of the cluster."""


@dataclass(frozen=True, slots=True)
class Manifest:
    """One object as the user wrote it, with its namespace. `place_of` finds a field such as "spec.replicas" in the
    user's files. If the user wrote a custom resource that resembles the object, `stands_for` is its kind.
    It `names_namespace` unless the namespace is only the default one. `source` is the path of the file, the chart or
    the kustomize folder that has it."""

    object: Object
    place_of: Callable[[str], str]
    stands_for: str = ""
    names_namespace: bool = True
    source: str = ""


@dataclass(frozen=True, slots=True)
class Service:
    """A Service with the workloads whose pods it selects. `name` is what the answer calls it."""

    ref: Ref
    name: str
    spec: Object
    workloads: tuple[Ref, ...]

    @property
    def is_headless(self) -> bool:
        return self.spec.get("clusterIP") == "None"

    @property
    def is_local(self) -> bool:
        """Whether a client in the cluster gets only the pods of its own node."""
        return self.spec.get("internalTrafficPolicy") == "Local" and not self.is_headless

    @property
    def ports(self) -> list[Object]:
        return [port for port in self.spec.get("ports") or () if port["protocol"] == "TCP"]


class Application:
    """Raises UsageError, with their places in the user's files, for all objects that Kubernetes would refuse.

    `set_aside` are the objects of kinds that no run gets."""

    def __init__(self, manifests: Iterable[Manifest], set_aside: Sequence[Object] = ()) -> None:
        self.manifests: dict[Ref, Manifest] = {}
        self.set_aside = set_aside
        self._defaulted: dict[str, list[Object]] = {}
        refuse_all([error for manifest in manifests for error in self._add(manifest)])
        found = [self._workload(obj) for kind in WORKLOAD_KINDS for obj in self.objects(kind)]
        running = [workload for workload in found if workload.replicas]
        self.workloads = {workload.ref: replace(workload, pods=_selector(workload, found)) for workload in running}
        self.idle = [workload for workload in found if not workload.replicas]
        self._has_namespaces = len({workload.ref.namespace for workload in found}) > 1
        self.services = {Ref.of(obj): self._service(obj) for obj in self.objects("Service")}

    def _add(self, manifest: Manifest) -> Iterator[UsageError]:
        obj, ref = manifest.object, Ref.of(manifest.object)
        if (first := self.manifests.setdefault(ref, manifest)) is not manifest:
            text = f"{ref.kind} {ref.name} is also in {first.place_of('')}"
            yield UsageError(text, place=manifest.place_of(""), remedy="name the files of one installation only")
            return
        obj, errors = checked(obj)
        for error in errors[:1]:
            text = f"{manifest.stands_for or ref.kind} {ref.name}: {error}"
            yield UsageError(text, place=manifest.place_of(error.path), remedy=remedies.for_refusal(error.message))
        self._defaulted.setdefault(ref.kind, []).append(obj)

    def objects(self, kind: str, namespace: str | None = None) -> list[Object]:
        """Returns the objects of one kind, with their defaults if this module reads that kind."""
        return [obj for obj in self._defaulted.get(kind, ()) if namespace in (None, namespace_of(obj))]

    def find(self, ref: Ref) -> Object | None:
        return next((obj for obj in self.objects(ref.kind, ref.namespace) if name_of(obj) == ref.name), None)

    def name_of(self, ref: Ref) -> str:
        return f"{ref.name}.{ref.namespace}" if self._has_namespaces and ref.namespace else ref.name

    def distinct_name_of(self, ref: Ref) -> str:
        """Returns a name for the files about a workload. It begins with the kind if another one has the same name."""
        has_namesake = any(other[1:] == ref[1:] and other != ref for other in self.workloads)
        return f"{ref.kind.lower()}-{self.name_of(ref)}" if has_namesake else self.name_of(ref)

    def title_of(self, ref: Ref) -> str:
        manifest = self.manifests.get(ref)
        kind = manifest.stands_for if manifest and manifest.stands_for else ref.kind
        return f"{kind} {self.name_of(ref)}"

    def templates(self) -> Iterator[tuple[Ref, Object]]:
        """Yields each object that makes pods, with their metadata and spec."""
        for kind in (*WORKLOAD_KINDS, *BATCH_KINDS):
            for obj in self.objects(kind):
                yield Ref.of(obj), template_of(obj)

    def selected_by(self, selector: Object | None, namespace: str) -> list[Ref]:
        """Returns the workloads, Jobs and CronJobs whose pods a label selector matches."""
        matcher, found = from_label_selector(selector), []
        for ref, template in self.templates():
            labels = dict(labels_of(template))
            if ref.kind == "CronJob":
                labels["job-name"] = ref.name
            if ref.namespace == namespace and matcher.matches(labels):
                found.append(ref)
        return found

    def budgets(self, workload: Workload) -> list[Object]:
        near = self.objects(BUDGET, workload.ref.namespace)
        return [budget for budget in near if selects(budget["spec"].get("selector"), workload)]

    def services_of(self, workload: Ref) -> list[Service]:
        return [service for service in self.services.values() if workload in service.workloads]

    def containers_of(self, service: Service) -> list[Object]:
        return [container for ref in service.workloads for container in self.workloads[ref].lasting_containers]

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
        for change in patches:
            if old := manifests.get(Ref.of(change)):
                manifests[Ref.of(change)] = replace(old, object=patch.apply(old.object, change, "strategic"))
            else:
                manifests[Ref.of(change)] = Manifest(change, lambda _: "a patch")
        return self.with_other(manifests.values())

    def without(self, refs: Collection[Ref]) -> Application:
        return self.with_other(manifest for ref, manifest in self.manifests.items() if ref not in refs)

    def with_other(self, manifests: Iterable[Manifest]) -> Application:
        """Returns an application of other manifests, in which everything keeps its name."""
        other = Application(manifests, self.set_aside)
        other._has_namespaces = self._has_namespaces
        other.services = {ref: replace(service, name=self.name_of(ref)) for ref, service in other.services.items()}
        return other

    def _workload(self, obj: Object) -> Workload:
        ref, spec, template = Ref.of(obj), obj["spec"], template_of(obj)
        workload = Workload(ref, spec, template["spec"], labels_of(template), _replicas(obj))
        if not workload.replicas:
            return workload  # no autoscaler wakes a workload that was scaled to zero
        for autoscaler in self.objects(AUTOSCALER, ref.namespace):
            wanted = dict_or_empty(autoscaler.get("spec"))
            target = dict_or_empty(wanted.get("scaleTargetRef"))
            if (target.get("kind"), target.get("name")) == (ref.kind, ref.name):
                least = wanted.get("minReplicas")
                return replace(workload, replicas=least if type(least) is int else 1, autoscaler=Ref.of(autoscaler))
        return workload

    def _service(self, obj: Object) -> Service:
        ref, selector, behind = Ref.of(obj), obj["spec"].get("selector"), []
        for workload in self.workloads.values():
            if selector and workload.ref.namespace == ref.namespace and selector.items() <= workload.labels.items():
                behind.append(workload.ref)
        return Service(ref, self.name_of(ref), obj["spec"], tuple(behind))


class Checked(NamedTuple):
    """An object with its defaults. An unknown field is no error, since the user's Kubernetes may be newer."""

    object: Object
    errors: list[FieldError]


def checked(obj: Object) -> Checked:
    """Validates an object, if its kind is one whose fields are read."""
    if obj["kind"] not in _READ_KINDS or obj["apiVersion"] != KINDS[obj["kind"]].api_version:
        return Checked(obj, [])
    if obj["kind"] == "Job":  # it is invalid until the server has given it a selector
        obj = {**obj, "metadata": {**obj["metadata"], "uid": "00000000-0000-0000-0000-000000000000"}}
        prepare_job(obj, "")
    obj = default(obj)
    return Checked(obj, [error for error in validate(obj) if error.reason != UNKNOWN_FIELD])


def template_of(obj: Object) -> Object:
    """Returns the part of a workload, Job or CronJob that has the metadata and the spec of its pods."""
    if obj["kind"] == "Pod":
        return obj
    spec = obj["spec"]["jobTemplate"]["spec"] if obj["kind"] == "CronJob" else obj["spec"]
    template: Object = spec["template"]
    return template


def selects(selector: Object | None, workload: Workload) -> bool:
    return from_label_selector(selector).matches(workload.labels)


def _replicas(obj: Object) -> int:
    if obj["kind"] == "DaemonSet":
        return _DAEMONS
    if obj["kind"] == "Pod" and obj["spec"]["restartPolicy"] != "Always":
        return 0  # it is meant to end, like a Job's
    return int(obj["spec"].get("replicas", 1))


def _selector(workload: Workload, everything: Sequence[Workload]) -> str:
    """Returns a selector for the workload's pods and no others. Those of Jobs often have the same labels."""
    ref = workload.ref
    if ref.kind == "Pod":
        return f"{ref.namespace}/.metadata.name={ref.name}"
    others = [other.labels for other in everything if other.ref.namespace == ref.namespace and other.ref != ref]
    labels = workload.selector.get("matchLabels") or workload.labels
    if any(labels.items() <= theirs.items() for theirs in others):
        labels = workload.labels
    absent = {"job-name"} - workload.labels.keys()
    for theirs in others:
        if labels.items() < theirs.items():
            absent.add(min(theirs.keys() - labels.keys()))
    terms = [f"{key}={value}" for key, value in labels.items()]
    terms += [f"{key}!=*" for key in sorted(absent, key=lambda key: (key == "job-name", key))]
    return f"{ref.namespace}/{'+'.join(terms)}"


def is_for_metrics(port: Object) -> bool:
    """Returns whether a Service's port is, by its name, not the one that users call."""
    return any(word in port.get("name", "") for word in ("metrics", "prom", "admin"))


def patience(probe: Object) -> float:
    """Returns the seconds after which a probe has certainly given up on a container that hangs."""
    each_try = probe["periodSeconds"]
    if probe["timeoutSeconds"] >= each_try:  # the kubelet then waits a whole period after each timeout
        each_try += probe["timeoutSeconds"]
    return float((probe["failureThreshold"] + 1) * each_try)


def pre_stop_hook(container: Object) -> Object:
    return (container.get("lifecycle") or {}).get("preStop") or {}


def pre_stop_sleep(container: Object) -> int:
    return hook_sleep(pre_stop_hook(container))


def hook_sleep(hook: Object) -> int:
    """Returns the seconds for which a lifecycle hook states that it sleeps."""
    longest = int((hook.get("sleep") or {}).get("seconds", 0))
    words = " ".join((hook.get("exec") or {}).get("command") or ()).replace(";", " ").split()
    for word, following in pairwise(words):
        seconds = following.removesuffix("s")
        if word.endswith("sleep") and seconds.isdecimal():
            longest = max(longest, int(seconds))
    return longest


def closure(start: Iterable[Ref], edges: Mapping[Ref, Iterable[Ref]]) -> Iterator[Ref]:
    """Yields each workload that can be reached from these, themselves first."""
    seen = list(dict.fromkeys(start))
    known = set(seen)
    for ref in seen:
        yield ref
        new = sorted(set(edges.get(ref, ())) - known)
        seen += new
        known.update(new)
