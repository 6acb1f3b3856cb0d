"""Metrics that pods serve themselves, on a page in Prometheus' text format.

    kubelet.metric  call  {namespace, pods: [str], metric, labels=""} -> {at, values: {pod: float}}

The page is /metrics at the first port of the pod; the annotations prometheus.io/path and prometheus.io/port name
others. Series of one name are added up; `labels` is a selector for them. A pod without the metric has no value.
"""

import asyncio
import re
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from cluster.api import meta, selectors, views
from cluster.base import http1
from cluster.bus.rpc import Request, Rpc
from nodes.kubelet.context import KubeletContext
from nodes.kubelet.observed_state import Object
from nodes.kubelet.pods import PodManager
from nodes.runtime.interface import Pipe, RuntimeFailure

if TYPE_CHECKING:
    from nodes.kubelet.podworker import PodWorker

TIMEOUT = 1.0
"""Seconds for one page."""
LARGEST_PAGE = 1 << 20
PATH, PORT = "prometheus.io/path", "prometheus.io/port"
_SERIES = re.compile(r"([a-zA-Z_:][\w:]*)(?:\{(.*)\})?\s+(\S+)(?:\s+-?\d+)?", re.ASCII)
_LABEL = re.compile(r'([a-zA-Z_]\w*)="((?:[^"\\]|\\.)*)"', re.ASCII)


class PodMetricsReader:
    """`load`: values that stand in for a page, by name."""

    def __init__(self, context: KubeletContext, pods: PodManager, load: Callable[[Object], dict[str, float]]) -> None:
        self._context = context
        self._pods = pods
        self._load = load

    def register(self, rpc: Rpc) -> None:
        rpc.serve("kubelet.metric", self._serve)

    async def _serve(self, request: Request) -> dict[str, Any]:
        body = request.body
        metric, labels = str(body["metric"]), selectors.parse_label_selector(str(body.get("labels") or ""))
        workers = [self._pods.find(str(body["namespace"]), str(name)) for name in body["pods"]]
        found = [worker for worker in workers if worker is not None and worker.phase == "Running" and worker.facts.ip]
        values = await asyncio.gather(*(self._read(worker, metric, labels) for worker in found))
        named = {meta.name_of(worker.pod): value for worker, value in zip(found, values, strict=True)}
        at = self._context.host.clock.now()
        return {"at": at, "values": {name: value for name, value in named.items() if value is not None}}

    async def _read(self, worker: PodWorker, metric: str, labels: selectors.Selector) -> float | None:
        load = self._load(worker.pod)
        if metric in load:
            return load[metric]
        port = page_port(worker.pod)
        if port is None:
            return None
        path = meta.annotations_of(worker.pod).get(PATH, "/metrics")
        try:
            async with asyncio.timeout(TIMEOUT):
                pipe = await self._context.runtime.dial(worker.uid, worker.facts.ip, port)
                try:
                    return series_sum(await _get(pipe, path), metric, labels)
                finally:
                    pipe.close()
        except RuntimeFailure, OSError, TimeoutError:
            return None


def page_port(pod: Object) -> int | None:
    """None: the pod names no port."""
    named = meta.annotations_of(pod).get(PORT, "")
    if named.isdecimal() and 0 < int(named) < 65536:
        return int(named)
    ports = [int(port["containerPort"]) for each in views.containers(pod) for port in each.get("ports") or ()]
    return ports[0] if ports else None


def series_sum(page: str, metric: str, labels: selectors.Selector) -> float | None:
    """The sum of the metric's series; None if there is none."""
    total: float | None = None
    for line in page.splitlines():
        match = _SERIES.fullmatch(line.strip())
        if match is None or match[1] != metric or not labels.matches(dict(_LABEL.findall(match[2] or ""))):
            continue
        try:
            total = (total or 0.0) + float(match[3])
        except ValueError:
            continue
    return total


async def _get(pipe: Pipe, path: str) -> str:
    """The body of a page; "" if the answer is not 200 OK."""
    if any(character.isspace() for character in path):
        return ""
    # In HTTP/1.0 the body is never chunked, and ends with the connection.
    await pipe.write(http1.encode_request("GET", path, [("Accept", "text/plain")], version="1.0"))
    answer = b""
    while len(answer) < LARGEST_PAGE and (data := await pipe.read()):
        answer += data
        if not http1.may_be_response(answer):
            return ""
    head, _, page = answer.partition(b"\r\n\r\n")
    return page.decode(errors="replace") if http1.status_of(head) == 200 else ""
