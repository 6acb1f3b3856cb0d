"""Finds the pods that a run's faults have taken away, and those that controllers have made since."""

from __future__ import annotations

from collections.abc import Iterable

from cluster._experiments.checkers.inventory import Inventory, SeenPod
from cluster._experiments.checkers.kubernetes.node_taints import is_evicted_by_taint
from cluster._experiments.checkers.lost_hosts import lost_nodes
from cluster._experiments.checkers.object_checks import observer_events
from cluster._experiments.history.run import Run
from cluster._kubernetes.api import meta
from cluster._kubernetes.api.pod_selectors import parse_pods
from cluster._world.faults import POD


def timeline_start(run: Run) -> float:
    """Returns the time from which a control run lacks its mechanism."""
    return run.meta.phases["timeline"][0]


def is_daemon(pod: SeenPod) -> bool:
    return any(kind == "DaemonSet" for kind, _ in pod.owners)


class LostPods:
    """What has become of the pods of one run."""

    def __init__(self, run: Run) -> None:
        self._run = run
        self.pods = Inventory(run).pods
        self.losses = [(fault, loss) for fault in run.strikes for loss in lost_nodes(run, fault) if loss.is_replaceable]
        self._created: dict[str, float] = {}
        self._deleted: dict[str, float] = {}
        for event in observer_events(run, "Pod"):
            self._created.setdefault(meta.uid_of(event.object), event.time)
            if event.type == "DELETED" or meta.deleting(event.object):
                self._deleted.setdefault(meta.uid_of(event.object), event.time)

    def of(self, subject: str, name: str) -> list[SeenPod]:
        """Returns the pods that a condition with this subject and name is about."""
        key = name if "/" in name else f"default/{name}"
        if subject == "pods":
            selector = parse_pods(name, "default" if name else "")
            return [pod for pod in self.pods if selector.matches(pod.object)]
        if subject == "pod":
            return [pod for pod in self.pods if pod.name == key]
        if subject == "endpoints":
            return self._behind(key)
        return [pod for pod in self.pods if any((kind.lower(), own) == (subject, key) for kind, own in pod.owners)]

    def _behind(self, key: str) -> list[SeenPod]:
        for event in observer_events(self._run, "Service"):
            if meta.key_of(event.object) == key and (labels := event.object["spec"].get("selector")):
                beside = self.of("pods", f"{meta.namespace_of(event.object)}/")
                return [pod for pod in beside if labels.items() <= meta.labels_of(pod.object).items()]
        return []

    def created(self, pod: SeenPod) -> float:
        return self._created[meta.uid_of(pod.object)]

    def at_start(self, pods: Iterable[SeenPod]) -> list[SeenPod]:
        start = timeline_start(self._run)
        return [pod for pod in pods if self.created(pod) <= start < pod.until]

    def is_new(self, pod: SeenPod, time: float) -> bool:
        """Returns whether a controller has created it between the timeline's start and this time."""
        return bool(pod.owners) and timeline_start(self._run) < self.created(pod) <= time

    def is_deleted(self, pod: SeenPod, time: float) -> bool:
        uid = meta.uid_of(pod.object)
        return uid in self._deleted and self._deleted[uid] <= time

    def is_struck(self, pod: SeenPod, time: float) -> bool:
        """Returns whether a fault itself has deleted or evicted it by this time."""
        faults = [fault for fault in self._run.strikes if fault.since <= time]
        if any(("Pod", pod.name) in fault.objects for fault in faults):
            return True
        return any(POD + pod.name in each.targets for f in faults for each in f.effects_of("deleted", "evicted"))

    def is_gone(self, pod: SeenPod, time: float) -> bool:
        """Returns whether it is lost for good through a fault, and not through a rollout."""
        if is_evicted_by_taint(pod.object):
            return self.is_deleted(pod, time)
        removals = (each for fault in self._run.strikes for each in fault.effects_of("removed") if each.since <= time)
        return self.is_struck(pod, time) or any(pod.node in each.targets for each in removals)

    def is_away(self, pod: SeenPod, time: float) -> bool:
        """Returns whether its node is lost at this time."""
        return any(loss.name == pod.node and fault.since <= time < loss.until for fault, loss in self.losses)
