"""Keeps a run from waiting for a dead program again and again."""

from collections.abc import Sequence

from capstan.checkers.crashes import Crash, crashes_in
from capstan.execution.recording.run_log import RunLog
from capstan.scenario.model import Condition

_CRASHES = 3
"""A program that has failed so many times in a row counts as dead."""
_GLANCE = 1.0
_STEADY = "steady"


class Patience:
    """While a program is dead and the timeline does nothing that could revive it, the time that was spent in vain on
    a condition counts towards the next wait for it. So the system still gets the longest time that any wait allows."""

    def __init__(self, log: RunLog, steady: Sequence[Condition]) -> None:
        self._log = log
        self._steady = {condition.text for condition in steady}
        self._in_vain: dict[str, float] = {}
        self._last_change = 0.0

    def allowed(self, condition: Condition, within: float) -> float:
        """Returns the seconds to wait for a condition whose entry allows `within`."""
        if within <= _GLANCE or self._key(condition) not in self._in_vain:
            return within
        self._forget_if_changed()
        spent = self._in_vain.get(self._key(condition), 0.0)
        if not spent or not dead_programs(self._log):
            return within
        return max(within - spent, min(within, _GLANCE))

    def note(self, condition: Condition, began: float, *, has_held: bool) -> None:
        key = self._key(condition)
        if not has_held:
            self._forget_if_changed()
            self._in_vain[key] = self._in_vain.get(key, 0.0) + self._log.now() - max(began, self._last_change)
        elif key != _STEADY or condition.subject == _STEADY:
            self._in_vain.pop(key, None)

    def _key(self, condition: Condition) -> str:
        return _STEADY if condition.subject == _STEADY or condition.text in self._steady else condition.text

    def _forget_if_changed(self) -> None:
        log = self._log
        ends = [log.now() if fault.until is None else fault.until for fault in log.faults]
        writes = [event.time for event in log.timeline_events if event.role == "change"]
        latest = max((*ends, *writes), default=0.0)
        if latest > self._last_change:
            self._last_change = latest
            self._in_vain.clear()


def dead_programs(log: RunLog) -> list[Crash]:
    return [crash for crash in crashes_in(log.events) if len(crash.times) >= _CRASHES]
