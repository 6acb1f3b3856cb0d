"""Finds whether the real machine's load explains a silence for which the record has no other cause.

It does if the supervisor has measured starvation or a standstill at that time, and no fault can have had a part. The
chains may fail to reach a fault that did act, so one that was merely near the silent hosts leaves the question open.
"""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from capstan.history.effects import HARMLESS, ON_LINKS, Effect
from capstan.why.evidence import Fault
from capstan.why.indexes.decisions import DecisionIndex, Noted
from capstan.why.indexes.processes import Processes
from capstan.why.obstacles import Span
from cluster.journal.decisions.overload import QUOTA
from cluster.journal.decisions.values import Silence
from cluster.journal.records import Record
from cluster.world.starvation import NOTE_EVERY, Period

_AFTERMATH = 5.0
"""Seconds after a fault's end in which hosts may still elect, reconnect or start because of it."""


class Starved(NamedTuple):
    span: Span
    wait_ratio: float
    stood_still: float


class BusyMachine:
    def __init__(
        self, notes: Iterable[Record], faults: Sequence[Fault], processes: Processes, decisions: DecisionIndex
    ) -> None:
        self._processes, self._decisions = processes, decisions
        self._effects = [effect for fault in faults for effect in fault.effects if effect.kind not in HARMLESS]
        self._periods: list[Starved] = []
        goes_on = False
        for note in notes:
            period = Period(**note[5])
            goes_on = period.goes_on
            self._periods.append(Starved(Span(period.since, note[0]), period.wait_ratio, period.stood_still))
        if goes_on:  # the next note is not due yet, and a starved supervisor writes it late
            last = self._periods[-1]
            self._periods[-1] = last._replace(span=Span(last.span.since, last.span.until + 2 * NOTE_EVERY))

    def behind(self, noted: Noted, until: float) -> Starved | None:
        """Returns the starvation that explains the silences of a decision, which have lasted until that time."""
        peers = {trigger.peer for trigger in noted.decision.because if isinstance(trigger, Silence)}
        silence = Span(noted.since, noted.time)
        starved = next((period for period in self._periods if period.span.within(silence).seconds), None)
        if starved is None or self._has_other_suspect({noted.host, *peers}, Span(noted.since, max(noted.time, until))):
            return None
        return starved

    def _has_other_suspect(self, ends: set[str], span: Span) -> bool:
        processes, since = self._processes, span.since - _AFTERMATH
        hosts = {*ends, *processes.of_component("apiserver"), *processes.of_component("store")}
        if any(next(processes.downtimes(name, since, span.until), None) for name in hosts):
            return True
        full_store = next(self._decisions.back_from(QUOTA, span.until), None)
        if full_store is not None and full_store.time >= since:
            return True
        path = hosts | {processes.machines.get(name, name) for name in hosts}
        recent = (effect for effect in self._effects if effect.since <= span.until and since <= effect.until)
        return any(_can_delay(effect, path) for effect in recent)


def _can_delay(effect: Effect, path: set[str]) -> bool:
    """Returns whether the effect can hold up a message between the hosts and machines of `path`."""
    if effect.kind == "strained":
        return True  # a stress takes real cores, so the load itself may be the fault's
    if effect.kind in ON_LINKS:
        return all(not side or not path.isdisjoint(side) for side in (effect.targets, effect.receivers))
    return not path.isdisjoint(effect.targets)
