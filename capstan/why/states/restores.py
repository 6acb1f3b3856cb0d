"""Explains what a restore of the store has done to an object, which no write and no decision shows.

The rest of the explainer takes revisions for the order of time, and every noted write for a part of the store. After a
restore neither holds. So it is given the record without the lost writes (`evidence_at`), and this module answers for
the objects that had such writes, or whose later writes no cache has seen.

Say that a backup is taken at revision 100, and restored at revision 300 without a bump. A pod that was created at 120
is not in the store, and its kubelet, which waits for revision 301, keeps it running. A Deployment that is created next
gets the revision 101. Every watch skips that too, so the Deployment gets no pods.
"""

import math
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from itertools import pairwise
from operator import attrgetter

from capstan.history.restores import Restore, Restores
from capstan.why.answer import Step
from capstan.why.causes import Causes
from capstan.why.chain import Link, State, derived, fault_link
from capstan.why.evidence import Evidence
from capstan.why.indexes.changes import Write, kind_of
from capstan.why.words import title
from cluster.config.node_hosts import kubelet_of
from cluster.journal.decisions.values import CHANGE, Aspect, Saw
from cluster.journal.records import Record

Losers = Mapping[Write, Restore | None]
"""The writes to one name in the order of time, each with the restore that has lost it."""
_ASKED_FOR: tuple[Aspect, ...] = ("spec", "labels", "deleting")
"""The aspects whose loss matters. A status is written again by its controller or kubelet."""
_ACTED_ON = ("Pod", "Deployment", "ReplicaSet", "StatefulSet", "DaemonSet", "Job")
_STARTS = ("container-started", "container-restarted")
_ENDS = ("container-stopped", "container-exited", "container-lost")


def evidence_at(evidence: Evidence, at: float) -> Evidence:
    """Returns the record with only the writes that the store has at that time, and no later restore."""
    restores = evidence.restores
    end = min((each.until for each in restores.all if each.until >= at), default=math.inf)

    def is_kept(note: Record) -> bool:
        if note[4] != CHANGE:
            return True
        return note[0] <= end and restores.loser_of(note[0], note[5]["revision"], at) is None

    return replace(evidence, notes=list(filter(is_kept, evidence.notes)), restores=Restores())


def restored_state(causes: Causes, subject: str, usual: State, at: float) -> State:
    """Returns the state of an object if a restore explains it, and else the `usual` one. `causes` has all writes."""
    losers = _losers(causes, subject, at)
    kept = [write for write, restore in losers.items() if restore is None]
    is_stored = bool(kept) and not kept[-1].touches(("removed",))
    creation = _last(losers, ("created",))
    if creation is not None and (restore := losers[creation]):
        if node := _node_that_runs(causes, creation, restore, at):
            return _still_running(causes, creation, restore, node, at)
        if not is_stored:
            return _gone(causes, creation, restore, at)
    if not is_stored:
        return usual
    if unseen := _unseen(causes, kept[-1], at):
        return unseen
    state = _with_lost_change(causes, losers, kept[-1].change.uid, usual)
    return _brought_back(causes, kept, usual, at) if state is usual else state


def _losers(causes: Causes, subject: str, at: float) -> Losers:
    restores = causes.indexes.evidence.restores
    writes = sorted(causes.indexes.changes.by_subject.get(subject, ()), key=attrgetter("time"))
    return {write: restores.loser_of(write.time, write.change.revision, at) for write in writes if write.time <= at}


def _last(writes: Iterable[Write], aspects: tuple[Aspect, ...]) -> Write | None:
    touching = [write for write in writes if write.touches(aspects)]
    return touching[-1] if touching else None


def _with_lost_change(causes: Causes, losers: Losers, uid: str, usual: State) -> State:
    change = _last((write for write in losers if write.change.uid == uid), (*_ASKED_FOR, "removed"))
    if change is not None and (restore := losers[change]):
        return _undone(causes, change, restore, usual)
    return usual


def _brought_back(causes: Causes, kept: Sequence[Write], usual: State, at: float) -> State:
    """Explains an object that one restore has lost and a later one has brought back, unless it was changed since."""
    restores, creation = causes.indexes.evidence.restores, _last(kept, ("created",))
    if creation is None:
        return usual
    for earlier, later in reversed(list(pairwise(restores.before(at)))):
        loser = restores.loser_of(creation.time, creation.change.revision, later.since)
        if loser is None or earlier.until < creation.time:
            continue
        text = f"has {title(creation.change.subject)} again"
        step = Step(later.until, "store", text, "write-restored", creation.change.subject)
        link = derived(step, [_loss(causes, creation, loser), _restore_link(causes, later)])
        is_changed = any(write.time > later.until and write.touches(_ASKED_FOR) for write in kept)
        if usual.waits or usual.parts or is_changed:
            return replace(usual, consequences=[*usual.consequences, link])
        return State(f"{title(creation.change.subject)} is in the store again, after it was lost,", [link])
    return usual


def _restore_link(causes: Causes, restore: Restore) -> Link:
    return next(fault_link(fault) for fault in causes.indexes.evidence.faults if fault.id == restore.fault)


def _loss(causes: Causes, write: Write, restore: Restore) -> Link:
    """The write is shown as a step without causes of its own, since what has led to it has not lost it."""
    change, backup = write.change, restore.revisions.backup
    written = derived(causes.written(write)[0].step)
    text = f"lost that write: it had revision {change.revision}, and the backup ends at {backup}"
    step = Step(restore.until, "store", text, "write-lost", change.subject, revision=change.revision)
    return derived(step, [written, _restore_link(causes, restore)])


def _node_that_runs(causes: Causes, creation: Write, restore: Restore, at: float) -> str:
    """Returns the node on which a forgotten pod still runs, or ""."""
    indexes, subject = causes.indexes, creation.change.subject
    node = next((write.change.node for write in indexes.changes.history_of(creation).writes if write.change.node), "")
    last = indexes.decisions.last(subject, at, *_STARTS, *_ENDS)
    if not node or last is None or last.decision.rule in _ENDS or indexes.obstacles.of_machine(node, at):
        return ""
    if indexes.orphans_removed.get(creation.change.uid, math.inf) <= at:
        return ""
    return "" if _has_older_namesake_started(causes, subject, restore, at) else node


def _has_older_namesake_started(causes: Causes, subject: str, restore: Restore, at: float) -> bool:
    """Decisions know a pod only by its name, so the last start may be that of the backup's pod of the same name."""
    admitted = causes.indexes.decisions.last(subject, at, "pod-admitted")
    if admitted is None or admitted.time < restore.until:
        return False
    seen = [trigger.revision for trigger in admitted.decision.because if isinstance(trigger, Saw)]
    return min(seen, default=math.inf) <= restore.revisions.backup


def _gone(causes: Causes, creation: Write, restore: Restore, at: float) -> State:
    subject, link = creation.change.subject, _loss(causes, creation, restore)
    end = causes.indexes.decisions.last(subject, at, *_ENDS)
    if end is not None and end.time > restore.until:
        link = derived(causes.decided(end).step, [link])
    return State(f"{title(subject)} is gone from the store", [link])


def _still_running(causes: Causes, creation: Write, restore: Restore, node: str, at: float) -> State:
    subject = creation.change.subject
    name, loss = title(subject), _loss(causes, creation, restore)
    text = f"keeps {name} running, since its watch has shown no deletion"
    if restore.revisions.go_back:
        text += f"; {_skipping(restore)}"
    wait = derived(Step(at, kubelet_of(node), text, "pod-forgotten", subject, waits=True), [loss])
    return State(f"{name} still runs on {node}, although the store has forgotten it,", waits=[wait])


def _skipping(restore: Restore) -> str:
    first, replaced = restore.revisions.first, restore.revisions.replaced
    reached = f"revision {replaced}" if replaced else "a later revision"
    return f"watches wait for what follows {reached}, and the store went back to {first}"


def _undone(causes: Causes, write: Write, restore: Restore, usual: State) -> State:
    """An object that has another trouble by now keeps that as its state, and gets the loss among its steps."""
    name, loss = title(write.change.subject), _loss(causes, write, restore)
    if usual.waits or usual.parts:
        return replace(usual, consequences=[*usual.consequences, loss])
    if write.touches(("deleting", "removed")):
        return State(f"{name} is in the store again, although it was deleted,", [loss])
    return State(f"{name} has lost its last change", [loss])


def _unseen(causes: Causes, write: Write, at: float) -> State | None:
    """Returns the state of an object whose last write has a revision that the watches had passed before a restore."""
    change, restores = write.change, causes.indexes.evidence.restores
    earlier = restores.before(write.time)
    if not earlier or earlier != restores.before(at) or kind_of(change.subject) not in _ACTED_ON:
        return None
    restore = earlier[-1]
    if not restore.revisions.go_back or change.revision > restore.revisions.replaced:
        return None
    if not write.touches(("created", *_ASKED_FOR)) or _has_reacted(causes, write, at):
        return None
    text = f"gave that write the revision {change.revision}, but {_skipping(restore)}"
    step = Step(write.time, "store", text, "write-unseen", change.subject, revision=change.revision, waits=True)
    links = [derived(causes.written(write)[0].step), _restore_link(causes, restore)]
    state = f"{title(change.subject)} is in the store, but the caches are ahead of it, and no component acts on it,"
    return State(state, waits=[derived(step, links)])


def _has_reacted(causes: Causes, write: Write, at: float) -> bool:
    """A component that has listed since the restore, as one does that was restarted, sees the write."""
    indexes, subject = causes.indexes, write.change.subject
    decided = indexes.decisions.last(subject, at)
    if (decided is not None and decided.time > write.time) or indexes.decisions.holding(subject, at):
        return True
    return any(each.change.owner == subject and write.time < each.time <= at for each in indexes.changes.writes)
