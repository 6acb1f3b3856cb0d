"""Requests on which the server and Kubernetes could differ quietly, each with Kubernetes' answer."""

import asyncio
import base64
import copy
import json

import pytest

from cluster.api.apiextensions import custom_kinds
from cluster.api.kinds import KINDS
from cluster.api.schemas.defaults import default
from cluster.apiserver.auth.attributes import GroupAuthorizer, PolicyRule, UserInfo
from cluster.apiserver.registry import strategy
from cluster.base.errors import StatusError
from tests.cluster.apiserver.cluster import config_map, deployment, pod
from tests.cluster.apiserver.rest.counter import standing
from tests.cluster.apiserver.rest.test_custom_resources import DEFINITIONS, HERE, MERGE, define
from tests.cluster.apiserver.rest.test_handlers import browse
from tests.cluster.apiserver.test_customs import definition, widget

CORE = "/api/v1/namespaces/default"
PODS, MAPS, SECRETS = f"{CORE}/pods", f"{CORE}/configmaps", f"{CORE}/secrets"
LEASES = "/apis/coordination.k8s.io/v1/namespaces/default/leases"
DEPLOYMENTS = "/apis/apps/v1/namespaces/default/deployments"
A = {"metadata": {"name": "a"}}
OWNER = {"apiVersion": "v1", "kind": "Pod", "name": "p", "uid": "u"}
PORT = {"ports": [{"containerPort": 80, "hostPort": 80}]}


def new(**fields):
    return {"metadata": {"generateName": "a-"}, **fields}


def container(name="main", **fields):
    return {"name": name, "image": "nginx:1", **fields}


def pod_with(**fields):
    return new(spec={"containers": [container(**fields)]})


def resized(**resources):
    return {"spec": {"containers": [{"name": "main", "image": "ignored", "resources": resources}]}}


def encoded(size):
    return base64.b64encode(bytes(size)).decode()


async def check_cases(browser, cases):
    """Each is (request line, body, status, a text in the answer or its headers)."""
    for line, body, status, text in cases:
        method, url = line.split()
        path, _, query = url.partition("?")
        pairs = dict(pair.split("=", 1) for pair in query.split("&") if pair)
        media = "application/strategic-merge-patch+json" if method == "PATCH" else "application/json"
        answer = await browser.raw(method, path, body, pairs, content_type=media)
        found = f"{answer.body.decode()} {answer.headers}"
        assert (answer.status, text in found) == (status, True), (line, text, found[:600])


CASES = {
    "across namespaces there are only reads": [
        ("DELETE /api/v1/configmaps", None, 405, ""),
        ("POST /api/v1/configmaps", config_map("a"), 405, ""),
        ("GET /api/v1/configmaps", None, 200, ""),
    ],
    "a second deletion": [
        (f"POST {PODS}", pod("a", nodeName="n", terminationGracePeriodSeconds=2), 201, ""),
        (f"DELETE {PODS}/a?gracePeriodSeconds=60", None, 200, '"deletionGracePeriodSeconds":60'),
        (f"DELETE {PODS}/a", None, 200, '"deletionGracePeriodSeconds":60'),
        (f"DELETE {PODS}/a?gracePeriodSeconds=90", None, 200, '"deletionGracePeriodSeconds":60'),
        (f"DELETE {PODS}/a?gracePeriodSeconds=20", None, 200, '"deletionGracePeriodSeconds":20'),
    ],
    "empty values": [
        (f"POST {PODS}", pod_with(imagePullPolicy=""), 201, "IfNotPresent"),
        (f"POST {PODS}", pod_with(imagePullPolicy=0), 400, "must be of type string"),
        (f"POST {PODS}", pod_with(livenessProbe={"grpc": {"port": 1}, "timeoutSeconds": 0}), 201, '"timeoutSeconds":1'),
        (f"POST {CORE}/services", new(spec={"type": "", "ports": [{"port": 1}]}), 201, '"type":"ClusterIP"'),
        (f"POST {DEPLOYMENTS}", deployment("a"), 201, '"status":{}'),
        (f"PUT {DEPLOYMENTS}/a/scale", A | {"spec": {}}, 200, '"spec":{}'),
    ],
    "updates without a resourceVersion": [
        (f"PUT {LEASES}/a", A, 201, ""),
        (f"PUT {LEASES}/a", A, 422, "must be specified for an update"),
        (f"PUT {MAPS}/a", A, 404, ""),
        (f"POST {MAPS}", config_map("a"), 201, ""),
        (f"PUT {MAPS}/a", A, 200, ""),
    ],
    "sizes are bytes": [
        (f"POST {MAPS}?dryRun=All", new(binaryData={"a": encoded(1 << 20)}), 201, ""),
        (f"POST {SECRETS}?dryRun=All", new(data={"a": encoded(1 << 20)}), 201, ""),
        (f"POST {MAPS}", new(binaryData={"a": encoded((1 << 20) + 1)}), 422, "Too long"),
        (f"POST {MAPS}", new(data={"a": "€" * 350_000}), 422, "Too long"),
        (f"POST {MAPS}", {"metadata": {"name": "a", "annotations": {"a": "€" * 90_000}}}, 422, "Too long"),
    ],
    "fields that are checked together": [
        (f"POST {PODS}", pod("a", containers=[container(**PORT)], initContainers=[container("i", **PORT)]), 201, ""),
        (f"POST {PODS}", pod("b", containers=[container(**PORT), container("b", **PORT)]), 422, "Duplicate"),
        (
            f"POST {PODS}",
            pod("c", hostNetwork=True, initContainers=[container("i", ports=[{"containerPort": 9}])]),
            201,
            '"hostPort":9',
        ),
        (
            f"POST {PODS}",
            pod_with(volumeMounts=[{"name": "v", "mountPath": "/a", "subPath": "a", "subPathExpr": "b"}]),
            422,
            "exclusive",
        ),
        (f"POST {PODS}", pod("d", schedulingGates=[{"name": "g"}]), 201, ""),
        (f"PATCH {PODS}/d", {"spec": {"nodeSelector": {"a": "1"}}}, 200, ""),
        (f"PATCH {PODS}/d", {"spec": {"nodeSelector": {"a": "2"}}}, 422, "only additions"),
        (f"PATCH {PODS}/a", {"spec": {"nodeSelector": {"a": "1"}}}, 422, "may not change"),
    ],
    "secrets": [
        (f"POST {SECRETS}", new(data={"a": "YWJj\r\nZGVm\n"}), 201, "YWJjZGVm"),
        (f"POST {SECRETS}", new(type="kubernetes.io/dockercfg"), 422, "data[.dockercfg]"),
        (f"POST {SECRETS}", new(type="kubernetes.io/dockercfg", stringData={".dockercfg": "{"}), 422, "redacted"),
        (f"POST {SECRETS}", new(type="kubernetes.io/basic-auth"), 422, "data[username]"),
        (f"POST {SECRETS}", new(type="kubernetes.io/basic-auth", data={"password": ""}), 201, ""),
        (f"POST {SECRETS}", new(type="kubernetes.io/service-account-token"), 422, "service-account.name"),
    ],
    "names and metadata": [
        (f"POST {PODS}", pod_with(env=[{"name": "1ABC"}]), 201, ""),
        (f"POST {PODS}", pod_with(env=[{"name": "A=B"}]), 422, "printable ASCII"),
        ("POST /api/v1/namespaces", {"metadata": {"generateName": "a" * 63}}, 201, ""),
        (f"POST {MAPS}", {"metadata": {"name": "a", "finalizers": ["a/b", "a/b"]}}, 201, '["a/b","a/b"]'),
        (f"POST {MAPS}", {"metadata": {"name": "b", "ownerReferences": [OWNER, OWNER]}}, 201, "duplicate entries"),
    ],
    "resize": [
        (f"POST {PODS}", pod("a", containers=[container(resources={"limits": {"cpu": "1"}})]), 201, ""),
        (f"POST {CORE}/limitranges", new(spec={"limits": [{"type": "Container", "max": {"cpu": "4"}}]}), 201, ""),
        (f"POST {CORE}/resourcequotas", {"metadata": {"name": "q"}, "spec": {"hard": {"limits.cpu": "3"}}}, 201, ""),
        (
            f"PUT {CORE}/resourcequotas/q/status",
            {"metadata": {"name": "q"}, "status": {"hard": {"limits.cpu": "3"}, "used": {"limits.cpu": "1"}}},
            200,
            "",
        ),
        (f"PATCH {PODS}/a", resized(limits={"cpu": "2"}), 422, "may not change"),
        (f"PATCH {PODS}/a/resize", resized(limits={"cpu": "2"}), 200, '"nginx:1","resources":{"limits":{"cpu":"2"}'),
        (f"GET {PODS}/a/resize", None, 200, '"generation":2'),
        (f"PATCH {PODS}/a/resize", resized(limits={"cpu": "4"}), 403, "exceeded quota"),
        (f"PATCH {PODS}/a/resize", resized(limits={"cpu": "5"}), 403, "maximum cpu"),
        (f"PATCH {PODS}/a/resize", resized(requests={"cpu": "3"}), 422, "less than or equal"),
        (f"PATCH {PODS}/a/resize", resized(limits={"cpu": "1", "memory": "1Gi"}), 422, "QOS"),
        (f"PATCH {PODS}/a/resize", resized(limits=None), 422, "cannot be removed"),
        (f"PATCH {PODS}/a/resize", resized(limits={"ephemeral-storage": "1"}), 422, "only cpu and memory"),
        (f"PUT {PODS}/a/resize", A | {"spec": 1}, 422, "may not be added or removed"),
    ],
    "since 1.33": [
        (f"GET {CORE}/endpoints", None, 200, "deprecated in v1.33+"),
        (f"POST {CORE}/services", {"metadata": {"name": "1a"}, "spec": {"clusterIP": "None"}}, 201, ""),
        (f"PATCH {CORE}/services/1a", {"spec": {"externalIPs": ["127.0.0.9"]}}, 200, "externalIPs is deprecated"),
        (f"PATCH {CORE}/services/1a", {"spec": {"externalIPs": ["::ffff:127.0.0.9"]}}, 422, "IPv4-mapped"),
        ("POST /api/v1/nodes", new(spec={"podCIDR": "127.0.0.9/24"}), 422, "beyond the prefix"),
        (f"POST {PODS}", pod("a", schedulingGroup={"podGroupName": "g"}), 201, "schedulingGroup: has no effect"),
        ("POST /api/v1/nodes", {"metadata": {"name": "n", "labels": {"topology.kubernetes.io/zone": "z"}}}, 201, ""),
        ("GET /apis/networking.k8s.io/v1/ipaddresses", None, 200, '"name":"kubernetes"'),
        (f"POST {PODS}/a/binding", A | {"target": {"name": "n"}}, 201, ""),
        (f"GET {PODS}/a", None, 200, '"topology.kubernetes.io/zone":"z"'),
        ("GET /apis/metrics.k8s.io/v1/namespaces/none/pods", None, 200, '"metrics.k8s.io/v1"'),
        ("GET /openapi/v2", None, 200, '"#/definitions/PodSpec"'),
    ],
    "paths and queries": [
        (f"GET {MAPS}?watch=yes&labelSelector=(", None, 400, ""),
        ("DELETE /api/v1/watch/namespaces/default/pods", None, 405, ""),
        (f"POST {PODS}", pod("a"), 201, ""),
        (f"POST {CORE}/bindings?dryRun=All", {"metadata": {"name": "a"}, "target": {"name": "m"}}, 201, ""),
        (f"POST {CORE}/bindings", {"metadata": {"name": "a"}, "target": {"name": "n"}}, 201, ""),
        (f"GET {PODS}/a", None, 200, '"nodeName":"n"'),
    ],
}


@pytest.mark.slow
@pytest.mark.parametrize("name", CASES)
def test_answers(name):
    browse(lambda browser: check_cases(browser, CASES[name]))


def test_where_lists_and_watches_begin():
    async def scenario(browser):
        first = (await browser.ask("POST", PODS, pod("a")))["metadata"]["resourceVersion"]
        await browser.ask("POST", PODS, pod("b"))
        await asyncio.sleep(1)
        newer = {"resourceVersionMatch": "NotOlderThan"}
        for more, count in (({"limit": "5"}, 1), ({}, 2), ({"limit": "5", **newer}, 2)):
            assert len((await browser.ask("GET", PODS, query={"resourceVersion": first, **more}))["items"]) == count
        for path, query, expected in (
            (PODS, {"resourceVersion": first, "sendInitialEvents": "true", **newer}, ["a", "b", None]),
            (PODS, {"resourceVersion": first, "watch": "yes"}, ["b"]),
            (PODS, {"sendInitialEvents": "false", **newer}, []),
            ("/api/v1/watch/namespaces/default/pods/b", {"watch": "0"}, ["b"]),
        ):
            events, watching = await browser.watch(path, timeoutSeconds="1", **query)
            await watching
            assert [event["object"]["metadata"].get("name") for event in events][:3] == expected

    browse(scenario)


def test_zero_values_are_shown_and_writing_them_back_changes_nothing():
    async def scenario(browser):
        sent = deployment("a")
        env = [{"name": "A", "valueFrom": {"resourceFieldRef": {"resource": "limits.cpu"}}}]
        sent["spec"]["template"]["spec"]["containers"] = [container(env=env)]
        made = await browser.ask("POST", DEPLOYMENTS, sent)
        assert '"divisor": "0"' in json.dumps(made)
        assert await browser.ask("PUT", f"{DEPLOYMENTS}/a", made) == made
        assert await browser.ask("PATCH", f"{DEPLOYMENTS}/a", {"spec": made["spec"]}, content_type=MERGE) == made
        applied = {**sent, "spec": made["spec"]}
        after = await browser.ask(
            "PATCH",
            f"{DEPLOYMENTS}/a",
            applied,
            {"fieldManager": "m", "force": "1"},
            content_type="application/apply-patch+yaml",
        )
        assert after["metadata"]["generation"] == 1
        patch = [{"op": "add", "path": "/status/replicas", "value": 1}]
        after = await browser.ask("PATCH", f"{DEPLOYMENTS}/a/status", patch, content_type="application/json-patch+json")
        assert after["status"] == {"replicas": 1}
        budgets = "/apis/policy/v1/namespaces/default/poddisruptionbudgets"
        await browser.ask("POST", budgets, {"metadata": {"name": "a"}, "spec": {"minAvailable": 1}})
        condition = {"type": "A", "status": "True", "reason": "B", "lastTransitionTime": "2026-01-01T00:00:00Z"}
        status = {"status": {"conditions": [condition]}}
        await browser.ask("PATCH", f"{budgets}/a/status", status, content_type=MERGE)
        assert (await browser.ask("GET", budgets))["items"][0]["status"]["conditions"][0]["message"] == ""
        assert (await browser.ask("POST", DEFINITIONS, definition()))["status"]["acceptedNames"]["kind"] == ""

    browse(scenario)


def test_what_was_stored_under_earlier_rules_can_be_changed():
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "a"}, "type": "kubernetes.io/basic-auth"}
    stored = default(pod("a"))
    stored["spec"]["schedulerName"] = ""
    for old in (secret, stored):
        labelled = {**old, "metadata": {**old["metadata"], "labels": {"a": "b"}}}
        assert strategy.prepare_update(KINDS[old["kind"]], old, labelled).obj["metadata"]["labels"] == {"a": "b"}
    with pytest.raises(StatusError, match="valid config key"):
        strategy.prepare_update(KINDS["Secret"], secret, {**secret, "data": {"a b": ""}})


def test_connecting_to_a_pod_and_creating_by_put_need_create():
    async def scenario(counter):
        for verbs, connect, put in ((("get", "update"), 403, 403), (("create", "update"), 404, 201)):
            counter.server.pipeline.authorizers = (GroupAuthorizer("", (PolicyRule(verbs, ("*",), ("*",)),)),)
            user = UserInfo("jane", ())
            for part in ("exec", "attach", "portforward"):
                assert (await counter.ask("GET", f"{PODS}/missing/{part}", None, user)).status == connect
            assert (await counter.ask("PUT", f"{LEASES}/a", A, user)).status == put

    standing(scenario)


def test_a_namespace_says_what_holds_it():
    async def scenario(counter):
        team = "/api/v1/namespaces/team"

        async def problems():
            for _ in range(2):
                await counter.client.purge("team")
            conditions = (await counter.said("GET", team))["status"]["conditions"]
            return {c["type"]: c["message"].partition(": ")[2] for c in conditions if c["status"] == "True"}

        await counter.ask("POST", "/api/v1/namespaces", {"metadata": {"name": "team"}})
        await counter.ask("POST", f"{team}/configmaps", {"metadata": {"name": "a", "finalizers": ["a/b"]}})
        await counter.ask("DELETE", team)
        assert await problems() == {
            "NamespaceContentRemaining": "configmaps. has 1 resource instances",
            "NamespaceFinalizersRemaining": "a/b in 1 resource instances",
        }
        await counter.ask("PATCH", f"{team}/configmaps/a", {"metadata": {"finalizers": None}})
        assert await problems() == {}

    standing(scenario)


def test_a_definition_is_parsed_once_and_says_what_holds_it(monkeypatch):
    parsed, parse = [], custom_kinds.parse_schema
    monkeypatch.setattr(custom_kinds, "parse_schema", lambda schema: parsed.append(schema) or parse(schema))

    async def scenario(browser):
        path, made = f"{DEFINITIONS}/widgets.example.com", copy.deepcopy(definition())
        made["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["x"] = {
            "type": "number",
            "multipleOf": 0.1,
        }
        await define(browser, made)
        await browser.ask("PATCH", path, {"metadata": {"labels": {"a": "b"}}}, content_type=MERGE)
        held = {**widget("a"), "metadata": {"name": "a", "finalizers": ["a/b"]}}
        await check_cases(
            browser,
            [
                (f"POST {HERE}", {**held, "x": 0.35}, 422, "multiple of 0.1"),
                (f"POST {HERE}", {**held, "x": 0.3}, 201, ""),
                (f"PUT {HERE}/a", held, 422, "must be specified for an update"),
            ],
        )
        await asyncio.sleep(10)
        assert len(parsed) == 1
        await browser.ask("DELETE", path)
        await asyncio.sleep(2)
        assert "a/b in 1 resource" in (await browser.ask("GET", path))["status"]["conditions"][-1]["message"]

    browse(scenario)
