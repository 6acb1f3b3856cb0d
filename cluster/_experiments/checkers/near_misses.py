"""Finds the faults that struck an application's pods, and yet missed what its checks of data are about."""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from cluster._base.cluster_names import in_world
from cluster._experiments.checkers.application import Application, effects_on_pods, pods_struck
from cluster._experiments.checkers.clients.acknowledged import is_acknowledged_write
from cluster._experiments.checkers.fairness import writable_mounts
from cluster._experiments.checkers.fault_windows import fault_end
from cluster._experiments.history.effects import ON_LINKS, Effect, EffectKind
from cluster._experiments.history.record import Operation
from cluster._experiments.history.run import InjectedFault, Run
from cluster._kubernetes.api.meta import key_of
from cluster._kubernetes.api.service_account import SERVICE_ACCOUNT
from cluster._world.container_rules import container_label
from cluster._world.faults import OUTSIDE, POD
from cluster._world.ruleset import is_traffic

_DOWN: tuple[EffectKind, ...] = ("ended", "containers ended", "powered off")
_ON_FILES: tuple[EffectKind, ...] = ("wiped", "damaged", "disk failing", "disk lying", "disk slowed")
_DYING = 0.05
"""Seconds after the beginning of a fault, and before its end, in which a pod may still or again run."""
_QUIET = 1.0
"""Seconds without a write before a power cut in which many programs sync in the background."""


def near_misses(
    run: Run, application: Application, faults: Sequence[InjectedFault], operations: Sequence[Operation]
) -> Iterator[str]:
    """Yields a clause for each. `faults` have struck the application, whose `operations` a check has judged."""
    writes = list(filter(is_acknowledged_write, operations))
    cuts = [fault for fault in faults if fault.did("unsynced lost")]
    if cuts and all(_was_synced(run, cut, writes) for cut in cuts):
        yield f"`sync` had made every write durable before `{cuts[0].name}`"
    elif cuts:
        yield from _gentle_cuts(application, cuts, writes)
    moves = [fault for fault in faults if fault.did("clock moved")]
    if moves and all(map(_is_one_jump_forward, moves)):
        yield "the clocks only jumped forward, so a time that comes twice may not show"
    divisions = [fault for fault in faults if _divided_replicas(application, fault)]
    if divisions and all(_cut_off_clients(application, fault) for fault in divisions):
        text = f"`{divisions[0].name}` cut off the clients too, so the answers of a pod without its peers may not show"
        yield f"{text}; a `partition` between pods spares the clients"
    for fault in faults:
        if not fault.may_miss:
            yield from _of_one_fault(run, application, fault, cuts, operations)


def _of_one_fault(
    run: Run,
    application: Application,
    fault: InjectedFault,
    cuts: Sequence[InjectedFault],
    operations: Sequence[Operation],
) -> Iterator[str]:
    if server := spared_server(application, fault):
        yield f"`{fault.name}` left the container {server} alone"
    if _hit_only_probes(application, fault):
        yield f"`{fault.name}` hit no connection of a client or a pod; `at` puts clients on the cluster's machines"
    if fault.did(*_ON_FILES):
        yield from _spared_files(run, application, fault)
    if fault.args.get("way") == "sync-error":
        yield from _harmless_failed_syncs(run, fault, cuts)
    if answer_of_the_dead(run, application, fault, operations):
        yield (
            f"the client answered `ok` while `{fault.name}` kept every pod down, so its answers may not be the server's"
        )


def _spared_files(run: Run, application: Application, fault: InjectedFault) -> Iterator[str]:
    if files := fault.args.get("files"):
        yield f"`{fault.name}` hit no file but {', '.join(files)}"
    if not (volume := fault.args.get("volume")):
        return
    struck = pods_struck(run, application, fault)
    mounts = [mount for pod in application.members if pod.name in struck for mount in writable_mounts(pod)]
    hit = {mount["name"] for mount in mounts if volume in (mount["name"], mount["mountPath"])}
    if spared := sorted({mount["mountPath"] for mount in mounts if mount["name"] not in hit}):
        yield f"`{fault.name}` left the files in {', '.join(spared)} alone"


def _harmless_failed_syncs(run: Run, fault: InjectedFault, cuts: Sequence[InjectedFault]) -> Iterator[str]:
    """The data of a sync that has failed stays unsynced, so the next one that succeeds saves it."""
    later = [cut.since for cut in cuts if cut.since >= fault.since]
    if not later:
        yield f"no power cut followed `{fault.name}`, and only that would show what a failed sync loses"
    elif min(later) > fault_end(fault, run):
        yield f"`{fault.name}` ended before the power cut, so a later sync may have saved its data; try `sync-drop`"


def _connections_cut(fault: InjectedFault) -> list[tuple[str, str]]:
    links = fault.links if fault.did("cut") else ()
    return [(link.src, link.dst.partition(":")[2]) for link in links if link.hit]


def _divided_replicas(application: Application, fault: InjectedFault) -> bool:
    """A pod of another workload may be just a client."""
    groups = {POD + pod.name: pod.group for pod in application.members}
    return any(source in groups and groups[source] == groups.get(target) for source, target in _connections_cut(fault))


def _cut_off_clients(application: Application, fault: InjectedFault) -> bool:
    """Clients on several machines may have been on both sides of the cut."""
    sources = {source for source, target in _connections_cut(fault) if target.removeprefix(POD) in application.pods}
    return (application.sites or {OUTSIDE}) <= sources


def _is_one_jump_forward(fault: InjectedFault) -> bool:
    return "period" not in fault.args and fault.args.get("by", 0) > 0


def _gentle_cuts(application: Application, cuts: Sequence[InjectedFault], writes: Sequence[Operation]) -> Iterator[str]:
    """A program that syncs soon after its answer loses only what was acknowledged just before a cut."""
    if any(loss.bytes and loss.pod in application.pods for cut in cuts for loss in cut.losses or ()):
        return
    if all(list(cut.args.get("calls") or ()) == ["sync"] for cut in cuts):
        yield "the power was cut only right after syncs, so an answer before its sync would not show"
        return
    moments = [effect.since for cut in cuts for effect in cut.effects_of("unsynced lost")]
    gaps: list[float] = []
    for moment in moments:
        gaps += [moment - write.end for write in writes if write.end <= moment + _DYING]
    if gaps and min(gaps) > _QUIET:
        yield f"no write was acknowledged in the {min(gaps):.1f} s before a power cut, so a late sync would not show"


def answer_of_the_dead(
    run: Run, application: Application, fault: InjectedFault, operations: Sequence[Operation]
) -> Operation | None:
    """Returns an operation that succeeded while this fault kept all pods of the application from running."""
    is_down = fault.did("ended", "powered off") and not any(effect.lingers for effect in fault.effects)
    if not application.pods or not is_down or spared_server(application, fault):
        return None
    if pods_struck(run, application, fault) != application.pods:
        return None
    ends = [effect for effect in effects_on_pods(application.members, fault) if effect.kind in _DOWN]
    if not ends:
        return None
    since = max(effect.since for effect in ends) + _DYING
    until = min(_surely_until(run, fault, effect) for effect in ends) - _DYING
    return next((o for o in operations if o.outcome == "ok" and since < o.start and o.end < until), None)


def _surely_until(run: Run, fault: InjectedFault, effect: Effect) -> float:
    """An effect without an end of its own stops at some moment while its fault is undone."""
    end = fault_end(fault, run)
    return effect.until if effect.until < end else end - fault.healing


def _was_synced(run: Run, cut: InjectedFault, writes: Sequence[Operation]) -> bool:
    syncs = [event.time for event in run.moments if event.role == "sync" and event.time <= cut.since]
    last = max(syncs, default=math.inf)
    return bool(syncs) and not any(last < write.start and write.end < cut.since for write in writes)


def spared_server(application: Application, fault: InjectedFault) -> str:
    """Returns the container that serves, if the fault has hit only others beside it, such as a sidecar for logs."""
    hit = {link.src for link in fault.links if link.hit}
    for pod in application.members:
        name, containers = in_world(pod.cluster, key_of(pod.object)), pod.object["spec"].get("containers", ())
        struck = [each for each in containers if container_label(name, each["name"]) in hit]
        servers = list(filter(_serves, containers))
        if struck and servers and not any(map(_serves, struck)):
            return str(servers[0]["name"])
    return ""


def _serves(container: Mapping[str, Any]) -> bool:
    has_volume = any(mount["mountPath"] != SERVICE_ACCOUNT for mount in container.get("volumeMounts") or ())
    return has_volume or bool(container.get("ports") or container.get("readinessProbe"))


def _hit_only_probes(application: Application, fault: InjectedFault) -> bool:
    """A connection from a machine without clients is that of a kubelet."""
    sources = {link.src for link in fault.links if link.hit and is_traffic(link.dst)}
    if not sources or not fault.did(*ON_LINKS):
        return False
    return not any(name == OUTSIDE or name.startswith(POD) or name in application.sites for name in sources)
