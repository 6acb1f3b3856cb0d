"""Finds the awaits that passed only because the cluster had not noticed a fault yet."""

import math

from capstan.checkers.failover.lost_hosts import leader_timeout, lost_nodes, timing_of
from capstan.checkers.failover.timeline import predict_steps
from capstan.checkers.fault_windows import fault_end, hitting
from capstan.checkers.validity.gaps import Gap, gap
from capstan.history.run import AT_ONCE, Run, TimelineEvent


def passed_too_soon(run: Run, event: TimelineEvent) -> Gap | None:
    """An await of operations only gives the clients time, and `store is writable` is proved by a write."""
    asked = event.condition
    if not event.never_false or asked is None or asked.subject == "operations" or asked.predicate == "is writable":
        return None
    _, noticed = predict_steps(timing_of(run))["detected"]
    if asked.subject == "store":
        noticed = leader_timeout(run, "store")
    for fault in (each for each in hitting(run) if each.since <= event.time):
        is_unnoticed = event.time < min(fault_end(fault, run), fault.since + noticed) and any(lost_nodes(run, fault))
        if is_unnoticed or event.time - fault.since - fault.installing < AT_ONCE:
            seconds = math.ceil(noticed)
            why = f"it was never false, and passed before the cluster could react to `{fault.name}`"
            return gap("await-never-false", f"{why}; put `wait: {seconds}s` before it", seconds=seconds)
    return None
