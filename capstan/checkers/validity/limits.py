"""Finds the limits on requests that were kept only because the run saw too little."""

import math

from capstan.checkers.checker import Finding
from capstan.checkers.clients.availability import of_these_clients
from capstan.checkers.clients.requests import due_within, interrupted, longest_silence, requests_of
from capstan.checkers.fault_windows import counted_windows
from capstan.checkers.options import Options
from capstan.checkers.validity.gaps import Gap, gap
from capstan.history.run import Run
from cluster.base.wording import counted

_FEWEST = 5
"""A share of fewer requests than this says more about chance than about the subject."""
_OF_FAULTS = ("fault", "partition")


def gap_of(run: Run, options: Options, finding: Finding) -> Gap | None:
    """Returns the gap of an ok of `availability` or `latency`, if it has one."""
    if options["during"] in _OF_FAULTS and finding.looked_at < _FEWEST:
        why = f"it rests on only {counted(finding.looked_at, 'request')}, and needs {_FEWEST}"
        return Gap("few-requests", f"{why}; raise the workload's `rate`")
    if (within := options.values.get("within")) is None or finding.figures.get("answered", 1) == 1:
        return None
    return _unfinished_silence(run, options, within)


def _unfinished_silence(run: Run, options: Options, within: float) -> Gap | None:
    """A silence that lasts until the count ends may have gone on for any time."""
    windows = counted_windows(run, options["during"])
    matching = [each for each in requests_of(run.operations, interrupted(run)) if of_these_clients(run, each, options)]
    silence = longest_silence(run, matching, windows)
    last = max(each.due for each in due_within(matching, windows))
    if not silence.since < last < silence.since + silence.seconds + 1e-9:
        return None
    why = f"no answer had come for {silence} when the {{}} ended, which is before the limit of {within:g} s"
    seconds = math.floor(within) + 1
    if options["during"] not in _OF_FAULTS:
        return gap("run-too-short", f"{why.format('run')}; set `settle: {seconds}s`", seconds=seconds)
    if any(until - since > within for since, until in windows):
        return None  # the scenario has asked only for the time of the faults
    return gap("fault-too-short", f"{why.format('fault')}; let it last for {seconds} s", seconds=seconds)
