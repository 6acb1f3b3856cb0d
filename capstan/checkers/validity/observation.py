"""Holds what a run's observer saw against what the apiservers wrote.

The observer's view is not the history: it sees a change late through a stale apiserver, and not at all if its watch
loses it. In a cluster of the run's own, each apiserver notes every write in the journal. Those notes give each change
its true time, and show which changes are missing.
"""

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import chain
from typing import NamedTuple

from capstan.checkers.object_checks import journal_events, observer_events
from capstan.history.restores import Restores
from capstan.history.run import EVENT_SPOOLING, Gap, ObjectEvent, Run
from cluster.api.meta import key_of, revision_of

LATE = 1.5
"""Seconds by which the observer may be behind, and still count as up to date."""
UNDER_WAY = 3.0
"""Seconds before the end of a run in which a write may not have reached the observer yet."""


@dataclass(frozen=True, slots=True)
class _Write:
    time: float
    kind: str
    key: str
    revision: int


class _Sighting(NamedTuple):
    """An event without its object, which a long run does not keep in memory. `number` is its index in `Run.events`."""

    time: float
    kind: str
    revision: int
    number: int


@dataclass(frozen=True, slots=True)
class Observation:
    """The observer's view of a run. `events` are the changes that it saw, in the order and at the times at which they
    were written. In `gaps` it missed changes, and in `delays` it had not seen a change yet."""

    events: Sequence[ObjectEvent]
    gaps: Sequence[Gap]
    delays: Sequence[Gap]

    def in_cluster(self, name: str) -> Observation:
        """Returns the same with the cluster's name in the reason of each gap and delay."""
        gaps, delays = ([replace(g, why=f"in {name}, {g.why}") for g in each] for each in (self.gaps, self.delays))
        return Observation(self.events, gaps, delays)


def observation_of(run: Run) -> Observation:
    # A note has the bare name of a custom kind, and an event has it with its group.
    keys = {kind.partition(".")[0]: kind for kind in {event.kind for event in observer_events(run)}}
    writes = [
        _Write(time, keys.get(data["kind"], data["kind"]), data["key"], data["revision"])
        for time, _, data, _ in journal_events(run, "write")
        if "kind" in data and "key" in data
    ]
    if not writes:  # a change that was made up for has no time then
        return Observation(EVENT_SPOOLING.derive(run.events, observer_events(run)), [*run.gaps, *_omissions(run)], ())
    seen = [
        _Sighting(event.time, event.kind, revision_of(event.object), number)
        for number, event in enumerate(run.events)
        if event.observer == "observer"
    ]
    gaps = [gap for gap in run.gaps if not gap.made_up]
    if "boot" in run.meta.phases:
        gaps += _unseen(run, seen, writes)
    gaps.sort(key=lambda gap: gap.since)
    if run.meta.engine == "eventual" or len({write.revision for write in writes}) < len(writes):
        # Replicas, or a store that has lost data, use a revision twice.
        return Observation(EVENT_SPOOLING.derive(run.events, observer_events(run)), gaps, ())
    first = gaps[0].since if gaps else math.inf
    whole, rest = [e for e in seen if e.time < first], [e for e in seen if e.time >= first]
    written = _write_times(whole, writes)
    delays = [
        Gap(e.kind, written[e.revision], e.time, "the observer saw it late")
        for e in whole
        if e.time - written[e.revision] > LATE
    ]
    whole.sort(key=lambda e: (written[e.revision], e.revision))
    in_time = (replace(run.events[e.number], time=written[e.revision]) for e in whole)
    return Observation(
        EVENT_SPOOLING.derive(run.events, chain(in_time, (run.events[e.number] for e in rest))), gaps, delays
    )


def restore_gaps(run: Run, kind: str) -> Iterator[Gap]:
    """Yields a gap for each restore of the store, since no event shows what that has changed.

    If revisions have gone back, any cache may stay wrong until a later restore makes all of them list anew. These gaps
    are only for checks. A condition says what the API shows, even if that is wrong."""
    restores = Restores.among(run.strikes).all
    for number, restore in enumerate(restores):
        mends = (each.until for each in restores[number:] if not each.revisions.go_back)
        yield Gap(kind, restore.since, next(mends, math.inf), "the store was restored from a backup")


def _write_times(seen: Sequence[_Sighting], writes: Sequence[_Write]) -> dict[int, float]:
    """Returns the time of each revision: the earliest at which it, or a later one, was noted or seen."""
    times = {write.revision: write.time for write in writes}
    for event in seen:
        times[event.revision] = min(times.get(event.revision, math.inf), event.time)
    earliest = math.inf
    for revision in sorted(times, reverse=True):
        earliest = times[revision] = min(earliest, times[revision])
    return times


def _unseen(run: Run, seen: Sequence[_Sighting], writes: Sequence[_Write]) -> Iterator[Gap]:
    """Yields a gap for each write that no event shows. It lasts until the observer learns the object's state."""
    kinds = {event.kind for event in seen}
    shown = {(event.kind, event.revision) for event in seen}
    # The hosts go on writing while the journal is read, which takes seconds on a busy machine.
    last = run.meta.phases["settle"][1] if "settle" in run.meta.phases else run.meta.seconds
    begin, end = run.meta.phases["boot"][1], last - UNDER_WAY
    missed = [w for w in writes if begin <= w.time < end and w.kind in kinds and (w.kind, w.revision) not in shown]
    versions: dict[tuple[str, str], list[_Sighting]] = {}
    for event in seen if missed else ():
        versions.setdefault((event.kind, key_of(run.events[event.number].object)), []).append(event)
    for write in missed:
        later = [e.time for e in versions.get((write.kind, write.key), ()) if e.revision > write.revision]
        later += [gap.until for gap in run.gaps if gap.kind == write.kind and gap.until > write.time]
        why = f"it never saw revision {write.revision} of {write.key}"
        yield Gap(write.kind, write.time, min(later, default=math.inf), why)


def _omissions(run: Run) -> Iterator[Gap]:
    """Yields the times at which a fault falsified the watches of the only apiserver."""
    if sum(host.startswith("apiserver-") for host in run.meta.machines) != 1:
        return
    for fault in run.strikes:
        for effect in fault.effects_of("stale", "events missed"):
            until = effect.until if effect.kind == "stale" else math.inf
            for kind in dict.fromkeys(event.kind for event in run.events):
                yield Gap(kind, fault.since, until, f"its only apiserver was under the fault {fault.name}")
