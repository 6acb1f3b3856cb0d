"""Says which clusters a fault took away, and for how long nothing else happened."""

from collections.abc import Collection
from itertools import product

from capstan.checkers.failover import lost_hosts
from capstan.checkers.fault_windows import fault_end
from capstan.checkers.reach import Reach
from capstan.federation.checkers.state import State, disagreements
from capstan.history.run import InjectedFault, Run
from cluster.api import views
from cluster.config.cluster_names import HUB, cluster_of, split
from cluster.config.spec import FederationSettings, Timing
from cluster.federation.api import names

_SIGNALLING = 1.0
"""A fault ends or stops its hosts within so many seconds."""
_WRITING = 1.0
"""An entry of the timeline is taken to write its objects within so many seconds."""


def settings_of(run: Run) -> FederationSettings:
    return FederationSettings(**run.meta.federation["settings"])


def timing_of(run: Run, cluster: str) -> Timing:
    return lost_hosts.timing_of(run).federated(len(_hosts(run, cluster, "apiserver")))


def _hosts(run: Run, cluster: str, component: str) -> list[str]:
    own = (host for host in run.meta.machines if cluster_of(host) == cluster)
    return [host for host in own if split(host)[1].rpartition("-")[0] == component]


def _among(run: Run, hosts: Collection[str], named: Collection[str]) -> int:
    return sum(host in named or run.meta.machines[host] in named for host in hosts)


def _away(run: Run, fault: InjectedFault) -> set[str]:
    """Returns what did not run from the beginning of the fault to its end."""
    first, last = fault.since + _SIGNALLING, fault_end(fault, run) - _SIGNALLING
    throughout = (each for each in fault.effects_of("ended", "stopped") if each.since <= first and each.until >= last)
    return {name for effect in throughout for name in effect.targets}


def stops(run: Run, fault: InjectedFault, cluster: str) -> bool:
    """Returns whether the fault stops a cluster's API, or all hosts that run the federation's controllers there."""
    stores, needed = _hosts(run, cluster, "store"), ("apiserver", "federation-manager", "federation-agent")
    has_no_quorum = bool(stores) and 2 * _among(run, stores, _away(run, fault)) >= len(stores)
    return has_no_quorum or any(stops_all(run, fault, cluster, component) for component in needed)


def stops_all(run: Run, fault: InjectedFault, cluster: str, component: str) -> bool:
    hosts = _hosts(run, cluster, component)
    return bool(hosts) and _among(run, hosts, _away(run, fault)) == len(hosts)


def separates(run: Run, fault: InjectedFault, member: str) -> bool:
    """Returns whether the fault cuts all masters of a member off from those of the hub."""
    reach = Reach(run, fault)
    pairs = product(_hosts(run, member, "apiserver"), _hosts(run, HUB, "apiserver"))
    return fault.did("cut") and all(reach.are_apart(*pair) for pair in pairs)


def clusters_hit(fault: InjectedFault) -> set[str]:
    """Returns the clusters of the hosts and machines that a fault names. It is empty for a fault on everything."""
    return {cluster_of(name) for name in (*fault.targets, *(name for group in fault.groups for name in group))}


def unrest(run: Run, state: State, fault: InjectedFault, alike: Collection[InjectedFault] = ()) -> str:
    """Returns why what follows a fault may have another cause, or "". `state` is that at the fault's beginning, and
    the faults in `alike` are no other cause."""
    settings = settings_of(run)
    recovery = settings.startup_grace + settings.success_threshold
    for other in _others(run, fault, alike):
        if other.since <= fault.since < fault_end(other, run) + recovery:
            return f"{other.name} was in force then or in the {recovery:g} s before"
    for name, cluster in state.hub.by_kind(names.CLUSTER).items():
        if any(taint["effect"] == "NoExecute" for taint in views.taints(cluster)):
            return f"{name} already had a NoExecute taint"
    return next((f"the federation was not at rest: {sentence}" for sentence in disagreements(state)), "")


def undisturbed_until(run: Run, fault: InjectedFault, alike: Collection[InjectedFault] = ()) -> float:
    """Returns when the next other fault began, or the timeline next changed an object, or else the run ended."""
    times = [other.since for other in _others(run, fault, alike) if other.since > fault.since]
    # An entry that changes objects is noted after its writes, so its effects may come before that note.
    for before, moment in zip((None, *run.moments), run.moments, strict=False):
        if moment.time > fault.since and moment.revision and not moment.outcome:
            times.append(max(moment.time - _WRITING, before.time if before else 0.0, fault.since))
    return min(times, default=run.meta.seconds)


def _others(run: Run, fault: InjectedFault, alike: Collection[InjectedFault]) -> list[InjectedFault]:
    return [each for each in run.strikes if each is not fault and each not in alike and not each.error]
