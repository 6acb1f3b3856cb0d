"""Decides whether a run has tested the subjects of its checks.

    fair      A fault or a write of the timeline touched the application, a fault named the control plane, or there was
              no fault at all. In the last two cases the verdict says so.
    unfair    No client reached a pod, the faults missed the application, or a fault was weaker than its name.

Only an ok needs a fair run. A violation is one whatever the faults did.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from capstan.checkers.application import (
    Application,
    changes_touching,
    machines_of,
    pods_under,
    touch_of,
)
from capstan.checkers.checker import STORE
from capstan.checkers.clients.final_readers import some_names
from capstan.checkers.clients.requests import asks_store, workload_of
from capstan.checkers.fault_windows import fault_end, hitting, machine_of, overlaps
from capstan.checkers.inventory import SeenPod
from capstan.checkers.validity.chances import span_of, time_of_effect
from capstan.checkers.validity.gaps import Gap, gap
from capstan.checkers.validity.subjects import Subjects
from capstan.checkers.validity.unmodelled import Bearing, has_volume, unmodelled
from capstan.checkers.volume_losses import why_spared
from capstan.history.effects import ON_CONTROL_PLANE, EffectKind
from capstan.history.record import CLIENT_OFF
from capstan.history.run import AT_ONCE, EVENT_SPOOLING, InjectedFault, Run
from cluster.api.meta import key_of
from cluster.config.cluster_names import in_world, is_worker
from cluster.faults.rules import POD

BEYOND_HEALING: tuple[EffectKind, ...] = ("wiped", "damaged")
"""What a fault has done to files stays when it ends."""
HEALED_AT_ONCE = "it was healed at once; give it `for` and `blocking: true`, or `wait` before the `heal`"


@dataclass(frozen=True, slots=True)
class Weakness:
    """A fault that did less to an application than its name says."""

    fault: InjectedFault
    lacking: str
    remedy: str = ""
    bears_on: Bearing = "all"

    @property
    def gap(self) -> Gap:
        why = "; ".join(filter(None, (f"`{self.fault.name}` {self.lacking}", self.remedy)))
        return gap("weak-fault", why, fault=self.fault.name)


def unfair_to(run: Run, application: Application, *, judges_data: bool, wants_answers: bool) -> Gap | None:
    """Returns why an ok would say nothing about the application. Unless it `wants_answers`, a check may be about
    clients that cannot get through to the pods."""
    if not application.reached and (wants_answers or not application.pods):
        clients = ", ".join(application.workloads)
        return Gap("client", f"no client of {clients} reached a pod; check the address to which they connect")
    faults = hitting(run)
    aimed = (touch_of(run, application, fault) or names_control_plane(run, fault) for fault in faults)
    if faults and not any(aimed) and not changes_touching(run, application):
        text = f"no fault touched {application.title}: {listed_faults(faults)} hit something else"
        return Gap("touch", f"{text}; aim at its pods, their connections or their nodes")
    for each in weaknesses(run, application):
        if each.bears_on in ("all", "data" if judges_data else "requests"):
            return each.gap
    return None if judges_data else _unasked(run, application)


def _unasked(run: Run, application: Application) -> Gap | None:
    """Returns a gap if no request can have noticed any fault of one entry of the timeline."""
    own = (o for o in run.operations if workload_of(o) in application.workloads and o.error != CLIENT_OFF)
    spans, faults = list(map(span_of, own)), [each for each in on_pods(run, application) if not each.may_miss]
    noticed = {fault.place for fault in faults if overlaps(time_of_effect(run, fault), spans)}
    if missed := [fault for fault in faults if fault.place not in noticed]:
        return Gap("few-requests", f"no client asked during {listed_faults(missed)}; raise the workload's `rate`")
    return None


def on_pods(run: Run, application: Application) -> list[InjectedFault]:
    return [fault for fault in hitting(run) if touch_of(run, application, fault) == "pods"]


def healed_at_once(run: Run) -> Gap | None:
    """Returns a gap if a `heal` has ended a fault as soon as it began, unless what it did outlasts that."""
    reactions = [event.time for event in run.moments if event.role == "await" and not event.never_false]
    lasted = {each.place for each in hitting(run) if not each.healed_at_once}
    for fault in (each for each in hitting(run) if each.healed_at_once and not each.did(*BEYOND_HEALING)):
        if lasted and (fault.may_miss or fault.place in lasted):
            continue  # a drawn or repeated fault may begin just before the end
        if fault.planned > AT_ONCE:
            remedy = "give it `blocking: true`, or leave out the `heal`"
            return Weakness(fault, f"was healed at once, and not after {fault.planned:g} s", remedy).gap
        was_awaited = any(fault.since <= time <= fault_end(fault, run) for time in reactions)
        if not was_awaited and not fault.did("ended", "containers ended", "powered off"):
            return gap("weak-fault", f"`{fault.name}`: {HEALED_AT_ONCE}", fault=fault.name)
    return None


def unused_load(run: Run, subjects: Subjects) -> Gap | None:
    """Returns a gap if a fault has done nothing but raise a load, and no autoscaler was there to see it."""
    for fault in (each for each in hitting(run) if each.did("strained")):
        for each in unmodelled(run, fault, subjects.inventory.pods):
            if each.only_load and not _has_autoscaler(run):
                return Weakness(fault, each.lacking, each.remedy).gap
    return None


def _has_autoscaler(run: Run) -> bool:
    histories = (run.events, *(member.events for member in run.members.values()))
    return any(EVENT_SPOOLING.select(events, ("HorizontalPodAutoscaler",)) for events in histories)


def unfair_to_store(run: Run, subjects: Subjects) -> Gap | None:
    """Returns a gap if the faults have touched neither the store nor its clients."""
    faults = hitting(run)
    if not faults or touching_store(run, faults):
        return None
    text = f"the faults touched only workers, pods or objects, and the checks judge only {STORE}"
    if not all(pod.is_addon for pod in subjects.inventory.pods):
        remedy = "give the workload a `client`, or add a workload of the type http with the check availability"
        return Gap("touch", f"{text}; to judge an application, {remedy}")
    if not all(fault.did("cut") for fault in faults):
        return Gap("touch", f"{text}; strike a master")
    text = f"no request could have met `{faults[0].name}`: the store and its clients were all on one side"
    return Gap("cut-not-met", f"{text}; put clients across the cut with `at: every side`")


def names_control_plane(run: Run, fault: InjectedFault) -> bool:
    """Returns whether its entry means the control plane. A shape without `of` divides the masters only by default."""
    if fault.did(*ON_CONTROL_PLANE):
        return True
    if fault.objects or names_pods(fault):
        return False
    if fault.was("default sides"):
        return fault.was("around the leader")
    return not all(map(is_worker, machines_of(run, fault))) if fault.targets else fault.was("by kind of message")


def weaknesses(run: Run, application: Application) -> Iterator[Weakness]:
    for fault in hitting(run):
        if fault.on_containers:
            yield from _spared_volumes(fault, pods_under(run, application.members, fault))
        for each in unmodelled(run, fault, application.members):
            yield Weakness(fault, each.lacking, each.remedy, each.bears_on)


def _spared_volumes(fault: InjectedFault, under: Sequence[SeenPod]) -> Iterator[Weakness]:
    pods = {in_world(pod.cluster, key_of(pod.object)) for pod in under if has_volume(pod)}
    spared = [each for each in fault.losses or () if each.spared and each.pod in pods]
    if spared and fault.did("unsynced lost"):
        why, remedy = why_spared(spared[0])
        lacking = f"did not lose what was not synced in {spared[0].mount} of {spared[0].pod}, because {why}"
        yield Weakness(fault, lacking, remedy, "data")


def names_pods(fault: InjectedFault) -> bool:
    return any(kind == "Pod" for kind, _ in fault.objects) or any(name.startswith(POD) for name in fault.targets)


def touching_store(run: Run, faults: Sequence[InjectedFault]) -> list[InjectedFault]:
    """Returns the faults that may have met the control plane, or a client of the store on a worker."""
    places = {o.site for o in run.operations if asks_store(run, o)}
    sites = {machine_of(run, place) for place in places}

    def touches(fault: InjectedFault) -> bool:
        if fault.objects:
            return run.meta.acts_for_pods and any(kind == "Pod" for kind, _ in fault.objects)
        machines = machines_of(run, fault) - _side_of_all_masters(run, fault) if fault.targets else {""}
        return any(not is_worker(machine) or machine in sites for machine in machines)

    return [fault for fault in faults if touches(fault)]


def _side_of_all_masters(run: Run, fault: InjectedFault) -> set[str]:
    """Returns the side of a cut that is the only one with masters. They stay together, and lose only the others."""
    if not fault.did("cut") or names_pods(fault) or fault.targets == (fault.groups or [()])[0]:
        return set()  # an isolation has only its small side as its targets
    sides = [{machine_of(run, name) for name in group} for group in fault.groups]
    with_masters = [side for side in sides if not all(map(is_worker, side))]
    return with_masters[0] if len(with_masters) == 1 else set()


def listed_faults(faults: Sequence[InjectedFault]) -> str:
    return some_names(list(dict.fromkeys(f"`{fault.name}`" for fault in faults)))
