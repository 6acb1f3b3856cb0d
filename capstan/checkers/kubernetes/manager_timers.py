"""Says how long a timer of the controller manager can have run, by the leaderships and the faults of a run.

In Kubernetes a timer lives in the memory of one leader, and starts when that leader's cache shows the reason. A run
does not record that cache. So this module gives bounds, and a fault on the control plane widens them.
"""

import math
from collections.abc import Collection, Iterator
from itertools import pairwise
from operator import itemgetter

from capstan.checkers.failover.lost_hosts import timing_of
from capstan.checkers.fault_windows import Window, in_any_window, merge_windows
from capstan.checkers.kubernetes.leader_leases import LEASES
from capstan.checkers.object_checks import journal_events, observer_events
from capstan.checkers.reach import hosts_of
from capstan.history.absences import ENDS
from capstan.history.effects import HARMLESS, ON_LINKS, Effect
from capstan.history.run import Run
from cluster.api.meta import key_of
from cluster.config.spec import Timing
from cluster.config.timers import longest_backoff
from cluster.faults.rules import POD

_MANAGER = "controller-manager"
_ALWAYS: Window = (-math.inf, math.inf)


class ManagerTimers:
    """The bounds for one run. Without a fault, the manager's cache is at most `slack` seconds old."""

    def __init__(self, run: Run, slack: float) -> None:
        self.slack = slack
        self._leaderships = _leaderships(run)
        effects = list(_on_control_plane(run))
        timing = timing_of(run)
        windows = [(effect.since - slack, _overcome_at(effect, timing)) for effect in effects]
        self._disturbed = [_ALWAYS] if run.meta.left_in_force else merge_windows(windows)
        self._clock_rates = [(effect, effect.rate) for effect in effects if effect.kind == "clock moved"]

    def is_disturbed(self, time: float) -> bool:
        """Returns whether a fault may have kept the manager from reading or writing at this time."""
        return in_any_window(time, self._disturbed)

    def known_by(self, written: float) -> float:
        """Returns the time from which the manager no longer acts as if a write had not happened."""
        ends = (until for since, until in self._disturbed if since <= written < until)
        return next(ends, written) + self.slack

    def longest_count(self, since: float, until: float) -> float:
        """Returns the most seconds of this time that one leader can have counted on its own clock."""
        shared = (self.on_fastest_clock(max(since, began), min(until, ended)) for began, ended in self._leaderships)
        return max(shared, default=0.0)

    def on_fastest_clock(self, since: float, until: float) -> float:
        """Returns the most seconds that a master's clock can have advanced in this time."""
        rates = (rate for effect, rate in self._clock_rates if effect.since < until and since < effect.until)
        return max(0.0, until - since) * math.prod(rate for rate in rates if rate > 1)

    def certain_count(self, since: float, until: float) -> float:
        """Returns the longest part of this time in which one leader has worked without a disturbance."""
        takeovers = [(began, began) for began, _ in self._leaderships]
        breaks = merge_windows([*self._disturbed, *takeovers, (until, math.inf)])
        longest = 0.0
        for break_begins, break_ends in breaks:
            for began, ended in self._leaderships:
                longest = max(longest, min(break_begins, ended) - max(since, began))
            since = max(since, break_ends)
        return longest


def manager_outages(run: Run) -> list[Window]:
    """Returns the times in which a fault has kept all managers from renewing their Lease, as in a failover."""
    timing = timing_of(run)
    lease, period = f"kube-system/{LEASES[_MANAGER]}", max(timing.leader_retry, timing.leader_renew)
    renewals = [event.time for event in observer_events(run, "Lease") if key_of(event.object) == lease]
    silences = [
        (since, until) for since, until in pairwise([*renewals, run.meta.seconds]) if until > since + 2 * period
    ]
    timers = ManagerTimers(run, slack=period)
    return [(since, until) for since, until in silences if timers.is_disturbed(since + period)]


def has_lab_lifecycle(run: Run) -> bool:
    """Returns whether a student's controller has found the lost nodes and evicted their pods, by the rules of lab 9."""
    return "node-lifecycle-controller" in run.meta.labs


def _leaderships(run: Run) -> list[Window]:
    """Returns the times in which a manager took itself for the leader. That of a paused one overlaps the next."""
    # On a cluster that is older than the run, any manager may have been elected before the journal begins.
    leading = dict.fromkeys(hosts_of(run, _MANAGER), -math.inf)
    found: list[Window] = []
    for time, host, data, event in sorted(journal_events(run, "role", "boot", "exit", *ENDS), key=itemgetter(0)):
        if event == "role" and data.get("name") != LEASES[_MANAGER]:
            continue
        if event == "boot" and leading.get(host) == -math.inf:
            del leading[host]
        if host in leading:
            found.append((leading.pop(host), time))
        if event == "role" and data.get("role") == "leader":
            leading[host] = time
    found += [(since, math.inf) for since in leading.values()]
    return found or [_ALWAYS]  # a user's own manager need not record its elections


def _on_control_plane(run: Run) -> Iterator[Effect]:
    """Yields the effects that may have met a manager, an apiserver, the store, or a link between them."""
    machines = run.meta.machines
    masters = {machines[host] for part in (_MANAGER, "apiserver", "store") for host in hosts_of(run, part)}
    elsewhere = {name for host, machine in machines.items() if machine not in masters for name in (host, machine)}
    for fault in run.strikes:
        for effect in fault.effects:
            if effect.kind in HARMLESS or _are_all_among(effect.targets, elsewhere):
                continue
            if effect.kind in ON_LINKS and _are_all_among(effect.receivers, elsewhere):
                continue
            yield effect


def _are_all_among(names: Collection[str], elsewhere: Collection[str]) -> bool:
    """No names stand for all hosts."""
    return bool(names) and all(name in elsewhere or name.startswith(POD) for name in names)


def _overcome_at(effect: Effect, timing: Timing) -> float:
    """Returns when the store has been dialled again, a dead watch has been replaced, and a failed write repeated."""
    if effect.kind == "events missed":  # no later event repairs such a cache
        return math.inf
    dialling = min(effect.until - effect.since, timing.store_reconnect_max)  # its back-off grows with the outage
    noticing = 3 * timing.watch_keepalive + timing.request_timeout
    failing = effect.until - effect.since + dialling + noticing
    return effect.until + dialling + noticing + 2 * longest_backoff(timing, failing)
