"""Sorts the nodes by what a DaemonSet has to do there, so that a reconcile reads only the nodes that need it."""

import math
from bisect import bisect_left, insort
from collections import Counter

from cluster.api import meta, views
from cluster.controllers.controller_ref import selector_of
from cluster.controllers.controller_revisions import HASH
from cluster.controllers.daemonset.pods import node_eligibility, target_node
from cluster.controllers.plan import Object
from cluster.controllers.view import View


class Census:
    """The nodes as one spec of a DaemonSet sees them. Its owner reports every change of a node or of the set's pods.

    An eligible node is settled if it has no pod (`lacking`), or one that is available (`current` or `old`, by its
    revision). A node that is not eligible and has no pod is left out. Every other node is `unsettled`, and so is one
    that has changed since the last call of `settle`."""

    def __init__(self, view: View, daemonset: Object, revision: str) -> None:
        self.hash = revision
        self.unsettled = {meta.name_of(node) for node in view.list("Node")}
        self.size = len(self.unsettled)
        """The number of all nodes and of the set's pods."""
        self.current: set[str] = set()
        self.lacking: list[str] = []
        """It is sorted, as `old` is."""
        self.old: list[str] = []
        self.old_hashes: Counter[str] = Counter()
        self._old_hash: dict[str, str] = {}
        self._daemonset = daemonset
        self._selector = selector_of(daemonset)
        self._pods: dict[str, dict[str, Object]] = {}
        """The pods that name the set as an owner, by node and key."""
        self._now = -math.inf
        for pod in view.owned_by(meta.uid_of(daemonset), "Pod"):
            self.set_pod(pod, True)

    @property
    def settled(self) -> int:
        return len(self.lacking) + len(self.current) + len(self.old)

    def holds_for(self, daemonset: Object, revision: str, now: float) -> bool:
        """Returns False after a change of the spec, and if the clock was set back, which makes pods unavailable."""
        return revision == self.hash and now >= self._now and daemonset["spec"] == self._daemonset["spec"]

    def set_node(self, name: str, more: int) -> None:
        """Notes a change of a node. `more` is 1 if it is new, and -1 if it is gone."""
        self.size += more
        self.unsettle(name)

    def set_pod(self, pod: Object, exists: bool) -> None:
        node = target_node(pod)
        pods = self._pods.setdefault(node, {})
        self.size += exists - (pods.pop(meta.key_of(pod), None) is not None)
        if exists:
            pods[meta.key_of(pod)] = pod
        elif not pods:
            del self._pods[node]
        self.unsettle(node)

    def unsettle(self, name: str) -> None:
        if name in self.unsettled:
            return
        self.unsettled.add(name)
        self.current.discard(name)
        for names in (self.lacking, self.old):
            at = bisect_left(names, name)
            if names[at : at + 1] == [name]:
                del names[at]
        if name in self._old_hash:
            self.old_hashes -= Counter((self._old_hash.pop(name),))

    def pods_on(self, name: str) -> list[Object]:
        return list(self._pods.get(name, {}).values())

    def unsettled_pods(self) -> list[Object]:
        return sorted((pod for name in self.unsettled for pod in self.pods_on(name)), key=meta.key_of)

    def settle(self, view: View, now: float) -> None:
        self._now = now
        for name in sorted(self.unsettled):
            if self._settles(view, name):
                self.unsettled.remove(name)
        self.unsettled = set(self.unsettled)  # a set that was large stays slow to go through

    def _settles(self, view: View, name: str) -> bool:
        pods = self.pods_on(name)
        if len(pods) > 1 or (pods and not self._serves(pods[0])):
            return False
        node = view.get("Node", "", name)
        if node is None or not node_eligibility(self._daemonset, node).should_run:
            return not pods
        if not pods:
            insort(self.lacking, name)
        elif (revision := meta.labels_of(pods[0]).get(HASH, "")) == self.hash:
            self.current.add(name)
        else:
            insort(self.old, name)
            self._old_hash[name] = revision
            self.old_hashes[revision] += 1
        return True

    def _serves(self, pod: Object) -> bool:
        return (
            views.pod_available(pod, int(self._daemonset["spec"].get("minReadySeconds") or 0), self._now)
            and views.is_pod_active(pod)
            and (meta.controller_of(pod) or {}).get("uid") == meta.uid_of(self._daemonset)
            and self._selector.matches(meta.labels_of(pod))
        )
