"""A kind has only the verbs that it has in Kubernetes, and a delete never reaches further than it was meant to."""

import importlib
import pkgutil

import lightkube.resources
import pytest

from cluster.api.schemas.conversion import served_versions
from tests.cluster.apiserver.cluster import config_map
from tests.cluster.apiserver.rest.counter import Counter, standing
from tests.cluster.apiserver.rest.test_webhooks import MAPS, RULE, Hooks, register
from tests.cluster.apiserver.test_verbs import refused

pytestmark = pytest.mark.slow


async def names(counter: Counter, kind: str, namespace: str = "") -> list[str]:
    found = (await counter.client.list(kind, namespace))["items"]
    return [each["metadata"]["name"] for each in found if not each["metadata"].get("deletionTimestamp")]


def test_every_kind_has_the_verbs_of_a_client_generated_from_kubernetes() -> None:
    words = {"post": "create", "put": "update", "global_list": "list", "global_watch": "watch"}
    theirs = {}
    for module in pkgutil.iter_modules(lightkube.resources.__path__):
        for each in vars(importlib.import_module(f"lightkube.resources.{module.name}")).values():
            if (info := getattr(each, "_api_info", None)) and not info.action:
                place = (info.resource.group, info.resource.version, info.plural)
                theirs[place] = {words.get(verb, verb) for verb in info.verbs}
    theirs["", "v1", "componentstatuses"].remove("watch")  # the generator infers it from a parameter of every list
    for kind in served_versions():
        assert set(kind.verbs) == theirs[kind.group, kind.version, kind.plural], kind.plural


def test_an_empty_name_or_namespace_deletes_nothing() -> None:
    async def story(counter: Counter) -> None:
        client = counter.client
        await client.create({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "apps"}})
        await client.create(config_map("a", "apps"))
        for path in ("/api/v1/namespaces", "/api/v1/namespaces/", "/api/v1/configmaps"):
            assert (await counter.ask("DELETE", path)).status == 405
        assert (await counter.ask("DELETE", "/api/v1/namespaces//configmaps")).status == 404
        for kind in ("Namespace", "ConfigMap", "ComponentStatus"):
            assert (await refused(client.delete_collection(kind))).reason == "MethodNotAllowed"
        assert (await refused(client.delete("Namespace", ""))).reason == "BadRequest"
        assert (await refused(client.delete("ConfigMap", "", "apps"))).reason == "BadRequest"
        assert "apps" in await names(counter, "Namespace")
        assert await names(counter, "ConfigMap", "apps") == ["a"]

    standing(story)


def test_a_verb_that_a_kind_lacks_is_neither_announced_nor_served() -> None:
    async def story(counter: Counter) -> None:
        verbs = {row["name"]: row["verbs"] for row in (await counter.said("GET", "/api/v1"))["resources"]}
        assert set(verbs["configmaps"]) - set(verbs["namespaces"]) == {"deletecollection"}
        assert verbs["componentstatuses"] == ["get", "list"]
        paths = (await counter.said("GET", "/openapi/v3/api/v1"))["paths"]
        assert [list(item) for path, item in paths.items() if "componentstatuses" in path] == [["get"], ["get"]]
        assert (await counter.ask("GET", "/api/v1/componentstatuses", watch="1")).status == 405

        async def watch() -> None:
            async with counter.client.watch("ComponentStatus") as events:
                await anext(events)

        assert (await refused(watch())).reason == "MethodNotAllowed"

    standing(story)


def test_a_refused_deletecollection_deletes_nothing_or_says_how_much() -> None:
    fickle = False

    def protect_c(request):
        return {"allowed": request["name"] != "c" or (fickle and request["dryRun"])}

    async def story(counter: Counter) -> None:
        nonlocal fickle
        for name in "abc":
            await counter.client.create(config_map(name))
        await register(counter, "ValidatingWebhookConfiguration", "guard", rules=[{**RULE, "operations": ["DELETE"]}])
        assert "denied the request" in (await counter.said("DELETE", MAPS))["message"]
        assert (await refused(counter.client.delete_collection("ConfigMap", "default"))).definite
        assert await names(counter, "ConfigMap", "default") == ["a", "b", "c"]
        fickle = True
        error = await refused(counter.client.delete_collection("ConfigMap", "default"))
        assert "2 of 3 configmaps were deleted" in error.message
        assert not error.definite
        assert await names(counter, "ConfigMap", "default") == ["c"]

    standing(story, caller=Hooks(guard=protect_c).call)
