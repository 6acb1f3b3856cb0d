"""Which rule a request gets from Ingresses and HTTPRoutes, and what their statuses say."""

from collections import Counter
from random import Random

import pytest
import yaml

from cluster.addons import ingress as addon
from cluster.config.spec import ClusterSpec
from nodes.addons.ingress.ingresses import ANNOTATION
from nodes.addons.ingress.routes import Request
from nodes.addons.ingress.table import IngressTable
from tests.scenarios.clusters import manifest

BASE = [*addon.objects(ClusterSpec()), *manifest("blue-and-green")]


def routes_of(*objects, now="now"):
    table = IngressTable()
    names = [obj["metadata"]["name"] for obj in objects if obj["kind"] == "Ingress"]
    services = [made("Service", name, "{ports: [{name: web, port: 80}]}") for name in names]
    for age, obj in enumerate((*services, *BASE, *objects)):
        table.changed(obj["kind"], None, {**obj, "metadata": {**obj["metadata"], "creationTimestamp": f"{age:03}"}})
    table.rebuild(now)
    return table.routes


def reached(routes, url, **fields):
    host, _, path = url.partition("/")
    rule = routes.find(Request(host, f"/{path}", **fields))
    return rule and " ".join(backend.service.removeprefix("default/") for backend in rule.backends)


def made(kind, name, spec, namespace="default"):
    return {"kind": kind, "metadata": {"name": name, "namespace": namespace}, "spec": yaml.safe_load(spec)}


def ingress(name, host, path, type="Prefix", more="{}", **options):
    obj = made("Ingress", name, more)
    entry = {"path": path, "pathType": type, "backend": {"service": {"name": name, "port": {"number": 80}}}}
    obj["spec"]["rules"] = [{"host": host, "http": {"paths": [entry]}}]
    obj["metadata"]["annotations"] = {ANNOTATION + key.replace("_", "-"): value for key, value in options.items()}
    return obj


@pytest.mark.parametrize(
    ("more", "said"),
    [
        ("{defaultBackend: {service: {name: a, port: {name: web}}}, tls: [{hosts: [h]}]}", []),
        ("{defaultBackend: {service: {name: b, port: {number: 80}}}}", ["there is no Service default/b"]),
        ("{defaultBackend: {service: {name: a, port: {number: 81}}}}", ["the Service default/a has no port 81"]),
        ("{tls: [{secretName: s}]}", ["there is no Secret default/s of the type kubernetes.io/tls"]),
    ],
)
def test_what_an_ingress_names_and_does_not_exist_is_said(more, said):
    assert [text for _, text in routes_of(ingress("a", "h", "/", more=more)).problems] == said


def test_hosts_and_paths_of_ingresses():
    routes = routes_of(
        *(ingress("any", "", "/"), ingress("wild", "*.test", "/"), ingress("prefix", "a.test", "/foo/")),
        *(ingress("exact", "a.test", "/foo", "Exact"), ingress("long", "a.test", "/foo/bar")),
        ingress("a-younger", "a.test", "/foo/bar"),
        ingress("foreign", "b.test", "/", more="ingressClassName: other"),
        ingress("c", "c.test", "/c", more="defaultBackend: {service: {name: rest}}"),
    )
    expected = {
        **{"a.test/foo": "exact", "a.test/foo/": "prefix", "a.test/foo/barn": "prefix", "a.test/foo/bar/x": "long"},
        **{"a.test/foobar": None, "a.test/FOO": None, "b.test/": "wild", "x.b.test/": "any", "test/": "any"},
        **{"c.test/c": "c", "c.test/d": "rest"},
    }
    assert {url: reached(routes, url) for url in expected} == expected


@pytest.mark.parametrize(("lesson", "host", "share"), [("ingress", "shop.test", 0.2), ("gateway", "app.test", 0.1)])
def test_a_canary_gets_its_share(lesson, host, share):
    rule, rng = routes_of(*manifest(f"lesson-{lesson}")[::-1]).find(Request(host)), Random(0)
    counts = Counter(rule.choose(rng).service for _ in range(3000))
    assert counts["default/green"] / 3000 == pytest.approx(share, abs=0.02)


@pytest.mark.parametrize(("options", "tries"), [({}, 3), ({"proxy_next_upstream_tries": "1"}, 1)])
def test_a_request_gets_as_many_tries_as_from_ingress_nginx(options, tries):
    routes = routes_of(ingress("a", "a.test", "/", **options))
    assert routes.find(Request("a.test", "/")).policy.retries == tries - 1


def test_a_path_is_rewritten_with_its_groups():
    routes = routes_of(ingress("a", "", "/api(/|$)(.*)", rewrite_target="/$2"))
    assert [routes.find(Request("", path)).new_target(path, "") for path in ("/api", "/api/v1/x")] == ["/", "/v1/x"]
    assert reached(routes, "/apis") is None


@pytest.mark.parametrize("options", [{"use_regex": "true"}, {"proxy_read_timeout": "-1"}, {"canary": "true"}])
def test_a_bad_ingress_is_named_and_harms_no_other(options):
    routes = routes_of(ingress("bad", "", "/(", **options), ingress("good", "", "/"))
    assert ([obj["metadata"]["name"] for obj, _ in routes.problems], reached(routes, "/(")) == (["bad"], "good")


GATEWAY = made(
    "Gateway",
    "g",
    """{gatewayClassName: capstan, listeners: [
    {name: own, protocol: HTTP, port: 80, hostname: a.test}, {name: odd, protocol: TCP, port: 81},
    {name: open, protocol: HTTP, port: 80, hostname: '*.b.test', allowedRoutes: {namespaces: {from: All}}},
    {name: tls, protocol: HTTPS, port: 443, tls: {certificateRefs: [{name: none}]}}]}""",
)
GRANT = made("ReferenceGrant", "g", "{from: [{kind: HTTPRoute, namespace: friend}], to: [{kind: Service, name: blue}]}")
BLUE = "rules: [{backendRefs: [{name: blue, namespace: default, port: 80}]}]"


def route(listener, spec, namespace="default"):
    parent = f"parentRefs: [{{name: g, namespace: default, sectionName: {listener}}}]"
    return made("HTTPRoute", "r", f"{parent}\n{spec}", namespace)


def objections(routes, kind, field):
    (status,) = (status for each, _, status in routes.statuses if each == kind)
    return [c["reason"] for part in status[field] for c in part["conditions"] if c["status"] == "False"]


@pytest.mark.parametrize(
    ("given", "reasons"),
    [
        (route("own", BLUE), []),
        (route("open", BLUE, "friend"), []),
        (route("none", BLUE), ["NoMatchingParent"]),
        (route("odd", BLUE), ["NotAllowedByListeners"]),
        (route("own", BLUE.replace("80", "81")), ["BackendNotFound"]),
        (route("own", BLUE, "friend"), ["NotAllowedByListeners"]),
        (route("own", f"hostnames: [a.example]\n{BLUE}"), ["NoMatchingListenerHostname"]),
        (route("open", BLUE, "stranger"), ["RefNotPermitted"]),
        (route("own", BLUE.replace("blue", "red")), ["BackendNotFound"]),
        (route("own", "rules: [{matches: [{path: {type: RegularExpression, value: (}}]}]"), ["UnsupportedValue"]),
    ],
)
def test_a_route_is_served_or_says_why_not(given, reasons):
    routes = routes_of(GATEWAY, GRANT, given)
    rule = routes.find(Request("a.test")) or routes.find(Request("a.b.test"))
    assert objections(routes, "HTTPRoute", "parents") == reasons
    assert bool(rule and not rule.backends[0].invalid) == (not reasons)


def test_statuses_come_to_rest():
    routes = routes_of(GATEWAY, route("own", BLUE))
    reasons = "Pending UnsupportedProtocol Invalid Pending Invalid InvalidCertificateRef"
    assert objections(routes, "Gateway", "listeners") == reasons.split()
    again = routes_of(*({**obj, "status": status} for _, obj, status in routes.statuses), now="later")
    assert [kind for kind, obj, status in again.statuses if obj["status"] != status] == []


def test_the_most_specific_match_of_a_route_wins():
    matches = [
        "",
        "queryParams: [{name: q, value: v}]",
        "headers: [{name: H, value: v}]",
        "method: PUT",
        "path: {value: /p}",
    ]
    rules = "".join(f"\n- {{matches: [{{{m}}}], backendRefs: [{{name: s{n}}}]}}" for n, m in enumerate(matches))
    routes, fields = routes_of(GATEWAY, route("own", f"rules:{rules}")), {}
    for number, more in enumerate([{}, {"query": {"q": "v"}}, {"headers": {"h": "v"}}, {"method": "PUT"}]):
        fields |= more
        assert reached(routes, "a.test/", **fields) == f"s{number}"
    assert (reached(routes, "a.test/p", **fields), reached(routes, "a.test/p", scheme="https")) == ("s4", None)
