"""What URLs name, what requests mean, which form an answer takes."""

from contextlib import suppress
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from cluster.api.kinds import KINDS
from cluster.apiserver.rest import discovery, openapi
from cluster.apiserver.rest.request_info import NonResourceInfo, ResourceInfo, parse_path
from cluster.apiserver.rest.requests import parse_operation, parse_timeout
from cluster.apiserver.rest.review_kinds import REVIEW_KINDS
from cluster.apiserver.rest.serialization.bodies import decode_body
from cluster.apiserver.rest.serialization.negotiation import (
    MediaTypeOptions,
    discovery_version,
    negotiate_media_type,
)
from cluster.apiserver.rest.status import failure_status
from cluster.base.errors import REASONS, StatusError

POD, NODE, DEPLOYMENT, NAMESPACE = (KINDS[k] for k in ("Pod", "Node", "Deployment", "Namespace"))

PATHS = {
    "/api": NonResourceInfo("versions"),
    "/api/": NonResourceInfo("versions"),
    "/apis": NonResourceInfo("groups"),
    "/apis/apps/": NonResourceInfo("group", "apps"),
    "/api/v1": NonResourceInfo("resources", "", "v1"),
    "/apis/apps/v1/": NonResourceInfo("resources", "apps", "v1"),
    "/version": NonResourceInfo("/version"),
    "/openapi/v3/apis/apps/v1": NonResourceInfo("/openapi/v3/apis/apps/v1"),
    "/api/v1/nodes": ResourceInfo(NODE),
    "/api/v1/nodes/worker-1/status": ResourceInfo(NODE, "", "worker-1", "status"),
    "/api/v1/pods": ResourceInfo(POD),
    "/api/v1/namespaces": ResourceInfo(NAMESPACE),
    "/api/v1/namespaces/x": ResourceInfo(NAMESPACE, "", "x"),
    "/api/v1/namespaces/x/finalize": ResourceInfo(NAMESPACE, "", "x", "finalize"),
    "/api/v1/namespaces/x/pods": ResourceInfo(POD, "x"),
    "/api/v1/namespaces/x/pods/web-0/log": ResourceInfo(POD, "x", "web-0", "log"),
    "/api/v1/namespaces/x/pods/web-0/proxy/a/b": ResourceInfo(POD, "x", "web-0", "proxy", "a/b"),
    "/apis/apps/v1/namespaces/x/deployments/n/scale": ResourceInfo(DEPLOYMENT, "x", "n", "scale"),
}


@pytest.mark.parametrize("path", PATHS)
def test_what_a_path_names(path: str) -> None:
    assert parse_path(path) == PATHS[path]


@pytest.mark.parametrize(
    ("path", "reason"),
    [
        ("/api/v1/pods/web-0", "NotFound"),
        ("/api/v1/namespaces/x/nodes", "NotFound"),
        ("/api/v1/widgets", "NotFound"),
        ("/apis/apps/v2/deployments", "NotFound"),
        ("/api/v1/namespaces//pods", "NotFound"),
        ("/api/v1/namespaces/x/pods/../../y", "BadRequest"),
        ("/api/v1/namespaces/x/pods/%2e%2e", "BadRequest"),
        ("/api/v1/namespaces/a%2fb/pods", "BadRequest"),
        ("/api/v1/namespaces/x/pods/%ff", "BadRequest"),
    ],
)
def test_what_no_path_names(path: str, reason: str) -> None:
    with pytest.raises(StatusError) as caught:
        parse_path(path)
    assert caught.value.reason == reason


@given(st.text(max_size=60))
def test_any_path_is_answered(text: str) -> None:
    with suppress(StatusError):
        parse_path("/" + text)


MERGE = "application/merge-patch+json"
NAMED = {"metadata": {"name": "p"}}
MEANT: list[tuple[str, str, dict[str, str], Any, str, str, dict[str, Any]]] = [
    ("GET", "/api/v1/pods", {"limit": "5", "labelSelector": "a=b"}, None, "", "list", {"limit": 5, "labels": "a=b"}),
    ("GET", "/api/v1/pods", {"watch": "1", "fieldSelector": "x=y"}, None, "", "watch", {"fields": "x=y"}),
    ("GET", "/api/v1/namespaces/d/pods/p", {}, None, "", "get", {"namespace": "d", "name": "p"}),
    ("GET", "/api/v1/namespaces/d/pods/p", {"watch": "true"}, None, "", "watch", {"fields": "metadata.name=p"}),
    ("POST", "/api/v1/namespaces/d/pods", {"dryRun": "All"}, {"metadata": {}}, "", "create", {"dryRun": True}),
    ("PUT", "/api/v1/namespaces/d/pods/p", {}, NAMED, "", "update", {"namespace": "d"}),
    ("PATCH", "/api/v1/namespaces/d/pods/p", {}, {}, "application/merge-patch+json", "patch", {"type": "merge"}),
    ("PATCH", "/api/v1/namespaces/d/pods/p/status", {}, {}, "application/json-patch+json", "patch-status", {}),
    ("PATCH", "/apis/apps/v1/namespaces/d/deployments/n/scale", {}, {}, MERGE, "patch-scale", {}),
    ("DELETE", "/api/v1/namespaces/d/pods/p", {}, {"gracePeriodSeconds": 0}, "", "delete", {"grace": 0}),
    ("DELETE", "/api/v1/namespaces/d/pods", {"labelSelector": "a"}, None, "", "delete-collection", {"labels": "a"}),
    ("POST", "/api/v1/namespaces/d/pods/p/binding", {}, NAMED | {"target": {"name": "n"}}, "", "bind", {"node": "n"}),
    ("POST", "/api/v1/namespaces/d/pods/p/eviction", {}, {"metadata": {"name": "p"}}, "", "evict", {"name": "p"}),
]  # fmt: skip


@pytest.mark.parametrize("case", MEANT, ids=lambda case: f"{case[0]} {case[1]}")
def test_what_a_request_means(case: tuple[Any, ...]) -> None:
    method, path, query, body, media, verb, args = case
    resource = parse_path(path)
    assert isinstance(resource, ResourceInfo)
    asked = parse_operation(method, resource, query, body, media)
    assert asked.verb == verb
    assert args.items() <= asked.args.items()


REFUSED: list[tuple[str, str, dict[str, str], Any, str, str, str]] = [
    ("POST", "/api/v1/namespaces/d/pods/p", {}, {}, "", "MethodNotAllowed", "does not allow"),
    ("PATCH", "/api/v1/namespaces/d/pods", {}, {}, "", "MethodNotAllowed", "does not allow"),
    ("GET", "/api/v1/namespaces/d/pods/p/scale", {}, None, "", "NotFound", "could not find"),
    ("GET", "/api/v1/namespaces/d/pods/p/eviction", {}, None, "", "MethodNotAllowed", "does not allow"),
    ("PATCH", "/api/v1/namespaces/d/pods/p", {}, {}, "text/plain", "UnsupportedMediaType", "text/plain"),
    ("POST", "/api/v1/namespaces/d/pods", {}, {"metadata": {"namespace": "e"}}, "", "BadRequest", "does not match"),
    ("PUT", "/api/v1/namespaces/d/pods/p", {}, {"metadata": {"name": "q"}}, "", "BadRequest", "does not match"),
    ("PUT", "/api/v1/namespaces/d/pods/p", {}, {}, "", "BadRequest", "does not match"),
    ("POST", "/api/v1/namespaces/d/pods", {"fieldManager": "m" * 129}, {}, "", "Invalid", "CreateOptions"),
    ("PATCH", "/api/v1/namespaces/d/pods/p", {"force": "false"}, {}, MERGE, "Invalid", "non-apply patch"),
    ("DELETE", "/api/v1/namespaces/d/pods/p", {"propagationPolicy": "x"}, None, "", "Invalid", "DeleteOptions"),
    ("GET", "/api/v1/pods", {"watch": "1", "resourceVersionMatch": "Exact"}, None, "", "Invalid", "ListOptions"),
    ("GET", "/api/v1/pods", {"continue": "1:a", "resourceVersion": "1"}, None, "", "BadRequest", "continue"),
    ("POST", "/api/v1/namespaces/d/pods", {}, [1], "", "BadRequest", "an object"),
    ("POST", "/api/v1/namespaces/d/pods", {}, {"metadata": 3}, "", "BadRequest", "metadata"),
    ("POST", "/api/v1/namespaces/d/pods", {"dryRun": "Some"}, {}, "", "Invalid", "dryRun"),
    ("POST", "/api/v1/namespaces/d/pods", {"fieldValidation": "x"}, {}, "", "Invalid", "fieldValidation"),
    ("GET", "/api/v1/pods", {"limit": "many"}, None, "", "BadRequest", "limit"),
    ("GET", "/api/v1/pods", {"sendInitialEvents": "true"}, None, "", "Invalid", "forbidden for list"),
    ("GET", "/api/v1/pods", {"resourceVersionMatch": "Exact"}, None, "", "Invalid", "resourceVersion"),
    ("DELETE", "/api/v1/namespaces/d/pods/p", {}, {"gracePeriodSeconds": "x"}, "", "BadRequest", "whole number"),
]


@pytest.mark.parametrize("case", REFUSED, ids=lambda case: f"{case[0]} {case[1]} {case[2]} {case[3]}")
def test_what_no_request_can_mean(case: tuple[Any, ...]) -> None:
    method, path, query, body, media, reason, word = case
    resource = parse_path(path)
    assert isinstance(resource, ResourceInfo)
    with pytest.raises(StatusError) as caught:
        parse_operation(method, resource, query, body, media)
    assert caught.value.reason == reason
    assert word in caught.value.message


KUBECTL = (
    "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList,"
    "application/json;g=apidiscovery.k8s.io;v=v2beta1;as=APIGroupDiscoveryList,application/json"
)


def test_forms() -> None:
    table = ",".join(f"application/json;as=Table;v={v};g=meta.k8s.io" for v in ("v1", "v1beta1")) + ",application/json"
    assert negotiate_media_type(table) == MediaTypeOptions(transform="Table", version="v1")
    assert (
        negotiate_media_type("")
        == negotiate_media_type("*/*")
        == negotiate_media_type("application/json")
        == MediaTypeOptions()
    )
    assert negotiate_media_type("application/vnd.kubernetes.protobuf,application/json") == MediaTypeOptions()
    assert negotiate_media_type("application/yaml;q=0.9, application/json;q=0.1").media_type == "application/yaml"
    with pytest.raises(StatusError, match="only the following"):
        negotiate_media_type("application/vnd.kubernetes.protobuf")
    assert discovery_version(KUBECTL) == "v2"
    assert discovery_version(KUBECTL.partition(",")[2]) == "v2beta1"
    assert discovery_version("application/json") == discovery_version("") == ""


@given(st.text(max_size=80))
def test_any_accept_header_is_answered(text: str) -> None:
    discovery_version(text)
    with suppress(StatusError):
        negotiate_media_type(text)


METRICS = ("PodMetrics", "NodeMetrics")
"""Kinds that are measured when somebody asks, and not kept."""


def test_discovery_names_every_kind_in_both_forms() -> None:
    both = [discovery.aggregated_discovery(core, "v2") for core in (True, False)]
    named = {r["responseKind"]["kind"] for d in both for i in d["items"] for v in i["versions"] for r in v["resources"]}
    assert named == {*KINDS, *(kind.kind for kind in REVIEW_KINDS), *METRICS, "Binding"}
    legacy = discovery.legacy_discovery(NonResourceInfo("resources", "apps", "v1"), "")
    assert {r["name"] for r in legacy["resources"]} >= {"deployments", "deployments/scale", "deployments/status"}
    with pytest.raises(StatusError):
        discovery.legacy_discovery(NonResourceInfo("group", "nowhere"), "")


def test_openapi_has_what_kubectl_reads() -> None:
    paths = openapi.openapi_v3_index()["paths"]
    assert set(paths) >= {"api/v1", "apis/apps/v1"}
    for path in paths:
        document = decode_body(openapi.openapi_v3_document(path), "")
        schemas = document["components"]["schemas"]
        text = openapi.openapi_v3_document(path).decode()
        for name in {part.partition('"')[0] for part in text.split("#/components/schemas/")[1:]}:
            assert name in schemas, f"{path} refers to {name}, which it does not have"
        patches = [item["patch"] for item in document["paths"].values() if "patch" in item]
        assert patches
        kinds = {g["kind"] for s in schemas.values() for g in s.get("x-kubernetes-group-version-kind", ())}
        for patch in patches:
            assert "fieldValidation" in [p["name"] for p in patch["parameters"]]
            assert patch["x-kubernetes-group-version-kind"]["kind"] in kinds


def test_bodies() -> None:
    assert decode_body(b"", "") is None
    assert decode_body(b'{"a": 1}', "application/json; charset=utf-8") == {"a": 1}
    assert decode_body(b"a: [1, x]", "application/yaml") == {"a": [1, "x"]}
    assert decode_body(b"a: 2026-01-01", "application/yaml") == {"a": "2026-01-01"}


@pytest.mark.parametrize(
    ("body", "media", "reason"),
    [
        (b"{", "", "BadRequest"),
        (b"\xff\xfe", "", "BadRequest"),
        (b"a: [", "application/yaml", "BadRequest"),
        (b"a: !!binary x", "application/yaml", "BadRequest"),
        (b"[" * 5000 + b"]" * 5000, "", "BadRequest"),
        (b"[" * 300 + b"]" * 300, "", "BadRequest"),
        (b"x", "text/plain", "UnsupportedMediaType"),
        (b" " * (4 << 20), "", "TooLarge"),
    ],
    ids=range(8),
)
def test_bodies_that_are_none(body: bytes, media: str, reason: str) -> None:
    with pytest.raises(StatusError) as caught:
        decode_body(body, media)
    assert caught.value.reason == reason


@pytest.mark.parametrize("reason", REASONS)
def test_every_error_is_a_status(reason: str) -> None:
    status = failure_status(StatusError(reason, "why", {"name": "x", "leader": "store-1"}))
    assert status["status"] == "Failure"
    assert 400 <= status["code"] < 600
    assert "leader" not in status.get("details", {})


def test_timeout() -> None:
    assert parse_timeout("32s") == 32.0
    assert parse_timeout("1m0s") == 60.0
    assert parse_timeout("250ms") == 0.25
    assert parse_timeout("") == parse_timeout("0") == 60.0
    for text in ("x", "5", "-3s", "1h2"):
        with pytest.raises(StatusError):
            parse_timeout(text)
