"""The hosts of a cluster, and the times in which each did not run."""

import math
from bisect import bisect_right
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from operator import attrgetter

from capstan.history.effects import ON_LINKS, Effect, EffectKind
from capstan.why.evidence import Evidence, Fault
from cluster.journal.reasons import DOWN
from cluster.journal.records import Record

_ENDS = ("crash", "exit", "exited", "poweroff", "remove")
PROCESS_EVENTS = (*_ENDS, "boot", "pause", "resume", DOWN)


@dataclass(slots=True, eq=False)
class Downtime:
    """`event` is the journal's event that began it, with the `rule` that killed the host or the `error` of its exit."""

    host: str
    event: str
    since: float
    until: float = math.inf
    rule: str = ""
    error: str = ""
    cluster_stopped_at: float | None = None
    """When `down` began, if the host ended with the whole cluster."""

    @property
    def is_pause(self) -> bool:
        return self.event == "pause"


def component_of(host: str) -> str:
    return host.rpartition("-")[0]


class Processes:
    def __init__(self, evidence: Evidence, notes: Iterable[Record]) -> None:
        self.machines = evidence.machines
        self._by_rule: dict[str, list[Fault]] = {}
        self._by_component: dict[str, list[str]] = {}
        for host in sorted(self.machines):
            self._by_component.setdefault(component_of(host), []).append(host)
        self._effects: dict[str, list[tuple[Fault, Effect]]] = {}
        self.on_links: list[tuple[Fault, Effect]] = []
        self.on_watches: list[tuple[Fault, Effect]] = []
        self._holds: list[tuple[Fault, Effect]] = []
        for fault in sorted(evidence.faults, key=attrgetter("since")):
            self._holds += ((fault, hold) for hold in fault.holds)
            self.on_links += ((fault, effect) for effect in fault.effects if effect.kind in ON_LINKS)
            self.on_watches += ((fault, effect) for effect in fault.effects if effect.kind == "stale")
            for rule in fault.rules:
                self._by_rule.setdefault(rule, []).append(fault)
            for effect in fault.effects:
                for target in effect.targets:
                    self._effects.setdefault(target, []).append((fault, effect))
        self._downtimes: dict[str, list[Downtime]] = {}
        self.first_boots: dict[str, float] = {}
        stopped_at: float | None = None
        for time, _, host, _, event, data in notes:
            if event == DOWN:
                stopped_at = time
                continue
            if event == "boot":
                self.first_boots.setdefault(host, time)
                stopped_at = None
            rule, error = data.get("rule") or "", data.get("error") or ""
            self._enter(Downtime(host, event, time, rule=rule, error=error, cluster_stopped_at=stopped_at))

    def _enter(self, new: Downtime) -> None:
        downtimes = self._downtimes.setdefault(new.host, [])
        if downtimes and downtimes[-1].until == math.inf:
            if new.event != "boot" and not downtimes[-1].is_pause:
                return  # the host and its supervisor both note its end
            downtimes[-1].until = new.since
        if new.event not in ("boot", "resume"):
            downtimes.append(new)

    def of_component(self, component: str) -> list[str]:
        return self._by_component.get(component, [])

    def member_on(self, machine: str) -> str:
        """Returns the store's member on that machine, or an empty name."""
        return next((member for member in self.of_component("store") if self.machines[member] == machine), "")

    def downtimes(self, host: str, since: float, until: float) -> Iterator[Downtime]:
        """Yields those that overlap the time, the latest first."""
        downtimes = self._downtimes.get(host, ())
        for place in reversed(range(bisect_right(downtimes, until, key=attrgetter("since")))):
            if downtimes[place].until <= since:
                return
            yield downtimes[place]

    def last_end(self, host: str, at: float) -> Downtime | None:
        return next((downtime for downtime in self.downtimes(host, -math.inf, at) if not downtime.is_pause), None)

    def next_end(self, host: str, after: float) -> float:
        downtimes = self._downtimes.get(host, ())
        for place in range(bisect_right(downtimes, after, key=attrgetter("since")), len(downtimes)):
            if not downtimes[place].is_pause:
                return downtimes[place].since
        return math.inf

    def faults_on(self, host: str, since: float, until: float, *kinds: EffectKind) -> list[Fault]:
        """Returns the faults that had such an effect on the host or its machine within the time, the latest first."""
        found = {}
        for target in (host, self.machines.get(host, "")):
            for fault, effect in self._effects.get(target, ()):
                if effect.kind in kinds and min(fault.since, effect.since) <= until and since <= effect.until:
                    found[fault.id] = fault
        return sorted(found.values(), key=attrgetter("since"), reverse=True)

    def holding_too(self, downtime: Downtime, at: float) -> list[Fault]:
        """Returns the faults in force that have struck the host when it already did not run, the earliest first."""
        names = {downtime.host, self.machines.get(downtime.host)}
        kinds = ("stopped",) if downtime.is_pause else ("ended", "powered off")
        found = {}
        for fault, hold in self._holds:
            if downtime.since <= hold.since <= at < hold.until and hold.kind in kinds and names & set(hold.targets):
                found[fault.id] = fault
        return list(found.values())

    def fault_of_rule(self, rule: str, at: float) -> Fault | None:
        """The ids of rules begin anew when a cluster is started again."""
        faults = self._by_rule.get(rule, ())
        place = bisect_right(faults, at, key=attrgetter("since"))
        return faults[max(0, place - 1)] if faults else None

    def fault_behind(self, downtime: Downtime) -> Fault | None:
        if fault := self.fault_of_rule(downtime.rule, downtime.since):
            return fault
        if downtime.event == "exit":
            return None  # it has ended by itself, if only in the instant of its restart
        host, at = downtime.host, downtime.since
        if downtime.is_pause:
            faults = self.faults_on(host, at, at, "stopped")
        else:
            faults = self.faults_on(host, at, at, "ended", "powered off", "removed")
        return next(iter(faults or self.faults_on(host, at, at, "ambushed")), None)
