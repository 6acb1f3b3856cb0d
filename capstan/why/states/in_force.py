"""Finds the faults in force that touch an object, and those that have taken over from a fault that has ended."""

from collections.abc import Callable, Mapping, Sequence, Set

from capstan.why.evidence import Fault
from capstan.why.indexes.changes import kind_of, name_of
from capstan.why.indexes.index import Indexes
from capstan.why.indexes.processes import component_of
from cluster.config.node_hosts import kubelet_of
from cluster.faults.rules import POD

_CONTROL_PLANE = ("store", "apiserver", "controller-manager", "scheduler")
_OF_APISERVERS = ("refusing", "stale", "events missed")


def touching(indexes: Indexes, subject: str, at: float) -> list[Fault]:
    """Returns those on the control plane, on the object's pods and their nodes, and for a Service on any worker."""
    faults = [fault for fault in indexes.evidence.faults if fault.is_in_force(at)]
    if not faults or not ("/" in subject or subject.startswith("leader:")):
        return []
    changes, machines = indexes.changes, indexes.evidence.machines
    parts = [each for each in (changes.named(subject, at), *changes.descendants(subject, at)) if each is not None]
    nodes = {name_of(subject)} if kind_of(subject) == "Node" else {each.latest(at).change.node for each in parts} - {""}
    components = (*_CONTROL_PLANE, "proxy", "kubelet") if kind_of(subject) == "Service" else _CONTROL_PLANE
    hosts = {host for host in machines if component_of(host) in components} | set(map(kubelet_of, nodes))
    places, subjects = hosts | {machines.get(host) for host in hosts}, {each.subject for each in parts}
    return [
        fault
        for fault in faults
        if _is_on_all_apiservers(fault)
        or _targets(fault.without(fault.returned(at))) & places
        or subjects.intersection(fault.subjects).difference(map(_subject_of, fault.returned(at)))
    ]


def _subject_of(target: str) -> str:
    return f"Pod/{target.removeprefix(POD)}" if target.startswith(POD) else f"Node/{target}"


def concerning(fault: Fault, targets: Set[str], machines: Mapping[str, str], at: float) -> Fault:
    """Returns the part of a fault that explains a state which lasts, and which it has made through these targets.

    A target that has returned is left out, unless the state has come about through it."""
    returned, own = fault.returned(at).keys(), {*targets, *(machines.get(name, name) for name in targets)}
    if targets and targets <= returned:
        return fault.without(fault.held - own)
    return fault if fault.held <= returned else fault.without(returned - own)


def still_acting(
    faults: Sequence[Fault], targets_of: Callable[[Fault], Set[str]], machines: Mapping[str, str], at: float
) -> list[Fault]:
    """Returns the faults that explain a state which lasts at that time. The others have at most begun it.

    `targets_of` returns those through which a fault has made the state, or none if they are not known."""
    acting = [fault for fault in faults if not _is_taken_over(fault, targets_of(fault), faults, machines, at)]
    acting = [fault for fault in acting if not _is_void_cut(fault, faults, at)] or acting
    if sufficient := [fault for fault in acting if _stops_api(fault, machines, at)]:
        masters = {machine for host, machine in machines.items() if component_of(host) in _CONTROL_PLANE}
        return [fault for fault in acting if fault in sufficient or not _is_only_on(fault, masters, machines)]
    return acting


def _held(fault: Fault, at: float) -> set[str]:
    return {name for hold in fault.holds if hold.since <= at < hold.until for name in hold.targets}


def _stops_api(fault: Fault, machines: Mapping[str, str], at: float) -> bool:
    """Returns whether it alone holds all apiservers or most of the store down, whatever else fails on the masters."""
    held = _held(fault, at)

    def share(component: str) -> float:
        hosts = [host for host in machines if component_of(host) == component]
        return sum(host in held or machines[host] in held for host in hosts) / max(1, len(hosts))

    return share("apiserver") == 1 or share("store") > 0.5


def _is_only_on(fault: Fault, places: set[str], machines: Mapping[str, str]) -> bool:
    own = _machines_of(fault, machines)
    return bool(own) and own <= places


def _is_taken_over(
    fault: Fault, targets: Set[str], faults: Sequence[Fault], machines: Mapping[str, str], at: float
) -> bool:
    """Returns whether it has ended while others have kept its machines in trouble since."""
    if fault.until is None or fault.until == fault.since or fault.until > at:
        return False
    successors = (each for each in faults if each.is_in_force(fault.until) and each.is_in_force(at))
    own = {machines.get(name, name) for name in targets if not name.startswith(POD)} or _machines_of(fault, machines)
    return bool(own) and own <= {name for each in successors for name in _machines_of(each, machines)}


def _machines_of(fault: Fault, machines: Mapping[str, str]) -> set[str]:
    names = _targets(fault).union(*(hold.targets for hold in fault.holds))
    return {machines.get(name) or name for name in names if not name.startswith(POD)}


def _is_void_cut(fault: Fault, faults: Sequence[Fault], at: float) -> bool:
    """A cut makes no difference while other faults keep one of its sides from running."""
    down = {name for each in faults for name in _held(each, at)}
    cuts = [effect for effect in fault.effects if effect.kind == "cut"]
    sides = ([side for side in (cut.targets, cut.receivers) if side] for cut in cuts)
    return bool(cuts) and all(any(map(down.issuperset, each)) for each in sides)


def _is_on_all_apiservers(fault: Fault) -> bool:
    return any(effect.kind in _OF_APISERVERS and not effect.targets for effect in fault.effects)


def _targets(fault: Fault) -> set[str]:
    """Returns only the smaller side of a cut, since the larger one is all the rest."""
    sides = ([side for side in (effect.targets, effect.receivers) if side] for effect in fault.effects)
    return {name for each in sides for name in min(each, key=len, default=())}
