"""Finds the pods that a hunt on real containers may break, and what their system promises to survive."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass

from cluster._base.errors import StatusError, UsageError
from cluster._experiments.hunt import edits
from cluster._experiments.hunt.catalogue import Stage
from cluster._experiments.hunt.edits import Object, field
from cluster._experiments.scenario import target
from cluster._kubernetes.api.meta import dict_or_empty, list_or_empty, name_of
from cluster._kubernetes.api.pod_selectors import parse_pods

MOST_PODS = 20
"""Each pod gets a worker of its own, and several runs share the machine."""
_KINDS = ("StatefulSet", "Deployment", "Pod")
_CLOCK_ERROR = 10.0


@dataclass(frozen=True, slots=True)
class Group:
    """The pods of one StatefulSet or Deployment, or a pod that stands alone."""

    obj: Object

    @property
    def kind(self) -> str:
        return str(self.obj["kind"])

    @property
    def pod(self) -> Object:
        return self.obj if self.kind == "Pod" else dict_or_empty(field(self.obj, "spec.template"))

    @property
    def labels(self) -> dict[str, str]:
        return {key: str(value) for key, value in dict_or_empty(field(self.pod, "metadata.labels")).items()}

    @property
    def size(self) -> int:
        return edits.replicas(self.obj)

    @property
    def key(self) -> str:
        return f"{edits.namespace(self.obj)}/{name_of(self.obj)}".removeprefix("default/")

    @property
    def selector(self) -> str:
        terms = {".metadata.name": name_of(self.obj)} if self.kind == "Pod" else self.labels
        return f"{edits.namespace(self.obj)}/" + "+".join(f"{key}={value}" for key, value in terms.items())

    @property
    def names(self) -> list[str]:
        """The names of its pods as targets have them. Those of a Deployment are not known before the run."""
        if self.kind != "StatefulSet":
            return [f"pod:{self.key}"] if self.kind == "Pod" else []
        first = start if isinstance(start := field(self.obj, "spec.ordinals.start"), int) else 0
        return [f"pod:{self.key}-{first + number}" for number in range(self.size)]

    @property
    def readiness(self) -> str:
        """The condition that all its pods are Ready."""
        return f"pod {self.key} is Ready" if self.kind == "Pod" else edits.rolled_out([self.obj])[0]

    def _has_volume(self, *kinds: str) -> bool:
        volumes = list_or_empty(field(self.pod, "spec.volumes"))
        return any(kind in dict_or_empty(each) for each in volumes for kind in kinds)

    @property
    def _has_claim(self) -> bool:
        return bool(field(self.obj, "spec.volumeClaimTemplates")) or self._has_volume("persistentVolumeClaim")

    @property
    def has_disk(self) -> bool:
        return self._has_claim or self._has_volume("emptyDir", "hostPath", "ephemeral")

    @property
    def is_replaceable(self) -> bool:
        """Whether a deleted pod comes back with its data. Otherwise its deletion would be the loss of a disk."""
        return self.kind != "Pod" and (self._has_claim or not self.has_disk)

    @property
    def down_in_rollout(self) -> int | None:
        """The number of pods that a rollout takes down at once, or None if a new template starts none."""
        strategy = dict_or_empty(field(self.obj, "spec.strategy") or field(self.obj, "spec.updateStrategy"))
        if strategy.get("type") == "OnDelete" or field(self.obj, "spec.paused"):
            return None
        if strategy.get("type") == "Recreate":
            return self.size
        most = str(field(strategy, "rollingUpdate.maxUnavailable") or ("25%" if self.kind == "Deployment" else 1))
        if not most.removesuffix("%").isdecimal():
            return None
        return math.ceil(self.size * int(most[:-1]) / 100) if most.endswith("%") else int(most)


@dataclass(frozen=True, slots=True)
class FaultModel:
    """At most `down` pods of the `groups` are down at once, and at most `lost_disks` lose their data in one run."""

    groups: tuple[Group, ...]
    down: int
    lost_disks: int
    clock_error: float
    query: str
    """The words `where "COMMAND" prints TEXT` that find the leader, or ""."""

    @property
    def size(self) -> int:
        return sum(each.size for each in self.groups)

    @property
    def selector(self) -> str:
        return ";".join(dict.fromkeys(each.selector for each in self.groups))

    @property
    def everyone(self) -> str:
        """The target for all pods. Names are exact, whereas a workload's labels may also be those of a Job's pod."""
        return ", ".join(self.names) or f"pods:{self.selector}"

    @property
    def names(self) -> list[str]:
        """The names of all pods, or none if some are not known before the run."""
        names = [name for each in self.groups for name in each.names]
        return names if len(names) == self.size else []

    @property
    def leader(self) -> str:
        return f"one of pods:{self.selector} {self.query}" if self.query else ""


def all_groups(stage: Stage) -> list[Group]:
    return [group for obj in edits.objects(stage, *_KINDS) if (group := Group(obj)).size]


def model_of(stage: Stage) -> FaultModel:
    """Returns the model that a scenario states. Raises UsageError, with the place, if it does not fit the objects."""
    groups = _chosen_groups(stage)
    size = sum(each.size for each in groups)
    if size > MOST_PODS:
        raise _refusal(stage, "pods", f"{size} pods would need as many workers", f"at most {MOST_PODS} pods")
    word, query = stage.get("nemesis.down", "minority"), stage.get("nemesis.leader", "")
    down = int(word) if word.isdecimal() else {"all": size, "minority": max(1, (size - 1) // 2)}[word]
    lost = stage.get("nemesis.lostDisks", 0)
    model = FaultModel(tuple(groups), down, lost, stage.get("nemesis.clockError", _CLOCK_ERROR), query)
    for name, count in (("down", down), ("lostDisks", lost)):
        if count > size:
            raise _refusal(stage, name, f"the application has fewer than {count} pods", f"at most {size}")
    if lost and not (down and any(each.has_disk and each.names for each in groups)):
        remedy = "leave it out, or give it a StatefulSet with a volume, and a `down` of at least 1"
        raise _refusal(stage, "lostDisks", "no pod could lose a disk", remedy)
    return model


def _chosen_groups(stage: Stage) -> list[Group]:
    groups = all_groups(stage)
    if not groups:
        remedy = "name manifests with a StatefulSet, a Deployment or a Pod under cluster.objects, or with -f"
        raise _refusal(stage, "pods", "there is no application to break", remedy)
    if not (labels := stage.get("nemesis.pods")):
        return [each for each in groups if not _runs_clients(stage, each)] or groups
    if not (chosen := _selected(labels.removeprefix("pods:"), groups)):
        remedy = f"labels such as {groups[0].selector.removeprefix('default/')}"
        raise _refusal(stage, "pods", f"no StatefulSet, Deployment or Pod has the labels {labels}", remedy)
    return chosen


def _selected(labels: str, groups: Sequence[Group]) -> list[Group]:
    try:
        selector = parse_pods(labels)
    except StatusError:
        return []

    def as_pod(group: Group) -> Object:
        own = {"namespace": edits.namespace(group.obj), "labels": group.labels}
        return {**group.pod, "metadata": {**dict_or_empty(group.pod.get("metadata")), **own}}

    return [each for each in groups if selector.matches(as_pod(each))]


def _runs_clients(stage: Stage, group: Group) -> bool:
    places = filter(None, (field(each, "client.pod") for each in stage.get("workloads", ())))
    return any(
        _selected(term.arg, [group]) if term.role == "pods" else f"pod:{term.arg}" in group.names
        for place in places
        for term in target.parse(place).included
    )


def _refusal(stage: Stage, name: str, text: str, remedy: str) -> UsageError:
    return UsageError(f"nemesis.{name}: {text}", place=stage.place_of(name), remedy=remedy)
