"""Raft's safety properties, checked on the journals of the store's members.

Members write two events: "role" {term, role, leader} at each change, and "log" {term, last, commit, applied, snapshot}
a few times a second. Source: Ongaro and Ousterhout (2014), figure 3, and Ongaro's thesis.
"""

from bisect import bisect_left
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from capstan.checkers.checker import MAX_SENTENCES, Check, Finding, Needs, nothing_to_check, summarize
from capstan.checkers.fault_windows import STORE_PREFIX, machine_of
from capstan.checkers.options import Option, Options
from capstan.history.run import Run
from cluster.config import timers
from cluster.journal.records import JOURNAL_SPOOLING, Record

RaftViolation = tuple[str, list[int]]
"""A sentence, and numbers of records in the journal."""


@dataclass(frozen=True, slots=True)
class RaftEvent:
    """One event of a member; `number`: of its record in `Run.records`."""

    number: int
    time: float
    host: str
    boot: int
    data: Mapping[str, Any]

    @property
    def label(self) -> str:
        return f"{self.host} (boot {self.boot})"

    def get(self, name: str) -> int:
        value = self.data.get(name)
        return value if type(value) is int else 0


def raft_events(records: Iterable[Record], event: str) -> Iterator[RaftEvent]:
    """Yields the events of the store's members: other components have a "role" too, but no term.

    A long run has too many states of logs for a list."""
    for number, r in JOURNAL_SPOOLING.numbered(records, (event,)):
        if len(r) == 6 and isinstance(r[5], Mapping) and type(r[5].get("term")) is int:
            yield RaftEvent(number, float(r[0]), str(r[2]), int(r[3]), r[5])


def _finding(run: Run, check: str, violations: Sequence[RaftViolation], looked_at: int, what: str) -> Finding:
    evidence = {"records": violations[0][1]} if violations else {}
    hosts = (str(run.records[number][2]) for _, numbers in violations[:MAX_SENTENCES] for number in numbers)
    return summarize(check, [sentence for sentence, _ in violations], looked_at, what, evidence, hosts=hosts)


# ── terms and leaders ────────────────────────────────────────────────────────────────────────────────────────


def _duplicate_leaders(roles: Iterable[RaftEvent]) -> Iterator[tuple[RaftEvent, RaftEvent]]:
    """Election safety: at most one leader is elected in a term. The same member after a restart is another leader."""
    leaders: dict[int, RaftEvent] = {}
    for event in roles:
        if event.data.get("role") == "leader":
            first = leaders.setdefault(event.get("term"), event)
            if (first.host, first.boot) != (event.host, event.boot):
                yield first, event


def _check_one_leader_per_term(run: Run, _: Options) -> Finding:
    roles = list(raft_events(run.records, "role"))
    violations: list[RaftViolation] = [
        (
            f"term {first.get('term')} has two leaders: {first.label} from {first.time:.3f} s and {second.label} from "
            f"{second.time:.3f} s",
            [first.number, second.number],
        )
        for first, second in _duplicate_leaders(roles)
    ]
    return _finding(run, "one-leader-per-term", violations, len(roles), "role changes")


def _check_terms_monotonic(run: Run, _: Options) -> Finding:
    """A term is durable before it is used, so a restart does not take it back either; a wiped disk does."""
    if "etcd" in run.meta.programs.values():
        text = "etcd logs a term before it has saved it, so its log does not show whether terms are durable"
        return Finding("term-never-back", "unknown", text)
    roles = list(raft_events(run.records, "role"))
    violations: list[RaftViolation] = []
    newest: dict[str, RaftEvent] = {}
    wiped = {target for fault in run.strikes if fault.did("wiped") for target in fault.targets}
    for event in roles:
        before = newest.get(event.host)
        was_wiped = event.host in wiped or machine_of(run, event.host) in wiped
        if before is not None and event.boot != before.boot and was_wiped:
            before = None
        if before is not None and event.get("term") < before.get("term"):
            text = f"the term of {event.label} went back from {before.get('term')} at {before.time:.3f} s to"
            violations.append((f"{text} {event.get('term')} at {event.time:.3f} s", [before.number, event.number]))
        newest[event.host] = event
    return _finding(run, "term-never-back", violations, len(roles), "role changes")


def _check_removed_members(run: Run, options: Options) -> Finding:
    """Thesis 4.2.2: a leader that is not in the new configuration steps down once that is committed."""
    removed: dict[str, float] = {}
    for fault in run.strikes:
        for effect in fault.effects_of("removed"):
            members = [name for name in effect.targets if name.startswith(STORE_PREFIX)]
            for name in members:
                removed.setdefault(name, effect.since + options["within"])
    if not removed:
        return nothing_to_check("removed-never-leads", "members that were removed")
    violations: list[RaftViolation] = [
        (
            f"{event.label} leads term {event.get('term')} at {event.time:.3f} s, though it was removed by "
            f"{removed[event.host]:.3f} s",
            [event.number],
        )
        for event in raft_events(run.records, "role")
        if event.data.get("role") == "leader" and event.time > removed.get(event.host, event.time)
    ]
    return _finding(run, "removed-never-leads", violations, len(removed), "removed members")


# ── logs ─────────────────────────────────────────────────────────────────────────────────────────────────────


def _check_commit_index(run: Run, _: Options) -> Finding:
    """Within a boot no index goes back, only committed entries are applied, and no log loses committed entries."""
    violations: list[RaftViolation] = []
    for before, event in _consecutive_events(raft_events(run.records, "log")):
        for name in ("commit", "applied", "snapshot"):
            if event.get(name) < before.get(name):
                text = f"{event.label}: {name} index went back from {before.get(name)} at {before.time:.3f} s to"
                violations.append((f"{text} {event.get(name)} at {event.time:.3f} s", [before.number, event.number]))
        if event.get("last") < before.get("commit"):
            text = f"{event.label}: its log ends at index {event.get('last')} at {event.time:.3f} s, though index"
            text += f" {before.get('commit')} was committed at {before.time:.3f} s"
            violations.append((text, [before.number, event.number]))
    looked_at = 0
    for event in raft_events(run.records, "log"):
        looked_at += 1
        if event.get("applied") > event.get("commit"):
            text = f"{event.label} had applied index {event.get('applied')} at {event.time:.3f} s, but only"
            violations.append((f"{text} {event.get('commit')} was committed", [event.number]))
        if event.get("commit") > event.get("last"):
            text = f"{event.label} had commit index {event.get('commit')} at {event.time:.3f} s, but its log ends at"
            violations.append((f"{text} {event.get('last')}", [event.number]))
    return _finding(run, "commit-never-back", violations, looked_at, "log states")


def _consecutive_events(events: Iterable[RaftEvent]) -> Iterator[tuple[RaftEvent, RaftEvent]]:
    """Each event with the one before it in the same boot."""
    last: dict[tuple[str, int], RaftEvent] = {}
    for event in events:
        before = last.get((event.host, event.boot))
        if before is not None:
            yield before, event
        last[event.host, event.boot] = event


def _check_leader_completeness(run: Run, _: Options) -> Finding:
    """A new leader's first "log" event of its term must have the last entry that was committed in earlier terms."""
    leaders = [e for e in raft_events(run.records, "role") if e.data.get("role") == "leader"]
    logs = _telling_logs(raft_events(run.records, "log"), leaders)
    violations: list[RaftViolation] = []
    looked_at = 0
    for leader in leaders:
        own = next((e for e in logs if e.number > leader.number and e.label == leader.label), None)
        earlier = [e for e in logs if e.time <= leader.time and e.get("term") < leader.get("term")]
        if own is None or not earlier or own.get("term") != leader.get("term"):
            continue
        looked_at += 1
        newest = max(earlier, key=lambda e: e.get("commit"))
        index = newest.get("commit")
        committed_term, own_term = _term_at(newest, index), _term_at(own, index)
        if own.get("last") < index:
            had, committed = f"a log that ends at index {own.get('last')}", f"index {index}"
        elif committed_term and own_term and committed_term != own_term:
            had, committed = f"an entry of term {own_term} at index {index}", f"one of term {committed_term} there"
        else:
            continue
        text = (
            f"{leader.label} was elected in term {leader.get('term')} at {leader.time:.3f} s with {had}, though "
            f"{newest.label} had committed {committed} at {newest.time:.3f} s"
        )
        violations.append((text, [leader.number, own.number, newest.number]))
    return _finding(run, "leader-completeness", violations, looked_at, "new leaders with a known log")


def _term_at(log: RaftEvent, index: int) -> int:
    """Returns the term of an entry, or 0 if the note does not reach back to it."""
    return max((term for start, term in log.data.get("terms", ()) if start <= index), default=0)


def _telling_logs(logs: Iterable[RaftEvent], leaders: Sequence[RaftEvent]) -> list[RaftEvent]:
    """Returns the few states of logs that decide about these leaders, in their order.

    They are each host's first state after each election, and for each term its highest commit index between two."""
    times, numbers = sorted(leader.time for leader in leaders), [leader.number for leader in leaders]
    first: dict[tuple[int, str, int], RaftEvent] = {}
    highest: dict[tuple[int, int], RaftEvent] = {}
    for event in logs:
        first.setdefault((bisect_left(numbers, event.number), event.host, event.boot), event)
        place = (bisect_left(times, event.time), event.get("term"))
        if place not in highest or event.get("commit") > highest[place].get("commit"):
            highest[place] = event
    telling = {event.number: event for event in (*first.values(), *highest.values())}
    return [telling[number] for number in sorted(telling)]


def _check_state_machine_safety(run: Run, _: Options) -> Finding:
    """Compares the state's hash of members at the same applied index ("hash" in a log event, if there is one), and of
    the replicas' final states at the same revision."""
    states: dict[int, RaftEvent] = {}
    violations: list[RaftViolation] = []
    looked_at = 0
    for event in raft_events(run.records, "log"):
        if "hash" not in event.data:
            continue
        looked_at += 1
        index, digest = event.get("applied"), event.data["hash"]
        first = states.setdefault(index, event)
        if first.data["hash"] != digest:
            text = (
                f"at index {index} the state of {first.label} is {first.data['hash']}, that of {event.label} {digest}"
            )
            violations.append((text, [first.number, event.number]))
    finals: dict[Any, tuple[str, Any]] = {}
    differing: list[str] = []
    for name, row in sorted((run.finals.get("store") or {}).items()):
        looked_at += 1
        revision, digest = row.get("revision"), row.get("hash")
        other, expected = finals.setdefault(revision, (name, digest))
        if expected != digest:
            text = f"at revision {revision} the state of {other} is {expected}, that of {name} {digest}"
            violations.append((text, []))
            differing += [other, name]
    finding = _finding(run, "log-matching-from-journal", violations, looked_at, "states of members")
    return replace(finding, hosts=(*finding.hosts, *differing))


RECORDS = ("records",)
CHECKS: Mapping[str, Check] = {
    "one-leader-per-term": Check(
        "Raft, election safety: at most one leader is elected in a term.",
        _check_one_leader_per_term,
        RECORDS,
        about="store",
        needs=Needs(after="election"),
    ),
    "term-never-back": Check(
        "The term of a store member never goes back.", _check_terms_monotonic, RECORDS, about="store"
    ),
    "removed-never-leads": Check(
        "A removed store member does not lead.",
        _check_removed_members,
        ("records", "strikes"),
        {
            "within": Option(
                "duration",
                "time that a leader has to step down after its removal",
                1.0,
                grows_with=timers.STORE_ELECTED,
            )
        },
        about="store",
    ),
    "commit-never-back": Check(
        "Committed log entries stay committed, and only they are applied.", _check_commit_index, RECORDS, about="store"
    ),
    "leader-completeness": Check(
        "Raft, leader completeness: a new leader has every entry committed in earlier terms.",
        _check_leader_completeness,
        RECORDS,
        about="store",
        needs=Needs(after="election"),
    ),
    "log-matching-from-journal": Check(
        "Raft, state machine safety: members that applied the same log index have the same state.",
        _check_state_machine_safety,
        ("records", "finals"),
        about="store",
    ),
}
