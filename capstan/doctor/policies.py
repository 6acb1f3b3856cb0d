"""Checks whether the connections of pods are intercepted, without which no NetworkPolicy holds for them."""

from collections.abc import Iterable

from capstan.connection.policies import NOT_ENFORCED, REMEDY
from capstan.doctor.finding import Finding
from cluster.proc.network import seccomp


def check_interception(reasons: Iterable[str] | None = None) -> list[Finding]:
    """Reports whether the connections of pods can be intercepted. `reasons` are those of a running cluster. Without
    them, the findings are about one that would be started here."""
    if reasons is None:
        reasons = filter(None, [seccomp.unavailable()])
    lost = "faults miss these connections too"
    return [Finding("warning", "network", f"{NOT_ENFORCED}: {why}", REMEDY, lost) for why in reasons]
