"""The objects of a user's application that keep pods running, as `survive` and hunts see them."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple

from cluster.api import views
from cluster.api.meta import Object, dict_or_empty, list_or_empty, name_of, namespace_of
from nodes.container_model.manifest import claimed_ports


class Ref(NamedTuple):
    """Names one object."""

    kind: str
    namespace: str
    name: str

    @classmethod
    def of(cls, obj: Mapping[str, Any]) -> Ref:
        return cls(obj["kind"], namespace_of(obj), name_of(obj))


@dataclass(frozen=True, slots=True)
class Workload:
    """An object that keeps pods running. `pods` selects its pods, as a target does. With an `autoscaler`, `replicas`
    is the least that it allows.

    In `survive`, `spec` and `pod` are valid and have their defaults. A hunt has them as the user wrote them, so the
    properties about volumes, the names of pods and rollouts accept any shape."""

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
    def selector(self) -> Object:
        """Returns its selector in the form of a Deployment's."""
        if self.ref.kind == "Pod":
            return {"matchLabels": dict(self.labels)}
        if self.ref.kind == "ReplicationController":
            return {"matchLabels": self.spec["selector"]}
        return dict(self.spec["selector"])

    @property
    def containers(self) -> Sequence[Object]:
        containers: Sequence[Object] = self.pod["containers"]
        return containers

    @property
    def lasting_containers(self) -> list[Object]:
        return lasting_containers(self.pod)

    @property
    def claim_names(self) -> list[str]:
        """The claims that all its pods share."""
        templates = map(dict_or_empty, list_or_empty(self.spec.get("volumeClaimTemplates")))
        own = [dict_or_empty(template.get("metadata")).get("name") for template in templates]
        volumes = (volume for volume in self._volumes if volume.get("name") not in own)
        claims = (dict_or_empty(volume.get("persistentVolumeClaim")) for volume in volumes)
        return [claim["claimName"] for claim in claims if "claimName" in claim]

    @property
    def _volumes(self) -> list[Object]:
        return [dict_or_empty(volume) for volume in list_or_empty(self.pod.get("volumes"))]

    @property
    def has_claims(self) -> bool:
        return bool(self.claim_names or self.spec.get("volumeClaimTemplates"))

    @property
    def has_disk(self) -> bool:
        kinds = ("emptyDir", "hostPath", "ephemeral")
        return self.has_claims or any(kind in volume for volume in self._volumes for kind in kinds)

    @property
    def is_replaceable(self) -> bool:
        """Whether a deleted pod comes back with its data. Otherwise its deletion would be the loss of a disk."""
        if self.ref.kind == "Pod":
            return False
        return self.has_claims or not self.has_disk

    @property
    def pod_names(self) -> list[str]:
        """The names of its pods, or none if they are not known before the pods exist."""
        if self.ref.kind == "Pod":
            return [self.ref.name]
        if self.ref.kind != "StatefulSet":
            return []
        first = dict_or_empty(self.spec.get("ordinals")).get("start")
        if not isinstance(first, int):
            first = 0
        return [f"{self.ref.name}-{first + number}" for number in range(self.replicas)]

    @property
    def strategy(self) -> Object:
        return dict_or_empty(self.spec.get("strategy") or self.spec.get("updateStrategy"))

    @property
    def surges(self) -> bool:
        """Whether it is a Deployment whose rollouts may start a new pod before an old one has gone."""
        if self.ref.kind != "Deployment" or self.strategy.get("type") == "Recreate":
            return False
        surge = _stated(dict_or_empty(self.strategy.get("rollingUpdate")), "maxSurge", "25%")
        return views.int_or_percent(surge, self.replicas, round_up=True) > 0

    @property
    def down_in_rollout(self) -> int | None:
        """The number of pods that a rollout of a Deployment or a StatefulSet takes down at once.

        It is None for other kinds, and if a new template starts no rollout."""
        if self.ref.kind not in ("Deployment", "StatefulSet") or self.spec.get("paused"):
            return None
        strategy = self.strategy
        if strategy.get("type") == "OnDelete":
            return None
        if strategy.get("type") == "Recreate":
            return self.replicas
        try:
            return min(self.replicas, self._most_unavailable(dict_or_empty(strategy.get("rollingUpdate"))))
        except ValueError:  # the apiserver will refuse the object
            return None

    def _most_unavailable(self, rolling: Object) -> int:
        """Rounds down, as the controllers do. A rollout that may add no pod must stop one, or it would never begin."""
        if self.ref.kind == "StatefulSet":
            most = views.int_or_percent(_stated(rolling, "maxUnavailable", 1), self.replicas, round_up=False)
            return max(1, most)
        most = views.int_or_percent(_stated(rolling, "maxUnavailable", "25%"), self.replicas, round_up=False)
        return most if self.surges else max(1, most)

    def grace_period(self, probe: Object | None = None) -> int:
        """Returns the seconds that a container has to end, after a deletion or after this probe has failed."""
        name = "terminationGracePeriodSeconds"
        return int(_stated(probe or {}, name, self.pod[name]))

    def probes(self, kind: str) -> list[Object]:
        """Returns the probes of one kind, such as "readinessProbe", of all its containers."""
        return [container[kind] for container in self.lasting_containers if kind in container]

    def asking_probes(self, kind: str) -> list[Object]:
        """Returns those of its probes of one kind that notice a program that hangs."""
        return [probe for probe in self.probes(kind) if notices_hangs(probe)]

    def path_of(self, container: Object) -> str:
        """Returns the field that holds one of its containers."""
        if container in self.containers:
            return f"{self.pod_path}.containers[{self.containers.index(container)}]"
        return f"{self.pod_path}.initContainers[{self.pod['initContainers'].index(container)}]"

    def container_at(self, port: int | str) -> Object | None:
        """Returns the container that declares or probes a port, which is a number or a name."""
        for container in self.lasting_containers:
            names = [declared.get("name") for declared in container.get("ports") or ()]
            if port in names or port in claimed_ports(container):
                return container
        return None


def lasting_containers(pod: Object) -> list[Object]:
    """Returns the containers of a pod's spec that run for as long as the pod does, which includes its sidecars."""
    return [*pod["containers"], *filter(views.is_sidecar, pod.get("initContainers") or ())]


def notices_hangs(probe: Object | None) -> bool:
    """Returns whether a probe asks for an answer. The kernel accepts a mere connection for a program that hangs."""
    return probe is not None and "tcpSocket" not in probe


def _stated(fields: Object, name: str, default: int | str) -> Any:
    """A null counts as left out, but a 0 does not."""
    value = fields.get(name)
    return default if value is None else value
