"""Says whether a check that guards a succession has seen one.

Some checks can hardly fail until a successor takes the place of what was lost: a second pod of one name needs the
eviction of the first, and a second leader needs an election. A cut of 6 s evicts no pod, so such a check is ok whatever
the cluster would do afterwards. A cut that ends within the node's grace period shows nothing of a DaemonSet either.
A scenario with `tests` has said what it is about, and `work/` judges that instead.
"""

import math
from collections.abc import Iterator

from capstan.checkers.checker import Succession
from capstan.checkers.failover.elections import lasting_leader
from capstan.checkers.failover.lost_hosts import leader_timeout, losses_of_leader, timing_of
from capstan.checkers.failover.timeline import predict_steps
from capstan.checkers.fault_windows import hitting
from capstan.checkers.object_checks import observer_events
from capstan.checkers.validity.gaps import Gap, gap
from capstan.checkers.work.timers import WAITS, longest_node_loss
from capstan.history.effects import NOT_RUNNING
from capstan.history.run import InjectedFault, Run
from cluster.api import meta, views
from cluster.config.spec import OFF

_OF_LEADERS = {
    "election": (("store",), "elections", "the store could have elected another leader"),
    "takeover": (("kube-controller-manager", "kube-scheduler"), "lease-takeover", "a standby could have taken over"),
}
"""Each succession of leaders has their roles, its mechanism, and its event in words."""


def gaps(run: Run, check: str, succession: Succession) -> Iterator[Gap]:
    faults = [fault for fault in hitting(run) if fault.did("cut", *NOT_RUNNING)]
    if not faults or run.meta.tests or run.members:
        return
    if succession == "lost node":
        yield from _without_lost_node(run)
        return
    if succession == "eviction":
        yield from _without_eviction(run, check)
        return
    roles, mechanism, event = _OF_LEADERS[succession]
    for role in roles:
        if needed := _unexpired_timeout(run, role, faults):
            yield _too_short(mechanism, event, needed)


def _without_lost_node(run: Run) -> Iterator[Gap]:
    """Yields a gap if the run had only cuts, and all were too short to be noticed.

    Any other fault, such as a short reboot, and any change gives the controllers work without a lost node."""
    faults = hitting(run)
    if not all(fault.did("cut") for fault in faults) or any(each.role == "change" for each in run.moments):
        return
    if _has_lost_a_node(run, since=min(fault.since for fault in faults)):
        return
    _, needed = predict_steps(timing_of(run))["detected"]
    if 0 < longest_node_loss(run) < needed:
        yield _too_short("node-grace", WAITS["node-grace"].event, needed)


def _has_lost_a_node(run: Run, since: float) -> bool:
    later = (event.object for event in observer_events(run, "Node") if event.time >= since)
    return not all(map(views.node_ready, later))


def _without_eviction(run: Run, check: str) -> Iterator[Gap]:
    began, _ = run.meta.phases.get("timeline", (0.0, 0.0))
    later = (event for event in observer_events(run, "Pod") if event.time >= began)
    if any(event.type == "DELETED" or meta.deleting(event.object) for event in later):
        return
    timing = timing_of(run)
    _, needed = predict_steps(timing)["evicted"]
    if timing.eviction_interval != OFF and 0 < longest_node_loss(run) < needed:
        yield _too_short("toleration-time", WAITS["toleration-time"].event, needed)
    else:
        yield gap("no-pod-replaced", check=check)


def _unexpired_timeout(run: Run, role: str, faults: list[InjectedFault]) -> float:
    """Returns how long a leader must be lost, if it was lost for less than that and has kept its role, or else 0."""
    leader = lasting_leader(run, role, min(fault.since for fault in faults))
    if not leader:
        return 0.0
    losses = [loss.seconds for fault in faults for loss in losses_of_leader(run, fault, leader, role)]
    needed = leader_timeout(run, role)
    return needed if losses and max(losses) < needed else 0.0


def _too_short(mechanism: str, event: str, seconds: float) -> Gap:
    return gap("fault-too-short", mechanism=mechanism, event=f"{event}, which takes up to {math.ceil(seconds)} s")
