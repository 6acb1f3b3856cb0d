"""The words for what is no component's decision: faults, users' writes, lost messages and ended processes."""

from collections.abc import Collection, Mapping, Sequence

from capstan.history.effects import NOT_RUNNING, ON_LINKS, Effect, EffectKind
from capstan.history.fault_table import RESTARTED
from capstan.why.answer import Claim, Condition
from capstan.why.evidence import Fault
from capstan.why.indexes.changes import kind_of, name_of
from capstan.why.indexes.processes import component_of
from cluster.base.wording import counted, listed
from cluster.faults.hindrances import Hindrance
from cluster.faults.rules import OUTSIDE, POD
from cluster.journal.decisions.values import Aspect, Change
from cluster.world.starvation import measurement_text

_MAX_LISTED = 3
_EFFECTS: Mapping[EffectKind, str] = {
    "powered off": "{names} lost power",
    "runtime failed": "the container runtime{s} of {names} had failed",
    "removed": "{names} {was} removed",
    "ended": "{names} {was} killed",
    "stopped": "{names} {was} paused",
    "evicted": "{names} {was} evicted",
    "cordoned": "{names} {was} cordoned",
    "tainted": "{names} {was} tainted",
    "deleted": "{names} {was} deleted",
    "joined": "{names} joined",
    "made leader": "the leadership was moved to {names}",
    "strained": "{names} {was} put under stress",
    "clock moved": "the clock{s} of {names} {was} wrong",
    "disk slowed": "the disk{s} of {names} {was} slow",
    "disk failing": "the disk{s} of {names} failed",
    "damaged": "the disk{s} of {names} {was} damaged",
    "wiped": "the disk{s} of {names} {was} wiped",
    "stale": "{names} served stale data",
    "events missed": "{names} left out watch events",
    "refusing": "{names} {was} made to refuse or delay requests",
    "lossy": "messages of {names} were lost",
    "slowed": "messages of {names} were delayed",
}
_HELD: Mapping[EffectKind, Condition] = {
    "powered off": "off",
    "ended": "not running",
    "stopped": "not running",
    "cordoned": "cordoned",
    "tainted": "tainted",
}
_CHANGES: Mapping[Aspect, str] = {
    "created": "created {it}",
    "removed": "deleted {it}",
    "deleting": "deleted {it}",
    "bound": "bound {it} to {value}",
    "ended": "declared {it} {value}",
    "taints": "changed the taints of {it}",
    "pressure": "changed the pressure conditions of {it}",
    "owner": "changed the owner reference of {it}",
    "spec": "changed {it}",
    "labels": "changed the labels of {it}",
}
_HITS = {
    "dropped": "sent {kind} to {dst}, and the network dropped it",
    "stalled": "sent {kind} to {dst} on a connection that the cut had stalled",
    "delayed": "sent {kind} to {dst}, and the network delayed it by {seconds:.2g} s",
    "held": "sent {kind} to {dst}, and the network held it back",
    "disk": "met the fault of its disk ({kind})",
    "api": "sent a request that met the fault of {dst} ({kind})",
}


def title(subject: str) -> str:
    """Pods and nodes go by their names alone."""
    kind, name = kind_of(subject), name_of(subject)
    return name if kind in ("Pod", "Node", name) else f"{kind} {name}"


def is_alarm(fault: Fault) -> bool:
    return any("for lack of space" in effect.manners for effect in fault.effects)


def fault_clause(fault: Fault, machines: Mapping[str, str]) -> str:
    """Returns what can follow "because", such as "worker-1 lost power"."""
    if cuts := [effect for effect in fault.effects if effect.kind == "cut"]:
        return _cut_clause(cuts, machines)
    if is_alarm(fault):
        return "the store's alarm NOSPACE was raised"
    targets: dict[EffectKind, list[str]] = {}
    for effect in fault.effects:
        targets.setdefault(effect.kind, []).extend(effect.targets)
    if "restored" in targets:
        return "the store was restored from a backup"
    if "cordoned" in targets and "evicted" in targets:
        return _about(targets["cordoned"], "{names} {was} drained")
    if "shut down" in targets:
        nodes = sorted({machines.get(name, name) for name in targets["shut down"]})
        return _about(nodes, "{names} {was} shut down" if "powered off" in targets else "{names} {was} rebooted")
    if fault.ending == RESTARTED and (clause := _restart_clause(fault, machines)):
        return clause
    if "ended" in targets and fault.ending:
        return _about(_targets(fault, "ended", machines), "{names} {was} " + fault.ending)
    for kind, words in _EFFECTS.items():
        if names := _targets(fault, kind, machines):
            return _about(names, words)
    return f"you injected the fault `{fault.text}`"


def fault_claims(fault: Fault, machines: Mapping[str, str], at: float) -> list[Claim]:
    """Returns what an answer claims if it names a fault as lasting.

    It claims that the fault is in force, and that the fault still holds each target that has not returned."""
    claims, fault = [Claim(fault.id, "in force", at)], fault.without(fault.returned(at))
    for kind, condition in _HELD.items():
        is_of_nodes = condition in ("cordoned", "tainted")
        names = _targets(fault, kind, machines) if fault.holds or is_of_nodes else []
        # The containers of a pod may be new ones, which the fault has not met.
        names = [f"Node/{name}" if is_of_nodes else name for name in names if not name.startswith(POD)]
        claims += (Claim(name, condition, at) for name in names)
    return claims


def _restart_clause(fault: Fault, machines: Mapping[str, str]) -> str:
    """Returns "" for a restart of mere processes. That of a pod only kills, and the restart is its kubelet's work."""
    names = _targets(fault, "ended", machines)
    if names and all(name.startswith(POD) for name in names):
        return _about(names, "{names} {was} made to crash")
    if not _targets(fault, "containers ended", machines):
        return ""
    struck = {machines.get(name, name) for name in names if not name.startswith(POD)}
    is_whole = all(host in names for host, machine in machines.items() if machine in struck)
    return _about(sorted(struck), "{names} {was} rebooted") if struck and is_whole else ""


def _targets(fault: Fault, kind: EffectKind, machines: Mapping[str, str]) -> list[str]:
    effects = [effect for effect in fault.effects if effect.kind == kind]
    effects = effects or [hold for hold in fault.holds if hold.kind == kind]
    if kind in ON_LINKS and effects:
        names = _smallest_side(effects)
    else:
        names = [target for effect in effects for target in effect.targets]
    if kind in ("powered off", "removed", "joined", "clock moved"):  # these also name the machine's hosts
        names = [name for name in names if machines.get(name) not in names and not name.startswith(POD)] or names
    return names


def _about(targets: Sequence[str], words: str) -> str:
    names = sorted(set(map(name_of, targets)))
    was, s = ("was", "") if len(names) == 1 else ("were", "s")
    return words.format(names=listed(names), was=was, s=s)


def _smallest_side(effects: Sequence[Effect]) -> list[str]:
    sides = [list(side) for effect in effects for side in (effect.targets, effect.receivers) if side]
    return min(sides, key=len, default=[])


def _cut_clause(cuts: Sequence[Effect], machines: Mapping[str, str]) -> str:
    sides = {side for cut in cuts for side in (cut.targets, cut.receivers)}
    if len(sides) != 2:
        return "the network was partitioned"
    near = tuple(_smallest_side(cuts))
    (far,) = sides - {near}
    masters = {machine for host, machine in machines.items() if component_of(host) in ("apiserver", "store")}
    workers = {machine for host, machine in machines.items() if component_of(host) == "kubelet"}
    if len(near) == len(set(far) - {OUTSIDE}) and masters < set(near):
        # Of two equal sides, the one without the control plane is cut off.
        near, far = tuple(name for name in far if name != OUTSIDE), near
    if not far or (len(far) >= _MAX_LISTED and masters | workers <= {*near, *far}):
        return _about(near, "{names} {was} cut off")
    if set(near) == masters:
        near, far = far, near
    others = "the masters" if len(far) > 1 and set(far) == masters else listed(sorted(far))
    return f"{_about(near, '{names} {was} cut off')} from {others}"


def returned_names(names: Collection[str], machines: Mapping[str, str]) -> str:
    """A machine stands for its hosts."""
    return listed(sorted(name_of(name) for name in names if machines.get(name) not in names))


def in_force_text(fault: Fault, machines: Mapping[str, str], at: float) -> str:
    returned = fault.returned(at)
    return f"{fault.text} (ended for {returned_names(returned, machines)})" if returned else fault.text


def heal_text(fault: Fault) -> str:
    """It is empty for a fault that was a single act."""
    lasting = (*ON_LINKS, *NOT_RUNNING, "powered off", "cordoned", "refusing", "stale", "disk slowed", "disk failing")
    lasting += ("runtime failed", "strained", "tainted")
    if any(effect.kind in lasting and not effect.lingers for effect in fault.effects):
        return f"ended the fault: {fault.text}"
    return ""


def change_text(change: Change, replicas_before: object) -> str:
    it, aspects = title(change.subject), change.aspects
    if type(replicas_before) is int and aspects.get("spec", replicas_before) != replicas_before:
        return f"scaled {it} from {replicas_before} to {aspects['spec']}"
    for aspect, words in _CHANGES.items():
        if aspect in aspects:
            return words.format(it=it, value=aspects[aspect])
    ready = aspects.get("ready")
    if type(ready) is int:
        return f"listed {counted(ready, 'ready endpoint')} in {it}"
    return f"declared {it} ready" if ready else f"declared {it} not ready"


def busy_machine_text(wait_ratio: float) -> str:
    return f"was too busy: {measurement_text(wait_ratio)}; stop other work, or use `up --profile kubernetes`"


def standstill_text(seconds: float) -> str:
    return f"stood still: {measurement_text(0.0, seconds)}"


def hit_text(hit: Hindrance) -> str:
    is_held = hit.how == "delayed" and not hit.seconds
    return _HITS["held" if is_held else hit.how].format_map(hit._asdict())
