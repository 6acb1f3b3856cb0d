"""The load of pods in a simulated runtime, which a test or a user may set while they run:

    kubectl annotate pod web-1 capstan.dev/simulated-load=cpu=300m,memory=64Mi,http_requests_per_second=12

cpu and memory are those of the whole pod; every other name is a metric on its page. Without the annotation the table of
`stages.py` counts.
"""

from typing import Any

from cluster.api import meta
from cluster.api.quantity import parse
from cluster.api.validation import own_metadata

ANNOTATION = own_metadata.SIMULATED_LOAD


def simulated_load(pod: dict[str, Any]) -> dict[str, float]:
    """By name; without what is not a quantity."""
    found = {}
    for entry in meta.annotations_of(pod).get(ANNOTATION, "").split(","):
        name, _, value = entry.strip().partition("=")
        try:
            found[name] = float(parse(value))
        except ValueError:
            continue
    return found


def no_simulated_load(pod: dict[str, Any]) -> dict[str, float]:
    """For a runtime with real processes."""
    return {}
