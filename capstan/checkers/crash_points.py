"""Says which crash point of a sweep a violation has followed, and so after which call the power failed."""

import math
from collections.abc import Iterator, Sequence, Set
from dataclasses import replace

from capstan.checkers.checker import Finding
from capstan.checkers.fault_windows import Window
from capstan.history.record import Operation
from capstan.history.run import InjectedFault, Run


def with_crash_point(run: Run, finding: Finding, pods: Set[str] | None) -> Finding:
    """Returns a violation whose summary names its crash point. Only those count that cut the power of `pods`, or all if
    that is None. Of several losses it takes the one that leaves the fewest points in question."""
    points = _reached(run, pods) if finding.outcome == "violated" else []
    if not points:
        return finding
    shown = [run.operations[number] for number in finding.evidence.get("operations", ())]
    windows = list(_windows_of_lost_elements(run.operations, shown))
    if not windows and "lostUntil" in finding.figures:  # a later read of a register does not tell when it was lost
        windows = [(o.start, math.inf) for o in run.operations if o.end == finding.figures["lostUntil"]]
    suspects = ([each for each in points if since < each.since < until] for since, until in windows)
    if fewest := min(filter(None, suspects), key=lambda some: (len(some), some[0].since), default=None):
        which = f"`{fewest[0].name}`"
        if len(fewest) > 1:
            which = f"one of {len(fewest)} crash points, from {which} to `{fewest[-1].name}`"
        return replace(finding, summary=f"{finding.summary}; a write vanished at {which}")
    shown_by = max((each.end for each in shown), default=math.inf)
    return replace(finding, summary=finding.summary + last_crash_point(run, shown_by, pods))


def last_crash_point(run: Run, time: float, pods: Set[str] | None = None) -> str:
    """Returns a clause that names the last crash point before `time`, or "" if there was none."""
    earlier = [each for each in _reached(run, pods) if each.since < time]
    return f"; the last crash point before it was `{earlier[-1].name}`" if earlier else ""


def _reached(run: Run, pods: Set[str] | None) -> list[InjectedFault]:
    points = (each for each in run.strikes if each.did("cut at a call"))
    cutting = (each for each in points if any(pods is None or loss.pod in pods for loss in each.losses or ()))
    return sorted(cutting, key=lambda each: each.since)


def _windows_of_lost_elements(history: Sequence[Operation], shown: Sequence[Operation]) -> Iterator[Window]:
    """Yields, for each appended element that has vanished, when it was last there and when it was missed."""
    reads: dict[str, list[tuple[Operation, Sequence[object]]]] = {}
    for o in history:
        for step, key, values in o.result if o.kind == "txn" and o.outcome == "ok" else ():
            if step == "r":
                reads.setdefault(key, []).append((o, values or ()))
    for write in shown:
        for step, key, element in write.value if write.kind == "txn" and write.outcome == "ok" else ():
            if step == "append":
                seen = max([write.start, *(o.start for o, values in reads.get(key, ()) if element in values)])
                if missed := [o.end for o, _ in reads.get(key, ()) if o.start > max(seen, write.end)]:
                    yield seen, min(missed)
