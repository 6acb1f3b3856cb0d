"""Answers to creates in which Capstan once differed from Kubernetes."""

import asyncio
import json

from tests.cluster.apiserver.cluster import config_map
from tests.cluster.apiserver.rest.test_handlers import browse

AUTHN, AUTHZ = "/apis/authentication.k8s.io/v1", "/apis/authorization.k8s.io/v1"
DEFAULT = "/api/v1/namespaces/default"
DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
DRY = {"dryRun": "All"}
QUESTION = {"user": "jane", "resourceAttributes": {"verb": "get", "namespace": "default"}}


def definition(**keywords):
    version = {"name": "v1", "served": True, "storage": True}
    version["schema"] = {"openAPIV3Schema": {"type": "object", **keywords}}
    names = {"plural": "widgets", "kind": "Widget"}
    return {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": "widgets.example.com"},
        "spec": {"group": "example.com", "scope": "Cluster", "names": names, "versions": [version]},
    }


def test_only_the_answer_to_a_write_has_null_for_the_conditions_of_a_definition():
    async def story(browser):
        events, watching = await browser.watch(DEFINITIONS)
        for query in (DRY, {}):
            assert (await browser.ask("POST", DEFINITIONS, definition(), query))["status"]["conditions"] is None
        read = [await browser.ask("GET", f"{DEFINITIONS}/widgets.example.com")]
        while not events:
            read += (await browser.ask("GET", DEFINITIONS))["items"]
            await asyncio.sleep(0.01)
        watching.cancel()
        assert events[0]["object"]["status"]["conditions"] == []
        assert all(type(each["status"]["conditions"]) is list for each in read)

    browse(story)


def test_items_that_are_no_schema_are_dropped():
    async def story(browser):
        for items in (True, []):
            made = await browser.ask("POST", DEFINITIONS, definition(items=items), DRY)
            assert made["spec"]["versions"][0]["schema"]["openAPIV3Schema"] == {"type": "object"}
        lacking = definition(properties={"parts": {"type": "array", "items": "text"}})
        assert "items: Required value" in (await browser.ask("POST", DEFINITIONS, lacking, DRY))["message"]

    browse(story)


def test_a_review_is_answered_with_metadata():
    async def story(browser):
        made = await browser.ask("POST", f"{AUTHZ}/subjectaccessreviews", {"spec": QUESTION}, user_agent="probe/1")
        (entry,) = made["metadata"]["managedFields"]
        asked = {"f:user": {}, "f:resourceAttributes": {".": {}, "f:verb": {}, "f:namespace": {}}}
        assert (entry["manager"], entry["fieldsV1"]) == ("probe", {"f:spec": asked})
        review = {"metadata": {"name": "mine", "uid": "1"}, "spec": {"token": "x", "audiences": []}}
        made = await browser.ask("POST", f"{AUTHN}/tokenreviews", review)
        assert (list(made["metadata"]), made["spec"]) == (["name", "managedFields"], {"token": "x"})
        made = await browser.ask("POST", f"{AUTHN}/selfsubjectreviews", {})
        assert list(made["metadata"]) == ["creationTimestamp"]

    browse(story)


def test_a_review_is_decoded_like_any_other_object():
    async def story(browser):
        path = f"{AUTHZ}/namespaces/default/localsubjectaccessreviews"
        surplus = {"spec": {**QUESTION, "surplus": 1}}
        warned = await browser.raw("POST", path, surplus)
        assert "spec.surplus" in warned.headers["Warning"]
        assert json.loads(warned.body)["spec"] == QUESTION
        assert "Warning" not in (await browser.raw("POST", path, surplus, {"fieldValidation": "Ignore"})).headers
        assert (await browser.raw("POST", path, surplus, {"fieldValidation": "Strict"})).status == 400
        for wrong in ({"status": "a"}, {"metadata": {"generation": "1"}}, {"metadata": {"namespace": "other"}}):
            assert (await browser.raw("POST", path, {"spec": QUESTION, **wrong})).status == 400
        assert (await browser.raw("POST", f"{AUTHZ}/selfsubjectrulesreviews", {"spec": {}})).status == 400

    browse(story)


def test_single_values_are_read_as_kubernetes_reads_them():
    async def story(browser):
        async def create(plural, obj):
            return await browser.ask("POST", f"{DEFAULT}/{plural}", obj, DRY)

        def counted(generation):
            return config_map("a") | {"metadata": {"name": "a", "generation": generation}}

        assert (await create("configmaps", counted(7)))["metadata"]["generation"] == 7
        assert "metadata.generation: Invalid value" in (await create("configmaps", counted(-1)))["message"]
        made = await create("configmaps", config_map("a") | {"binaryData": {"word": [104, 105]}})
        assert made["binaryData"] == {"word": "aGk="}
        assert (await create("configmaps", config_map("a") | {"binaryData": {"word": [256]}}))["code"] == 400

    browse(story)


def test_a_star_may_follow_another_resource_in_a_rule():
    async def story(browser):
        for resources, status in ((["pods", "*"], 201), (["*", "pods"], 422)):
            rule = {"operations": ["CREATE"], "apiGroups": [""], "apiVersions": ["v1"], "resources": resources}
            spec = {"matchConstraints": {"resourceRules": [rule]}, "validations": [{"expression": "true"}]}
            path = "/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies"
            assert (await browser.raw("POST", path, {"metadata": {"name": "a"}, "spec": spec}, DRY)).status == status

    browse(story)
