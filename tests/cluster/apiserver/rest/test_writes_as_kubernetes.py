"""Tests empty values, field ownership, subresources, deletions and lists. Each expected value is kube-apiserver's."""

import asyncio
import json

from cluster.api.kinds import KINDS
from cluster.apiserver.rest.serialization import responses
from cluster.apiserver.rest.serialization.negotiation import MediaTypeOptions
from cluster.apiserver.storage.broadcaster import bookmark_object
from tests.cluster.apiserver.rest.test_as_kubernetes import DEPLOYMENTS, MAPS, PODS, check_cases
from tests.cluster.apiserver.rest.test_handlers import browse

MERGE, APPLY = "application/merge-patch+json", "application/apply-patch+yaml"
LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"


def pod(**more):
    return {"metadata": {"name": "a"}, "spec": {"containers": [{"name": "a", "image": "a:1", **more}]}}


def deployment(**more):
    template = {"metadata": {"labels": {"a": "b"}}, "spec": {**pod()["spec"], **more}}
    spec = {"selector": {"matchLabels": {"a": "b"}}, "template": template}
    return {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "a"}, "spec": spec}


def config_map(**data):
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a", "namespace": "default"}, "data": data}


def owned(obj):
    return {row["manager"]: row["fieldsV1"] for row in obj["metadata"]["managedFields"]}


async def apply(browser, path, obj, manager):
    return await browser.ask("PATCH", path, obj, {"fieldManager": manager}, content_type=APPLY)


def test_an_empty_value_is_no_change_unless_its_field_is_a_pointer():
    async def scenario(browser):
        made = await browser.ask("POST", DEPLOYMENTS, deployment(hostNetwork=False, tolerations=[], nodeName=""))
        assert not {"hostNetwork", "tolerations", "nodeName"} & made["spec"]["template"]["spec"].keys()
        empty = deployment(hostPID=False, nodeSelector={})
        assert await browser.ask("PATCH", f"{DEPLOYMENTS}/a", empty, content_type=MERGE) == made
        applied = await apply(browser, f"{DEPLOYMENTS}/a", empty, "other")
        await asyncio.sleep(2)
        assert await apply(browser, f"{DEPLOYMENTS}/a", empty, "other") == applied
        assert applied["metadata"]["generation"] == 1
        changed = await browser.ask("PATCH", f"{DEPLOYMENTS}/a", deployment(hostUsers=False), content_type=MERGE)
        assert changed["metadata"]["generation"] == 2

        await browser.ask("POST", PODS, pod(resources={"limits": {"memory": "1Ki"}}))
        same = pod(stdin=False, args=[], resources={"limits": {"memory": "1024"}})
        await check_cases(browser, [(f"PATCH {PODS}/a", same, 200, '"generation":1')])
        await check_cases(browser, [(f"GET {PODS}?fieldSelector=spec.hostNetwork=false", None, 200, '"name":"a"')])

    browse(scenario)


def test_a_creator_owns_what_it_sent_and_its_defaults_but_not_what_admission_adds():
    async def scenario(browser):
        env = [{"name": "A", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}}]
        made = await browser.ask("POST", PODS, pod(env=env), {"fieldManager": "me"})
        spec = owned(made)["me"]["f:spec"]
        assert "priority" in made["spec"]
        assert {".", "f:priority", "f:dnsPolicy"} & spec.keys() == {"f:dnsPolicy"}
        assert list(spec["f:containers"]) == ['k:{"name":"a"}']
        assert spec["f:containers"]['k:{"name":"a"}']["f:env"] == {
            ".": {},
            'k:{"name":"A"}': {".": {}, "f:name": {}, "f:valueFrom": {".": {}, "f:fieldRef": {}}},
        }
        reset = await browser.ask("PATCH", f"{PODS}/a", {"metadata": {"managedFields": []}}, content_type=MERGE)
        assert "managedFields" not in reset["metadata"]

    browse(scenario)


def test_kubectl_takes_over_the_fields_that_it_applied_on_the_client():
    async def scenario(browser):
        first = config_map(a="1", b="1")
        first["metadata"]["annotations"] = {LAST_APPLIED: json.dumps(config_map(a="1", b="1"))}
        await browser.ask("POST", MAPS, first, {"fieldManager": "kubectl-client-side-apply"})
        await browser.ask("PATCH", f"{MAPS}/a", {"data": {"b": "edited"}}, content_type=MERGE)
        assert (await apply(browser, f"{MAPS}/a", config_map(a="2"), "other"))["code"] == 409
        refused = await apply(browser, f"{MAPS}/a", config_map(a="2", b="2"), "kubectl")
        assert [cause["field"] for cause in refused["details"]["causes"]] == [".data.b"]
        done = await apply(browser, f"{MAPS}/a", config_map(a="2"), "kubectl")
        assert done["data"] == {"a": "2", "b": "edited"}
        assert json.loads(done["metadata"]["annotations"][LAST_APPLIED]) == config_map(a="2")

    browse(scenario)


def test_an_applied_entry_comes_last_and_an_applied_scale_owns_the_replicas():
    async def scenario(browser):
        await apply(browser, f"{DEPLOYMENTS}/a", deployment(), "one")
        both = await apply(browser, f"{DEPLOYMENTS}/a", deployment(containers=[{"name": "b", "image": "b"}]), "two")
        assert [each["name"] for each in both["spec"]["template"]["spec"]["containers"]] == ["a", "b"]
        scale = {"apiVersion": "autoscaling/v1", "kind": "Scale", "metadata": {"name": "a"}, "spec": {"replicas": 3}}
        assert (await apply(browser, f"{DEPLOYMENTS}/a/scale", scale, "scaler"))["spec"] == {"replicas": 3}
        assert owned(await browser.ask("GET", f"{DEPLOYMENTS}/a"))["scaler"] == {"f:spec": {"f:replicas": {}}}
        assert (await apply(browser, f"{DEPLOYMENTS}/a/scale", scale | {"spec": {"replicas": 4}}, "one"))["code"] == 409

    browse(scenario)


def test_a_status_and_a_binding_bring_their_metadata_along():
    async def scenario(browser):
        made = await browser.ask("POST", DEPLOYMENTS, deployment())
        marks = {"labels": {"x": "y"}, "annotations": {"revision": "1"}}
        written = await browser.ask("PUT", f"{DEPLOYMENTS}/a/status", made | {"metadata": made["metadata"] | marks})
        meta = written["metadata"]
        assert (meta.get("labels"), meta["annotations"], meta["generation"]) == (None, {"revision": "1"}, 1)
        annotated = {"metadata": {"annotations": {"a": "b"}}}
        await check_cases(browser, [(f"PATCH {DEPLOYMENTS}/a", annotated, 200, '"generation":2')])

        await browser.ask("POST", PODS, pod())
        binding = {"metadata": {"name": "a", "annotations": {"by": "me"}}, "target": {"name": "n"}}
        cases = [
            (f"POST {PODS}/a/binding", binding, 201, ""),
            (f"GET {PODS}/a", None, 200, '"annotations":{"by":"me"}'),
        ]
        await check_cases(browser, cases)

    browse(scenario)


def test_codes_and_the_forms_of_answers():
    accounts, classes = "/api/v1/namespaces/default/serviceaccounts", "/apis/scheduling.k8s.io/v1/priorityclasses"
    held = {"metadata": {"name": "a", "finalizers": ["a.b/c"]}}
    cases = [
        (f"POST {MAPS}", {"metadata": {"name": "a/b"}}, 422, "metadata.name"),
        (f"POST {MAPS}", {"metadata": {"name": "a"}, "data": {"a": 1}}, 400, "cannot be handled as a ConfigMap"),
        (f"POST {MAPS}", {"data": {"/": ""}, "surplus": 1}, 422, 'unknown field \\\\"surplus'),
        (f"POST {MAPS}", held, 201, ""),
        (f"PATCH {MAPS}/a", {"data": {"a": 1}}, 422, '"field":"patch"'),
        (f"PATCH {MAPS}/a", {"metadata": {"uid": "other"}}, 422, '"field":"metadata.uid"'),
        (f"DELETE {MAPS}/a?orphanDependents=false", None, 202, "deletionTimestamp"),
        (f"POST {classes}", {"metadata": {"name": "a", "namespace": "dropped"}, "value": 1}, 201, ""),
        (f"GET {classes}/system-node-critical", None, 200, '"value":2000001000'),
        ("GET /api/v1", None, 200, '"storageVersionHash":"xPOwRZ+Yhw8="'),
        ("GET /apis/events.k8s.io/v1/events?fieldSelector=involvedObject.kind=Pod", None, 400, "not supported"),
    ]

    async def scenario(browser):
        await check_cases(browser, cases)
        assert "kind" not in (await browser.ask("GET", MAPS))["items"][0]
        await browser.ask("POST", accounts, {"metadata": {"name": "a"}})
        assert "deletionTimestamp" not in (await browser.ask("DELETE", f"{accounts}/a"))["metadata"]
        table = await browser.ask("GET", f"{classes}/a", accept="application/json;as=Table;g=meta.k8s.io;v=v1")
        assert table["columnDefinitions"][-1]["name"] == "PreemptionPolicy"
        assert table["rows"][0]["cells"][:3] == ["a", 1, False]

    browse(scenario)


def test_a_bookmark_has_the_form_of_its_watch():
    for form in ("PartialObjectMetadata", "Table"):
        codec = responses.watch_codec(KINDS["Pod"], MediaTypeOptions(transform=form, version="v1"), "None", lambda: 0)
        sent = json.loads(codec.event("BOOKMARK", bookmark_object("Pod", 7)))["object"]
        assert (sent["kind"], sent["metadata"], sent.get("rows", [])) == (form, {"resourceVersion": "7"}, [])
