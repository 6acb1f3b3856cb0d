"""Lists the timers whose default differs from that of the real setting of the same name, and why.

tests/proc/test_real_defaults.py fails for any other difference. The table in the manual is made of these rows.
"""

from collections.abc import Mapping
from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class OtherDefault:
    """`real` is the program's default in seconds, which the profile `kubernetes` does not have for this `reason`."""

    real: float
    reason: str


OTHER_DEFAULTS: Mapping[str, OtherDefault] = {
    "volume-stats-agg-period": OtherDefault(
        60.0,
        "Capstan's kubelet measures volumes in the pass in which it decides on evictions, and Kubernetes makes that "
        "pass every 10 s. So a pod that overfills an emptyDir is evicted sooner here.",
    ),
    "request-timeout": OtherDefault(
        0.0,
        "With 0, kubectl waits for ever while TCP repeats lost packets. Capstan's components talk over a bus that "
        "repeats nothing, so they must give up on a request and send it again.",
    ),
}
