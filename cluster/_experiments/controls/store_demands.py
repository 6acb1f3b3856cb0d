"""Says what the faults of a run have demanded of Capstan's store, such as an election."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property

from cluster._experiments.checkers.fault_windows import STORE_PREFIX, Window, machine_of
from cluster._experiments.checkers.raft import raft_events
from cluster._experiments.history.effects import Effect
from cluster._experiments.history.record import Operation
from cluster._experiments.history.run import Run

_LONG = 2.0
"""Seconds of an outage that the retries of clients do not hide."""
_FAILURES = 4
"""A client that has failed so often has tried each member that it can reach."""


@dataclass(frozen=True, slots=True)
class Outage:
    """A time in which `members` did not run, or could not reach some of the others."""

    members: frozenset[str]
    since: float
    until: float
    is_cut: bool


class Demands:
    def __init__(self, run: Run) -> None:
        self.run = run
        self.members = frozenset(host for host in run.meta.machines if host.startswith(STORE_PREFIX))
        self._effects = [effect for fault in run.strikes if not fault.error for effect in fault.effects]

    @cached_property
    def elections(self) -> list[float]:
        """The times since the first fault at which a member became leader."""
        first = min((fault.since for fault in self.run.strikes), default=self.run.meta.seconds)
        roles = raft_events(self.run.records, "role")
        return [event.time for event in roles if event.data.get("role") == "leader" and event.time >= first]

    @cached_property
    def outages(self) -> list[Outage]:
        return [outage for fault in self.run.strikes if not fault.error for outage in self._outages_by(fault.effects)]

    def long_outages(self, windows: Sequence[Window]) -> list[Outage]:
        """Returns those that have lasted long within one of the windows."""
        least = max(_LONG, 4 * self.run.meta.timing.get("raft_election", 0.0)) - 0.01
        return [o for o in self.outages if any(min(o.until, end) - max(o.since, at) >= least for at, end in windows)]

    def stopped_during(self, outage: Outage) -> set[str]:
        """Returns the members that did not run in the middle of an outage."""
        middle = (outage.since + outage.until) / 2
        return {name for o in self.outages if not o.is_cut and o.since <= middle < o.until for name in o.members}

    def leaves_a_minority(self, outage: Outage) -> bool:
        return 0 < 2 * len(self.members - self.stopped_during(outage)) <= len(self.members)

    @property
    def needs_syncs(self) -> bool:
        """Whether all members have lost unsynced data at the same time, so that none could mend another."""
        losses = [effect for effect in self._effects if effect.kind == "unsynced lost"]
        for last in losses:
            names = [name for each in losses if each.since <= last.since <= each.until for name in each.targets]
            if self._members_in(names) == self.members:
                return True
        return False

    @property
    def stops_all(self) -> bool:
        return any(self.stopped_during(outage) == self.members for outage in self.outages)

    @property
    def strands_clients(self) -> bool:
        """Whether a client beside a member got no answers during a cut, while another client wrote."""
        beside = {machine_of(self.run, member) for member in self.members}
        for cut in self.outages:
            if cut.is_cut and self.has_writes(cut.since, cut.until):
                failed = (o for o in self._between(cut.since, cut.until) if o.outcome != "ok" and o.site in beside)
                if max(Counter(o.client for o in failed).values(), default=0) >= _FAILURES:
                    return True
        return False

    def has_writes(self, since: float, until: float) -> bool:
        answered = (o for o in self._between(since, until) if o.outcome == "ok" and o.end < until)
        return any(o.kind not in ("read", "keepalive") and o.result is not False for o in answered)

    def _between(self, since: float, until: float) -> Iterator[Operation]:
        of_store = (
            o for o in self.run.operations if not o.asks_service and o.workload not in self.run.meta.own_clients
        )
        return (o for o in of_store if since <= o.start < until)

    def _outages_by(self, effects: Sequence[Effect]) -> Iterator[Outage]:
        cuts: list[Outage] = []
        spared = self.members
        for effect in effects:
            members, until = self._members_in(effect.targets), min(effect.until, self.run.meta.seconds)
            if effect.kind in ("ended", "stopped") and members:
                yield Outage(members, effect.since, until, is_cut=False)
            elif effect.kind == "cut":
                senders = members if effect.targets else self.members
                receivers = self._members_in(effect.receivers) if effect.receivers else self.members
                if senders and receivers:
                    cuts.append(Outage(senders, effect.since, until, is_cut=True))
                    spared -= senders | receivers
        # A fault that spares a member may spare the leader, which then misses no other.
        if not spared and len(self.members) > 1:
            yield from cuts

    def _members_in(self, names: Sequence[str]) -> frozenset[str]:
        return frozenset(each for each in self.members if each in names or machine_of(self.run, each) in names)
