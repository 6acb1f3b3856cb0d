"""A Service or an Ingress whose answers the user has watched, and the parts of a scenario that ask it in turn."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from capstan.scenario.model import ClusterShape
from capstan.ui.view.objects import Object, object_id
from cluster.base.units import format_duration

TIMEOUT = 2.0
"""Seconds for which a client waits for an answer, on the page and in the scenario."""
MOST_MACHINES = 6
"""Requests are sent from so many workers at most."""
AT_LEAST, WITHIN = "90%", "3s"
"""The limits of `availability`. An application with replicas on other nodes keeps them when it loses a node, although
some requests fail until the node is NotReady."""
_RATE = 10


@dataclass(frozen=True, slots=True)
class Watched:
    """`service` is the Service that answers in the end. `host` and `path` are those of an Ingress. `cluster` is the
    member of a federation in which it was asked."""

    kind: str
    namespace: str
    name: str
    service: str
    host: str = ""
    path: str = "/"
    cluster: str = ""

    @property
    def id(self) -> str:
        return f"{self.kind}/{self.namespace}/{self.name}"

    @property
    def title(self) -> str:
        name = self.name if self.namespace == "default" else f"{self.namespace}/{self.name}"
        return f"{self.kind} {name}{self._where}"

    @property
    def _where(self) -> str:
        return f" in {self.cluster}" if self.cluster else ""

    def is_in(self, shape: ClusterShape) -> bool:
        """Returns whether a cluster of this shape begins with it. A member may get it from the hub."""
        member = (shape.members or {}).get(self.cluster)
        found: Sequence[Object] = (*shape.objects, *(member.objects if member else ()))
        return any(object_id(obj["kind"], obj) == self.id for obj in found)

    def conditions(self) -> list[str]:
        """Returns what the steady state says of it."""
        return [f"endpoints {self.namespace}/{self.service} >= 1{self._where}"] if self.service else []

    def workload(self, name: str, workers: int) -> dict[str, Any]:
        """Returns its clients: one on each of so many workers, or without any, one that no fault reaches."""
        options = {"service": self.name, "namespace": self.namespace}
        return {
            "type": "http",
            "name": name,
            **({"cluster": self.cluster} if self.cluster else {}),
            **({"clients": min(workers, MOST_MACHINES), "at": "workers"} if workers else {"clients": 1}),
            "rate": _RATE,
            "timeout": format_duration(TIMEOUT),
            "options": {"host": self.host, "path": self.path} if self.host else options,
        }


def workload_names(watched: Sequence[Watched]) -> list[str]:
    """Returns a different name for the clients of each, which is its own name unless another has that too."""
    names = [each.name for each in watched]
    return [
        each.name
        if names.count(each.name) == 1 and each.name != "register"
        else ".".join(filter(None, (each.name, each.namespace, each.cluster, each.kind.lower())))
        for each in watched
    ]


def availability(workload: str) -> dict[str, Any]:
    return {"availability": {"workload": workload, "atLeast": AT_LEAST, "within": WITHIN}}
