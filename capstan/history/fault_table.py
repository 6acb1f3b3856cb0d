"""Says for each action what its fault does. Nothing else in a run's record has to be known by an action's name.

The effects follow from what the run has recorded of a fault, so the folders of earlier releases have them too.
"""

import math
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from itertools import permutations

from capstan.history.effects import Direction, Effect, EffectKind, Manner
from capstan.history.fault_record import FaultRecord
from cluster.faults.rules import POD

RESTARTED = "restarted"
Effects = Callable[[FaultRecord], Iterable[Effect]]


@dataclass(frozen=True, slots=True)
class Nature:
    """Describes the faults of one action. The `family` gives their colour in reports, `words` say what happened to a
    target, and `counts` is what their rules count as evidence. The actions in `ended_by` bring a target back before the
    fault is undone."""

    family: str
    effects: Effects
    words: str = ""
    counts: str = "message"
    words_by_way: Mapping[str, str] = field(default_factory=dict)
    ended_by: tuple[str, ...] = ()
    ending: str = ""
    """The participle for the targets whose program it ends, if they are not simply killed."""

    def words_for(self, fault: FaultRecord) -> str:
        if _only_records(fault):
            return "was recorded"
        return self.words_by_way.get(str(fault.args.get("way")), self.words)


def _effect(fault: FaultRecord, kind: EffectKind, *, lingers: bool = False) -> Effect:
    until = math.inf if fault.until is None else fault.until
    return Effect(kind, fault.targets, fault.since, until, lingers=lingers, manners=_manners(fault.args))


def may_have_removed(fault: FaultRecord) -> bool:
    """A `leave` has no effects if it could not delete the Node, although it has removed the machine before that."""
    return bool(fault.error) and fault.action == "leave"


def _idling(fault: FaultRecord) -> list[Effect]:
    return [replace(_effect(fault, "ended"), manners=("by another image",))]


def _manners(args: Mapping[str, object]) -> tuple[Manner, ...]:
    shape = args.get("shape")
    applies: Mapping[Manner, object] = {
        "default sides": shape and not args.get("of"),
        "around the leader": shape == "minority-with-leader",
        "ring": shape == "majorities-ring",
        "bridge": shape == "bridge",
        "by kind of message": args.get("kinds"),
        "without grace": args.get("grace") == 0,
    }
    return tuple(manner for manner in applies if applies[manner])


def _just(kind: EffectKind, *, lingers: bool = False) -> Effects:
    return lambda fault: [_effect(fault, kind, lingers=lingers)]


# ── links ────────────────────────────────────────────────────────────────────────────────────────────────────


def _on_links(kind: EffectKind) -> Effects:
    def effects(fault: FaultRecord) -> Iterator[Effect]:
        for senders, receivers in _directions(fault):
            yield replace(_effect(fault, kind), targets=senders, receivers=receivers)

    return effects


def _directions(fault: FaultRecord) -> Iterable[Direction]:
    """Earlier releases kept only the sides of a partition, and the links on which a fault has met messages."""
    if fault.directions is not None:
        return fault.directions
    groups, args = fault.groups, fault.args
    if fault.targets and not groups and not fault.links:
        return [(fault.targets, ()), ((), fault.targets)]
    if not groups or args.get("shape") in ("bridge", "majorities-ring"):
        return [((link.src,), (link.dst,)) for link in fault.links if link.hit]
    others = tuple(name for group in groups[1:] for name in group)
    if args.get("oneWay") or args.get("direction") == "out":
        return [(groups[0], others)]
    if args.get("direction") == "in":
        return [(others, groups[0])]
    return [(senders, receivers) for senders, receivers in permutations(groups, 2)]


def loses_everything(args: Mapping[str, object]) -> bool:
    """Returns whether an action that loses messages lets none of them through."""
    return not args.get("kinds") and args.get("probability", 1.0) == 1.0


def _losing(fault: FaultRecord) -> Iterable[Effect]:
    return _on_links("cut" if loses_everything(fault.args) else "lossy")(fault)


# ── processes and machines ───────────────────────────────────────────────────────────────────────────────────


def _absent(fault: FaultRecord, kind: EffectKind, *, lingers: bool = False) -> Iterator[Effect]:
    """The journal has the times of hosts. For pods without times of their own, and without a journal, those of the
    fault stand in."""
    whole = _effect(fault, kind, lingers=lingers)
    if fault.absences is None:
        yield whole
        return
    timed = {absence.host for absence in fault.absences}
    if pods := tuple(name for name in fault.targets if name.startswith(POD) and name not in timed):
        yield replace(whole, targets=pods)
    for absence in fault.absences:
        if absence.kind == kind:
            until = math.inf if absence.until is None else absence.until
            yield Effect(kind, (absence.host,), absence.since, until, lingers=lingers)


def _pause(fault: FaultRecord) -> Iterable[Effect]:
    return _absent(fault, "stopped")


def _kill(fault: FaultRecord, *, lingers: bool = False) -> Iterator[Effect]:
    yield from _absent(fault, "ended", lingers=lingers)
    if fault.losses is not None:
        yield _effect(fault, "containers ended", lingers=lingers)
    if fault.args.get("disk") in ("synced", "torn"):
        yield _effect(fault, "unsynced lost")
    if fault.args.get("disk") == "wipe":
        yield _effect(fault, "wiped")


def _restart(fault: FaultRecord) -> Iterator[Effect]:
    if _is_graceful(fault):
        yield _effect(fault, "shut down", lingers=True)
    yield from _kill(fault, lingers=True)


def _is_graceful(fault: FaultRecord) -> bool:
    return fault.args.get("way") == "graceful"


def _shut_down(fault: FaultRecord) -> Iterator[Effect]:
    """The machines serve while their pods end. They are off from the end of their first host on."""
    off = _effect(fault, "powered off")
    off = replace(off, since=min((absence.since for absence in fault.absences or ()), default=off.since))
    yield replace(_effect(fault, "shut down", lingers=True), until=off.since)
    yield off
    yield from _absent(fault, "ended")
    yield _effect(fault, "containers ended")


def _power_off(fault: FaultRecord) -> Iterator[Effect]:
    if _is_graceful(fault):
        yield from _shut_down(fault)
        return
    yield _effect(fault, "powered off")
    yield from _absent(fault, "ended")
    yield _effect(fault, "containers ended")
    if fault.args.get("unsynced") != "kept":
        yield _effect(fault, "unsynced lost")


def _only_records(fault: FaultRecord) -> bool:
    return bool(fault.args.get("record") or fault.args.get("state"))


def _crash_point(fault: FaultRecord) -> Iterator[Effect]:
    if _only_records(fault):
        yield _effect(fault, "recorded")
    if fault.losses is not None:  # or else it was never reached
        yield from _power_off(fault)
        yield _effect(fault, "cut at a call", lingers=True)


def _drift(fault: FaultRecord) -> Iterable[Effect]:
    return [replace(_effect(fault, "clock moved"), rate=float(fault.args.get("rate", 1.0)))]


def _leave(fault: FaultRecord) -> Iterator[Effect]:
    yield replace(_effect(fault, "removed", lingers=True), until=math.inf)
    yield _effect(fault, "containers ended")


def _drain(fault: FaultRecord) -> Iterator[Effect]:
    yield _effect(fault, "cordoned")
    yield from _evict(fault)


def _evict(fault: FaultRecord) -> Iterator[Effect]:
    """Earlier releases did not keep the pods, so there the nodes stand for them."""
    pods = tuple(POD + eviction.pod for eviction in fault.evictions if eviction.evicted)
    if pods or not fault.evictions:
        yield replace(_effect(fault, "evicted", lingers=True), targets=pods or fault.targets)


# ── disks ────────────────────────────────────────────────────────────────────────────────────────────────────

_OF_DISKS: Mapping[str, EffectKind] = {
    "slow": "disk slowed",
    "lie": "disk lying",
    "wipe": "wiped",
    **dict.fromkeys(("flip", "tear", "truncate"), "damaged"),
}


def _disk(fault: FaultRecord) -> Iterable[Effect]:
    return [_effect(fault, _OF_DISKS.get(str(fault.args.get("way")), "disk failing"))]


def _lose_unsynced(fault: FaultRecord) -> Iterator[Effect]:
    """The targets serve while their disks lie. Where no absence has the time of the cut, undoing the fault made it."""
    lie = _effect(fault, "disk lying")
    undoing = fault.healing if fault.planned else 0.0
    cut_at = min((absence.since for absence in fault.absences or ()), default=lie.until - undoing)
    ends = [replace(each, since=max(each.since, cut_at)) for each in _absent(fault, "ended")]
    cut = replace(lie, since=cut_at, until=max((each.until for each in ends), default=lie.until))
    yield replace(lie, until=cut_at)
    yield from ends
    if fault.losses is not None:
        yield replace(cut, kind="containers ended")
    yield replace(cut, kind="unsynced lost")


def _lose_disk(fault: FaultRecord) -> Iterator[Effect]:
    yield _effect(fault, "damaged")
    yield _effect(fault, "wiped")
    yield from _absent(fault, "ended")


# ── the control plane ────────────────────────────────────────────────────────────────────────────────────────


def _alarm(fault: FaultRecord) -> Iterable[Effect]:
    return [replace(_effect(fault, "refusing"), manners=("for lack of space",))]


def _restore(fault: FaultRecord) -> Iterator[Effect]:
    """The members are back at once, but nothing brings the lost writes back."""
    yield _effect(fault, "restored", lingers=True)
    yield from _absent(fault, "ended", lingers=True)


def _shrink(fault: FaultRecord) -> Iterable[Effect]:
    return [replace(_effect(fault, "removed"), until=math.inf)]


def _replace_member(fault: FaultRecord) -> Iterator[Effect]:
    """The old member leaves when the new one has caught up, which is the end of the action."""
    joined = _effect(fault, "joined")
    yield replace(joined, targets=fault.targets[1:])
    yield Effect("removed", fault.targets[:1], joined.until, math.inf)
    yield _effect(fault, "wiped")


_OF_APIS: Mapping[str, EffectKind] = {"stale": "stale", "missed": "events missed"}
_API_WORDS = {
    "slow": "answered slowly",
    "overloaded": "rejected requests (429)",
    "error": "answered with errors",
    "stale": "served stale data",
    "missed": "omitted watch events",
}


def _api(fault: FaultRecord) -> Iterable[Effect]:
    return [_effect(fault, _OF_APIS.get(str(fault.args.get("way")), "refusing"))]


_POWER_WORDS = {"graceful": "was shut down"}
NATURES: Mapping[str, Nature] = {
    "partition": Nature("network", _losing),
    "isolate": Nature("network", _losing, "was cut off"),
    "delay": Nature("network", _on_links("slowed"), "had a delayed network"),
    "loss": Nature("network", _losing, "lost messages"),
    "duplicate": Nature("network", _on_links("disturbed")),
    "reorder": Nature("network", _on_links("disturbed")),
    "corrupt": Nature("network", _losing),
    "bandwidth": Nature("network", _on_links("slowed")),
    "dropNth": Nature("network", _on_links("lossy")),
    "reset": Nature("network", _on_links("disturbed"), counts="connection"),
    "halfOpen": Nature("network", _on_links("disturbed"), counts="connection"),
    "dns": Nature("network", _just("disturbed"), counts="lookup"),
    "http": Nature("network", _just("disturbed"), counts="request"),
    "kill": Nature("process", _kill, "was down", ended_by=("restart", "poweron")),
    "pause": Nature("process", _pause, "was paused", ended_by=("resume",)),
    "resume": Nature("process", _just("started")),
    "restart": Nature("process", _restart, "was restarting", ending=RESTARTED),
    "crashLoop": Nature("process", _restart, "crashed repeatedly", ending="made to crash repeatedly"),
    "killAfter": Nature("process", _kill),
    "stress": Nature("process", _just("strained")),
    "idle": Nature("process", _idling, ending="made idle"),
    "ambush": Nature("process", _just("ambushed"), "was ambushed"),
    "poweroff": Nature(
        "machine", _power_off, "was powered off", words_by_way=_POWER_WORDS, ended_by=("poweron", "restart")
    ),
    "runtime": Nature("machine", _just("runtime failed"), "had no working container runtime", counts="node"),
    "poweron": Nature("machine", _just("started")),
    "crashPoint": Nature("machine", _crash_point, "was powered off"),
    "join": Nature("machine", _just("joined")),
    "leave": Nature("machine", _leave),
    "cordon": Nature("machine", _just("cordoned")),
    "taint": Nature("machine", _just("tainted")),
    "drain": Nature("machine", _drain),
    "evict": Nature("machine", _evict),
    "clockJump": Nature("clock", _just("clock moved"), "had a wrong clock"),
    "clockDrift": Nature("clock", _drift, "had a drifting clock"),
    "clockStrobe": Nature("clock", _just("clock moved")),
    "disk": Nature("disk", _disk, "had a faulty disk", "sync"),
    "loseUnsynced": Nature("disk", _lose_unsynced, counts="sync", ending="made to lose unsynced writes"),
    "loseDisk": Nature("disk", _lose_disk, "had lost its disk", "sync", ending="restarted on an empty disk"),
    "alarm": Nature("disk", _alarm),
    "restore": Nature("disk", _restore, "was restored from a backup", ending="restored from a backup"),
    "grow": Nature("membership", _just("joined")),
    "shrink": Nature("membership", _shrink),
    "replaceMember": Nature("membership", _replace_member),
    "moveLeader": Nature("membership", _just("made leader")),
    "api": Nature("api", _api, counts="request", words_by_way=_API_WORDS),
    "cloud": Nature("api", _just("refusing"), counts="request"),
    "delete": Nature("other", _just("deleted", lingers=True)),
}
UNKNOWN = Nature("other", lambda fault: ())
"""The nature of a fault whose action this release does not have."""
