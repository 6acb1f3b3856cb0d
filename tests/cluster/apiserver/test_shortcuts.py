"""Each shortcut on a request's path gives what the general way gives."""

import asyncio
from itertools import product
from random import Random

import pytest

from cluster.api.kinds import KINDS
from cluster.api.wire.empty_values import without_empty
from cluster.apiserver.arguments import Arguments
from cluster.apiserver.auth.attributes import ANONYMOUS
from cluster.apiserver.call import Call
from cluster.apiserver.deadlines import Deadlines
from cluster.apiserver.registry import field_manager
from cluster.apiserver.rest import simple_http
from cluster.apiserver.rest.http_messages import HttpRequest
from cluster.apiserver.rest.request_info import parse_path
from cluster.apiserver.rest.request_metrics import InstrumentedHandlers, RequestMetrics, labels_of
from cluster.sim.world import SimWorld


def test_timeouts_that_share_a_timer_expire_each_at_its_own_deadline(seed):
    rng, deadlines = Random(seed), Deadlines()

    async def request(begin, limit, work):
        await asyncio.sleep(begin)
        loop = asyncio.get_running_loop()
        began, is_late = loop.time(), False
        try:
            async with asyncio.timeout(None) as timeout:
                deadlines.add(timeout, began + limit)
                try:
                    await asyncio.sleep(work)
                finally:
                    deadlines.remove(timeout)
        except TimeoutError:
            is_late = True
        assert (is_late, loop.time() - began) == (work > limit, pytest.approx(min(work, limit)))

    async def story():
        await asyncio.gather(*(request(rng.randrange(20), rng.randrange(5), rng.uniform(0.1, 5)) for _ in range(100)))

    with SimWorld(seed) as world:
        world.run(story())
    assert not deadlines.pending


def test_remembered_owners_of_a_config_map_are_those_of_its_own_fields(seed):
    rng, kind = Random(seed), KINDS["ConfigMap"]
    small, large = (Call(Arguments({"fieldManager": "a"}), 0.0, size=size) for size in (0, 1 << 20))
    manager = field_manager.manager_of_call(kind, small, 0.0)
    for _ in range(100):
        data = {key: rng.choice(("", "a", "b", None)) for key in rng.sample("abc", rng.randrange(3))}
        rest = rng.choice(({}, {"immutable": False}, {"binaryData": {"d": "YQ=="}}))
        given = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a"}, "data": data, **rest}
        remembered, computed = (field_manager.with_creator(kind, given, given, c, manager) for c in (small, large))
        assert remembered == computed


def test_remembered_labels_of_requests_are_their_own(seed):
    handlers, pods = InstrumentedHandlers(None, RequestMetrics()), "/api/v1/namespaces/a/pods"
    paths = ("/api/v1/pods", "/api/v1/events", "/apis/events.k8s.io/v1/events", "/version", pods, f"{pods}/b")
    paths += tuple(f"{pods}/b/{part}" for part in ("log", "status", "invented"))
    cases = 2 * list(product(("GET", "HEAD", "POST", "PATCH", "DELETE"), paths, ({}, {"watch": "1"})))
    for method, path, query in Random(seed).sample(cases, len(cases)):
        http = HttpRequest(method, path, query, request_info=parse_path(path))
        assert handlers._labels_of(http) == labels_of(http)


def test_a_schema_without_an_end_is_an_error_and_no_crash_of_compiled_code():
    schema = {"type": "object"}
    for _ in range(50_000):
        schema = {"not": schema}
    with pytest.raises(RecursionError):
        without_empty(schema, "apiextensions.JSONSchemaProps")


@pytest.mark.parametrize(
    "line", ["Authorization: Bearer secret", "Sec-WebSocket-Protocol: base64url.bearer.authorization.k8s.io.c2VjcmV0"]
)
def test_headers_with_a_token_are_read_but_not_remembered(line):
    simple_http._read_headers.cache_clear()
    request, _ = simple_http.read_request(f"GET /api HTTP/1.1\r\nHost: a\r\n{line}\r\n\r\n".encode(), ANONYMOUS, "")
    name, value = line.split(": ")
    assert request.headers == {"host": "a", name.lower(): value}
    assert simple_http._read_headers.cache_info().currsize == 0
