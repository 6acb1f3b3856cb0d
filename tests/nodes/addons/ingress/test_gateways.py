"""The addresses, listeners and conditions of Gateways, as the Gateway API's documents ask for them."""

from base64 import b64encode
from datetime import UTC, datetime

import pytest

from cluster.pki.ca import create_ca
from nodes.addons.ingress.entrances import service_writes
from nodes.addons.ingress.routes import Request
from tests.nodes.addons.ingress.test_routes import made, reached, routes_of

HTTP = "{name: http, protocol: HTTP, port: 80}"


def gateway(listeners=HTTP, name="g", more=""):
    return made("Gateway", name, f"gatewayClassName: capstan\nlisteners: [{listeners}]\n{more}")


def route(name, parent="name: g", more="", rule="", kind="HTTPRoute"):
    return made(
        kind,
        name,
        f"parentRefs: [{{{parent}}}]\n{more}\nrules: [{{backendRefs: [{{name: {name}, port: 80}}], {rule}}}]",
    )


def allocated(service, ip="127.1.240.9"):
    return {**service, "spec": {**service["spec"], "clusterIP": ip}}


def settled(*objects):
    """Returns the routes once the Services of the Gateways have their addresses."""
    services = routes_of(*objects).services
    return routes_of(*objects, *(allocated(each, f"127.1.240.{n}") for n, each in enumerate(services, 1)))


def status_of(routes, kind, name="g"):
    return next(status for k, obj, status in routes.statuses if (k, obj["metadata"]["name"]) == (kind, name))


def remarkable(part):
    """Returns the conditions whose reason says more than their type."""
    return [f"{c['type']} {c['status']} {c['reason']}" for c in part["conditions"] if c["reason"] != c["type"]]


def at(routes, name, port=80):
    return next(e for e in routes.entrances.values() if (e.gateway, e.port) == (f"default/{name}", port))


def test_each_gateway_has_its_own_address_and_routes():
    two = gateway(f"{HTTP}, {{name: high, protocol: HTTP, port: 8080}}", "two")
    routes = settled(gateway(), two, route("blue"), route("green", "name: two, port: 80"))
    assert [status_of(routes, "Gateway", name)["addresses"][0]["value"][-1] for name in ("g", "two")] == ["1", "2"]
    assert remarkable(status_of(routes, "Gateway", "two")) == []
    entrances = [at(routes, "g"), at(routes, "two"), at(routes, "two", 8080), None]
    assert [reached(routes, "h/", entrance=each) for each in entrances] == ["blue", "green", None, "blue"]
    targets = [port["targetPort"] for service in routes.services for port in service["spec"]["ports"]]
    assert [routes.entrances[target] for target in targets] == entrances[:3]
    assert list(routes_of(two).entrances) == targets[1:]


def test_a_gateways_service_is_made_changed_and_deleted():
    def writes(objects, *services):
        stored = {f"kube-system/{each['metadata']['name']}": each for each in services}
        return list(service_writes(routes_of(*objects, *services).services, stored))

    first = gateway(more="infrastructure: {labels: {team: a}}")
    assert remarkable(status_of(routes_of(first), "Gateway")) == ["Programmed False AddressNotAssigned"]
    ((method, service),) = writes([first])
    assert (method, service["metadata"]["labels"]["team"]) == ("POST", "a")
    service = allocated(service)
    service["spec"]["ports"][0]["nodePort"] = 31000
    assert writes([first], service) == []
    second = gateway(f"{HTTP}, {{name: high, protocol: HTTP, port: 8080}}")
    second["metadata"]["generation"] = 2
    assert remarkable(status_of(routes_of(second, service), "Gateway")) == ["Programmed False Pending"]
    ((method, changed),) = writes([second], service)
    assert (method, [port.get("nodePort") for port in changed["spec"]["ports"]]) == ("PUT", [31000, None])
    assert "team" not in changed["metadata"]["labels"]
    assert writes([gateway("{name: tls, protocol: HTTPS, port: 443}")], service) == []
    assert [method for method, _ in writes([], service)] == ["DELETE"]


def test_a_request_belongs_to_the_most_specific_listener_alone():
    listeners = f"{HTTP}, {{name: wild, protocol: HTTP, port: 80, hostname: '*.test'}}"
    listeners += ", {name: one, protocol: HTTP, port: 80, hostname: a.test}"
    routes = routes_of(
        gateway(listeners),
        route("blue", "name: g, sectionName: http", "hostnames: [a.test, b.test, c.example]"),
        route("green", "name: g, sectionName: wild", rule="matches: [{path: {value: /g}}]"),
    )
    expected = {"c.example/": "blue", "b.test/g": "green", "b.test/": None, "a.test/": None, "a.test/g": None}
    for entrance in (None, at(routes, "g")):
        assert {url: reached(routes, url, entrance=entrance) for url in expected} == expected


def https(reference="name: good", name="tls", more=""):
    return f"{{name: {name}, protocol: HTTPS, port: 443, tls: {{certificateRefs: [{{{reference}}}]}}, {more}}}"


@pytest.fixture(scope="module")
def secrets():
    pair = create_ca("test", datetime.now(UTC), 1)
    good = {"tls.crt": b64encode(pair.cert).decode(), "tls.key": b64encode(pair.key).decode()}
    return [
        made("Secret", "good", "{}") | {"data": good},
        made("Secret", "bad", "{}") | {"data": good | {"tls.key": ""}},
    ]


NONE_VALID = ["Accepted False ListenersNotValid", "Programmed False Invalid"]
NO_CERTIFICATE = ["Programmed False Invalid", "ResolvedRefs False InvalidCertificateRef"]


@pytest.mark.parametrize(
    ("listeners", "of_gateway", "of_first", "kinds"),
    [
        (https(), [], [], 1),
        (https("name: bad"), NONE_VALID, NO_CERTIFICATE, 1),
        (https("name: good, kind: ConfigMap"), NONE_VALID, NO_CERTIFICATE, 1),
        (
            https("name: good, namespace: other"),
            NONE_VALID,
            [NO_CERTIFICATE[0], "ResolvedRefs False RefNotPermitted"],
            1,
        ),
        (
            f"{https()}, {https(name='b', more='hostname: b.test')}",
            [],
            ["OverlappingTLSConfig True OverlappingHostnames"],
            1,
        ),
        (
            f"{https()}, {{name: b, protocol: HTTP, port: 443}}",
            NONE_VALID,
            ["Accepted False ProtocolConflict", "Programmed False Invalid", "Conflicted True ProtocolConflict"],
            1,
        ),
        (
            f"{{name: tcp, protocol: TCP, port: 9}}, {HTTP}",
            ["Accepted True ListenersNotValid"],
            ["Accepted False UnsupportedProtocol", "Programmed False Invalid"],
            0,
        ),
        (https(more="allowedRoutes: {kinds: [{kind: Odd}]}"), [], ["ResolvedRefs False InvalidRouteKinds"], 0),
        (
            https(more="allowedRoutes: {kinds: [{kind: Odd}, {kind: HTTPRoute}]}"),
            [],
            ["ResolvedRefs False InvalidRouteKinds"],
            1,
        ),
    ],
)
def test_the_conditions_of_listeners(secrets, listeners, of_gateway, of_first, kinds):
    status = status_of(settled(gateway(listeners), route("blue"), *secrets), "Gateway")
    first = status["listeners"][0]
    assert (remarkable(status), remarkable(first)) == (of_gateway, of_first)
    assert len(first["supportedKinds"]) == first["attachedRoutes"] == kinds


@pytest.mark.parametrize(
    ("more", "said"),
    [
        ("addresses: [{type: Hostname, value: a.test}]", "Accepted False UnsupportedAddress"),
        ("addresses: [{value: 127.0.0.9}]", "Programmed False AddressNotUsable"),
        ("infrastructure: {parametersRef: {name: p}}", "Accepted False InvalidParameters"),
        ("tls: {backend: {clientCertificateRef: {name: good}}}", "Accepted False Invalid"),
        ("tls: {frontend: {default: {validation: {}}}}", "Accepted False ListenersNotValid"),
    ],
)
def test_a_gateway_that_asks_for_too_much_is_not_served(secrets, more, said):
    routes = settled(gateway(https(), more=more), route("blue"), *secrets)
    assert (remarkable(status_of(routes, "Gateway"))[0], routes.rules, routes.services) == (said, [], [])


@pytest.mark.parametrize(
    "rule",
    [
        "filters: [{type: CORS, cors: {}}]",
        "filters: [{type: RequestMirror, requestMirror: {backendRef: {name: green}}}]",
        "backendRefs: [{name: blue, port: 80, filters: [{type: ExtensionRef, extensionRef: {name: x}}]}]",
        'filters: [{type: RequestHeaderModifier, requestHeaderModifier: {set: [{name: a, value: "b\\nc"}]}}]',
        "sessionPersistence: {}",
        "matches: [{path: {value: api}}]",
    ],
)
def test_what_a_route_cannot_have_is_an_unsupported_value(rule):
    routes = routes_of(gateway(), route("blue", rule=rule))
    assert remarkable(status_of(routes, "HTTPRoute", "blue")["parents"][0]) == ["Accepted False UnsupportedValue"]
    assert routes.rules == []


def test_other_kinds_are_refused_in_their_status():
    others = [
        route("green", kind="GRPCRoute"),
        made("ListenerSet", "set", "parentRef: {name: g}"),
        made("BackendTLSPolicy", "policy", "targetRefs: [{name: blue}]"),
    ]
    routes = routes_of(gateway(), route("blue"), *others)
    grpc, listeners, policy = (status_of(routes, each["kind"], each["metadata"]["name"]) for each in others)
    said = [remarkable(part)[0] for part in (grpc["parents"][0], listeners, policy["ancestors"][0])]
    assert said == [f"Accepted False {why}" for why in ("NotAllowedByListeners", "NotAllowed", "Invalid")]


def test_a_route_matches_the_normalized_path():
    rewrite = "filters: [{type: URLRewrite, urlRewrite: {path: {replacePrefixMatch: /new}}}]"
    routes = routes_of(gateway(), route("blue", rule=f"matches: [{{path: {{value: /admin}}}}], {rewrite}"))
    path = "/x/../%61dmin//a%2fb"
    assert routes.find(Request("h", path)).new_target(path, "") == "/new/a%2Fb"
    assert reached(routes, "h/admin%2Fa") is reached(routes, "h/admin/..") is None
