"""Finds, by the observed objects, the pods that a fault has made unready or has had evicted.

A cut touches no container, yet the control plane then marks the pods behind it as not ready, and later evicts them.
Such a disruption is due to the faults on the pod's node. If there are none and the control plane has decided it, it is
due to the faults on other machines: a cut around the only master loses every node."""

from collections.abc import Iterable, Iterator

from capstan.checkers.fault_windows import fault_end, hitting, machine_of
from capstan.checkers.inventory import Disruption, SeenPod
from capstan.history.run import InjectedFault, Run
from cluster.faults.rules import POD


def disrupted_by(run: Run, pods: Iterable[SeenPod], fault: InjectedFault) -> Iterator[SeenPod]:
    for pod in pods:
        recent = (each for each in pod.disruptions if _may_explain(run, fault, each))
        if any(cause.id == fault.id for each in recent for cause in _causes(run, pod, each)):
            yield pod


def _may_explain(run: Run, fault: InjectedFault, disruption: Disruption) -> bool:
    """A node's grace period can run out after the fault has ended, while its kubelet still connects again."""
    if fault.objects or any(name.startswith(POD) for name in fault.targets):
        return False
    late = run.meta.timing.get("node_monitor_grace", 0.0) if disruption.by_control_plane else 0.0
    return bool(fault.since <= disruption.time <= fault_end(fault, run) + late)


def _causes(run: Run, pod: SeenPod, disruption: Disruption) -> list[InjectedFault]:
    recent = [fault for fault in hitting(run) if _may_explain(run, fault, disruption)]
    suspects = [fault for fault in recent if any(machine_of(run, name) == pod.node for name in fault.targets)]
    if not suspects and disruption.by_control_plane:
        suspects = recent
    in_force = [fault for fault in suspects if disruption.time <= fault_end(fault, run)]
    return in_force or suspects
