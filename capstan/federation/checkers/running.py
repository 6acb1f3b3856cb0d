"""Says which pods really ran in the members, and when.

The source is the kubelets' journal and not the API. So the pods of a member that has lost power do not count, although
their last status says Running, and those of a member that is only cut off do.
"""

import math
from collections.abc import Callable, Sequence
from dataclasses import dataclass

from capstan.checkers.fault_windows import merge_windows
from capstan.checkers.kubernetes.containers import ContainerRun, container_runs
from capstan.checkers.object_checks import Object
from capstan.checkers.options import Option
from capstan.history.run import Run
from cluster.api import meta, views
from cluster.api.pod_selectors import parse_pods
from cluster.base.errors import StatusError
from cluster.base.wording import first_few
from cluster.config.cluster_names import cluster_of

PODS = Option("text", "the pods that count, such as app=web or shop/app=web", "")
_MOST_NAMED = 4


@dataclass(frozen=True, slots=True)
class PodRun:
    """A time in which at least one container of a pod ran, not counting init containers. `node` has the world's name,
    and `succeeded` says that all of these containers ended with 0."""

    cluster: str
    pod: Object
    node: str
    since: float
    until: float
    succeeded: bool

    @property
    def name(self) -> str:
        return f"{meta.key_of(self.pod)} on {self.node}"

    def interval(self) -> dict[str, object]:
        """Returns the evidence from which a report draws its lane."""
        until = None if self.until == math.inf else self.until
        return {"what": meta.key_of(self.pod), "where": self.node, "since": self.since, "until": until}


def selected_by(text: str) -> Callable[[Object], bool]:
    """Returns the test for the pods that a text selects. An empty or invalid text selects none."""
    try:
        return parse_pods(text).matches if text else lambda pod: False
    except StatusError:
        return lambda pod: False


def pod_runs(run: Run, selects: Callable[[Object], bool]) -> list[PodRun]:
    """Returns the runs of the selected pods of all members, in the order of their starts."""
    pods = {
        (cluster, meta.uid_of(event.object)): event.object
        for cluster, member in run.members.items()
        for event in member.events
        if event.kind == "Pod" and selects(event.object)
    }
    containers: dict[tuple[str, str], list[ContainerRun]] = {}
    for each in container_runs(run):
        key = cluster_of(each.node), each.uid
        if key in pods and any(container.get("name") == each.name for container in views.containers(pods[key])):
            containers.setdefault(key, []).append(each)
    found = []
    for key, own in containers.items():
        for since, until in merge_windows((each.since, each.until) for each in own):
            codes = {each.name: each.code for each in own if since <= each.since <= until}
            found.append(PodRun(key[0], pods[key], own[0].node, since, until, set(codes.values()) == {0}))
    return sorted(found, key=lambda each: each.since)


def by_cluster(pods: Sequence[PodRun]) -> str:
    """Returns words such as "2 in east, 1 in west"."""
    clusters = sorted(pod.cluster for pod in pods)
    return ", ".join(f"{clusters.count(name)} in {name}" for name in dict.fromkeys(clusters))


def listed(pods: Sequence[PodRun]) -> str:
    return first_few([pod.name for pod in pods], _MOST_NAMED)


def nodes_listed(pods: Sequence[PodRun]) -> list[str]:
    """Returns the nodes of the pods that `listed` names."""
    return [pod.node for pod in pods[:_MOST_NAMED]]


def span(run: Run, since: float, until: float) -> str:
    return f"from {since:.2f} s to " + ("the end" if until >= run.meta.seconds else f"{until:.2f} s")
