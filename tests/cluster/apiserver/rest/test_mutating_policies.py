"""MutatingAdmissionPolicies change what is stored."""

import asyncio

from tests.cluster.apiserver.cluster import pod
from tests.cluster.apiserver.rest.test_as_kubernetes import MAPS, PODS, check_cases
from tests.cluster.apiserver.rest.test_handlers import browse

GROUP = "/apis/admissionregistration.k8s.io/v1"
RULE = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE", "UPDATE"], "resources": ["pods"]}


def policy(name, expression, **more):
    type, field = ("JSONPatch", "jsonPatch") if expression[0] == "[" else ("ApplyConfiguration", "applyConfiguration")
    spec = {"matchConstraints": {"resourceRules": [RULE]}, "reinvocationPolicy": "Never", **more}
    return {
        "metadata": {"name": name},
        "spec": {**spec, "mutations": [{"patchType": type, field: {"expression": expression}}]},
    }


async def enforce(browser, made, **more):
    binding = {"metadata": made["metadata"], "spec": {"policyName": made["metadata"]["name"], **more}}
    await check_cases(browser, [(f"POST {GROUP}/mutatingadmissionpolicies", made, 201, "")])
    await check_cases(browser, [(f"POST {GROUP}/mutatingadmissionpolicybindings", binding, 201, "")])
    await asyncio.sleep(0.1)


def test_a_sidecar_is_merged_in_and_an_earlier_policy_runs_again():
    count = """[JSONPatch{op: "add", path: "/metadata/labels/" + jsonpatch.escapeKey("a/%s"),
                          value: size(object.spec.containers) > 1 ? "many" : "one"}]"""
    sidecar = 'Object{spec: Object.spec{containers: [Object.spec.containers{name: "side", image: variables.image}]}}'

    async def scenario(browser):
        await browser.ask("POST", MAPS, {"metadata": {"name": "mesh"}, "data": {"image": "proxy"}})
        await enforce(browser, policy("a", count % "once"))
        await enforce(browser, policy("b", count % "again", reinvocationPolicy="IfNeeded"))
        more = {
            "paramKind": {"apiVersion": "v1", "kind": "ConfigMap"},
            "variables": [{"name": "image", "expression": "params.data.image + ':2'"}],
            "matchConditions": [{"name": "web", "expression": "object.metadata.name == 'web'"}],
        }
        await enforce(
            browser, policy("c", sidecar, **more), paramRef={"name": "mesh", "parameterNotFoundAction": "Deny"}
        )
        made = await browser.ask("POST", PODS, pod("web"))
        assert {each["image"] for each in made["spec"]["containers"]} == {"nginx:1.25", "proxy:2"}
        assert made["metadata"]["labels"] == {"app": "web", "a/once": "one", "a/again": "many"}
        assert len((await browser.ask("POST", PODS, pod("other")))["spec"]["containers"]) == 1
        await check_cases(browser, [(f"PATCH {PODS}/web", {"metadata": {"labels": {"b": ""}}}, 200, '"a/once":"many"')])

    browse(scenario)


def test_an_update_is_mutated_before_it_is_validated():
    image = 'Object{spec: Object.spec{containers: [Object.spec.containers{name: "main", image: "filled-in"}]}}'
    without_image = {"spec": {"containers": [{"name": "main", "image": None}]}}

    async def scenario(browser):
        await browser.ask(
            "POST", PODS, {"metadata": {"name": "a"}, "spec": {"containers": [{"name": "main", "image": "a"}]}}
        )
        await check_cases(browser, [(f"PATCH {PODS}/a", without_image, 422, "spec.containers[0].image")])
        await enforce(browser, policy("a", image))
        await check_cases(browser, [(f"PATCH {PODS}/a", without_image, 200, '"image":"filled-in"')])
        await check_cases(browser, [(f"PATCH {PODS}/a", {"spec": {"hostPID": True}}, 422, "may not change")])

    browse(scenario)


def test_mutations_that_fail():
    async def scenario(browser):
        for expression, text in (("Object{", "Syntax"), ("1", "must evaluate to Object"), ("Objet{}", "undeclared")):
            await check_cases(
                browser, [(f"POST {GROUP}/mutatingadmissionpolicies", policy("a", expression), 422, text)]
            )
        for expression, on_failure, status, text in (
            ("Object{spec: Object.spec{hostname: object.nothing}}", "Fail", 422, "denied request: no such key"),
            ("Object{spec: Object.spec{hostname: object.nothing}}", "Ignore", 201, ""),
            ("Object{metadata: Object.metadata{annotations: {'a': object.nothing}}}", "Fail", 422, "no such key"),
            ("Object{spec: Object.spec{colour: 1}}", "Fail", 422, "spec.colour"),
            ("Object{metadata: Object.metadata{name: 'b'}}", "Fail", 422, "changes metadata.name"),
            ("Object{metadata: Object.metadata{labels: 1}}", "Fail", 400, "must be of type"),
            ("Object{}", "Fail", 201, ""),
            ("[JSONPatch{op: 'remove', path: '/nothing'}]", "Fail", 422, "denied request"),
            (
                "[JSONPatch{op: 'test', path: '/kind', value: 1}, JSONPatch{op: 'remove', path: '/spec'}]",
                "Fail",
                201,
                "",
            ),
        ):
            await enforce(browser, policy("a", expression, failurePolicy=on_failure))
            await check_cases(browser, [(f"POST {PODS}?dryRun=All", pod("a"), status, text)])
            for plural in ("mutatingadmissionpolicies", "mutatingadmissionpolicybindings"):
                await browser.ask("DELETE", f"{GROUP}/{plural}/a")

    browse(scenario)
