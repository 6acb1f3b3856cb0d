"""The paths and annotations of Ingresses, with the answers that ingress-nginx gives."""

import pytest

from capstan.workloads.http_backends import service_behind
from nodes.addons.ingress.routes import Request
from tests.nodes.addons.ingress.test_routes import ingress, made, reached, routes_of

OWN = "ImplementationSpecific"
REGEX = {"use_regex": "true"}


def host(*paths):
    """Each path is (path, type, annotations), and leads to the Service a, b or c."""
    return routes_of(*(ingress("abc"[n], "h", path, type, **more) for n, (path, type, more) in enumerate(paths)))


@pytest.mark.parametrize(
    ("paths", "expected"),
    [
        (
            [("/(.*)", OWN, {"rewrite_target": "/$1"}), ("/admin", "Prefix", {})],
            {"/admin": "b", "/ADMINistrator": "b", "/x": "a"},
        ),
        ([("/api/.*", OWN, {"rewrite_target": "/"})], {"/api/x": "a", "/api": None}),
        ([("/shop(/|$)(.*)", OWN, {"rewrite_target": "/$2"})], {"/Shop/x": "a", "/shops": None}),
        ([("/x/y", OWN, {}), ("/x/y/", OWN, {})], {"/x/y/": "b", "/x/y": "a", "/x/yz": "a", "/X/y": None}),
        ([("/x/y", "Prefix", {}), ("/x/y/", "Prefix", {})], {"/x/y/z": "b", "/x/y": "a", "/x/yz": None}),
        ([("/x/", "Prefix", {}), ("/y/", "Exact", {})], {"/x": "a", "/y": None}),
        ([("/x/bar", "Exact", {}), ("/x/[a-z]{3}", OWN, REGEX)], {"/x/bar": "b"}),
        ([("/x", "Exact", {}), ("/y", OWN, {"use_regex": "True"})], {"/Xz": "a"}),
        ([("/x.", OWN, REGEX), ("/xy", OWN, REGEX), ("/x$", OWN, REGEX)], {"/xy": "b", "/xz": "a", "/x": "c"}),
        ([("/x", "Prefix", {"rewrite_target": "/x"})], {"/X": None, "/xy": None}),
        (
            [("/admin", "Prefix", {}), ("/", "Prefix", {}), ("/é", "Prefix", {})],
            dict.fromkeys(("/%61dmin", "/x/../admin", "//admin", "/./admin", "/x%2F%2e%2e/admin"), "a")
            | {"/admin/..": "b", "/%2561dmin": "b", "/%C3%A9": "c", "/%ff": "b"},
        ),
    ],
)
def test_the_path_that_wins(paths, expected):
    routes = host(*paths)
    assert {path: reached(routes, f"h{path}") for path in expected} == expected


@pytest.mark.parametrize(
    ("target", "asked", "sent"),
    [
        ("/", "/api/x?q=1", "/?q=1"),
        ("/$2", "/API//a/../b%20c/%ff", "/b%20c/%FF"),
        ("/$2", "/api/a%2Fb%3F", "/a/b%3F"),
        ("/find?what=$2", "/api/a%26b?q=1", "/find?what=a%26b&q=1"),
        ("/$2?", "/api/x?q=1", "/x"),
        ("/é?é=$2", "/api/x", "/%C3%A9?%C3%A9=x"),
        ("https://other.test/é/$2", "/api/x", "https://other.test/%C3%A9/x"),
        ("https://other.test/$2", "/api/x?q=1", "https://other.test/x?q=1"),
    ],
)
def test_a_rewrite(target, asked, sent):
    path, _, query = asked.partition("?")
    rule = host(("/api(/|$)(.*)", OWN, {"rewrite_target": target})).find(Request("h", path))
    assert rule.new_target(path, query) == sent


def test_a_host_with_a_certificate_redirects_the_paths_of_all_its_ingresses():
    routes = routes_of(
        ingress("a", "h", "/a", more="tls: [{hosts: [h], secretName: s}]"),
        ingress("b", "h", "/b"),
        ingress("c", "h", "/c", ssl_redirect="false"),
    )
    assert [bool(routes.find(Request("h", path)).filters) for path in ("/a", "/b", "/c")] == [True, True, False]
    assert not routes.find(Request("h", "/b", "https")).filters


def test_a_canary_with_a_value_of_its_own_does_not_know_never():
    options = {"canary": "true", "canary_weight": "100", "canary_by_header": "X", "canary_by_header_value": "yes"}
    routes = routes_of(ingress("a", "h", "/"), ingress("b", "h", "/", **options))
    assert [reached(routes, "h/", headers={"x": value}) for value in ("yes", "never", "always")] == ["b", "a b", "a b"]


@pytest.mark.parametrize(
    ("path", "options", "said"),
    [
        ("/b", {"enable_cors": "true"}, "enable-cors has no effect"),
        ("/b", {"use_regex": "yes"}, "must be true or false"),
        ("/b", {"canary_weight": "5"}, 'without canary: "true"'),
        ("/b", {"proxy_next_upstream_tries": "0"}, "no unlimited number"),
        ("/b", {"rewrite_target": "/$host"}, "no variables"),
        ("/a", {"canary": "true", "rewrite_target": "/"}, "on a canary"),
        ("/a", {"canary": "true", "canary_by_header_value": "v"}, "without canary-by-header"),
        ("/a", {}, "the path /a of h has no effect: ingress/default/a has it"),
    ],
)
def test_what_has_no_effect_is_said(path, options, said):
    ((obj, text),) = routes_of(ingress("a", "h", "/a"), ingress("b", "h", path, **options)).problems
    assert obj["metadata"]["name"] == "b"
    assert said in text


def test_a_path_that_an_older_ingress_has_is_reported_if_only_its_annotations_differ():
    first, same, other = ingress("a", "h", "/"), ingress("b", "h", "/"), ingress("c", "h", "/", rewrite_target="/x")
    same["spec"] = other["spec"] = first["spec"]
    assert [obj["metadata"]["name"] for obj, _ in routes_of(first, same, other).problems] == ["c"]


def test_a_path_of_a_canary_that_no_main_ingress_has_is_reported():
    canary = ingress("b", "h", "/a", canary="true", canary_weight="5")
    canary["spec"]["rules"] += ingress("b", "h", "/b")["spec"]["rules"]
    routes = routes_of(ingress("a", "h", "/a"), canary)
    assert [text.partition(":")[0] for _, text in routes.problems] == ["the path /b of h has no effect"]
    assert reached(routes, "h/a") == "a b"


@pytest.mark.parametrize(
    ("backend", "text"),
    [
        ("{resource: {kind: Bucket, name: b}}", "a backend that is not a Service is not served"),
        ("{service: {name: x, port: {number: 80}}}", "the Service default/x is an ExternalName, which is not served"),
    ],
)
def test_a_backend_that_cannot_be_served_is_reported(backend, text):
    service = made("Service", "x", "{type: ExternalName, externalName: other.test}")
    routes = routes_of(service, ingress("a", "h", "/", more=f"defaultBackend: {backend}"))
    assert [problem for _, problem in routes.problems] == [text]


def test_annotations_for_other_controllers_are_said():
    obj = ingress("a", "h", "/")
    foreign = ["ingress.kubernetes.io/rewrite-target", "nginx.org/rewrites", "alb.ingress.kubernetes.io/scheme"]
    obj["metadata"]["annotations"] = dict.fromkeys([*foreign, "kubernetes.io/ingress.class", "team"], "nginx")
    assert [text.split()[0] for _, text in routes_of(obj).problems] == foreign


def test_the_explanation_of_an_outage_names_no_other_service_than_the_controller_chooses():
    plain = [ingress("a", "h", "/"), ingress("b", "h", "/b", OWN)]
    assert service_behind("h", "/bc", plain, []) == "default/b"
    assert service_behind("h", "/bc", [*plain, ingress("c", "h", "/b.", OWN, **REGEX)], []) == ""
