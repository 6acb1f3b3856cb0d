"""/metrics, read by Prometheus' own parser: the names, types, labels and buckets that dashboards rely on."""

import asyncio
import subprocess  # noqa: TID251
import sys

import pytest
from prometheus_client.parser import text_string_to_metric_families

from cluster.apiserver import component
from cluster.apiserver.auth.attributes import AUTHENTICATED, UserInfo
from cluster.apiserver.component import Apiserver
from cluster.apiserver.rest.handlers import Handlers
from cluster.apiserver.rest.http_messages import HttpRequest, HttpResponse, StreamingResponse
from cluster.apiserver.rest.request_metrics import (
    DURATION_BUCKETS,
    InstrumentedHandlers,
    Labels,
    RequestMetrics,
    labels_of,
    metrics_renderer,
)
from cluster.apiserver.storage.watch_cache import WatchCache
from tests.cluster.apiserver.real import Real, on_real_store

PODS = Labels("GET", "", "v1", "pods", "", "resource")
REQUEST = ("group", "resource", "scope", "subresource", "verb", "version")
METRICS = {
    # name: type, labels of each sample
    "apiserver_request": ("counter", {"_total": ("code", *REQUEST)}),
    "apiserver_request_duration_seconds": (
        "histogram",
        {"_bucket": tuple(sorted(("le", *REQUEST))), "_sum": REQUEST, "_count": REQUEST},
    ),
    "apiserver_current_inflight_requests": ("gauge", {"": ("request_kind",)}),
    "apiserver_longrunning_requests": ("gauge", {"": REQUEST}),
    "apiserver_storage_objects": ("gauge", {"": ("resource",)}),
    "apiserver_watch_cache_revision": ("gauge", {"": ()}),
    "apiserver_registered_watchers": ("gauge", {"": ()}),
    "process_cpu_seconds": ("counter", {"_total": ()}),
    "process_resident_memory_bytes": ("gauge", {"": ()}),
    "process_virtual_memory_bytes": ("gauge", {"": ()}),
    "process_open_fds": ("gauge", {"": ()}),
    "process_max_fds": ("gauge", {"": ()}),
    "process_start_time_seconds": ("gauge", {"": ()}),
}
BUCKETS = (
    *("0.005", "0.025", "0.05", "0.1", "0.2", "0.4", "0.6", "0.8", "1", "1.25", "1.5"),
    *("2", "3", "4", "5", "6", "8", "10", "15", "20", "30", "45", "60", "+Inf"),
)


def families(text):
    return {family.name: family for family in text_string_to_metric_families(text)}


def rendered(metrics):
    return families(metrics_renderer(metrics, WatchCache((), 10), ())().decode())


def test_names_types_labels_and_buckets():
    async def scenario(real: Real):
        host = await real.world.join("apiserver-9", "master-0")
        server = Apiserver(host, component.Config(store=real.stores, prefer=real.stores[0], timing=real.timing))
        running = asyncio.ensure_future(server.run())
        await server.wait_until_ready()
        handlers, metrics = Handlers(server, "127.0.0.1:6443"), RequestMetrics()
        handlers.nonresource.metrics = metrics_renderer(metrics, server.cache, server.broadcaster)
        instrumented = InstrumentedHandlers(handlers, metrics)
        user = UserInfo("kubernetes-admin", ("system:masters", AUTHENTICATED))

        async def send(method, path, **headers):
            response = await instrumented.handle(HttpRequest(method, path, {}, headers, b"", user))
            assert isinstance(response, HttpResponse)
            return response

        assert (await send("GET", "/api/v1/pods")).status == 200
        watch = await instrumented.handle(HttpRequest("GET", "/api/v1/pods", {"watch": "1"}, {}, b"", user))
        assert isinstance(watch, StreamingResponse)
        watching = asyncio.ensure_future(watch.run(lambda data: None))
        await asyncio.sleep(0.1)

        response = await send("GET", "/metrics")
        found = families(response.body.decode())
        assert set(found) == set(METRICS)
        for name, (type, labels) in METRICS.items():
            assert found[name].type == type
            assert {s.name.removeprefix(name): tuple(sorted(s.labels)) for s in found[name].samples} == labels
        durations = found["apiserver_request_duration_seconds"].samples
        assert tuple(s.labels["le"] for s in durations if "le" in s.labels) == BUCKETS
        assert found["apiserver_watch_cache_revision"].samples[0].value == server.cache.revision
        assert {s.labels["resource"] for s in found["apiserver_storage_objects"].samples} >= {"pods", "jobs.batch"}

        for method, accept in (("HEAD", ""), ("GET", "application/openmetrics-text; version=1.0.0"), ("GET", "a/b")):
            response = await send(method, "/metrics", accept=accept)
            assert response.status == 200
            assert response.content_type == "text/plain; version=0.0.4; charset=utf-8"
            assert set(families(response.body.decode())) == set(METRICS)
        watching.cancel()
        running.cancel()
        await asyncio.gather(watching, running, return_exceptions=True)

    on_real_store(scenario)


@pytest.mark.slow
def test_prometheus_client_is_loaded_at_the_first_scrape_only():
    code = """
import sys
import cluster.apiserver.rest.server, capstan.cli.main, cluster.topology
for module in cluster.topology.MODULES:
    __import__(module)
assert "prometheus_client" not in sys.modules
from cluster.apiserver.rest.request_metrics import RequestMetrics, metrics_renderer
from cluster.apiserver.storage.watch_cache import WatchCache
render = metrics_renderer(RequestMetrics(), WatchCache((), 10), ())
assert "prometheus_client" not in sys.modules
assert b"apiserver_watch_cache_revision 0" in render()
"""
    subprocess.run([sys.executable, "-c", code], check=True)


def test_requests_are_counted_by_their_labels():
    metrics = RequestMetrics()
    for seconds, code in ((0.001, 200), (0.03, 200), (100.0, 404)):
        metrics.observe_response(PODS, code, seconds)
    metrics.long_running_started(Labels("WATCH", "", "v1", "pods", "", "cluster"))
    found = rendered(metrics)
    total = {s.labels["code"]: s.value for s in found["apiserver_request"].samples}
    assert total == {"200": 2.0, "404": 1.0}
    times = found["apiserver_request_duration_seconds"].samples
    buckets = [s for s in times if s.name.endswith("_bucket")]
    assert len(buckets) == len(DURATION_BUCKETS) + 1
    assert {s.labels["le"]: s.value for s in buckets}["0.005"] == 1.0
    assert {s.labels["le"]: s.value for s in buckets}["0.05"] == 2.0
    assert {s.labels["le"]: s.value for s in buckets}["+Inf"] == 3.0
    assert [s.value for s in times if s.name.endswith("_count")] == [3.0]
    assert [s.value for s in times if s.name.endswith("_sum")] == [100.031]
    assert [s.value for s in found["apiserver_longrunning_requests"].samples] == [1.0]


def test_label_values_are_escaped():
    metrics = RequestMetrics()
    metrics.count_response(PODS._replace(resource='a"b\\c\nd'), 200)
    found = rendered(metrics)["apiserver_request"].samples
    assert found[0].labels["resource"] == 'a"b\\c\nd'


@pytest.mark.parametrize(
    ("http", "labels"),
    [
        (HttpRequest("GET", "/api/v1/namespaces/a/pods/b"), PODS),
        (HttpRequest("GET", "/api/v1/pods", {"watch": "1"}), Labels("WATCH", "", "v1", "pods", "", "cluster")),
        (
            HttpRequest("GET", "/apis/apps/v1/namespaces/a/deployments"),
            Labels("LIST", "apps", "v1", "deployments", "", "namespace"),
        ),
        (
            HttpRequest("DELETE", "/api/v1/namespaces/a/pods"),
            Labels("DELETECOLLECTION", "", "v1", "pods", "", "namespace"),
        ),
        (
            HttpRequest("GET", "/api/v1/namespaces/a/pods/b/exec"),
            Labels("CONNECT", "", "v1", "pods", "exec", "resource"),
        ),
        (
            HttpRequest("GET", "/api/v1/namespaces/a/pods/b/made-up"),
            Labels("GET", "", "v1", "pods", "other", "resource"),
        ),
        (
            HttpRequest("PATCH", "/api/v1/namespaces/a/pods/b", {}, {"content-type": "application/apply-patch+yaml"}),
            Labels("APPLY", "", "v1", "pods", "", "resource"),
        ),
        (HttpRequest("GET", "/made/up"), Labels("GET")),
        (HttpRequest("BREW", "/made/up"), Labels("other")),
    ],
)
def test_labels_of_a_request_have_no_words_that_clients_invent(http, labels):
    assert labels_of(http) == labels
