"""Conversion of Events between v1 of the core group, which is stored, and events.k8s.io/v1 with other field names.

Source: Kubernetes, pkg/apis/events/v1/conversion.go. Conversion comes before validation, so it accepts any shape.
"""

from cluster.api.meta import Object

CORE, EVENTS = "v1", "events.k8s.io/v1"
_NAMES = {
    "involvedObject": "regarding",
    "message": "note",
    "reportingComponent": "reportingController",
    "source": "deprecatedSource",
    "firstTimestamp": "deprecatedFirstTimestamp",
    "lastTimestamp": "deprecatedLastTimestamp",
    "count": "deprecatedCount",
}
_BACK = {there: here for here, there in _NAMES.items()}
SELECTORS = {
    "reportingController": "reportingComponent",
    **{f"regarding.{name}": f"involvedObject.{name}"
       for name in ("kind", "namespace", "name", "uid", "apiVersion", "resourceVersion", "fieldPath")},
}  # fmt: skip
"""Fields that selectors support in events.k8s.io/v1, with their stored names."""


def to_events_v1(obj: Object) -> Object:
    """Convert an Event of the core group to events.k8s.io/v1."""
    return {_NAMES.get(name, name): value for name, value in obj.items()} | {"apiVersion": EVENTS}


def from_events_v1(obj: Object) -> Object:
    """Convert an events.k8s.io/v1 Event to the core group."""
    return {_BACK.get(name, name): value for name, value in obj.items()} | {"apiVersion": CORE}
