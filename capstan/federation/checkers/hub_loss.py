"""The check "hub-loss-harmless". Members go on as they were while their hub is away, and when it returns.

The return matters most. A hub that wakes finds old Leases and old probes, and must not conclude that its members
failed. So the time that is judged lasts until the next other fault, or the next change that a user makes.
"""

from collections.abc import Iterator, Mapping

from capstan.checkers.checker import MAX_SENTENCES, Check, Finding, nothing_to_check
from capstan.checkers.fault_windows import fault_end
from capstan.checkers.object_checks import Object, ObjectCache
from capstan.checkers.options import Options
from capstan.federation.checkers.losses import clusters_hit, separates, stops, undisturbed_until, unrest
from capstan.federation.checkers.state import State, is_copy, state_at
from capstan.history.run import InjectedFault, Run
from cluster.api import meta
from cluster.base.wording import and_more, counted
from cluster.config.cluster_names import HUB

NAME = "hub-loss-harmless"


def _check(run: Run, _: Options) -> Finding:
    losses = [fault for fault in run.strikes if run.members and _takes_hub(run, fault)]
    if not losses:
        return nothing_to_check(NAME, "faults that took a hub away")
    wrong: list[str] = []
    judged: list[str] = []
    looked_at, why_not = 0, ""
    for fault in losses:
        state, until = state_at(run, fault.since), undisturbed_until(run, fault, losses)
        copies = sum(is_copy(kind, obj) for kind, obj in _objects(state) if kind != "Namespace")
        head = f"{fault.name} at {fault.since:.1f} s"
        is_empty = until <= fault.since
        if why := unrest(run, state, fault, losses) or ("an object was changed right after it" if is_empty else ""):
            why_not = why_not or f"{head} cannot be judged, because {why}"
        elif copies:
            looked_at += copies
            calm = f"none of {counted(copies, 'object')} in the members changed from {head} to {until:.1f} s"
            judged.append(calm + ("" if fault_end(fault, run) < until else "; the hub's return is not judged"))
            changes = sorted(change for name in run.members for change in _changes(run, name, fault, until))
            wrong += (sentence for _, sentence in changes)
    if wrong := list(dict.fromkeys(wrong)):
        return Finding(NAME, "violated", wrong[0] + and_more(len(wrong)), looked_at, wrong[:MAX_SENTENCES])
    if why_not:
        return Finding(NAME, "unknown", why_not, looked_at, judged)
    if not judged:
        return nothing_to_check(NAME, "objects that the hub had placed before it was lost")
    return Finding(NAME, "ok", judged[0], looked_at, judged)


def _takes_hub(run: Run, fault: InjectedFault) -> bool:
    if clusters_hit(fault) == {HUB} and stops(run, fault, HUB):
        return True
    return all(separates(run, fault, member) for member in run.members)


def _objects(state: State) -> Iterator[tuple[str, Object]]:
    for objects in state.members.values():
        yield from ((kind, obj) for kind, found in objects.kinds.items() for obj in found.values())


def _changes(run: Run, member: str, loss: InjectedFault, until: float) -> Iterator[tuple[float, str]]:
    objects, back = ObjectCache(), fault_end(loss, run)
    for event in run.members[member].events:
        old, new = objects.apply(event), event.object
        if not (loss.since < event.time < until and is_copy(event.kind, old or new)):
            continue
        if event.type == "DELETED" or meta.deleting(new):
            change = "" if old is not None and meta.deleting(old) else "deleted"
        elif old is None:
            change = "created"
        elif (was := (old.get("spec") or {}).get("replicas")) != (now := (new.get("spec") or {}).get("replicas")):
            change = f"scaled from {was} to {now}"
        else:
            change = "changed" if any(old.get(part) != new.get(part) for part in ("spec", "data")) else ""
        when = "while the hub was away" if event.time < back else f"after the hub had returned at {back:.1f} s"
        if change:
            what = f"{event.kind} {meta.key_of(new)} in {member}"
            yield event.time, f"{what} was {change} at {event.time:.2f} s, {when} ({loss.name} at {loss.since:.1f} s)"


CHECKS: Mapping[str, Check] = {
    NAME: Check(
        "While a hub is away and after its return, no copy in a member is created, changed or deleted.",
        _check,
        ("events", "strikes", "moments"),
        clusters="compared",
    )
}
