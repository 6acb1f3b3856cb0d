"""Counts requests, their durations and the streams that are open, around the handlers of the HTTPS API.

Plain counters, because each request pays for them; `metrics` turns them into Prometheus' text at a scrape.
"""

import asyncio
from bisect import bisect_left
from collections.abc import Awaitable, Callable, Sized
from dataclasses import dataclass, field, replace
from functools import cache
from typing import TYPE_CHECKING, NamedTuple

from cluster.apiserver.rest.handlers import Handlers
from cluster.apiserver.rest.http_messages import (
    ChannelSession,
    ForwardedResponse,
    HttpAnswer,
    HttpRequest,
    HttpResponse,
    StreamingResponse,
)
from cluster.apiserver.rest.request_info import (
    BUILT_IN_KINDS,
    MetricsInfo,
    NonResourceInfo,
    RequestInfo,
    ResourceInfo,
    ReviewInfo,
    parse_path,
)
from cluster.apiserver.storage.watch_cache import WatchCache
from cluster.base.errors import StatusError

if TYPE_CHECKING:
    from prometheus_client import CollectorRegistry

READS = ("GET", "HEAD")
VERBS = {"POST": "POST", "PUT": "PUT", "PATCH": "PATCH", "HEAD": "GET"}
SUBRESOURCES = ("", "status", "scale", "binding", "eviction", "log", "exec", "attach", "portforward", "proxy",
                "finalize", "token", "approval", "ephemeralcontainers")  # fmt: skip
DURATION_BUCKETS = (0.005, 0.025, 0.05, 0.1, 0.2, 0.4, 0.6, 0.8, 1, 1.25, 1.5,
                    2, 3, 4, 5, 6, 8, 10, 15, 20, 30, 45, 60)  # fmt: skip
"""Seconds, as the kube-apiserver has them."""
_USUAL = ("GET", "POST", "PUT", "DELETE")


class Labels(NamedTuple):
    """The labels of a request. `scope`: "resource" (one object), "namespace", "cluster", or "" for a path that names no
    resource."""

    verb: str
    group: str = ""
    version: str = ""
    resource: str = ""
    subresource: str = ""
    scope: str = ""


@dataclass(slots=True)
class DurationHistogram:
    """`buckets`: requests in each bucket, not cumulated; the last is for all above."""

    buckets: list[int] = field(default_factory=lambda: [0] * (len(DURATION_BUCKETS) + 1))
    total: float = 0.0


@dataclass(slots=True)
class RequestMetrics:
    """`inflight`: requests that are being served, reading and mutating; `long_running`: open watches, logs, exec,
    attach and port-forward."""

    inflight: dict[str, int] = field(default_factory=lambda: {"readOnly": 0, "mutating": 0})
    long_running: dict[Labels, int] = field(default_factory=dict)
    responses: dict[tuple[Labels, int], int] = field(default_factory=dict)
    durations: dict[Labels, DurationHistogram] = field(default_factory=dict)

    def observe_response(self, labels: Labels, code: int, seconds: float) -> None:
        key = (labels, code)
        self.responses[key] = self.responses.get(key, 0) + 1
        histogram = self.durations.get(labels)
        if histogram is None:
            histogram = self.durations[labels] = DurationHistogram()
        histogram.buckets[bisect_left(DURATION_BUCKETS, seconds)] += 1
        histogram.total += seconds

    def count_response(self, labels: Labels, code: int) -> None:
        """For a long-running request, which has no duration worth a histogram."""
        self.responses[labels, code] = self.responses.get((labels, code), 0) + 1

    def long_running_started(self, labels: Labels) -> None:
        self.long_running[labels] = self.long_running.get(labels, 0) + 1

    def long_running_ended(self, labels: Labels) -> None:
        self.long_running[labels] -= 1


def metrics_renderer(requests: RequestMetrics, objects: WatchCache, watchers: Sized) -> Callable[[], bytes]:
    """Makes the text of /metrics. prometheus_client is loaded at the first scrape: every process of a cluster is forked
    from one that has imported this module, and few are scraped."""

    @cache
    def registry() -> CollectorRegistry:
        from cluster.apiserver.rest.metrics import new_registry

        return new_registry(requests, objects, watchers)

    def render() -> bytes:
        from prometheus_client import generate_latest

        return generate_latest(registry())

    return render


class InstrumentedHandlers:
    def __init__(self, handlers: Handlers, metrics: RequestMetrics) -> None:
        self._handlers = handlers
        self._metrics = metrics
        self._labels: dict[tuple[object, ...], Labels] = {}

    async def handle(self, http: HttpRequest) -> HttpAnswer:
        metrics, loop = self._metrics, asyncio.get_running_loop()
        kind = "readOnly" if http.method in READS else "mutating"
        started = loop.time()
        metrics.inflight[kind] += 1
        try:
            answer = await self._handlers.handle(http)
        finally:
            metrics.inflight[kind] -= 1
        labels = self._labels_of(http)
        if isinstance(answer, HttpResponse):
            metrics.observe_response(labels, answer.status, loop.time() - started)
            return answer
        if isinstance(answer, ForwardedResponse):
            metrics.count_response(labels, answer.status)
            return replace(answer, run=self._count_long_running(labels, answer.run))
        metrics.count_response(labels, 200 if isinstance(answer, StreamingResponse) else 101)
        if isinstance(answer, StreamingResponse):
            return replace(answer, run=self._count_long_running(labels, answer.run))
        if isinstance(answer, ChannelSession):
            return replace(answer, run=self._count_long_running(labels, answer.run))
        return replace(answer, run=self._count_long_running(labels, answer.run))

    def _labels_of(self, http: HttpRequest) -> Labels:
        """Returns `labels_of(http)`, which is remembered for the usual requests to built-in kinds."""
        info = http.request_info
        if type(info) is not ResourceInfo or info.kind.custom or http.method not in _USUAL or "watch" in http.query:
            return labels_of(http)
        kind = info.kind
        key = (http.method, kind.group, kind.version, kind.plural, not info.name, not info.namespace, info.subresource)
        if (found := self._labels.get(key)) is None:
            found = labels_of(http)
            if info.subresource in SUBRESOURCES:
                self._labels[key] = found
        return found

    def _count_long_running[T](
        self, labels: Labels, run: Callable[[T], Awaitable[None]]
    ) -> Callable[[T], Awaitable[None]]:
        async def counted(client: T) -> None:
            self._metrics.long_running_started(labels)
            try:
                await run(client)
            finally:
                self._metrics.long_running_ended(labels)

        return counted


def labels_of(http: HttpRequest) -> Labels:
    """The verb label is HTTP's method, or LIST, WATCH, CONNECT, APPLY or DELETECOLLECTION. Methods and paths that
    clients invent share one label, else each would add a line to /metrics."""
    try:
        info: RequestInfo | None = http.request_info or parse_path(http.path)
    except StatusError:
        info = None
    if info is None or (isinstance(info, ResourceInfo) and _group_version_resource(info) not in BUILT_IN_KINDS):
        return Labels(VERBS.get(http.method, "GET" if http.method == "GET" else "other"))
    if isinstance(info, NonResourceInfo):
        return Labels("GET" if http.method in READS else "other")
    if isinstance(info, ReviewInfo):
        return Labels("POST", info.kind.group, info.kind.version, info.kind.plural, "", "resource")
    group, version, resource = info.kind.group, info.kind.version, info.kind.plural
    scope = "resource" if info.name else "namespace" if info.namespace else "cluster"
    if isinstance(info, MetricsInfo):
        return Labels("GET" if info.name else "LIST", group, version, resource, "", scope)
    return Labels(
        _verb_label(http, info.name, info.subresource), group, version, resource, _subresource_label(info), scope
    )


def _group_version_resource(info: ResourceInfo) -> tuple[str, str, str]:
    return info.kind.group, info.kind.version, info.kind.plural


def _subresource_label(info: RequestInfo) -> str:
    subresource = getattr(info, "subresource", "")
    return subresource if subresource in SUBRESOURCES else "other"


def _verb_label(http: HttpRequest, name: str, subresource: str) -> str:
    if subresource in ("exec", "attach", "portforward", "proxy", "log"):
        return "CONNECT"
    if http.method in READS:
        if http.query.get("watch", "") in ("1", "true"):
            return "WATCH"
        return "GET" if name else "LIST"
    if http.method == "PATCH":
        return "APPLY" if "apply-patch" in http.headers.get("content-type", "") else "PATCH"
    if http.method == "DELETE":
        return "DELETE" if name else "DELETECOLLECTION"
    return VERBS.get(http.method, "other")
