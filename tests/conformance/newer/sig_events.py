"""Events, through the group events.k8s.io."""

from tests.conformance.newer.catalog import subject
from tests.conformance.newer.expectations import expect
from tests.conformance.newer.routines import check_operations

events = subject("[sig-instrumentation] Events API should")


@events("ensure that an event can be fetched, patched, deleted, and listed")
def lifecycle(api):
    """Only an Event's series can change in this group."""
    reporter = f"example.com/{api.namespace}"
    fields = {
        "regarding": {"kind": "Pod", "namespace": api.namespace, "name": "web"},
        "eventTime": "2024-01-01T00:00:00.000000Z",
        "reportingController": reporter,
        "reportingInstance": "first",
        "type": "Normal",
        "action": "Test",
        "reason": "Tested",
        "note": "A test wrote this.",
    }
    changes = [{"series": {"count": day, "lastObservedTime": f"2024-01-0{day}T00:00:00.000000Z"}} for day in (2, 3)]
    check_operations(api, "Event", fields, changes)
    api.of("Event").create("it", fields)
    expect(api.of("Event").strategic_patch("it", changes[0]), fields | changes[0])
    for version, field in (("v1", "source"), ("events.k8s.io/v1", "reportingController")):
        everywhere = api.of("Event", "", version)
        expect(everywhere.names(labelSelector="", fieldSelector=f"{field}={reporter}"), {"it"})
