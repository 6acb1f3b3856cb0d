"""Sends HTTP requests from the workers to the Services and Ingresses that the user has chosen, over the data path.

Nothing is sent unasked: a request shows in the application's log, moves a round-robin scheduler on, and counts as a
hit of the faults on its way.
"""

import asyncio
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import quote

from capstan.ui.view import objects
from capstan.ui.view.application import ENTRANCES, Answer
from capstan.ui.view.picture import Picture
from capstan.ui.watched import MOST_MACHINES, TIMEOUT, Watched
from cluster.addons import ingress
from cluster.api import views
from cluster.api.placeholders import placeholder_images
from cluster.base import http1
from cluster.base.errors import UsageError
from cluster.client.cache import Cache
from cluster.config.address_plan import is_in_cluster
from cluster.proc.network.client import connect

PAUSE = 1.0
"""Seconds between two rounds of requests."""


@dataclass(frozen=True, slots=True)
class Destination:
    """Where a request goes. `pretends` is true if a placeholder is among the pods that may answer it."""

    ip: str
    port: int
    host: str
    path: str = "/"
    pretends: bool = False


def destination(id: str, cache: Cache) -> Destination:
    """Returns the first TCP port of a Service, or the first rule of an Ingress. Raises UsageError if there is none."""
    kind, _, rest = id.partition("/")
    namespace, _, name = rest.partition("/")
    if kind not in ENTRANCES or not (obj := cache.get(kind, namespace, name)):
        raise UsageError("there is no such Service or Ingress", place=id)
    host, path = "", "/"
    if kind == "Ingress":
        if not (routes := objects.ingress_routes(obj["spec"])):
            raise UsageError("it has no rule", place=id)
        host, path, name = routes[0]
        if not (obj := cache.get("Service", "kube-system", ingress.NAME)):
            raise UsageError("no controller serves it", place=id, remedy="start the cluster with `up --ingress`")
    ip, ports = obj["spec"].get("clusterIP") or "", [p.port for p in views.service_ports(obj) if p.protocol == "TCP"]
    if not is_in_cluster(ip) or not ports:
        raise UsageError("it has no cluster IP with a TCP port", place=id, remedy="send requests from a pod")
    pods = (cache.get("Pod", namespace, pod) or {} for pod in ready_pods(namespace, name, cache))
    return Destination(ip, ports[0], host.replace("*", "any") or ip, path, any(map(placeholder_images, pods)))


def ready_pods(namespace: str, service: str, cache: Cache) -> list[str]:
    subsets = (cache.get("Endpoints", namespace, service) or {}).get("subsets") or ()
    return [(address.get("targetRef") or {}).get("name", "") for s in subsets for address in s.get("addresses") or ()]


def watched(id: str, cache: Cache, cluster: str = "") -> Watched:
    """Returns how a scenario sends the same requests as the page. Raises UsageError as `destination` does."""
    to, (kind, namespace, name) = destination(id, cache), id.split("/", 2)
    if kind == "Service":
        return Watched(kind, namespace, name, name, cluster=cluster)
    host, _, service = objects.ingress_routes((cache.get(kind, namespace, name) or {})["spec"])[0]
    return Watched(kind, namespace, name, service, to.host if host else "any.test", quote(to.path), cluster)


def judge(first_bytes: bytes, *, pretends: bool) -> tuple[str, str]:
    """Returns the words and the tone for the beginning of an answer. As for probes, 200 to 399 is success."""
    if not first_bytes:
        return "closed without an answer", "fail"
    if not (code := http1.status_of(first_bytes)):
        return "an answer that is not HTTP", "unknown"
    if pretends and code < 400:
        return f"HTTP {code}, perhaps from a placeholder", "unknown"
    return f"HTTP {code}", "ok" if 200 <= code < 400 else "fail" if code >= 500 else "unknown"


async def ask(to: Destination, machine: str, source: str, data_path: Path) -> Answer:
    """Sends one GET from the address `source` of a machine."""
    try:
        async with asyncio.timeout(TIMEOUT):
            reader, writer = await asyncio.open_connection(sock=await connect(to.ip, to.port, source, data_path))
            try:
                writer.write(http1.encode_single_get(to.host, quote(to.path)))
                first = await http1.read_status_line(reader)
            finally:
                writer.close()
    except TimeoutError:
        return Answer(machine, f"no answer within {TIMEOUT:g} s", "fail")
    except OSError as error:
        refused = isinstance(error, ConnectionRefusedError)
        return Answer(machine, "connection refused" if refused else "connection broken", "fail")
    return Answer(machine, *judge(first, pretends=to.pretends))


class Requests:
    """Keeps asking the chosen objects. `sources` returns the address of each worker that can send."""

    def __init__(self, cache: Cache, picture: Picture, data_path: Path, sources: Callable[[], dict[str, str]]) -> None:
        self._cache = cache
        self._picture = picture
        self._data_path = data_path
        self._sources = sources
        self._chosen: set[str] = set()
        self._any = asyncio.Event()

    def switch(self, id: str, on: bool) -> None:
        """Starts or stops the requests to one object. Raises UsageError if none can be sent to it."""
        if on:
            destination(id, self._cache)
            if not self._data_path.exists():
                remedy = "start a cluster whose runtime is not `simulated`"
                raise UsageError("simulated pods answer no requests", place=id, remedy=remedy)
        (self._chosen.add if on else self._chosen.discard)(id)
        (self._any.set if self._chosen else self._any.clear)()
        self._picture.answered(id, [] if on else None)

    def watched(self, cluster: str) -> list[Watched]:
        """Returns the objects to which requests are being sent."""
        found = []
        for id in sorted(self._chosen):
            with suppress(UsageError):  # it was deleted a moment ago
                found.append(watched(id, self._cache, cluster))
        return found

    async def run(self) -> None:
        while await self._any.wait():
            await asyncio.gather(*map(self._ask_from_all, self._chosen))
            await asyncio.sleep(PAUSE)

    async def _ask_from_all(self, id: str) -> None:
        try:
            to = destination(id, self._cache)
        except UsageError:  # it was deleted
            self.switch(id, False)
            return
        sources = list(self._sources().items())[:MOST_MACHINES]
        answers = await asyncio.gather(*(ask(to, machine, ip, self._data_path) for machine, ip in sources))
        if id in self._chosen:
            self._picture.answered(id, answers)
