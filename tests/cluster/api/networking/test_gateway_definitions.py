"""Tests what the shipped definitions of the Gateway API refuse, and how they give way to others."""

import asyncio

import pytest
import yaml

from cluster.addons import ingress
from cluster.addons.install import install
from cluster.api.meta import deep_copy
from cluster.api.networking.gateway import GROUP, definitions, find_kind
from cluster.api.patching import managed_fields
from cluster.api.schemas.schema import REGISTRY
from cluster.apiserver.apiextensions.strategy import default_and_validate
from cluster.base.errors import StatusError
from cluster.config.spec import ClusterSpec
from tests.cluster.apiserver.cluster import simulate

CRD = "CustomResourceDefinition"
KINDS = {name: find_kind(f"{GROUP}/v1", name) for name in ("Gateway", "HTTPRoute")}


def made(kind, spec):
    metadata = {"name": "a", "namespace": "default"}
    return {"apiVersion": f"{GROUP}/v1", "kind": kind, "metadata": metadata, "spec": yaml.safe_load(spec)}


def route(rule):
    return made("HTTPRoute", f"rules: [{{{rule}}}]")


def gateway(*listeners, more=""):
    return made(
        "Gateway", f"gatewayClassName: c\nlisteners: [{', '.join(f'{{{each}}}' for each in listeners)}]\n{more}"
    )


def validated(obj):
    return default_and_validate(KINDS[obj["kind"]], KINDS[obj["kind"]].model, obj, None)


HTTP = "name: a, port: 80, protocol: HTTP"
REDIRECT = "{type: RequestRedirect, requestRedirect: {}}"
REWRITE = "{type: URLRewrite, urlRewrite: {path: {type: ReplacePrefixMatch, replacePrefixMatch: /}}}"


@pytest.mark.parametrize(
    ("obj", "why"),
    [
        (route("matches: [{path: {value: api}}]"), "must begin with '/'"),
        (route("matches: [{path: {value: /a/../b}}]"), "must not contain"),
        (route("matches: [{path: {value: /a b}}]"), "percent-encode"),
        (route("matches: [{method: get}]"), "Unsupported value"),
        (route("matches: [{headers: [{name: a, value: b}, {name: a, value: c}]}]"), "Duplicate"),
        (route("backendRefs: [{name: b}]"), "needs a port"),
        (route("filters: [{type: CORS}]"), "must be given together"),
        (route(f"filters: [{REDIRECT}, {REDIRECT}]"), "may be repeated"),
        (route(f"filters: [{REDIRECT}, {REWRITE}]"), "exclude each other"),
        (route(f"filters: [{REDIRECT}], backendRefs: [{{name: b, port: 80}}]"), "no backendRefs"),
        (route(f"matches: [{{}}, {{}}], backendRefs: [{{name: b, port: 80, filters: [{REWRITE}]}}]"), "exactly one"),
        (route("timeouts: {request: 1s, backendRequest: 1m}"), "longer than request"),
        (made("HTTPRoute", "parentRefs: [{name: g}, {name: g, sectionName: a}]"), "another sectionName"),
        (gateway(HTTP, "name: a, port: 81, protocol: HTTP"), "Duplicate"),
        (gateway(HTTP, "name: b, port: 80, protocol: HTTP"), "same port, protocol and hostname"),
        (gateway(f"{HTTP}, tls: {{mode: Passthrough}}"), "take no tls"),
        (gateway("name: a, port: 9, protocol: TCP, hostname: a.test"), "take no hostname"),
        (gateway("name: a, port: 443, protocol: HTTPS, tls: {}"), "needs certificateRefs"),
        (gateway(HTTP, more="addresses: [{value: 1.2.3}]"), "spec.addresses"),
        (gateway(), "at least 1"),
    ],
)
def test_invalid_objects_are_refused(obj, why):
    with pytest.raises(StatusError, match=why):
        validated(obj)


def test_valid_objects_get_their_defaults():
    validated(route(f"backendRefs: [{{name: b, port: 80, filters: [{REWRITE}, {{type: CORS, cors: {{}}}}]}}]"))
    parents = "parentRefs: [{name: g, namespace: a}, {name: g, namespace: b}]"
    assert validated(made("HTTPRoute", parents))["spec"]["rules"][0]["matches"][0]["path"]["value"] == "/"
    full = validated(gateway(HTTP, more="addresses: [{value: '::1'}, {type: Hostname, value: a.test}]"))
    assert full["spec"]["listeners"][0]["allowedRoutes"] == {"namespaces": {"from": "Same"}}


def open_definition(annotation):
    """Returns a definition of HTTPRoutes that takes everything."""
    other = deep_copy(definitions()[2])
    other["metadata"] = {"name": other["metadata"]["name"], "annotations": {"api-approved.kubernetes.io": annotation}}
    for version in other["spec"]["versions"]:
        version["schema"]["openAPIV3Schema"] = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
    return other


def test_an_earlier_releases_objects_are_upgraded_and_a_users_definition_stays():
    ours = [each for each in ingress.objects(ClusterSpec()) if each["kind"] in (CRD, "ClusterRole")]
    earlier = open_definition(ours[2]["metadata"]["annotations"]["api-approved.kubernetes.io"])
    name, theirs = earlier["metadata"]["name"], open_definition("https://example.test/approved")

    async def scenario(cluster):
        client = await cluster.client()
        await install(
            client, [earlier, {**ours[-1], "rules": ours[-1]["rules"][:1]}, route("matches: [{method: get}]")]
        )
        await install(client, ours)
        await asyncio.sleep(1)
        assert (await client.get("ClusterRole", "capstan:kube-ingress"))["rules"] == ours[-1]["rules"]
        stored = await client.get(f"HTTPRoute.{GROUP}", "a", "default")
        await client.update({**stored, "status": {"parents": []}}, subresource="status")
        applier = managed_fields.Manager("helm", theirs["apiVersion"], "", struct=REGISTRY.struct(CRD))
        for each in ours[:4]:  # three are new, and one is upgraded
            stored = await client.get(CRD, each["metadata"]["name"])
            assert stored["spec"]["versions"] == each["spec"]["versions"]
            change = {**theirs, "spec": {"versions": theirs["spec"]["versions"]}}
            managed_fields.server_side_apply(stored, change, applier)  # it raises for a conflict
        await client.patch(CRD, name, theirs)
        await install(client, ours[2:3])
        assert (await client.get(CRD, name))["spec"]["versions"] == theirs["spec"]["versions"]

    simulate(scenario)
