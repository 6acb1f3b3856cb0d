"""Finds the limits on requests that were kept only because the run saw too little."""

import math

from capstan.checkers.checker import Finding
from capstan.checkers.clients.availability import of_these_clients
from capstan.checkers.clients.requests import due_within, interrupted, longest_silence, requests_of
from capstan.checkers.fault_windows import counted_windows, fault_end, lasting
from capstan.checkers.options import Options
from capstan.checkers.validity.gaps import Detail, Gap, gap
from capstan.history.run import AT_ONCE, Run
from cluster.base.wording import counted

_FEWEST = 5
"""A share of fewer requests than this says more about chance than about the subject."""
_OF_FAULTS = ("fault", "partition")


def doubt_or_detail(run: Run, options: Options, finding: Finding) -> Gap | Detail | None:
    """Returns what has to be said about an ok of `availability` or `latency`."""
    if options["during"] in _OF_FAULTS and finding.looked_at < _FEWEST:
        why = f"it rests on only {counted(finding.looked_at, 'request')}, and needs {_FEWEST}"
        return Gap("few-requests", f"{why}; raise the workload's `rate`")
    if (within := options.values.get("within")) is None or finding.figures.get("silence", 0) <= AT_ONCE:
        return None
    return _unfinished_silence(run, options, within)


def _unfinished_silence(run: Run, options: Options, within: float) -> Gap | Detail | None:
    """A silence that only the end of a fault or of the run has ended may have gone on for any time."""
    windows = counted_windows(run, options["during"])
    matching = [each for each in requests_of(run.operations, interrupted(run)) if of_these_clients(run, each, options)]
    silence = longest_silence(run, matching, windows)
    until, seconds = silence.since + silence.seconds + 1e-9, math.floor(within) + 1
    why = f"no answer had come for {silence} when the {{}} ended, which is before the limit of {within:g} s"
    ended = [fault for fault in lasting(run) if silence.since + AT_ONCE < fault_end(fault, run) - fault.healing < until]
    _, healing = run.meta.phases.get("timeline", (0.0, math.inf))
    for fault in (each for each in ended if not each.planned and fault_end(each, run) >= healing):
        remedy = f"give `{fault.name}` `for: {seconds}s`"
        return gap("fault-too-short", f"{why.format('timeline')}; {remedy}", seconds=seconds)
    if options["during"] not in _OF_FAULTS:
        if silence.since < max(each.due for each in due_within(matching, windows)) < until:
            return gap("run-too-short", f"{why.format('run')}; set `settle: {seconds}s`", seconds=seconds)
    elif ended and all(end - since <= within for since, end in windows):
        return gap("fault-too-short", f"{why.format('fault')}; let it last for {seconds} s", seconds=seconds)
    return Detail("ended-by-healing", f"answers came back only after `{ended[0].name}` had ended") if ended else None
