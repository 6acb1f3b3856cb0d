"""The part of a run's record that belongs to its faults."""

import math
from collections.abc import Iterator, Mapping
from functools import cached_property
from typing import Any

from capstan.checkers.fault_windows import Window, fault_end, hitting, in_any_window, merge_windows
from capstan.checkers.object_checks import journal_events, observer_events
from capstan.history.run import ObjectEvent, Run
from cluster.journal.decisions.values import DECISION


class Aftermath:
    """What has happened in one cluster while a fault was in force, or in the recovery from it.

    A recovery lasts until the timeline changes an object or hands the store's leadership over, since what follows then
    is due to that. In a run without faults, the whole timeline counts."""

    def __init__(self, run: Run) -> None:
        self.run = run
        self.windows = _windows(run)

    def has(self, time: float) -> bool:
        return in_any_window(time, self.windows)

    def events(self, *kinds: str) -> Iterator[ObjectEvent]:
        return (event for event in observer_events(self.run, *kinds) if self.has(event.time))

    def notes(self, name: str) -> Iterator[Mapping[str, Any]]:
        return (data for time, _, data, _ in journal_events(self.run, name) if self.has(time))

    @cached_property
    def rules(self) -> frozenset[str]:
        """The rules by which the components have made decisions."""
        return frozenset(decision["rule"] for decision in self.notes(DECISION))


def _windows(run: Run) -> list[Window]:
    faults = [fault for fault in hitting(run) if not fault.did("made leader")]
    changes = [event.time for event in run.moments if event.role == "change"]
    if not faults:
        began, _ = run.meta.phases.get("timeline", (0.0, 0.0))
        return [(began, math.inf)]
    if not run.meta.tests:  # nothing says that the experiment is about its faults and not about its changes
        return [(min([faults[0].since, *changes]), math.inf)]
    changes += [fault.since for fault in hitting(run) if fault.did("made leader")]
    windows = []
    for fault in faults:
        end = fault_end(fault, run)
        later = (time for time in changes if time >= end)
        windows.append((fault.since, min(later, default=math.inf)))
    return merge_windows(windows)
