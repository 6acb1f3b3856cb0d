"""Says in the ok of a check of DaemonSets if the faults have spared their nodes.

The rule is that for applications in `fairness.py`. The check is unknown if the faults hit only other workers or pods.
It stays ok, and names each DaemonSet that was spared, if a fault named the control plane or touched another one."""

from dataclasses import replace

from capstan.checkers.application import Application, changes_touching, struck_targets, touch_of, with_pods
from capstan.checkers.checker import Finding
from capstan.checkers.fault_windows import hitting, machine_of
from capstan.checkers.inventory import Inventory, SeenPod
from capstan.checkers.object_checks import observer_events
from capstan.checkers.validity.fairness import listed_faults, names_control_plane
from capstan.checkers.validity.gaps import Detail, Gap
from capstan.history.run import InjectedFault, Run
from cluster.api import meta


class DaemonSetNodes:
    """What the faults and changes of one run have touched of its DaemonSets."""

    def __init__(self, run: Run, inventory: Inventory) -> None:
        self._run = run
        pods: dict[str, list[SeenPod]] = {meta.key_of(each.object): [] for each in observer_events(run, "DaemonSet")}
        self.are_alone = True
        """Whether no other controller had pods outside of kube-system."""
        for pod in inventory.pods:
            kind, key = pod.owners[0] if pod.owners else ("", "")
            if kind == "DaemonSet":
                pods.setdefault(key, []).append(pod)
            elif kind and not pod.is_addon:
                self.are_alone = False
        self._all = [with_pods(Application(key), own) for key, own in pods.items()]
        is_calm = not hitting(run) and not any(each.role == "change" for each in run.moments)
        self._spared = [] if is_calm else [each.name for each in self._all if not self._was_touched(each)]

    def missing(self) -> Gap | None:
        faults = hitting(self._run)
        if not faults or not self._spared or len(self._spared) < len(self._all):
            return None
        if any(names_control_plane(self._run, fault) for fault in faults):
            return None
        why = f"{self._clause}: {listed_faults(faults)} hit something else"
        return Gap("touch", f"{why}; aim at its pods or their nodes")

    def stated_in(self, finding: Finding) -> Finding:
        if not self._spared:
            return finding
        detail = Detail("daemonset-untouched", self._clause)
        return replace(finding, summary=f"{finding.summary}; {detail.text}", details=(*finding.details, detail))

    @property
    def _clause(self) -> str:
        return f"no fault touched a node of the DaemonSet {' or '.join(self._spared)}"

    def _was_touched(self, daemon_set: Application) -> bool:
        changes = (each for each in self._run.moments if each.role == "change")
        if any(("DaemonSet", daemon_set.name) in each.objects for each in changes):
            return True  # it may have no pods, by which its objects would be known
        if changes_touching(self._run, daemon_set):
            return True
        return any(self._touches(fault, daemon_set) for fault in hitting(self._run))

    def _touches(self, fault: InjectedFault, daemon_set: Application) -> bool:
        """A node counts even if its pod came later, as on one that the fault has added."""
        if touch_of(self._run, daemon_set, fault) == "pods":
            return True
        machines = {machine_of(self._run, name) for name in struck_targets(fault)}
        return not daemon_set.nodes.isdisjoint(machines)
