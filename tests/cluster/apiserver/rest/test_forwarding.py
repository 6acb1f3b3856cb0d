"""The subresource `proxy`, aggregated APIs and the admission of connections, with servers that have no sockets."""

import asyncio
import gzip
import json
from random import Random
from urllib.parse import parse_qs

import pytest

from cluster.apiserver.aggregation.aggregator import CHECK_INTERVAL, CHECK_TIMEOUT
from cluster.apiserver.auth.attributes import GroupAuthorizer, PolicyRule, UserInfo
from cluster.apiserver.outbound.backends import Backend, CallFailed, Tls
from cluster.apiserver.outbound.messages import Request, encode_request
from cluster.apiserver.outbound.webhook_calls import WebhookCalls, WebhookTarget
from cluster.apiserver.rest.forwarding.links import MAX_PAGE_BYTES, LinkRewriter
from cluster.apiserver.rest.forwarding.proxy_targets import ProxyTarget, backend_of, parse_proxy_path
from cluster.apiserver.rest.http_messages import HttpRequest, HttpResponse
from cluster.apiserver.rest.request_attributes import attributes_of_any_group
from cluster.apiserver.rest.streaming import websocket
from cluster.base.errors import StatusError
from tests.cluster.apiserver.admission.stand import named, sources
from tests.cluster.apiserver.rest.counter import ADMIN, standing
from tests.cluster.apiserver.rest.test_webhooks import RULE, Hooks, register

IP, DEFAULT, TOYS = "127.77.16.2", "/api/v1/namespaces/default", "/apis/toys.example.com/v1"
PROXY, API_SERVICES = f"{DEFAULT}/pods/web/proxy", "/apis/apiregistration.k8s.io/v1/apiservices"
AGGREGATED = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList"
BALLS = {"resources": [{"name": name, "kind": "Ball", "verbs": ["get"]} for name in ("balls/status", "balls")]}
JANE = UserInfo("jane", ("devs", "ops"), "7", (("example.com/team", ("a", "b")),))


def objects(ip=IP):
    container = {"name": "main", "image": "nginx", "ports": [{"containerPort": 8080}]}
    endpoints = [{"addresses": [ip], "targetRef": {"kind": "Pod", "name": "web"}}]
    ends = named("EndpointSlice", "web", "default", endpoints=endpoints, ports=[{"name": "tls", "port": 8443}])
    ends["metadata"]["labels"] = {"kubernetes.io/service-name": "web"}
    return {
        "Pod": named("Pod", "web", "default", spec={"containers": [container]}, status={"podIP": ip}),
        "Service": named("Service", "web", "default", spec={"ports": [{"name": "tls", "port": 443}]}),
        "EndpointSlice": {**ends, "addressType": "IPv4"},
        "Node": named("Node", "web", status={"addresses": [{"type": "InternalIP", "address": ip}]}),
    }


def located(name, known):
    info = parse_proxy_path(f"{'/api/v1' if name.startswith('nodes') else DEFAULT}/{name}/proxy")
    return backend_of(known[info.kind.kind], ProxyTarget.parse(info), sources(*known.values()), Random(1))


class Answer:
    def __init__(self, body=b"", status=200, headers=(), endless=False):
        self.body = body if isinstance(body, bytes) else json.dumps(body).encode()
        self.status, self.headers, self.endless, self.closed = status, headers, endless, False

    async def read(self):
        await asyncio.sleep(self.endless)
        data, self.body = self.body, self.body * self.endless
        return data

    def close(self):
        self.closed = True


class Scene:
    """An apiserver with the pod and the Service `web`. Their server answers with `answer()`, or hangs for None."""

    async def set_up(self, counter):
        self.counter, self.seen, self.answer = counter, [], lambda: Answer(BALLS)
        counter.server.send = self.serve
        await counter.world.crash("apiserver-0")  # it cannot reach this server, and would say so in each APIService
        for each in objects().values():
            await counter.client.create(each)
        await counter.ask("PATCH", f"{DEFAULT}/pods/web/status", {"status": {"podIP": IP}})
        return self

    async def serve(self, backend, request):
        self.seen.append((backend, request))
        self.last = self.answer()
        return self.last or await asyncio.Event().wait()

    async def send(self, data):
        self.received += data

    async def ask(self, uri, method="GET", user=ADMIN, **headers):
        path, _, text = uri.partition("?")
        query = {name: values[0] for name, values in parse_qs(text).items()}
        http = HttpRequest(method, path, query, headers, b"", user, parse_qs(text), uri, "127.0.0.1")
        answer, self.received = await self.counter.handlers.handle(http), b""
        await (self.send(answer.body) if isinstance(answer, HttpResponse) else answer.run(self))
        return answer.status, self.received.decode(), dict(answer.headers)

    async def register(self, name="v1.toys.example.com", **service):
        version, _, group = name.partition(".")
        spec = {"group": group, "version": version, "groupPriorityMinimum": 9, "versionPriority": 9}
        spec["service"] = {"namespace": "default", "name": "web", **service}
        assert (await self.counter.ask("POST", API_SERVICES, named("APIService", name, spec=spec))).status == 201
        return await self.reason(name, 1)

    async def reason(self, name="v1.toys.example.com", after=CHECK_INTERVAL + CHECK_TIMEOUT + 1):
        await asyncio.sleep(after)
        return (await self.counter.said("GET", f"{API_SERVICES}/{name}"))["status"]["conditions"][0]["reason"]

    async def discovered(self):
        return json.loads((await self.ask("/apis", accept=AGGREGATED))[1])["items"][-1]["versions"]


def play(story, **options):
    async def whole(counter):
        await story(await Scene().set_up(counter))

    standing(whole, **options)


# ── the proxy ────────────────────────────────────────────────────────────────────────────────────────────────


@pytest.mark.parametrize(
    ("name", "port", "tls"),
    [
        ("pods/web", 8080, None),
        ("pods/web%3A81", 81, None),
        ("pods/https:web:", 8080, Tls()),
        ("services/web:443", 8443, None),
        ("services/https:web:tls", 8443, Tls()),
        ("nodes/web", 10250, Tls("web", authority="ca", client="apiserver-kubelet-client")),
        ("nodes/https:web:9100", 9100, Tls()),
    ],
)
def test_scheme_name_and_port(name, port, tls):
    assert located(name, objects()) == Backend(IP, port, tls, confined=True)


@pytest.mark.parametrize("name", ["ftp:web:1", ":80", "a:b:c:d", "web:0", "web:65536", "web:1@x", "a%2Fb"])
def test_a_malformed_name_is_refused(name):
    with pytest.raises(StatusError, match="invalid"):
        located(f"pods/{name}", objects())


@pytest.mark.parametrize("ip", ["", "127.0.0.1", "127.255.0.1", "10.240.254.1", "0.0.0.0", "192.0.2.1", "::1", "127.1"])
def test_a_hand_made_address_is_not_allowed(ip):
    for name in ("pods/web", "services/web:443", "nodes/web"):
        with pytest.raises(StatusError, match="address not allowed"):
            located(name, objects(ip))


def test_a_service_leads_only_to_the_pods_that_its_endpoints_name():
    external = named("Service", "web", "default", spec={"type": "ExternalName", "externalName": "localhost"})
    for known in ({**objects(), "Pod": objects("127.77.16.3")["Pod"]}, {"Service": external}):
        with pytest.raises(CallFailed, match='no endpoints available for service "web"'):
            located("services/web:tls", known)


LINKS = LinkRewriter("/p", "api:6443", "pod:80")


@pytest.mark.parametrize(
    ("page", "expected"),
    [
        ('<a title="x>" href="/a?b#c">é</a>', '<a title="x>" href="/p/a?b#c">é</a>'),
        ("<IMG SRC=/a alt=/b><form action = '/'>", "<IMG SRC=/p/a alt=/b><form action = '/p/'>"),
        ('<a href="http://pod/a"><a href="//api:6443/a">', '<a href="/p/a"><a href="//api:6443/p/a">'),
        ('<script src="/s">"<a href=/a>"</script>', '<script src="/p/s">"<a href=/a>"</script>'),
        ('<a href="a"><a href="//other"><a href="/p/a"><!-- <a href="/a"> --><p href="/a">', None),
        pytest.param("<a <!-- b='" * 20_000, None, id="never closed"),
    ],
)
def test_links_are_rewritten(page, expected):
    assert LINKS.page(page.encode(), "").decode() == (expected or page)
    assert gzip.decompress(LINKS.page(gzip.compress(page.encode()), "gzip")).decode() == (expected or page)


def test_a_page_that_cannot_be_unpacked_stays_as_it_is():
    for body in (b"nonsense", gzip.compress(b"<a href=/a>" + bytes(MAX_PAGE_BYTES))):
        assert LINKS.page(body, "gzip") == body


def test_redirects_pages_and_headers_of_the_proxy():
    async def story(scene):
        assert await scene.ask(f"{PROXY}?a=b") == (301, "", {"Location": f"{PROXY}/?a=b"})
        scene.answer = lambda: Answer(b"", 302, [("Location", "/in"), ("Access-Control-Allow-Origin", "*")])
        sent = {"authorization": "Bearer secret", "connection": "hop", "hop": "1", "cookie": "c", "host": "api"}
        assert await scene.ask(PROXY, "POST", **sent) == (302, "", {"Location": f"{PROXY}/in"})
        added = {"X-Forwarded-For": "127.0.0.1", "X-Forwarded-Uri": PROXY}
        assert dict(scene.seen[0][1].headers) == {"Cookie": "c", "Host": "api", **added}
        scene.answer = lambda: Answer(b"<a href=/x>", 200, [("Content-Type", "text/html"), ("Content-Length", "11")])
        _, page, headers = await scene.ask(f"{PROXY}/")
        assert (page, headers["Content-Length"], scene.last.closed) == (f"<a href={PROXY}/x>", str(len(page)), True)

    play(story)


def test_the_proxy_is_authorized_and_audited():
    async def story(scene):
        scene.counter.server.pipeline.authorizers = [
            GroupAuthorizer("", (PolicyRule(("get",), ("",), ("pods/proxy",)),))
        ]
        scene.answer = lambda: Answer(status=418)
        for path, method in ((PROXY, "GET"), (PROXY, "POST"), ("/api/v1/nodes/web/proxy", "GET")):
            await scene.ask(f"{path}/", method, JANE)
        lines = [each for each in await scene.counter.lines() if each["stage"] == "ResponseComplete"]
        seen = [(each["verb"], each["objectRef"]["subresource"], each["responseStatus"]["code"]) for each in lines]
        assert (seen, len(scene.seen)) == ([("get", "proxy", 418), ("create", "proxy", 403), ("get", "proxy", 403)], 1)

    rules = [{"level": "Metadata", "users": ["jane"]}]
    play(story, audit={"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "rules": rules})


# ── webhooks and exec ────────────────────────────────────────────────────────────────────────────────────────


def test_a_webhook_sees_the_options_of_a_connection_and_can_deny_it():
    hooks = Hooks(no=lambda _: {"allowed": False})
    cases = {
        "exec?command=ls&command=-l&stdout=1": {"kind": "PodExecOptions", "command": ["ls", "-l"], "stdout": True},
        "attach?stdin=true&container=main": {"kind": "PodAttachOptions", "stdin": True, "container": "main"},
        "portforward?ports=80,81": {"kind": "PodPortForwardOptions", "ports": [80, 81]},
        "proxy/a": {"kind": "PodProxyOptions", "path": "/a"},
    }

    async def story(scene):
        rule = {**RULE, "operations": ["CONNECT"], "resources": ["pods/*"]}
        await register(scene.counter, "ValidatingWebhookConfiguration", "no", rules=[rule])
        for path, options in cases.items():
            assert "denied the request" in (await scene.ask(f"{DEFAULT}/pods/web/{path}"))[1]
            asked = hooks.asked[-1][1]
            assert (asked["object"], asked["oldObject"]) == ({"apiVersion": "v1", **options}, None)
            assert (asked["name"], asked["kind"]["kind"]) == ("web", options["kind"])
        assert scene.seen == []

    play(story, caller=hooks.call)


def test_a_failed_call_is_journalled_and_the_next_goes_to_another_endpoint():
    known, notes = objects(), []
    known["EndpointSlice"]["endpoints"].append({"addresses": ["127.77.16.3"]})

    class Host:
        def note(self, event, fields):
            notes.append((event, fields))

    async def caller(endpoint, body, seconds):
        if endpoint.address[0] == IP:
            raise CallFailed("timeout", "late")
        return seconds

    calls = WebhookCalls(Host(), sources(*known.values()), caller)
    target = WebhookTarget("hook", "mutating", {"service": {"namespace": "default", "name": "web"}}, 3, True)
    with pytest.raises(CallFailed):
        asyncio.run(calls.call(target, {}, 9, int))
    assert [asyncio.run(calls.call(target, {}, seconds, int)) for seconds in (9, 2)] == [3, 2]
    which = {"webhook": "hook", "type": "mutating", "service": "default/web", "pod": "default/web"}
    assert notes == [
        ("webhook-failed", {**which, "reason": "timeout", "failedOpen": True, "about": "", "error": "late"})
    ]


@pytest.mark.parametrize("protocol", ["", "channel.k8s.io", "base64.channel.k8s.io"])
def test_an_old_protocol_of_exec_reports_only_a_failure_and_as_text(protocol):
    assert websocket.status_message(websocket.exit_status(0), protocol) == b""
    assert websocket.status_message(websocket.exit_status(3), protocol).startswith(b"command terminated")


# ── aggregated APIs ──────────────────────────────────────────────────────────────────────────────────────────


def test_an_available_api_is_discovered_and_called_in_the_users_name():
    async def story(scene):
        assert await scene.register() == "Passed"
        [[balls]] = [version["resources"] for version in await scene.discovered()]
        assert (balls["responseKind"]["kind"], balls["subresources"][0]["subresource"]) == ("Ball", "status")
        for path in ("/", "/apis", "/apis/toys.example.com"):
            assert "toys.example.com/v1" in (await scene.ask(path))[1]
        forged = {"x-remote-group": "system:masters", "x-remote-extra-a": "b"}
        assert (await scene.ask(f"{TOYS}/balls?limit=1", user=JANE, **forged))[:2] == (200, json.dumps(BALLS))
        backend, request = scene.seen[-1]
        assert backend == Backend(IP, 8443, Tls("web.default.svc", client="front-proxy-client"))
        assert request.target == f"{TOYS}/balls?limit=1"
        seen = " ".join(f"{name[9:]}={value}" for name, value in request.headers if name.startswith("X-Remote-"))
        assert seen == "User=jane Uid=7 Group=devs Group=ops Extra-example.com%2Fteam=a Extra-example.com%2Fteam=b"
        await scene.counter.ask("DELETE", API_SERVICES)
        await asyncio.sleep(1)
        assert (await scene.ask(TOYS))[0] == 404

    play(story)


def test_the_condition_says_why_an_api_is_unavailable():
    async def story(scene):
        assert await scene.register("v1.a.example.com", namespace="other") == "ServiceNotFound"
        assert await scene.register("v1.b.example.com", port=1) == "ServicePortError"
        assert await scene.register("v1.apps") == "BuiltIn"
        assert "DeploymentList" in (await scene.ask("/apis/apps/v1/deployments"))[1]
        await scene.register()
        for bad in (None, {"body": b" ", "endless": True}, {"body": {"resources": [{"verbs": [1]}]}}, {"body": []}):
            scene.answer = lambda bad=bad: bad and Answer(**bad)
            assert await scene.reason() == "FailedDiscoveryCheck"
            assert await scene.discovered() == [{"version": "v1", "freshness": "Stale"}]
            assert (await scene.ask(f"{TOYS}/balls"))[0] == 503
            scene.answer = lambda: Answer(BALLS)
            assert await scene.reason() == "Passed"
        await scene.counter.ask("DELETE", "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices/web")
        assert await scene.reason(after=1) == "MissingEndpoints"

    play(story)


def test_a_bad_server_costs_only_its_own_requests():
    async def story(scene):
        await scene.register()
        scene.answer = lambda: Answer(b"", 302, [("Location", "/elsewhere")])
        assert ((await scene.ask(f"{TOYS}/balls"))[0], scene.last.closed) == (503, True)
        scene.answer = lambda: Answer(b"x", endless=True)
        with pytest.raises(TimeoutError):
            await scene.ask(f"{TOYS}/balls?timeout=2s")
        assert scene.last.closed
        watch = asyncio.ensure_future(scene.ask(f"{TOYS}/balls?watch=1&timeout=2s"))
        await asyncio.sleep(1)
        scene.answer = lambda: None
        hanging = asyncio.gather(*(scene.ask(path, user=JANE) for path in [f"{PROXY}/", f"{TOYS}/balls"] * 200))
        await asyncio.sleep(1)
        assert ((await scene.ask(f"{DEFAULT}/pods", user=JANE))[0], hanging.done()) == (200, False)
        assert all(status == 503 and "deadline exceeded" in text for status, text, _ in await hanging)
        assert watch.cancel()

    play(story)


def test_a_users_metrics_server_takes_the_place_of_the_built_in_one():
    async def story(scene):
        assert await scene.register("v1beta1.metrics.k8s.io") == "Passed"
        assert (await scene.ask("/apis/metrics.k8s.io/v1beta1/pods"))[1] == json.dumps(BALLS)
        await scene.counter.ask("DELETE", API_SERVICES)
        await asyncio.sleep(1)
        assert "PodMetricsList" in (await scene.ask("/apis/metrics.k8s.io/v1beta1/pods"))[1]

    play(story)


@pytest.mark.parametrize(
    ("method", "path", "expected"),
    [
        ("GET", "balls", ("list", "balls", "", "", "")),
        ("GET", "watch/namespaces/a/balls", ("watch", "balls", "", "a", "")),
        ("PUT", "namespaces/a/balls/b/status", ("update", "balls", "status", "a", "b")),
        ("DELETE", "namespaces/a/balls/", ("deletecollection", "balls", "", "a", "")),
    ],
)
def test_what_is_authorized_for_an_aggregated_api(method, path, expected):
    found = attributes_of_any_group(method, f"{TOYS}/{path}", {})
    assert (found.verb, found.resource, found.subresource, found.namespace, found.name) == expected


@pytest.mark.parametrize("path", ["balls/../bats", "balls/%2E%2E/bats", "balls/a%2Fstatus", "/balls"])
def test_a_path_that_a_server_might_read_differently_is_refused(path):
    with pytest.raises(StatusError, match="the path has"):
        attributes_of_any_group("GET", f"{TOYS}/{path}", {})


def test_a_users_name_cannot_add_a_header():
    with pytest.raises(CallFailed):
        encode_request(Request("GET", "/", [("X-Remote-User", "a\r\nX-Remote-Group: system:masters")]))
