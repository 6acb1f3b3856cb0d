"""Decides whether a run has tested the subjects of its checks, and says what it has left untested.

    fair      A fault or a write of the timeline touched the application, a fault named the control plane, or there was
              no fault at all. In the last two cases the verdict says so.
    unfair    No client reached a pod, the faults missed the application, or a fault was weaker than its name.

Only an ok needs a fair run. A violation is one whatever the faults did.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from capstan.checkers.application import (
    Application,
    changes_reaching_pods,
    changes_touching,
    machines_of,
    pods_under,
    struck_targets,
    touch_of,
    without_addons,
)
from capstan.checkers.checker import STORE, Missing
from capstan.checkers.clients.final_readers import some_names
from capstan.checkers.clients.requests import workload_of
from capstan.checkers.fault_windows import hitting, machine_of, overlaps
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


@dataclass(frozen=True, slots=True)
class Weakness:
    """A fault that did less to an application than its name says."""

    fault: InjectedFault
    lacking: str
    remedy: str = ""
    bears_on: Bearing = "all"

    @property
    def missing(self) -> Missing:
        return Missing("strength", "; ".join(filter(None, (f"`{self.fault.name}` {self.lacking}", self.remedy))))


def unfair_to(run: Run, application: Application, *, judges_data: bool, wants_answers: bool) -> Missing | None:
    """Returns why an ok would say nothing about the application. Unless it `wants_answers`, a check may be about
    clients that cannot get through to the pods."""
    if not application.reached and (wants_answers or not application.pods):
        clients = ", ".join(application.workloads)
        return Missing("reach", f"no client of {clients} reached a pod; check the address to which they connect")
    faults = hitting(run)
    aimed = (touch_of(run, application, fault) or names_control_plane(run, fault) for fault in faults)
    if faults and not any(aimed) and not changes_touching(run, application):
        text = f"no fault touched {application.title}: {listed_faults(faults)} hit something else"
        return Missing("touch", f"{text}; aim at its pods, their connections or their nodes")
    for each in weaknesses(run, application):
        if each.bears_on in ("all", "data" if judges_data else "requests"):
            return each.missing
    return None


def unused_load(run: Run, subjects: Subjects) -> Missing | None:
    """Returns a missing ground if a fault has done nothing but raise a load, and no autoscaler was there to see it."""
    for fault in (each for each in hitting(run) if each.did("strained")):
        for each in unmodelled(run, fault, subjects.inventory.pods):
            if each.only_load and not _has_autoscaler(run):
                return Weakness(fault, each.lacking, each.remedy).missing
    return None


def _has_autoscaler(run: Run) -> bool:
    histories = (run.events, *(member.events for member in run.members.values()))
    return any(EVENT_SPOOLING.select(events, ("HorizontalPodAutoscaler",)) for events in histories)


def unfair_to_store(run: Run, subjects: Subjects) -> Missing | None:
    """Returns a missing ground if the cluster has pods of the user, and the faults have touched neither the store nor
    its clients. It does not matter whether such a pod happened to be on a worker that they struck. Cuts that have
    missed the store lack a ground in any cluster."""
    faults = hitting(run)
    if not faults or touching_store(run, faults):
        return None
    if all(pod.is_addon for pod in subjects.inventory.pods):
        if not all(fault.did("cut") for fault in faults):
            return None
        text = f"no request could have met `{faults[0].name}`: the store and its clients were all on one side"
        return Missing("risk", f"{text}; put clients across the cut with `at: every side`, or divide the masters")
    text = f"the faults touched only workers, pods or objects, and the checks judge only {STORE}"
    remedy = "give the workload a `client`, or add a workload of the type http with the check availability"
    return Missing("touch", f"{text}; to judge an application, {remedy}")


def names_control_plane(run: Run, fault: InjectedFault) -> bool:
    """Returns whether its entry means the control plane. A shape without `of` divides the masters only by default."""
    if fault.did(*ON_CONTROL_PLANE):
        return True
    if fault.objects or _names_pods(fault):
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
        if fault.healed_at_once and fault.planned > AT_ONCE and touch_of(run, application, fault):
            remedy = "give it `blocking: true`, or leave out the `heal`"
            yield Weakness(fault, f"was healed at once, and not after {fault.planned:g} s", remedy)


def _spared_volumes(fault: InjectedFault, under: Sequence[SeenPod]) -> Iterator[Weakness]:
    pods = {in_world(pod.cluster, key_of(pod.object)) for pod in under if has_volume(pod)}
    spared = [each for each in fault.losses or () if each.spared and each.pod in pods]
    if spared and fault.did("unsynced lost"):
        why, remedy = why_spared(spared[0])
        lacking = f"did not lose what was not synced in {spared[0].mount} of {spared[0].pod}, because {why}"
        yield Weakness(fault, lacking, remedy, "data")


# ── what was not tested ──────────────────────────────────────────────────────────────────────────────────────


def gaps(run: Run, subjects: Subjects, applications: Sequence[Application], *, store: bool) -> Iterator[Gap]:
    """`applications` are those that checks have judged, and `store` says that the other checks judge the store only."""
    if not subjects.has_cluster or "timeline" not in (run.meta.phases or ("timeline",)):
        return
    if run.meta.unapplied:
        yield gap("settings-unapplied", settings=", ".join(run.meta.unapplied))
    yield from (gap("link-not-met", place=place) for place in run.meta.unmet_links)
    unmoved = (event.condition for event in run.moments if event.never_false)
    yield from (gap("await-never-false", condition=condition.text) for condition in unmoved if condition)
    faults = hitting(run)
    is_calm = not faults and not any(each.role == "change" for each in run.moments)
    if is_calm:
        yield gap("no-hit" if run.strikes else "no-fault")
    elif applications:
        yield from (*_untouched(run, applications), *_unasked(run, applications))
    if store and not is_calm and not touching_store(run, faults):
        yield gap("store-untouched")
    yield from _unjudged(run, subjects, applications)
    yield from _weaker(run, applications)
    yield from (gap("pods-unknown", why=each.unseen) for each in applications if each.unseen)


def _weaker(run: Run, applications: Sequence[Application]) -> Iterator[Gap]:
    weak = [each for application in applications for each in weaknesses(run, application)]
    yield from (gap("weak-fault", fault=each.fault.name, lacking=each.lacking) for each in weak)
    missed = (fault for fault in run.strikes if fault.proof == "nothing to hit" and not (fault.error or fault.may_miss))
    healed = (fault for fault in (*hitting(run), *missed) if fault.healed_at_once and not fault.did(*BEYOND_HEALING))
    if brief := [fault for fault in healed if all(each.fault is not fault for each in weak)]:
        yield gap("healed-at-once", faults=listed_faults(brief))
    yield from (gap("fault-left-out", place=event.place) for event in run.moments if event.role == "left out")


def _untouched(run: Run, applications: Sequence[Application]) -> Iterator[Gap]:
    if not any(_was_touched(run, each) for each in applications):
        yield gap("no-pod-touched", **_struck_nodes(run, applications))
        return
    for each in applications:
        if not _was_touched(run, without_addons(each)):  # a single lookup makes kube-dns a part of an application
            yield gap("application-untouched", application=each.title, **_struck_nodes(run, [without_addons(each)]))


def _struck_nodes(run: Run, applications: Sequence[Application]) -> dict[str, str]:
    """Returns the fact that tells a fault on the nodes of these applications from one on the masters, if it holds."""
    pods = [pod for each in applications for pod in each.members]
    nodes: set[str] = set()
    for fault in hitting(run):
        nodes |= {pod.node for pod in pods_under(run, pods, fault)} & struck_targets(fault)
    return {"nodes": some_names(sorted(nodes))} if nodes else {}


def _was_touched(run: Run, application: Application) -> bool:
    return bool(_on_pods(run, application) or changes_reaching_pods(run, application))


def _on_pods(run: Run, application: Application) -> list[InjectedFault]:
    return [fault for fault in hitting(run) if touch_of(run, application, fault) == "pods"]


def _unasked(run: Run, applications: Sequence[Application]) -> Iterator[Gap]:
    """Yields the faults that no request can have noticed."""
    for each in applications:
        spans = [span_of(o) for o in run.operations if workload_of(o) in each.workloads and o.error != CLIENT_OFF]
        if missed := [fault for fault in _on_pods(run, each) if not overlaps(time_of_effect(run, fault), spans)]:
            yield gap("no-request-during-fault", faults=listed_faults(missed))


def _unjudged(run: Run, subjects: Subjects, applications: Sequence[Application]) -> Iterator[Gap]:
    judged = {name for application in applications for name in application.workloads}
    if idle := [name for name in subjects.asking_pods if name not in judged]:
        yield gap("answers-unjudged", workloads=", ".join(idle))
    is_asked = run.meta.asks_pods or any(event.role == "await" for event in run.moments)
    if not (is_asked or run.meta.tests) and any(map(_names_pods, hitting(run))):
        yield gap("pods-unasked")


def unjudged_store_clients(run: Run) -> Iterator[Gap]:
    """Yields a gap for the clients of the store or the API, in a run whose checks ask only whether the faults hit."""
    if any(event.role == "await" for event in run.moments):
        return
    names = {workload_of(o) for o in run.operations if not o.asks_service and not _is_own(run, o.workload)}
    if names - {""}:
        yield gap("answers-unjudged", workloads=", ".join(sorted(names - {""})))


def _names_pods(fault: InjectedFault) -> bool:
    return any(kind == "Pod" for kind, _ in fault.objects) or any(name.startswith(POD) for name in fault.targets)


def touching_store(run: Run, faults: Sequence[InjectedFault]) -> list[InjectedFault]:
    """Returns the faults that may have met the control plane, or a client of the store on a worker."""
    places = {o.site for o in run.operations if not o.asks_service and not _is_own(run, o.workload)}
    sites = {machine_of(run, place) for place in places}

    def touches(fault: InjectedFault) -> bool:
        if fault.objects:
            return run.meta.acts_for_pods and any(kind == "Pod" for kind, _ in fault.objects)
        machines = machines_of(run, fault) - _side_of_all_masters(run, fault) if fault.targets else {""}
        return any(not is_worker(machine) or machine in sites for machine in machines)

    return [fault for fault in faults if touches(fault)]


def _side_of_all_masters(run: Run, fault: InjectedFault) -> set[str]:
    """Returns the side of a cut that is the only one with masters. They stay together, and lose only the others."""
    if not fault.did("cut") or _names_pods(fault) or fault.targets == (fault.groups or [()])[0]:
        return set()  # an isolation has only its small side as its targets
    sides = [{machine_of(run, name) for name in group} for group in fault.groups]
    with_masters = [side for side in sides if not all(map(is_worker, side))]
    return with_masters[0] if len(with_masters) == 1 else set()


def _is_own(run: Run, workload: str) -> bool:
    return workload in run.meta.own_clients


def listed_faults(faults: Sequence[InjectedFault]) -> str:
    return some_names(list(dict.fromkeys(f"`{fault.name}`" for fault in faults)))
