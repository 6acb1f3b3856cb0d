"""Gives a run's cluster the latencies and the time of a sync that its scenario states, before any host starts."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from itertools import combinations

from capstan.execution.context import OBSERVER
from capstan.execution.recording.observer import Observer
from capstan.history.run import TimelineEvent
from capstan.nemesis.targets import TargetResolver
from capstan.scenario.cluster_options.own_times import added_on_processes
from capstan.scenario.model import ClusterShape, LinkLatency
from cluster.config.cluster_names import in_world
from cluster.faults.rules import Latency, OwnTime, SyncTime
from cluster.faults.ruleset import Count
from cluster.topology import placements
from cluster.world.host import Address
from cluster.world.interface import HostStatus


class _PlannedTargets(TargetResolver):
    """Resolves targets among the hosts that a run is about to start."""

    async def _host_statuses(self) -> Mapping[Address, HostStatus]:
        return {
            in_world(cluster.cluster, host.name): HostStatus(in_world(cluster.cluster, host.machine), "running", 0)
            for cluster in self.context.clusters()
            for host in placements(cluster.spec, cluster.environment.folders)
        }


async def install(observer: Observer) -> None:
    """Raises UsageError if a group of a link is empty, or overlaps with another."""
    context = observer.context
    shape = context.scenario.shape
    if not shape.own_times:
        return
    links = [*shape.links, *([LinkLatency(shape.latency)] if shape.latency else [])]
    rules: list[OwnTime] = []
    for number, link in enumerate(links):
        pairs = await _rules_of(link, _PlannedTargets(observer))
        rules += (replace(rule, id=f"{_prefix(number)}{pair}") for pair, rule in enumerate(pairs))
    if shape.sync_time:
        rules.append(SyncTime(id="own-time-sync", time=shape.sync_time))
    await context.world.faults(rules)
    if context.environment.name != "sim":
        context.log.add_timeline_event(added_on_processes(shape))


def _prefix(link: int) -> str:
    """With IDs of their own, these rules leave the numbers of the faults as they are."""
    return f"own-time-{link}-"


def unmet_links(shape: ClusterShape, evidence: Mapping[str, Sequence[Count]]) -> list[LinkLatency]:
    """Returns the entries of `links` that have given no message and no connection its latency."""
    met = [rule for rule, counts in evidence.items() if any(hit for _, _, hit, _ in counts)]
    numbered = enumerate(shape.links)
    return [link for number, link in numbered if not any(rule.startswith(_prefix(number)) for rule in met)]


def unmet_kinds(links: Sequence[LinkLatency], time: float) -> list[TimelineEvent]:
    """Returns an event for each of these unmet entries that names kinds. Only a run can show that one is misspelt,
    so the event leaves the verdict unknown, as a fault does that hits nothing."""
    text = "this entry of `links` met no message of the kinds {}"
    return [
        TimelineEvent(time, text.format(", ".join(each.kinds)), each.place, "unknown") for each in links if each.kinds
    ]


async def _rules_of(link: LinkLatency, resolver: TargetResolver) -> list[Latency]:
    rule = Latency(kinds=link.kinds, both=True, time=link.latency, in_order=link.in_order, spares=(OBSERVER,))
    if not link.between:
        return [rule]
    groups = await resolver.resolve_groups(link.between, resolver.context.rng("links"))
    return [replace(rule, src=one, dst=other) for one, other in combinations(groups, 2)]
