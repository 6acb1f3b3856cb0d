"""Lists in chunks, and field selectors of custom resources."""

from tests.conformance.newer.catalog import subject
from tests.conformance.newer.expectations import count, eventually, exactly, expect, refusal
from tests.conformance.newer.objects import labelled, name_of, named, pod
from tests.conformance.newer.routines import custom_version, define_kind, start_webhook

chunking = subject("[sig-api-machinery] Servers with support for API chunking should")
selectors = subject("[sig-api-machinery] CustomResourceFieldSelectors [Privileged:ClusterAdmin]", kubelet=True)

NAMES = [f"template-{number:03}" for number in range(400)]
COMPACTED_WITHIN = 720
"""Every five minutes, Kubernetes compacts what was there five minutes before."""


def create_templates(api):
    for name in NAMES:
        api.of("PodTemplate").create(name, {"template": pod()})


def chunk(api, limit, token=""):
    return api.call("GET", api.of("PodTemplate").path, limit=limit, **{"continue": token})


def check_chunks(api, limit, remaining, token=""):
    """Reads the remaining names, and returns the resourceVersion that all their chunks must share."""
    versions = set()
    while remaining:
        page = chunk(api, limit, token)
        names = expect([name_of(item) for item in page["items"]], lambda names: len(names) <= limit)
        expect(names, exactly(remaining[: len(names)]))
        remaining, token = remaining[len(names) :], page["metadata"].get("continue")
        expect((bool(token), page["metadata"].get("remainingItemCount")), (bool(remaining), len(remaining) or None))
        versions.add(page["metadata"]["resourceVersion"])
        api.of("PodTemplate").patch(NAMES[-1], labelled(remaining=str(len(remaining))))
    return expect(versions, count(1)).pop()


@chunking("return chunks of results for list calls")
def chunks(api):
    create_templates(api)
    for limit in (17, 40, 399):
        check_chunks(api, limit, NAMES)
    expect(api.of("PodTemplate").names(labelSelector=""), set(NAMES))


@chunking(
    "support continue listing from the last key if the original version has been compacted away, "
    "though the list is inconsistent [Slow]"
)
def chunks_after_compaction(api):
    create_templates(api)
    first = expect(chunk(api, 40), {"items": count(40), "metadata": {"remainingItemCount": 360}})["metadata"]
    status = eventually(lambda: refusal(lambda: chunk(api, 1, first["continue"])), seconds=COMPACTED_WITHIN)
    expect(status, {"code": 410, "reason": "Expired", "metadata": {"continue": bool}})
    assert check_chunks(api, 40, NAMES[40:], status["metadata"]["continue"]) != first["resourceVersion"]


def selectable(version, *fields):
    schema = {"properties": {field: {"type": "string"} for field in fields}}
    return custom_version(version, schema, selectableFields=[{"jsonPath": f".{field}"} for field in fields])


@selectors("CustomResourceFieldSelectors MUST list and watch custom resources matching the field selector")
def field_selectors(api):
    """agnhost's converter knows only this group, and splits v1's hostPort into v2's host and port."""
    hook = {
        "clientConfig": start_webhook(api, "crd-conversion-webhook", "/crdconvert"),
        "conversionReviewVersions": ["v1"],
    }
    versions = selectable("v1", "hostPort"), selectable("v2", "host", "port")
    v1, v2 = define_kind(
        api, *versions, group="stable.example.com", conversion={"strategy": "Webhook", "webhook": hook}
    )
    cases = [  # The names at first, the names after the changes, and the events.
        (v2, "host=east", "ab", "b", "ADDED a, ADDED b, DELETED a, MODIFIED b, ADDED z"),
        (v2, "host=east,port=80", "a", "b", "ADDED a, DELETED a, ADDED b, ADDED z"),
        (v1, "hostPort=east:80", "a", "b", "ADDED a, DELETED a, ADDED b, ADDED z"),
        (v2, "port=80", "ac", "b", "ADDED a, ADDED c, DELETED a, ADDED b, DELETED c, ADDED z"),
    ]
    watches = [objects.watch(fieldSelector=selector) for objects, selector, *_ in cases]
    for name, host, port in (("a", "east", "80"), ("b", "east", "81"), ("c", "west", "80")):
        v2.create(name, {"host": host, "port": port})
    for objects, selector, before, _, _ in cases:
        expect(objects.names(fieldSelector=selector), set(before))
    v2.delete_all(fieldSelector="host=east,port=80")
    v2.update("b", {"port": "80"})
    v1.update("c", {"hostPort": "west:82"})
    for objects, selector, _, after, _ in cases:
        expect(objects.names(fieldSelector=selector), set(after))
    v1.create("z", {"hostPort": "east:80"})
    for watch, (*_, events) in zip(watches, cases, strict=True):
        seen = watch.until("ADDED", named("z"))
        expect(", ".join(f"{event['type']} {name_of(event['object'])}" for event in seen), events)
