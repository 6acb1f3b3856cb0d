"""All filters for one pod, prepared once for all nodes. The cycle, preemption and explanations use the same ones."""

from collections.abc import Callable, Iterator, Mapping

from cluster.api.scheduling.profiles import DEFAULT, Profile
from cluster.scheduler import affinity, filters, volumes
from cluster.scheduler.filters import FITS, Reasons
from cluster.scheduler.infos import NodeInfo, PodInfo
from cluster.scheduler.reservations import VolumePlan
from cluster.scheduler.snapshot import Snapshot

Check = Callable[[NodeInfo], Reasons]


class PodFilters:
    """Called with a node it gives the reasons of the first filter that has any."""

    def __init__(
        self, pod: PodInfo, snapshot: Snapshot, static: Check | None = None, profile: Profile = DEFAULT
    ) -> None:
        """`static`: the static filters' verdicts, if they are known."""
        self._pod = pod
        self._nominated = snapshot.nominated
        self._profile = profile
        self._static = static or filters.StaticVerdicts(profile).of(pod)
        self._dynamic = filters.enabled(filters.DYNAMIC, profile)
        self._relevant = [check for check in self._dynamic if pod.ports or check is not filters.node_ports]
        self.blocked = ""
        """Why no node at all can take it for now."""
        self._steps: list[tuple[str, Check]] = []
        self.volumes: volumes.PodVolumes | None = None
        found = volumes.volumes_of(pod, snapshot)
        if isinstance(found, str):
            self.blocked = found
        elif found is not None:
            self.volumes = found
            self._steps += [("VolumeRestrictions", found.check_restrictions), ("VolumeBinding", found.check_binding)]
        self.rules = rules = affinity.constraints(pod, snapshot)
        if rules is not None:
            self._steps += [("PodTopologySpread", rules.check_spreads), ("InterPodAffinity", rules.check_affinity)]
        self._steps = [(plugin, step) for plugin, step in self._steps if profile.filters_by(plugin)]

    def __call__(self, node: NodeInfo) -> Reasons:
        if self.blocked:
            return (self.blocked,)
        if against := self._static(node):
            return against
        for dynamic in self._relevant:
            if against := dynamic(self._pod, node):
                return against
        if self._nominated and (against := self._beside_nominated(node, self._dynamic)):
            return against
        for _, check in self._steps:
            if against := check(node):
                return against
        return FITS

    def needs_only_room(self) -> bool:
        """Returns whether the pod fits on every node that has room for it, no taint, and is not cordoned."""
        pod, spec = self._pod, self._pod.obj.get("spec") or {}
        chooses = spec.get("nodeSelector") or spec.get("nodeName") or (spec.get("affinity") or {}).get("nodeAffinity")
        return not (chooses or pod.ports or pod.other or self._steps or self._nominated or self.blocked)

    def each(self, node: NodeInfo) -> Iterator[tuple[str, Reasons]]:
        """Every filter by the name of its plugin, with what it has against the node."""
        named = self._pod.only_nodes if self._profile.named_nodes_only else None
        if named is not None and node.name not in named and not self._profile.filters_by("NodeAffinity"):
            yield "NodeAffinity", filters.AFFINITY
        for check in (*filters.enabled(filters.STATIC, self._profile), *self._dynamic):
            name = filters.plugin_of(check)
            alone = check(self._pod, node)
            yield name, alone or (self._beside_nominated(node, (check,)) if check in filters.DYNAMIC else FITS)
        if self.blocked:
            yield "VolumeBinding", (self.blocked,)
        for name, step in self._steps:
            yield name, step(node)

    def volume_plan(self, node: NodeInfo) -> VolumePlan | None:
        """What its claims get there; None if nothing has to be bound."""
        return self.volumes.plan(node) if self.volumes is not None and self.volumes.waiting else None

    def _beside_nominated(self, node: NodeInfo, checks: tuple[filters.Filter, ...]) -> Reasons:
        """What is against the node once those are there for which room is being made, unless this pod comes before
        them."""
        others = coming_first(self._pod, node, self._nominated.get(node.name, {}))
        if not others:
            return FITS
        for other in others:
            node.add(other)
        try:
            return filters.run(checks, self._pod, node)
        finally:
            for other in others:
                node.remove(other)


def coming_first(pod: PodInfo, node: NodeInfo, nominated: Mapping[str, PodInfo]) -> list[PodInfo]:
    """Pods for which room is being made on the node, and which this pod does not outrank."""
    others = (other for other in nominated.values() if other.key != pod.key and other.priority >= pod.priority)
    return [other for other in others if other.key not in node.pods]
