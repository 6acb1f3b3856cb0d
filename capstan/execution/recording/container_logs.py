"""Asks the kubelets for the ends of their containers' logs, so that these outlast the cluster of a run."""

import asyncio
from collections import deque
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from typing import Any

from capstan.execution.context import OBSERVER, RunContext
from capstan.history.run import ContainerLog
from cluster.api import meta, views
from cluster.api.pod_health import container_statuses, is_well
from cluster.base.errors import StatusError
from cluster.config.node_hosts import host_on

MAX_LOGS, MAX_LINES, MAX_BYTES = 64, 1000, 64 * 1024
"""Logs of one run, and lines and bytes of one log. Together they take at most 4 MiB."""
MAX_LINE = 2048
"""Bytes of one line, with the time that the kubelet puts before it."""
TIME_BYTES = 16
"""Room for the time before each line in the run's folder, and for the line feed."""
TIMEOUT = 5.0
"""Seconds for all logs together. A kubelet that does not answer delays the end of a run by so much."""

Object = Mapping[str, Any]


async def collect(context: RunContext, pods: Iterable[Object]) -> list[ContainerLog]:
    """Returns the logs that are not empty. Pods that are not well come first, and those of kube-system last."""
    ranked = sorted(pods, key=lambda pod: (is_well(pod), meta.namespace_of(pod) == "kube-system", meta.key_of(pod)))
    away = {name for name, status in (await context.world.host_statuses()).items() if status.state != "running"}
    wanted = [(pod, *attempt) for pod in ranked if _kubelet(pod) not in away for attempt in _attempts(pod)]
    found: list[ContainerLog] = []

    async def keep(pod: Object, container: str, previous: bool) -> None:
        with suppress(StatusError, TimeoutError):
            async with asyncio.timeout(TIMEOUT):
                if lines := await _read(context, pod, container, previous):
                    found.append(ContainerLog(meta.key_of(pod), container, previous, lines))

    await asyncio.gather(*(keep(*each) for each in wanted[:MAX_LOGS]))
    return sorted(found, key=lambda log: (log.pod, log.container, log.previous))


def _kubelet(pod: Object) -> str:
    return host_on(views.pod_node(pod), "kubelet")


def _attempts(pod: Object) -> Iterator[tuple[str, bool]]:
    """Yields the container's name, and whether it is the previous attempt, for each log that the pod has."""
    for status in container_statuses(pod):
        if status.get("lastState") or "waiting" not in (status.get("state") or {}):
            yield status["name"], False
        if status.get("restartCount"):
            yield status["name"], True


async def _read(context: RunContext, pod: Object, container: str, previous: bool) -> tuple[tuple[float, str], ...]:
    rpc = await context.connect(OBSERVER, OBSERVER)
    began = rpc.host.clock.now() - context.log.now()
    place = {"namespace": meta.namespace_of(pod), "pod": meta.name_of(pod), "container": container}
    body = {**place, "previous": previous, "tail": MAX_LINES, "timestamps": True}
    lines: deque[bytes] = deque(maxlen=MAX_LINES)
    rest = b""
    async with rpc.stream(_kubelet(pod), "kubelet.logs", body) as chunks:
        async for chunk in chunks:
            *whole, rest = (line[:MAX_LINE] for line in (rest + chunk).split(b"\n"))
            lines.extend(whole)
    if rest:
        lines.append(rest)
    return last_lines(lines, began)


def last_lines(stamped: Iterable[bytes], began: float) -> tuple[tuple[float, str], ...]:
    """Returns the last lines that fit into MAX_BYTES, each with its time in the run. `began` is the wall time."""
    lines, time = [], 0.0
    for line in stamped:
        text = line.decode(errors="replace")
        with suppress(ValueError):  # a simulated line may hold a line feed, after which no time follows
            stamp, _, rest = text.partition(" ")
            time, text = round(meta.parse_time(stamp) - began, 3), rest
        lines.append((time, text))
    return clipped(lines)


def clipped(timed: Iterable[tuple[float, str]]) -> tuple[tuple[float, str], ...]:
    """Returns the last lines that fit into MAX_BYTES."""
    lines: deque[tuple[float, str]] = deque()
    size = 0
    for time, text in timed:
        lines.append((time, text))
        size += len(text.encode()) + TIME_BYTES
        while size > MAX_BYTES:
            size -= len(lines.popleft()[1].encode()) + TIME_BYTES
    return tuple(lines)
