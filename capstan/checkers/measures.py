"""The figures of a verdict as measures: numbers with a name that is the same in every run of a sweep."""

import math
from collections import Counter
from collections.abc import Mapping, Sequence

from capstan.checkers import message_counts, own_check
from capstan.checkers.checker import Finding, Measure, Verdict
from capstan.checkers.failover import election_counts
from capstan.checkers.failover.pod_outages import RESTARTED
from capstan.checkers.failover.timeline import STEPS
from capstan.checkers.registry import CheckRequest, check_named

_BOOKKEEPING = ("leftOut", "steps", "lostFrom", "lostUntil")
"""These figures say how a check has worked or where it has looked, and measure nothing about its subject."""
_PERCENTILES = ("p50", "p95", "p99")
_MEANINGS: Mapping[str, Mapping[str, str]] = {
    "availability": {
        "answered": "share of the requests that were answered",
        "refused": "share of the requests that were refused",
        "unanswered": "share of the requests without an answer",
        "silence": "longest time without an answer, in seconds",
    },
    "staleness": {
        "stale": "share of the reads that were stale",
        "oldest": "seconds by which the worst read was stale",
        "mostVersions": "most writes that a read has missed",
        **dict.fromkeys(_PERCENTILES, "seconds by which reads were stale"),
    },
    "daemonset-coverage": {"longest": "longest time that a live node lacked its pod, in seconds"},
    "latency": dict.fromkeys((*_PERCENTILES, "max"), "seconds until the answer"),
    message_counts.NAME: message_counts.MEANINGS,
    election_counts.NAME: election_counts.MEANINGS,
    "failover": {
        "seconds": "seconds from the fault to the new leader",
        "firstWrite": "seconds from the fault to the next write",
        **dict.fromkeys((*STEPS, RESTARTED), "seconds since the fault, or a silent node's last heartbeat"),
        "reaction": "seconds from the fault to its detection",
        "repair": "seconds from the detection until the pod is ready again",
        "recovery": "seconds from the detection until the service is back",
        "outage": "seconds from the fault until the service is back",
    },
}
_USUAL_UNITS = {
    "availability": "share",
    **dict.fromkeys(("latency", "staleness", "failover", "cluster-failover", "daemonset-coverage"), "seconds"),
}
"""The unit of most figures of a check. The figures of any other check are counts."""
_UNITS = {
    ("availability", "silence"): "seconds",
    ("staleness", "stale"): "share",
    ("staleness", "mostVersions"): "count",
    ("lost-writes", "lostSpan"): "seconds",
    ("set", "stable-median"): "seconds",
    ("set", "stable-max"): "seconds",
    **{(election_counts.NAME, name): "seconds" for name in election_counts.TIMES},
    (message_counts.NAME, "bytes"): "bytes",
    (message_counts.NAME, "perSecond"): "count per second",
    (message_counts.NAME, "bytesPerSecond"): "bytes per second",
    (message_counts.NAME, "perOperation"): "count per operation",
    (message_counts.NAME, "bytesPerOperation"): "bytes per operation",
}
"""The figures whose unit is not the usual one of their check."""


def measures_of(verdict: Verdict, checks: Sequence[CheckRequest]) -> dict[str, Measure]:
    """Returns what the checks have measured, each as CHECK.FIGURE."""
    found = {}
    for label, result in zip(labels_of(checks), verdict.results, strict=True):
        finding = result.finding
        if not _counts(finding, verdict):
            continue
        for name, value in finding.figures.items():
            is_measure = name not in _BOOKKEEPING or finding.check == own_check.NAME
            if is_measure and math.isfinite(value):
                found[f"{label}.{name.replace(': ', '.').replace(' ', '-')}"] = _measure(finding, name)
    return found


def _measure(finding: Finding, name: str) -> Measure:
    figure = name.rpartition(": ")[2]  # in a federation the cluster's name stands in front
    earliest, latest = finding.predictions.get(name, (None, None))
    meaning = _MEANINGS.get(finding.check, {}).get(figure, "")
    return Measure(float(finding.figures[name]), meaning, earliest, latest, _unit(finding, name, figure))


def _unit(finding: Finding, name: str, figure: str) -> str:
    if finding.check == own_check.NAME:
        return finding.units.get(name, "")
    return _UNITS.get((finding.check, figure), _USUAL_UNITS.get(finding.check, "count"))


def _counts(finding: Finding, verdict: Verdict) -> bool:
    """A figure with a gap would mislead: if the fault has missed, every request is answered."""
    if check_named(finding.check).of_experiment or finding.missing:
        return False
    # A check without a limit is unknown before its gaps are looked for, so only the verdict names those.
    return finding.outcome != "unknown" or verdict.missing not in ("start", "end", "fault")


def labels_of(checks: Sequence[CheckRequest]) -> list[str]:
    """Returns a different name for each check."""
    labels = [_label(check, checks) for check in checks]
    seen = Counter[str]()
    for place, label in enumerate(tuple(labels)):
        seen[label] += 1
        if seen[label] > 1:
            labels[place] = f"{label}-{seen[label]}"
    return labels


def _label(check: CheckRequest, checks: Sequence[CheckRequest]) -> str:
    """Adds the words in which it differs from other checks of its kind. Limits are left out, as they may be varied."""
    if check.check == own_check.NAME:
        return str(check.options.get("name") or check.check)
    others = [other for other in checks if other.check == check.check]
    words = [check.check]
    for name, option in check_named(check.check).options.items():
        value = check.options.get(name)
        if not value or all(other.options.get(name) == value for other in others):
            continue
        if option.type in ("text", "word"):
            words.append(str(value))
        elif option.type == "words" and check.check == message_counts.NAME:  # older measures have to keep their names
            words += [value] if isinstance(value, str) else value
    return "-".join(words)
