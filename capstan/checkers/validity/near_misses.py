"""Finds the faults that struck an application's pods, and yet missed what its checks of data are about."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from capstan.checkers.application import Application, effects_on_pods, pods_struck
from capstan.checkers.clients.acknowledged import is_acknowledged_write
from capstan.checkers.fault_windows import fault_end
from capstan.checkers.validity.gaps import Gap, gap
from capstan.history.effects import Effect, EffectKind
from capstan.history.record import Operation
from capstan.history.run import InjectedFault, Run
from cluster.api.meta import key_of
from cluster.api.service_account import SERVICE_ACCOUNT
from cluster.config.cluster_names import in_world
from cluster.faults.container_rules import container_label

_DOWN: tuple[EffectKind, ...] = ("ended", "containers ended", "powered off")
_DYING = 0.05
"""Seconds after the beginning of a fault, and before its end, in which a pod may still or again run."""
_QUIET = 1.0
"""Seconds without a write before a power cut in which many programs sync in the background."""


def near_misses(
    run: Run, application: Application, faults: Sequence[InjectedFault], operations: Sequence[Operation]
) -> Iterator[Gap]:
    """The `faults` have struck the application, whose `operations` a check has judged."""
    for fault in (fault for fault in faults if not fault.may_miss):
        if answer_of_the_dead(run, application, fault, operations):
            why = f"the client answered `ok` while `{fault.name}` kept every pod down"
            yield gap("client", f"{why}; let it answer only what a pod has answered", fault=fault.name)
    servers = [spared_server(application, fault) for fault in faults]
    if servers and all(servers):
        why = f"`{faults[0].name}` left the container {servers[0]} alone; aim it at that container"
        yield gap("weak-fault", why, fault=faults[0].name, container=servers[0])
    cuts = [fault for fault in faults if fault.did("unsynced lost")]
    yield from _quiet_cuts(application, cuts, list(filter(is_acknowledged_write, operations)))


def _quiet_cuts(application: Application, cuts: Sequence[InjectedFault], writes: Sequence[Operation]) -> Iterator[Gap]:
    """A program that syncs soon after its answer loses only what was acknowledged just before a cut."""
    if any(loss.bytes and loss.pod in application.pods for cut in cuts for loss in cut.losses or ()):
        return
    moments = [effect.since for cut in cuts for effect in cut.effects_of("unsynced lost")]
    pauses: list[float] = []
    for moment in moments:
        pauses += [moment - write.end for write in writes if write.end <= moment + _DYING]
    if pauses and min(pauses) > _QUIET:
        why = f"nothing was at risk: no write was acknowledged in the {min(pauses):.1f} s before a power cut"
        yield Gap("risk", f"{why}; raise the workload's `rate`, and let it write until the cut")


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
