"""An object is either refused as too deep, at once and definitely, or it can be read and watched everywhere."""

from cluster.api.patching import patch
from cluster.apiserver.rest.serialization import bodies
from cluster.base.documents.reader import KUBECTL
from cluster.bus import wire
from tests.cluster.apiserver.rest.counter import Counter, standing
from tests.cluster.apiserver.test_verbs import refused

REVISIONS = "/apis/apps/v1/namespaces/default/controllerrevisions"


def deep(levels: int) -> dict:
    """An object of so many levels, of a built-in kind that holds any data."""
    data: dict = {"a": 1}
    for _ in range(levels - 2):
        data = {"a": data}
    kind = {"apiVersion": "apps/v1", "kind": "ControllerRevision"}
    return {**kind, "metadata": {"name": f"deep-{levels}", "namespace": "default"}, "revision": 1, "data": data}


def test_the_bus_carries_what_files_and_https_allow() -> None:
    assert KUBECTL.max_depth == bodies.MAX_DEPTH == patch.MAX_DEPTH == wire.MAX_OBJECT_DEPTH
    answer = [{"ok": {"items": [deep(bodies.MAX_DEPTH)]}}]
    assert wire.decode(wire.encode("k", "a", "b", 1, 1, 0, 0.0, 1, answer)).body == answer


def test_what_is_stored_can_be_read_and_the_rest_is_refused() -> None:
    async def story(counter: Counter) -> None:
        client = counter.client
        await client.create(deep(200))
        assert (await counter.ask("POST", REVISIONS, deep(90))).status == 201
        for levels in (201, 300, 600):
            error = await refused(client.create(deep(levels)))
            assert (error.definite, error.message) == (True, "the object is more than 200 levels deep")
            assert (await counter.ask("POST", REVISIONS, deep(levels))).status == 400
        assert (await refused(client.patch("ControllerRevision", "deep-90", deep(300)))).reason == "BadRequest"
        unchecked = client.rpc.call(client.server, "controllerrevision.create", {"object": deep(201)}, timeout=1)
        error = await refused(unchecked)
        assert (error.reason, error.definite) == ("BadRequest", True)
        stored = [deep(200)["data"], deep(90)["data"]]
        assert [each["data"] for each in (await counter.said("GET", REVISIONS))["items"]] == stored
        async with client.watch("ControllerRevision") as events:
            seen = [(await anext(events))["object"] for _ in stored]
        assert [each["data"] for each in seen] == stored
        for each in seen:
            assert (await counter.ask("PUT", f"{REVISIONS}/{each['metadata']['name']}", each)).status == 200

    standing(story)
