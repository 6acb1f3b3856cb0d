"""Says whether a check that guards a succession has seen one.

Some checks can hardly fail until a successor takes the place of what was lost: a second pod of one name needs the
eviction of the first, and a second leader needs an election. A cut of 6 s evicts no pod, so such a check is ok whatever
the cluster would do afterwards. A scenario with `tests` has said what it is about, and `work/` judges that instead.
"""

import math

from capstan.checkers.checker import Succession
from capstan.checkers.failover.elections import lasting_leader
from capstan.checkers.failover.lost_hosts import leader_timeout, losses_of_leader, timing_of
from capstan.checkers.failover.timeline import predict_steps
from capstan.checkers.fault_windows import hitting
from capstan.checkers.object_checks import observer_events
from capstan.checkers.validity.gaps import Detail, Gap, gap
from capstan.checkers.work.timers import WAITS, longest_node_loss
from capstan.history.effects import NOT_RUNNING
from capstan.history.run import InjectedFault, Run
from cluster.api import meta
from cluster.config.spec import OFF

_OF_LEADERS = {
    "election": (("store",), "the store could have elected another leader"),
    "takeover": (("kube-controller-manager", "kube-scheduler"), "a standby could have taken over"),
}
"""Each succession of leaders has their roles, and its event in words."""


def doubt_or_detail(run: Run, succession: Succession) -> Gap | Detail | None:
    # A drawn fault is meant to be too short at times.
    faults = [fault for fault in hitting(run) if fault.did("cut", *NOT_RUNNING) and not fault.may_miss]
    if not faults or run.meta.tests or run.members:
        return None
    if succession == "eviction":
        return _without_eviction(run)
    roles, event = _OF_LEADERS[succession]
    needed = max(_unexpired_timeout(run, role, faults) for role in roles)
    return _too_short(event, needed) if needed else None


def _without_eviction(run: Run) -> Gap | Detail | None:
    began, _ = run.meta.phases.get("timeline", (0.0, 0.0))
    later = (event for event in observer_events(run, "Pod") if event.time >= began)
    if any(event.type == "DELETED" or meta.deleting(event.object) for event in later):
        return None
    timing = timing_of(run)
    _, needed = predict_steps(timing)["evicted"]
    if timing.eviction_interval != OFF and 0 < longest_node_loss(run) < needed:
        return _too_short(WAITS["toleration-time"].event, needed)
    return Detail("nothing-moved", "no pod had to move, since none was evicted or deleted")


def _unexpired_timeout(run: Run, role: str, faults: list[InjectedFault]) -> float:
    """Returns how long a leader must be lost, if it was lost for less than that and has kept its role, or else 0."""
    leader = lasting_leader(run, role, min(fault.since for fault in faults))
    if not leader:
        return 0.0
    losses = [loss.seconds for fault in faults for loss in losses_of_leader(run, fault, leader, role)]
    needed = leader_timeout(run, role)
    return needed if losses and max(losses) < needed else 0.0


def _too_short(event: str, seconds: float) -> Gap:
    needed = math.ceil(seconds)
    return gap("fault-too-short", f"the faults ended before {event}; let one last for {needed} s", seconds=needed)
