"""The recorded decisions: which one has made a write, which one a trigger means, and how long a wait held."""

import math
from bisect import bisect_right
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from operator import attrgetter

from capstan.why.indexes.changes import ChangeIndex, Write
from capstan.why.indexes.processes import Processes, component_of
from cluster.journal.decisions.values import Awaited, Counted, Decision, Earlier, Silence, decision_of
from cluster.journal.records import Record

STORE = "leader:store"
TAKEOVERS = ("raft-won", "lease-acquired")
TOLERATIONS = ("taint-tolerated", "taint-tolerated-for-ever")
_LEASE_ENDS = ("lease-lost", "lease-released")
_TIME = attrgetter("time")
_NUMBER = attrgetter("number")


@dataclass(slots=True, eq=False)
class Noted:
    """A decision as a host has noted it. `number` is its place among all decisions, and `write` has carried it out.
    At `superseded` the same component decided about the subject again."""

    time: float
    host: str
    decision: Decision
    number: int
    superseded: float = math.inf
    write: Write | None = None
    boot: int = 0
    lamport: int = 0

    @property
    def since(self) -> float:
        """The beginning of the longest silence that has led to it."""
        seconds = [trigger.seconds for trigger in self.decision.because if isinstance(trigger, Silence)]
        return self.time - max(seconds, default=0.0)


class DecisionIndex:
    def __init__(self, notes: Iterable[Record], changes: ChangeIndex, processes: Processes) -> None:
        self._changes, self._processes = changes, processes
        self.by_subject: dict[str, list[Noted]] = {}
        self.behind: dict[Write, Noted] = {}
        self.waits: dict[str, list[Noted]] = {}
        self._by_rule: dict[tuple[str, str, str], list[Noted]] = {}
        self._waits_of_host: dict[tuple[str, str], list[Noted]] = {}
        self._awaiting: dict[str, list[Noted]] = {}
        self._latest: dict[tuple[str, str, str], Noted] = {}
        self._ends: dict[Noted, float] = {}
        self.all = decisions = [
            Noted(time, host, decision_of(data), number, boot=boot, lamport=lamport)
            for number, (time, lamport, host, boot, _, data) in enumerate(notes)
        ]
        writes = {(write.change.subject, write.change.revision): write for write in changes.writes}
        for noted in decisions:
            self._enter(noted)
            self._tie(noted, writes.get((noted.decision.subject, noted.decision.revision)))
        for noted in decisions:
            if noted.decision.revision < 0:
                self._tie(noted, self._unanswered_write(noted))

    def _enter(self, noted: Noted) -> None:
        decision, subject = noted.decision, noted.decision.subject
        component = (noted.host, decision.facts.get("controller", ""), subject)
        if component in self._latest:
            self._latest[component].superseded = noted.time
        self._latest[component] = noted
        self.by_subject.setdefault(subject, []).append(noted)
        self._by_rule.setdefault((noted.host, subject, decision.rule), []).append(noted)
        if decision.waits:
            self.waits.setdefault(subject, []).append(noted)
            if held := decision.facts.get("holds"):  # a pod that its StatefulSet does not create yet
                self.waits.setdefault(held, []).append(noted)
            self._waits_of_host.setdefault((noted.host, subject), []).append(noted)
            for trigger in decision.because:
                if isinstance(trigger, Awaited):
                    self._awaiting.setdefault(trigger.subject, []).append(noted)

    def _tie(self, noted: Noted, write: Write | None) -> None:
        # A request that changes nothing is answered with the revision of someone else's write.
        if write is not None and write not in self.behind and write.change.writer in ("", noted.host):
            self.behind[write], noted.write = noted, write

    def _unanswered_write(self, noted: Noted) -> Write | None:
        """Returns the host's write of the subject that no other decision accounts for."""
        writes = self._changes.by_subject.get(noted.decision.subject, ())
        free = [write for write in writes if write not in self.behind and write.change.writer in ("", noted.host)]
        made = [write for write in free if write.time <= noted.time]
        return made[-1] if made else next(iter(free), None)

    def place_of(self, creation: Write) -> str:
        triggers = self.behind[creation].decision.because if creation in self.behind else ()
        return next((trigger.place for trigger in triggers if isinstance(trigger, Counted)), "")

    def earlier(self, noted: Noted, trigger: Earlier) -> Noted | None:
        host = trigger.host or noted.host
        candidates = self._by_rule.get((host, trigger.subject, trigger.rule), ())
        if host == noted.host:
            end = bisect_right(candidates, noted.number - 1, key=_NUMBER)
        else:
            end = bisect_right(candidates, noted.time, key=_TIME)
        for place in reversed(range(end)):
            if trigger.facts.items() <= candidates[place].decision.facts.items():
                return candidates[place]
        return None

    def back_from(self, subject: str, at: float) -> Iterator[Noted]:
        decisions = self.by_subject.get(subject, ())
        return (decisions[place] for place in reversed(range(bisect_right(decisions, at, key=_TIME))))

    def last(self, subject: str, at: float, *rules: str) -> Noted | None:
        return next((noted for noted in self.back_from(subject, at) if noted.decision.rule in rules), None)

    def next_of(self, host: str, subject: str, after: Noted, rules: Sequence[str]) -> Noted | None:
        found: list[Noted] = []
        for rule in rules:
            decisions = self._by_rule.get((host, subject, rule), [])
            place = bisect_right(decisions, after.number, key=_NUMBER)
            found += decisions[place : place + 1]
        return min(found, key=_NUMBER, default=None)

    def has_led(self, host: str) -> bool:
        return any((host, f"leader:{component_of(host)}", rule) in self._by_rule for rule in TAKEOVERS)

    def resignation(self, takeover: Noted) -> Noted | None:
        """Returns the decision with which that leader has stepped down."""
        rules = (*_LEASE_ENDS, "raft-lost-quorum", "raft-removed", "raft-term")
        return self.next_of(takeover.host, takeover.decision.subject, takeover, rules)

    def holding(self, subject: str, at: float) -> list[Noted]:
        """Returns the waits about the subject that hold at that time."""
        waits = (wait for wait in self.waits.get(subject, ()) if wait.time <= at < self.end_of(wait))
        return [wait for wait in waits if not self._is_taint_gone(wait, at)]

    def _is_taint_gone(self, wait: Noted, at: float) -> bool:
        """The controller notes nothing about a pod when its node loses the taint that the pod has tolerated."""
        if wait.decision.rule not in TOLERATIONS:
            return False
        node = self._changes.named(f"Node/{wait.decision.facts['node']}", at)
        taints = node.value(at, "taints") if node else None
        return taints is not None and wait.decision.facts["taint"] not in taints

    def awaiting(self, subject: str, at: float) -> list[Noted]:
        """Returns the waits of other subjects for this one."""
        return [wait for wait in self._awaiting.get(subject, ()) if wait.time <= at < self.end_of(wait)]

    def waits_of(self, host: str, subject: str, since: float, until: float) -> Iterator[Noted]:
        """Yields the host's waits that overlap the time. One is noted only when its silence has lasted a while."""
        waits = self._waits_of_host.get((host, subject), ())
        for place in range(max(0, bisect_right(waits, since, key=_TIME) - 1), len(waits)):
            if waits[place].since > until:
                return
            if self.end_of(waits[place]) > since:
                yield waits[place]

    def end_of(self, wait: Noted) -> float:
        if wait not in self._ends:
            self._ends[wait] = min(self._possible_ends(wait))
        return self._ends[wait]

    def _possible_ends(self, wait: Noted) -> Iterator[float]:
        yield wait.superseded
        yield self._processes.next_end(wait.host, wait.time)
        history = self._changes.named(wait.decision.subject, wait.time)
        if history is None:
            return
        if removal := history.last(math.inf, "removed"):
            yield removal.time
        # A paused leader notes nothing, so its successor's takeover ends its waits too.
        role = f"leader:{component_of(wait.host)}"
        for candidate in self._processes.of_component(component_of(wait.host)) if role in self.by_subject else ():
            rules = _LEASE_ENDS if candidate == wait.host else TAKEOVERS
            if change := self.next_of(candidate, role, wait, rules):
                yield change.time
