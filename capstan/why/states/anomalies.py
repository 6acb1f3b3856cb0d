"""Why a read has returned an old value, and why an acknowledged write was lost.

No record says which replica has answered a request. A client asks the member on its own machine first, so that one is
looked at first.
"""

import math
from collections.abc import Sequence

from capstan.history.effects import EffectKind
from capstan.history.record import Operation
from capstan.why.answer import Step
from capstan.why.causes import Causes
from capstan.why.chain import Link, State, derived, fault_link
from capstan.why.indexes.decisions import STORE, TAKEOVERS, Noted
from capstan.why.obstacles import BRIEF, Span

_FORGETTING: tuple[EffectKind, ...] = ("disk lying", "wiped", "damaged", "restored")
"""These take away what a member has synced."""
_USUAL_LAG, _RETRIED_WITHIN = 0.05, 2.0
"""Seconds in which a write reaches the other replicas of the engine eventual, and in which they notice a heal."""
_LONGEST_VALUE = 60


def stale_read_state(causes: Causes, number: int) -> State:
    operations, anomalies = causes.indexes.evidence.operations, causes.indexes.anomalies
    staleness = anomalies.stale_reads[number]
    read, write = operations[number], operations[staleness.missed]
    got, newer = _value(read.result), _change(write)
    revision = f" at revision {read.revision}" if read.revision else ""
    text = f"read {got} from {read.key}{revision}, {staleness.seconds:.3g} s after {newer} had been acknowledged"
    step = Step(read.end, read.client, text, "operation", f"op/{number}", {"missed": staleness.missed})
    found = _forgotten(causes, staleness.missed, read.end) or _behind_staleness(causes, read, write)
    if staleness.missed in anomalies.lost_writes and not found:
        found = _behind_loss(causes, staleness.missed)
    links = [_acknowledged(write, staleness.missed), *found]
    link = derived(step, links) if found else _without_fault(causes, step, links, read)
    return State(f"Operation {number} (read {read.key}) got {got} and missed {newer}", [link])


def lost_write_state(causes: Causes, number: int) -> State:
    operations, loss = causes.indexes.evidence.operations, causes.indexes.anomalies.lost_writes[number]
    write = operations[number]
    text = f"Operation {number} ({write.function} {write.key}) was acknowledged, but {_change(write)} was lost"
    found = _behind_loss(causes, number)
    links = [_acknowledged(write, number), *found]
    if loss.conflict is not None:
        clause = "it was concurrent with a write that had a later timestamp"
        step = causes.decided(loss.conflict).step
        return State(text, [derived(step, links) if found else derived(step, links, "end of record", clause)])
    step = _proof(causes, write, None if loss.witness is None else operations[loss.witness])
    if found:
        return State(text, [derived(step, links)])
    if _is_foreign(causes, write):
        return State(text, [derived(step, links, "foreign")])
    return State(text, [derived(step, links, "end of record")])


def _value(value: object) -> str:
    text = "no value" if value is None else repr(value)
    return text if len(text) <= _LONGEST_VALUE else f"{text[:_LONGEST_VALUE]}..."


def _change(write: Operation) -> str:
    if write.kind == "delete":
        return "the deletion"
    if write.kind == "txn":
        return "an append"
    return f"the write of {_value(write.value[1] if write.kind == 'cas' else write.value)}"


def _acknowledged(write: Operation, number: int) -> Link:
    revision = f" at revision {write.revision}" if write.revision else ""
    text = f"had {_change(write)} acknowledged{revision} (op/{number})"
    return derived(Step(write.end, write.client, text, "operation", f"op/{number}", revision=write.revision))


def _proof(causes: Causes, write: Operation, witness: Operation | None) -> Step:
    """The witness of a loss is a later operation that has not found the write, or the older write that is left."""
    if witness is not None and witness.start > write.end and witness.outcome == "ok":
        return Step(witness.end, witness.client, f"did not find {_change(write)}", "operation")
    text = f"no longer had {_change(write)} at the end"
    if witness is not None:
        text = f"had at the end what {_change(witness)} had left, which is older"
    return Step(causes.indexes.evidence.now, "store", text, "operation")


def _is_foreign(causes: Causes, operation: Operation) -> bool:
    """Returns whether the user's own program has sent the operation to servers of its choice."""
    run = causes.indexes.evidence.run
    return run is not None and operation.workload in run.meta.own_clients


def _without_fault(causes: Causes, step: Step, links: Sequence[Link], read: Operation) -> Link:
    if read.mode == "serializable" and not _is_foreign(causes, read):
        clause = "a serializable read does not wait for its replica to catch up; no fault is recorded in the way"
        return derived(step, links, "end of record", clause)
    return derived(step, links, "foreign" if _is_foreign(causes, read) else "end of record")


# ── stale reads ──────────────────────────────────────────────────────────────────────────────────────────────


def _behind_staleness(causes: Causes, read: Operation, write: Operation) -> list[Link]:
    run, span = causes.indexes.evidence.run, Span(write.end, read.start)
    if _is_foreign(causes, read):
        return _between_clients(causes, read, write)
    if run is not None and read.workload in run.meta.api_workloads:
        return _behind_cache(causes, read, write)
    for replica in _possible_replicas(causes, read, span):
        for source in _acknowledgers(causes, write):
            if source != replica and (found := _between_members(causes, source, replica, span)):
                return [_not_got(replica, read, write, found)]
    return []


def _between_members(causes: Causes, source: str, replica: str, span: Span) -> list[Link]:
    obstacles = causes.indexes.obstacles
    found = obstacles.of_replication(source, replica, span)
    if not found and causes.indexes.evidence.engine == "eventual" and span.seconds > _USUAL_LAG:
        # Its replicas send nothing more to a silent peer until a request has timed out and they try it again.
        found = obstacles.of_replication(source, replica, Span(span.since - _RETRIED_WITHIN, span.since))
    return causes.obstructed(found)


def _not_got(replica: str, read: Operation, write: Operation, obstacles: Sequence[Link]) -> Link:
    return derived(Step(read.start, replica, f"had not got {_change(write)}", "not-replicated"), obstacles)


def _running(causes: Causes, component: str, read: Operation) -> list[str]:
    processes = causes.indexes.processes
    hosts = processes.of_component(component)
    return [host for host in hosts if not any(processes.downtimes(host, read.end, read.end))]


def _possible_replicas(causes: Causes, read: Operation, span: Span) -> list[str]:
    """Returns the members that may have answered, the likeliest first."""
    running, nearest = _running(causes, "store", read), causes.indexes.processes.member_on(read.site)
    others = [member for member in running if member != nearest]
    if nearest in running:
        has_failed_over = read.end - read.start > BRIEF
        return [nearest, *others] if has_failed_over else [nearest]
    # Any replica is briefly behind, so a fault on one of them says nothing about which one has answered.
    return others if span.seconds > BRIEF else []


def _acknowledgers(causes: Causes, write: Operation) -> list[str]:
    """Returns the member that has acknowledged the write, or all members if that is not known."""
    indexes = causes.indexes
    if takeover := indexes.decisions.last(STORE, write.end, *TAKEOVERS):
        return [takeover.host]
    if indexes.evidence.engine == "eventual" and (nearest := indexes.processes.member_on(write.site)):
        return [nearest]
    return indexes.processes.of_component("store")


def _behind_cache(causes: Causes, read: Operation, write: Operation) -> list[Link]:
    """An apiserver answers a serializable read from its watch cache."""
    span = Span(write.end, read.start)
    for server in _running(causes, "apiserver", read) if span.seconds > BRIEF else ():
        faults = causes.indexes.processes.faults_on(server, *span, "stale")
        found = [fault_link(fault) for fault in faults[:1]]
        if found := found or causes.obstructed(causes.indexes.obstacles.of_client(server, span)):
            return [_not_got(server, read, write, found)]
    return []


def _between_clients(causes: Causes, read: Operation, write: Operation) -> list[Link]:
    """Of the user's own servers nothing is known but what lay between the machines of the two clients."""
    span = Span(write.end, read.start)
    if not (read.site and write.site) or span.seconds <= BRIEF:
        return []
    cuts = causes.indexes.obstacles.of_traffic([write.site], [read.site], span)
    text = f"was cut off from the writer's machine {write.site}; that this has kept the write away is inferred"
    return [derived(Step(read.start, read.site, text, "not-replicated"), causes.obstructed(cuts))] if cuts else []


# ── lost writes ──────────────────────────────────────────────────────────────────────────────────────────────


def _behind_loss(causes: Causes, number: int) -> list[Link]:
    write, loss = causes.indexes.evidence.operations[number], causes.indexes.anomalies.lost_writes[number]
    if loss.conflict is not None:
        return _behind_conflict(causes, write, loss.conflict)
    if _is_foreign(causes, write):
        return []
    members = _acknowledgers(causes, write)
    return (
        _faults_after(causes, members, write, *_FORGETTING)
        or _not_sent(causes, members, write)
        or _faults_after(causes, members, write, "unsynced lost")
    )


def _forgotten(causes: Causes, number: int, by: float) -> list[Link]:
    """Returns the fault of a disk that had taken a lost write away by that time."""
    write = causes.indexes.evidence.operations[number]
    if number not in causes.indexes.anomalies.lost_writes or _is_foreign(causes, write):
        return []
    found = _faults_after(causes, _acknowledgers(causes, write), write, *_FORGETTING)
    return [link for link in found if link.step.time <= by]


def _behind_conflict(causes: Causes, write: Operation, conflict: Noted) -> list[Link]:
    indexes, facts = causes.indexes, conflict.decision.facts
    source, winner = indexes.processes.member_on(write.site) or facts["loser"], facts["winner"]
    found = _between_members(causes, source, winner, Span(write.end, conflict.time))
    if not found:
        return []
    text = f"had taken a write to the same key without having got {_change(write)}"
    return [derived(Step(conflict.time, winner, text, "not-replicated"), found)]


def _faults_after(causes: Causes, members: Sequence[str], write: Operation, *kinds: EffectKind) -> list[Link]:
    """Returns the first fault that had such an effect on one of the members when they had the write."""
    processes = causes.indexes.processes
    faults = [fault for member in members for fault in processes.faults_on(member, write.end, math.inf, *kinds)]
    return [fault_link(min(faults, key=lambda fault: fault.since))] if faults else []


def _not_sent(causes: Causes, members: Sequence[str], write: Operation) -> list[Link]:
    """Returns what has kept the write from another member just after it was acknowledged."""
    span = Span(write.end, write.end + BRIEF)
    for member in members:
        for other in causes.indexes.processes.of_component("store"):
            if other != member and (found := causes.indexes.obstacles.of_replication(member, other, span)):
                step = Step(write.end, other, f"did not get {_change(write)} from {member}", "not-replicated")
                return [derived(step, causes.obstructed(found)), *_end_of_leader(causes, write)]
    return []


def _end_of_leader(causes: Causes, write: Operation) -> list[Link]:
    """A write that only the leader has is lost when that leader is replaced."""
    takeover = causes.indexes.decisions.last(STORE, write.end, *TAKEOVERS)
    return causes.end_of_leadership(takeover, causes.indexes.evidence.now) if takeover else []
