"""What /metrics shows of one apiserver, under the kube-apiserver's names: requests, watch cache and process.

Import this module only to answer a scrape: it loads prometheus_client, which no other process of the cluster needs.
"""

from collections.abc import Iterator, Sized

from prometheus_client import CollectorRegistry, ProcessCollector
from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, HistogramMetricFamily, Metric
from prometheus_client.registry import Collector

from cluster.api.kinds import KINDS
from cluster.apiserver.rest.request_metrics import DURATION_BUCKETS, Labels, RequestMetrics
from cluster.apiserver.storage.watch_cache import WatchCache

BUCKET_BOUNDS = (*map(str, DURATION_BUCKETS), "+Inf")


def new_registry(requests: RequestMetrics, cache: WatchCache, watchers: Sized) -> CollectorRegistry:
    """One apiserver's own registry: the library's global one would mix the servers of one process."""
    registry = CollectorRegistry()
    registry.register(RequestCollector(requests))
    registry.register(StorageCollector(cache, watchers))
    ProcessCollector(registry=registry)
    return registry


class RequestCollector(Collector):
    def __init__(self, requests: RequestMetrics) -> None:
        self._requests = requests

    def collect(self) -> Iterator[Metric]:
        requests, names = self._requests, Labels._fields
        responses = CounterMetricFamily(
            "apiserver_request_total", "Requests served, by verb, resource and HTTP status.", labels=(*names, "code")
        )
        for (labels, code), count in requests.responses.items():
            responses.add_metric((*labels, str(code)), count)
        yield responses
        durations = HistogramMetricFamily(
            "apiserver_request_duration_seconds", "Seconds from a request to its response.", labels=names
        )
        for labels, histogram in requests.durations.items():
            count, buckets = 0, []
            for bound, size in zip(BUCKET_BOUNDS, histogram.buckets, strict=True):
                count += size
                buckets.append((bound, count))
            durations.add_metric(labels, buckets, histogram.total)
        yield durations
        inflight = GaugeMetricFamily(
            "apiserver_current_inflight_requests", "Requests that are being served.", labels=("request_kind",)
        )
        for kind, count in requests.inflight.items():
            inflight.add_metric((kind,), count)
        yield inflight
        long_running = GaugeMetricFamily(
            "apiserver_longrunning_requests", "Open watches, logs, exec, attach and port-forward.", labels=names
        )
        for labels, count in requests.long_running.items():
            long_running.add_metric(labels, count)
        yield long_running


class StorageCollector(Collector):
    def __init__(self, cache: WatchCache, watchers: Sized) -> None:
        self._cache = cache
        self._watchers = watchers

    def collect(self) -> Iterator[Metric]:
        cache = self._cache
        objects = GaugeMetricFamily("apiserver_storage_objects", "Objects in the watch cache.", labels=("resource",))
        for kind in cache.kinds():
            if kind in KINDS:
                objects.add_metric((KINDS[kind].group_resource,), len(cache.objects(kind)))
        yield objects
        yield GaugeMetricFamily(
            "apiserver_watch_cache_revision", "The store's revision that the watch cache has reached.", cache.revision
        )
        yield GaugeMetricFamily(
            "apiserver_registered_watchers", "Watches on the bus and on the HTTPS API.", len(self._watchers)
        )
