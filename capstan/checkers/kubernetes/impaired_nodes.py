"""The times in which faults hindered a node's kubelet or proxy, whether or not they lasted until it was NotReady."""

from collections.abc import Collection, Iterator

from capstan.checkers.failover.lost_hosts import times_unable_to_lead
from capstan.checkers.fault_windows import Window, machine_of
from capstan.checkers.reach import hosts_of
from capstan.history.run import AT_ONCE, Run
from cluster.bus.stream import MAX_MISSED_KEEPALIVES


def hindrances(run: Run, component: str) -> dict[str, list[Window]]:
    """Returns for each host of the component when it could not use the API, or only slowly."""
    hosts = hosts_of(run, component)
    if not run.strikes:
        return {}
    unable = times_unable_to_lead(run, hosts, component)
    return {host: [*unable[host], *_impairments(run, host)] for host in hosts}


def _impairments(run: Run, host: str) -> Iterator[Window]:
    serving = [*hosts_of(run, "apiserver"), *hosts_of(run, "store")]
    api, own = {*serving, *(machine_of(run, each) for each in serving)}, {host, machine_of(run, host)}
    for fault in run.strikes:
        for effect in fault.effects_of("slowed", "lossy"):
            if _meets(effect.targets, own | api) and _meets(effect.receivers, own | api):
                yield effect.since, effect.until
        for effect in fault.effects_of("stopped", "refusing", "stale", "events missed", "disk failing", "disk slowed"):
            if _meets(effect.targets, api):
                yield effect.since, effect.until
        for effect in fault.effects_of("ended"):  # the node's watches may have gone through that master
            if _meets(effect.targets, api):
                yield effect.since, effect.since + AT_ONCE
        for effect in fault.effects_of("clock moved"):  # pings by so slow a clock come too late to keep a watch open
            if effect.rate * MAX_MISSED_KEEPALIVES <= 1 and _meets(effect.targets, own):
                yield effect.since, effect.until
        for effect in fault.effects_of("runtime failed") if host.startswith("kubelet-") else ():
            if _meets(effect.targets, own):
                yield effect.since, effect.until


def _meets(names: Collection[str], others: set[str]) -> bool:
    """No names stand for all hosts."""
    return not names or not others.isdisjoint(names)
