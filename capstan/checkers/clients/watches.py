"""Checks that watches of the store are ordered, unique, atomic, reliable and resumable, as the etcd project tests its
own.

The reference is every event that any watcher got, and the revisions with which clients' writes were acknowledged.
"""

from bisect import bisect_left
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field

from capstan.checkers.checker import Check, Finding, summarize, summarize_located
from capstan.checkers.options import Option, Options
from capstan.history.record import Operation, freeze
from capstan.history.run import Run, StoreWatchEvent

WatchViolation = tuple[str, list[int]]


@dataclass(slots=True)
class _Watcher:
    """The numbers of its events in `Run.watches` in the order in which it got them, and the gaps that the store
    announced after a compaction: (after, up to)."""

    events: list[int] = field(default_factory=list)
    gaps: list[tuple[int, int]] = field(default_factory=list)
    start_revision: int | None = None
    """The revision after which it began to watch; None: not recorded, so its first event counts."""


def _watchers(watches: Sequence[StoreWatchEvent]) -> dict[str, _Watcher]:
    found: dict[str, _Watcher] = {}
    newest: dict[str, int] = {}
    for number, seen in enumerate(watches):
        watcher = found.setdefault(seen.watcher, _Watcher())
        if seen.mode == "lost":
            watcher.gaps.append((newest.get(seen.watcher, 0), seen.revision))
        elif seen.mode == "began":
            if watcher.start_revision is None and not watcher.events:
                watcher.start_revision = seen.revision
            continue
        else:
            watcher.events.append(number)
        newest[seen.watcher] = max(newest.get(seen.watcher, 0), seen.revision)
    return found


def _describe_event(seen: StoreWatchEvent) -> str:
    value = f" of {seen.value!r}" if seen.type == "put" else ""
    return f'{seen.type}{value} on "{seen.key}"'


def _finding(run: Run, check: str, violations: list[WatchViolation], looked_at: int) -> Finding:
    evidence = {"watches": violations[0][1]} if violations else {}
    located = [(sentence, [run.watches[number].watcher for number in numbers]) for sentence, numbers in violations]
    return summarize_located(check, located, looked_at, "events of store watches", evidence)


def _check_watch_order(run: Run, _: Options) -> Finding:
    watchers = _watchers(run.watches)
    violations = [v for name, watcher in watchers.items() for v in _find_out_of_order(run.watches, name, watcher)]
    violations += _find_conflicting_events(run.watches)
    return _finding(run, "watch-order", violations, sum(len(w.events) for w in watchers.values()))


def _find_out_of_order(watches: Sequence[StoreWatchEvent], name: str, watcher: _Watcher) -> Iterator[WatchViolation]:
    """Revisions must rise. The events of one transaction share a revision, with each key once."""
    newest: int | None = None
    keys: set[str] = set()
    for number in watcher.events:
        seen = watches[number]
        before = None if newest is None else watches[newest]
        if before is not None and seen.revision < before.revision:
            text = f"{name} went back to revision {seen.revision} ({_describe_event(seen)}) at {seen.time:.3f} s, after"
            yield f"{text} revision {before.revision} at {before.time:.3f} s", [number, newest or 0]
            continue
        if before is not None and seen.revision == before.revision and seen.key in keys:
            yield f"{name} got the {_describe_event(seen)} at revision {seen.revision} twice", [number, newest or 0]
        if before is None or seen.revision > before.revision:
            keys = set()
        keys.add(seen.key)
        newest = number


def _find_conflicting_events(watches: Sequence[StoreWatchEvent]) -> Iterator[WatchViolation]:
    """All watchers must get the same event for a revision of a key."""
    first: dict[tuple[int, str], int] = {}
    for number, seen in enumerate(watches):
        if seen.mode:
            continue
        other = first.setdefault((seen.revision, seen.key), number)
        known = watches[other]
        if (known.type, freeze(known.value)) != (seen.type, freeze(seen.value)):
            text = f"at revision {seen.revision} {known.watcher} got a {_describe_event(known)}, but {seen.watcher} a"
            yield f"{text} {_describe_event(seen)}", [other, number]


def _check_watch_complete(run: Run, options: Options) -> Finding:
    """Each watcher must get every change from its start on, up to `within` before the end of the run."""
    watchers = _watchers(run.watches)
    expected = _expected_events(run)
    deadline = run.meta.seconds - options["within"]
    violations: list[WatchViolation] = []
    for name, watcher in watchers.items():
        if watcher.events or watcher.start_revision is not None:
            violations += _find_missed_events(run, name, watcher, expected, deadline)
    return _finding(run, "watch-complete", violations, sum(len(w.events) for w in watchers.values()))


def _expected_events(run: Run) -> dict[tuple[int, str], tuple[float, str]]:
    """(revision, key) of every change of a watched key, with its latest possible time and the proof of it."""
    found: dict[tuple[int, str], tuple[float, str]] = {}
    keys = {seen.key for seen in run.watches if not seen.mode}
    for seen in run.watches:
        if not seen.mode:
            entry = (seen.time, f"{seen.watcher} got the {_describe_event(seen)}")
            found[seen.revision, seen.key] = min(found.get((seen.revision, seen.key), entry), entry)
    for o in run.operations:
        changed = o.kind in ("write", "cas", "delete") and o.outcome == "ok" and o.result is not False
        if changed and o.revision and o.key in keys:
            found.setdefault((o.revision, o.key), (o.end, f"the {o.sentence()} was acknowledged with that revision"))
    return found


def _find_missed_events(
    run: Run,
    name: str,
    watcher: _Watcher,
    expected: Mapping[tuple[int, str], tuple[float, str]],
    deadline: float,
) -> Iterator[WatchViolation]:
    seen = {(run.watches[n].revision, run.watches[n].key) for n in watcher.events}
    first = min((r for r, _ in seen), default=0) if watcher.start_revision is None else watcher.start_revision + 1
    last = max((r for r, _ in seen), default=0)
    for (revision, key), (time, proof) in sorted(expected.items()):
        if revision < first or (revision, key) in seen:
            continue
        if any(since < revision <= until for since, until in watcher.gaps):
            continue
        if revision < last:
            later = next(n for n in watcher.events if run.watches[n].revision > revision)
            text = f'{name} got revision {run.watches[later].revision} but not revision {revision} of "{key}": {proof}'
            yield text, [later]
        elif time < deadline:
            text = f'{name} did not get revision {revision} of "{key}" ({time:.3f} s) by the end of the run: {proof}'
            yield text, watcher.events[-1:]


def _check_watch_resumable(run: Run, _: Options) -> Finding:
    """Compares each watch of past revisions with what the same client got from the same member at the time. A member
    that has diverged from the others therefore does not violate this check."""
    first_time = {
        name: sorted(watcher.events, key=lambda n: run.watches[n].revision)
        for name, watcher in _watchers(run.watches).items()
    }
    compactions = {o.value: n for n, o in enumerate(run.operations) if o.kind == "compact" and o.outcome == "ok"}
    sentences, evidence, looked_at = list[str](), dict[str, list[int]](), 0
    for number, o in enumerate(run.operations):
        if o.kind != "watch" or o.outcome != "ok" or o.client not in first_time:
            continue
        looked_at += 1
        events = first_time[o.client]
        low, high = (
            bisect_left(events, at, key=lambda n: run.watches[n].revision) for at in (o.value[0], o.value[1] + 1)
        )
        if not (difference := _difference(o, [run.watches[n] for n in events[low:high]])):
            continue
        border = [compactions[o.value[0]]] if o.value[0] in compactions else []
        context = "".join(f"; it began exactly at the {run.operations[n].sentence()}" for n in border)
        sentences.append(f"the {o.sentence()} {difference}{context}")
        evidence = evidence or {"operations": [*border, number], "watches": events[low:high]}
    return summarize("watch-resumable", sentences, looked_at, "watches of past revisions", evidence)


def _difference(watch: Operation, earlier: Sequence[StoreWatchEvent]) -> str:
    """Returns how the events of a watch differ from the earlier ones, or "" if they do not."""
    rows = {(seen.revision, seen.key, seen.type, freeze(seen.value)): seen for seen in earlier}
    again = Counter(watch.result)
    for row, seen in rows.items():
        if row not in again:
            lost = f"the {_describe_event(seen)} at revision {seen.revision}"
            return f"ended without an error and without {lost}, which the same watcher had got at {seen.time:.3f} s"
    for row, count in again.items():
        if row not in rows or count > 1:
            how = "twice" if row in rows else "although the same watcher had not got it before"
            return f'got a {row[2]} on "{row[1]}" at revision {row[0]} {how}'
    return "" if list(again) == list(rows) else "got its events in another order than before"


CHECKS: Mapping[str, Check] = {
    "watch-order": Check(
        "All watchers of the store get the same events, each once and in the order of revisions.",
        _check_watch_order,
        ("watches",),
        about="store",
    ),
    "watch-complete": Check(
        "No watcher of the store misses an event, except in gaps that the store announces after a compaction.",
        _check_watch_complete,
        ("watches", "operations"),
        {"within": Option("duration", "changes so close to the end of the run may be missing", 2.0)},
        about="store",
    ),
    "watch-resumable": Check(
        "A watch from a past revision gets the same events again, unless it is refused (workload option `rewinds`).",
        _check_watch_resumable,
        ("watches", "operations"),
        about="store",
    ),
}
