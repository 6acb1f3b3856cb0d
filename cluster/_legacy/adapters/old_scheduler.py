"""The scheduler's classes as 7bdfb46 had them."""

from collections.abc import Mapping
from typing import Any

from cluster._kubernetes.api import selectors
from cluster._kubernetes.api.views import Object
from cluster._kubernetes.client.client import Client
from cluster._kubernetes.client.informer import InformerSet
from cluster._kubernetes.scheduler import infos, terms
from cluster._kubernetes.scheduler.component import Config, LeaderSession, Scheduler
from cluster._kubernetes.scheduler.filters import Reasons
from cluster._world.host import Host


class Term:
    def __init__(self: Any, selector: selectors.Selector, namespaces: tuple[str, ...] | None, key: str) -> None:
        terms.Term.__init__(self, selector, namespaces or (), selectors.EVERYTHING if namespaces is None else None, key)

    @classmethod
    def of(cls, term: Object, namespace: str) -> terms.Term:
        return terms.Term.of(term, namespace, {})

    def matches(self: Any, pod: infos.PodInfo) -> bool:
        """Without the labels of namespaces, a selector of namespaces selects all of them."""
        is_near = self.namespace_selector is not None or pod.namespace in self.namespaces
        return is_near and bool(self.selector.matches(pod.labels))


class Constraints:
    def check(self: Any, node: infos.NodeInfo) -> Reasons:
        reasons: Reasons = self.check_spreads(node) or self.check_affinity(node)
        return reasons


class PodInfo:
    def __init__(
        self: Any, key: str, uid: str, namespace: str, node: str, obj: Object, labels: Mapping[str, str], priority: int,
        cpu: int, memory: int, other: Mapping[str, int], ports: list[tuple[str, str, int]], owner: str, deleting: bool,
        image_names: list[str], anti_affinity: tuple[Object, ...], shape: str, only_nodes: tuple[str, ...] | None,
    ) -> None:  # fmt: skip
        affinity = {**((obj.get("spec") or {}).get("affinity") or {})}
        if anti_affinity:
            affinity["podAntiAffinity"] = {terms.REQUIRED: list(anti_affinity)}
        infos.PodInfo.__init__(
            self, key, uid, namespace, node, obj, labels, priority, cpu, memory, other, ports, owner, deleting,
            image_names, terms.pod_terms(affinity, namespace, labels), (), shape, only_nodes,
        )  # fmt: skip

    @property
    def anti_affinity(self: Any) -> tuple[Object, ...]:
        affinity = (self.obj.get("spec") or {}).get("affinity") or {}
        return tuple((affinity.get("podAntiAffinity") or {}).get(terms.REQUIRED) or ())


class _Follower(Scheduler):
    """Follows further kinds for a session. The program that made the session passes it the pods and nodes."""

    def _pod_changed(self, old: Object | None, new: Object | None) -> None:
        pass

    _node_changed = _pod_changed


class Session(LeaderSession):
    def __init__(self, host: Host, config: Config, client: Client, informers: InformerSet) -> None:
        follower = _Follower(host, config, client, informers)
        super().__init__(host, config, client, informers.cache, follower)
        follower._session = self
