"""Versions of custom resources, where a comparison of answers (tests/differential/versions.py) does not reach."""

import asyncio
import json

import pytest

from cluster.apiserver.apiextensions import converting_watch
from cluster.apiserver.outbound.backends import CallFailed
from cluster.base.errors import StatusError
from cluster.bus.rpc import Rpc
from cluster.bus.wire import pack
from store.client.client import StoreClient
from tests.cluster.apiserver.rest.counter import ADMIN, standing
from tests.cluster.apiserver.rest.gadgets import CRD, CRDS, GROUP, V1, V2, answer, definition, gadget

KIND = f"Gadget.{GROUP}"
CONFIG = {"url": "https://gadgets.test/"}


class Webhook:
    def __init__(self):
        self.reviews, self.delay, self.answer = [], 0.01, answer

    async def __call__(self, endpoint, body, seconds):
        self.reviews.append(body)
        await asyncio.sleep(min(self.delay, seconds))
        if self.delay > seconds:
            raise CallFailed("timeout", "context deadline exceeded")
        return self.answer(body)


def with_gadgets(story, crd=None):
    """Runs a story with the gadgets a, b and c, which are stored as v1."""
    webhook = Webhook()

    async def whole(counter):
        assert (await counter.ask("POST", CRDS, crd or definition(CONFIG))).status == 201
        await asyncio.sleep(1)
        for size, name in enumerate("abc"):
            assert (await counter.ask("POST", V1, gadget(name, "v1", size=size))).status == 201
        await counter.server.cacher.fresh(1)
        await story(counter, webhook)

    standing(whole, caller=webhook)


async def watching(counter, path):
    events = []
    stream = await counter.watch(path, ADMIN)
    return events, asyncio.ensure_future(stream.run(lambda data: events.extend(map(json.loads, data.splitlines()))))


async def store_as_v2(counter):
    versions = [{**each, "storage": each["name"] == "v2"} for each in definition()["spec"]["versions"]]
    assert (await counter.ask("PATCH", CRD, {"spec": {"versions": versions}})).status == 200
    await asyncio.sleep(1)


def test_a_list_is_one_call_and_watches_share_the_conversion_of_a_change():
    async def story(counter, webhook):
        assert [each["spec"] for each in (await counter.said("GET", V2))["items"]] == [{"count": n} for n in range(3)]
        watches = [await watching(counter, V2) for _ in range(3)]
        await asyncio.sleep(1)
        await counter.ask("PATCH", f"{V1}/a", {"spec": {"size": 7}})
        await asyncio.sleep(1)
        assert [len(each["request"]["objects"]) for each in webhook.reviews] == [3, 1]
        assert [events[-1]["object"]["spec"] for events, _ in watches] == [{"count": 7}] * 3

    with_gadgets(story)


def test_a_webhook_of_v1beta1_needs_neither_kind_nor_uid():
    async def story(counter, webhook):
        webhook.answer = lambda review: {"response": {**answer(review)["response"], "uid": ""}}
        assert (await counter.client.get(f"{KIND}/v2", "b", "default"))["spec"] == {"count": 1}
        assert webhook.reviews[0]["apiVersion"] == "apiextensions.k8s.io/v1beta1"

    with_gadgets(story, definition(CONFIG, ("v9", "v1beta1", "v1")))


def test_nonsense_fails_the_request_and_writes_nothing():
    def deep(review):
        found = answer(review)
        found["response"]["convertedObjects"][0]["spec"] = json.loads("[" * 500 + "]" * 500)
        return found

    async def story(counter, webhook):
        for webhook.answer in (lambda _: None, lambda _: [1], lambda review: review, deep):
            refused = await counter.said("POST", V2, gadget("d", "v2"))
            assert refused["code"] == 500
            assert refused["message"].startswith(f"conversion webhook for {GROUP}/v2, Kind=Gadget ")
        assert (await counter.ask("GET", f"{V1}/d")).status == 404

    with_gadgets(story)


def test_a_webhook_that_hangs_costs_only_the_requests_that_need_it():
    async def story(counter, webhook):
        await counter.ask("POST", V2, gadget("d", "v2", count=1))
        webhook.delay, began = 1000, counter.world.time()
        (stuck, _), (flowing, _) = await watching(counter, V2), await watching(counter, V1)
        waiting = asyncio.ensure_future(counter.said("PATCH", f"{V2}/a", {"spec": {"count": 5}}))
        await asyncio.sleep(1)
        await counter.ask("PATCH", f"{V1}/a", {"spec": {"size": 7}})
        await asyncio.sleep(1)
        assert (flowing[-1]["object"]["spec"], stuck, waiting.done()) == ({"size": 7}, [], False)
        assert (await waiting)["message"].endswith("failed: context deadline exceeded")
        assert counter.world.time() - began < 31
        # The manager of d wrote in v2. Its fields cannot be compared, which does not fail the update.
        changed = await counter.said("PATCH", f"{V1}/d", {"spec": {"size": 2}})
        assert (changed["spec"], len(changed["metadata"]["managedFields"])) == ({"size": 2}, 1)
        assert [(each["type"], each["object"]["code"]) for each in stuck] == [("ERROR", 500)]

    with_gadgets(story)


def test_deletions_wait_for_the_webhook_but_other_definitions_do_not():
    async def story(counter, webhook):
        await store_as_v2(counter)
        webhook.delay = 1000
        assert sum(each["kind"] == "Gadget" for each in (await counter.client.list_all())["items"]) == 3
        with pytest.raises(StatusError, match="conversion webhook"):
            await counter.client.purge("default")
        await counter.ask("DELETE", CRD)
        await counter.ask("POST", CRDS, json.loads(json.dumps(definition()).replace(GROUP, "z.example.com")))
        await asyncio.sleep(0.2)
        assert (await counter.ask("GET", V1.replace(GROUP, "z.example.com"))).status == 200
        await asyncio.sleep(15)
        assert "conversion webhook" in (await counter.said("GET", CRD))["status"]["conditions"][-1]["message"]
        webhook.delay = 0
        await asyncio.sleep(15)
        assert (await counter.ask("GET", CRD)).status == 404

    with_gadgets(story)


def test_no_bookmark_overtakes_a_change_that_waits_for_its_conversion():
    async def story(counter, webhook):
        webhook.delay, since = 5, str(counter.server.cache.revision)
        async with counter.client.watch(f"{KIND}/v2", resource_version=since) as events:
            await asyncio.sleep(0.1)
            await counter.ask("DELETE", f"{V1}/b")
            await asyncio.sleep(0.1)
            counter.server.broadcaster.bookmark(counter.server.cache.revision)
            first, second = await anext(events), await anext(events)
        assert (first["type"], first["object"]["spec"], second["type"]) == ("DELETED", {"count": 1}, "BOOKMARK")

    with_gadgets(story)


def test_a_watch_that_falls_too_far_behind_expires(monkeypatch):
    async def story(counter, webhook):
        webhook.delay = 20
        events, running = await watching(counter, V2)
        for size in range(10):
            await counter.ask("PATCH", f"{V1}/a", {"spec": {"size": size}})
        await running
        assert ([each["type"] for each in events], events[-1]["object"]["code"]) == ([*["ADDED"] * 3, "ERROR"], 410)

    monkeypatch.setattr(converting_watch, "MAX_BACKLOG", 2)
    with_gadgets(story)


def test_a_new_default_shows_in_lists_selectors_and_open_watches():
    async def story(counter, webhook):
        events, _ = await watching(counter, V1)
        await counter.ask("GET", V1)
        spec = definition()["spec"]
        spec["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["spec"]["properties"]["colour"]["default"] = (
            "red"
        )
        await counter.ask("PATCH", CRD, {"spec": spec})
        await asyncio.sleep(1)
        page = await counter.said("GET", V1, fieldSelector="spec.colour=red", limit="2")
        rest = await counter.said(
            "GET", V1, fieldSelector="spec.colour=red", **{"continue": page["metadata"]["continue"]}
        )
        assert [each["spec"] for each in page["items"] + rest["items"]] == [
            {"size": n, "colour": "red"} for n in range(3)
        ]
        await counter.ask("DELETE", f"{V1}/a")
        await asyncio.sleep(1)
        assert events[-1]["object"]["spec"] == {"size": 0, "colour": "red"}

    with_gadgets(story, definition())


@pytest.mark.parametrize("stored_as", ["v1", "v1alpha1"])
def test_what_an_earlier_release_stored_opens_whole(stored_as):
    """It stored the fields of v2 under the name of the storage version, which may have been removed since."""

    async def story(counter, webhook):
        store = StoreClient(Rpc(await counter.world.join("scout", "desk")), ("store-0",))
        old = {**gadget("old", stored_as, count=3), "metadata": {"name": "old", "namespace": "default", "uid": "1"}}
        await store.put(f"/registry/{GROUP}/gadgets/default/old".encode(), pack(old))
        assert (await counter.said("GET", f"{V2}/old"))["spec"] == {"count": 3}
        await store_as_v2(counter)
        assert (await counter.said("PATCH", f"{V2}/old", {}))["spec"] == {"count": 3}

    with_gadgets(story, definition())


@pytest.mark.parametrize(("policy", "code"), [("Equivalent", 422), ("Exact", 201)])
def test_a_policy_sees_objects_and_parameters_in_the_versions_that_it_names(policy, code):
    async def story(counter, webhook):
        rule = {"operations": ["CREATE"], "apiGroups": ["*"], "resources": ["gadgets"], "apiVersions": ["v2"]}
        rules = [rule, {**rule, "resources": ["horizontalpodautoscalers"], "apiVersions": ["v1"]}]
        seen = "has(object.spec.count) || has(object.spec.targetCPUUtilizationPercentage)"
        holds = {"expression": f"!(({seen}) && has(params.spec.count))"}
        kind = {"paramKind": {"apiVersion": f"{GROUP}/v2", "kind": "Gadget"}}
        parameter = {"name": "a", "parameterNotFoundAction": "Allow"}
        for plural, spec in (
            (
                "policies",
                {"matchConstraints": {"matchPolicy": policy, "resourceRules": rules}, "validations": [holds], **kind},
            ),
            ("policybindings", {"policyName": "a", "validationActions": ["Deny"], "paramRef": parameter}),
        ):
            path = f"/apis/admissionregistration.k8s.io/v1/validatingadmission{plural}"
            assert (await counter.ask("POST", path, {"metadata": {"name": "a"}, "spec": spec})).status == 201
        await asyncio.sleep(1)
        assert (await counter.ask("POST", V1, gadget("d", "v1", size=1))).status == code
        spec = {"maxReplicas": 2, "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "a"}}
        path = "/apis/autoscaling/v2/namespaces/default/horizontalpodautoscalers"
        assert (await counter.ask("POST", path, {"metadata": {"name": "a"}, "spec": spec})).status == code

    with_gadgets(story)


def test_an_expired_continue_token_is_answered_with_one_that_goes_on():
    async def story(counter, webhook):
        token = (await counter.said("GET", V1, limit="1"))["metadata"]["continue"]
        await counter.ask("DELETE", f"{V1}/b")
        await counter.server.cacher.fresh(1)
        assert len((await counter.said("GET", V1, **{"continue": token}))["items"]) == 2
        cache = counter.server.cache
        for later in (301, 602):
            cache.apply(cache.revision, (), counter.host.clock.monotonic() + later)
        expired = await counter.said("GET", V1, **{"continue": token})
        rest = await counter.said("GET", V1, **expired["metadata"])
        assert (expired["code"], [each["metadata"]["name"] for each in rest["items"]]) == (410, ["c"])

    with_gadgets(story)


def test_openapi_2_in_protobuf_has_the_served_versions():
    async def story(counter, webhook):
        def published():
            document = counter.handlers.catalog.openapi_v2(protobuf=True)
            return [name in document for name in (b"com.example.versions.v2.Gadgets", b"\x05color", b"\x06colour")]

        assert published() == [True, True, True]
        versions = [{**each, "served": each["storage"]} for each in definition()["spec"]["versions"]]
        await counter.ask("PATCH", CRD, {"spec": {"versions": versions}})
        await counter.server.cacher.fresh(1)
        assert published() == [False, False, True]

    with_gadgets(story)
