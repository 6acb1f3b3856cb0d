"""Compares the answers, leases and watches of clients with the order of revisions that the inspector has seen.

A history is linearizable if every answer fits the state at its revision, and no revision is lower than one that was
returned before the request began. So no search is needed.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass

from capstan.execution.inspection.calls import Call
from capstan.execution.inspection.inspector import Inspector
from store.client.client import Event, WatchBatch
from store.mvcc.rows import EventRow
from store.mvcc.values import in_range

Broken = tuple[str, str] | tuple[str, str, str]
"""The name of a rule, a sentence that says how it was broken, and the member that broke it if that is known."""


# ── answers ──────────────────────────────────────────────────────────────────────────────────────────────────


def wrong_answers(inspector: Inspector) -> Iterator[Broken]:
    for call in inspector.calls:
        if call.outcome == "ok":
            yield from _misfits(call, inspector)
        elif call.outcome == "fail":
            for key, value in call.writes:
                if value is not None and (at := inspector.written_once[key, value]):
                    yield "refused is never visible", f"{call} was refused ({call.error}), and is revision {at}"
    answered = [call for call in inspector.calls if call.outcome == "ok"]
    for call, newer in _overtaken(call for call in answered if call.mode != "serializable"):
        rule = f"{call.mode} reads are not stale" if call.what == "read" else "linearizable"
        yield rule, f"{call} was answered at revision {call.revision}, after {newer} at revision {newer.revision}"
    by_boot: dict[tuple[str, int], list[Call]] = {}
    for call in answered:
        if call.served_by is not None:
            by_boot.setdefault(call.served_by, []).append(call)
    for (member, _), calls in by_boot.items():
        for call, newer in _overtaken(calls):
            text = f"{member} served revision {call.revision} to {call}, after revision {newer.revision}"
            yield "a member's state never goes back", text, member


def _misfits(call: Call, inspector: Inspector) -> Iterator[Broken]:
    """Compares one answer with the state at its revision."""
    if call.what != "read" and call.happened:
        events = inspector.events.get(call.revision)
        made = [(kv[0], kv[1] if kv[4] else None) for kv, _ in events or ()]
        if events is not None and any(write not in made for write in call.writes):
            yield "acknowledged is never lost", f"{call}: revision {call.revision} is {made}"
    elif inspector.complete and (text := _contradiction(call, inspector)):
        yield "answers fit the state", text


def _contradiction(call: Call, inspector: Inspector) -> str:
    """Returns a sentence if a call that changed nothing saw another state than that of its revision."""
    keys = [call.key] if call.end is None else sorted(k for k in inspector.by_key if call.key <= k < call.end)
    rows = [row for key in keys if (row := inspector.at(key, call.revision)) is not None]
    if call.what == "read" and list(call.found) != rows:
        return f"{call} returned {call.found} at revision {call.revision}, which has {rows}"
    if call.what == "cas" and rows and rows[0][1] == call.expected:
        return f"{call} did not swap, but the value was {call.expected!r}"
    return f"{call} found nothing, but the key was there" if call.what == "delete" and rows else ""


def _overtaken(calls: Iterable[Call]) -> Iterator[tuple[Call, Call]]:
    """Yields each call with one that had ended before it began and yet has a higher revision."""
    ended = sorted(calls, key=lambda call: call.finish)
    newest, place = None, 0
    for call in sorted(ended, key=lambda call: call.start):
        while place < len(ended) and ended[place].finish < call.start:
            if newest is None or ended[place].revision > newest.revision:
                newest = ended[place]
            place += 1
        if newest is not None and newest.revision > call.revision:
            yield call, newest


# ── leases ───────────────────────────────────────────────────────────────────────────────────────────────────


def early_ends(inspector: Inspector) -> Iterator[Broken]:
    """A renewal counts from the time of its request, on the leader's clock, which may be fast."""
    for lease in inspector.leases:
        ends = [inspector.times[kv[3]] for kv in inspector.by_key.get(lease.key, ()) if not kv[4]]
        for ended in () if lease.revoked else ends:
            for requested, seconds in lease.renewals:
                due = requested + seconds / inspector.fastest
                if requested < ended < due - 1e-6:
                    text = f"lease {lease.id} ended at {ended:.3f} s, but a request at {requested:.3f} s"
                    yield "no lease ends early", f"{text} had made it last until {due:.3f} s"


# ── watches ──────────────────────────────────────────────────────────────────────────────────────────────────


@dataclass(frozen=True, slots=True)
class Watched:
    """The keys that a client watches, and whether it asks for their previous values."""

    client: str
    key: bytes
    end: bytes | None
    previous: bool


def wrong_events(inspector: Inspector, watched: Watched, first: int, batch: WatchBatch) -> Iterator[Broken]:
    """Compares a batch with the revisions from `first` on, for which its watcher was waiting."""
    events: dict[int, list[Event]] = {}
    for event in batch.events:
        events.setdefault(event.kv.mod_revision, []).append(event)
    revisions = [first, *(event.kv.mod_revision for event in batch.events), batch.revision]
    if revisions != sorted(revisions):
        text = f"{watched.client} waited for revision {first}, and got {list(events)} in a batch up to {batch.revision}"
        yield "watch order", text
    for revision in range(first, batch.revision + 1):
        if (happened := inspector.events.get(revision)) is not None:
            due = [row for row in happened if in_range(row[0][0], watched.key, watched.end)]
            if due or revision in events:
                yield from _wrong_revision(inspector, watched, revision, events.get(revision, []), due)


def _wrong_revision(
    inspector: Inspector, watched: Watched, revision: int, events: Sequence[Event], due: Sequence[EventRow]
) -> Iterator[Broken]:
    got, happened = [tuple(event.kv) for event in events], [kv for kv, _ in due]
    if got != happened:
        rule = "watch completeness" if len(got) < len(due) else "watch"
        yield rule, f"{watched.client} got {got} of revision {revision}, which was {happened}"
    elif watched.previous:
        for event, (kv, replaced) in zip(events, due, strict=True):
            previous = None if event.prev is None else tuple(event.prev)
            # A compaction at this revision has taken the previous value away.
            if previous != replaced and not (previous is None and revision in inspector.compacted):
                yield "watch previous value", f"{watched.client} got that {kv} replaced {previous}, not {replaced}"
