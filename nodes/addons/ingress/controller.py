"""Runs one pod of kube-ingress, which follows the API, listens once it knows everything, and writes to the API.

There is no leader. All pods compute the same statuses and Services, and a write names the version that it changes.
"""

import asyncio
import errno
from contextlib import suppress
from datetime import UTC, datetime
from functools import partial
from zlib import crc32

import aiohttp
from aiohttp import web

from cluster.addons.ingress import NAME, NETWORKING, OPTIONAL_KINDS
from cluster.api import meta
from cluster.api.meta import Object
from cluster.api.networking.gateway import GROUP
from nodes.addons.dns.api_watch import ApiWatch, api_session, api_url
from nodes.addons.ingress.certificates import server_context
from nodes.addons.ingress.entrances import OWNER, service_writes
from nodes.addons.ingress.forward import Forwarder, backend_session
from nodes.addons.ingress.routes import PORTS
from nodes.addons.ingress.table import IngressTable
from nodes.network.ports import local_port

WATCHED = {
    "Service": "/api/v1/services",
    "Secret": "/api/v1/secrets",
    "Namespace": "/api/v1/namespaces",
    "EndpointSlice": "/apis/discovery.k8s.io/v1/endpointslices",
    "Ingress": f"/apis/{NETWORKING}/v1/ingresses",
    "IngressClass": f"/apis/{NETWORKING}/v1/ingressclasses",
    "GatewayClass": f"/apis/{GROUP}/v1/gatewayclasses",
    "Gateway": f"/apis/{GROUP}/v1/gateways",
    "HTTPRoute": f"/apis/{GROUP}/v1/httproutes",
    "ReferenceGrant": f"/apis/{GROUP}/v1beta1/referencegrants",
}
_COLLECTIONS = WATCHED | {kind: f"/apis/{GROUP}/v1/{plural}" for kind, plural in OPTIONAL_KINDS.items()}
_DISCOVERY_SECONDS = 5.0
"""The controller looks for newly installed kinds of the Gateway API at this interval, in seconds."""
FIELDS = {"Secret": "type=kubernetes.io/tls"}
REPORT_SECONDS = 0.5
DRAIN_SECONDS = 10.0


class IngressController:
    def __init__(self) -> None:
        self._table = IngressTable()
        self._outdated = asyncio.Event()
        self._unreported = asyncio.Event()
        self._recorded: set[str] = set()
        self._failures: set[str] = set()
        self._runners: dict[tuple[int, str], web.ServerRunner] = {}
        """The servers of this pod, by port and scheme."""

    async def run(self, ip: str) -> None:
        """Runs until it is cancelled; then open requests may still end."""
        async with backend_session() as session, asyncio.TaskGroup() as group:
            watches = [self._watch(kind, group) for kind in WATCHED]
            for watch in watches:
                await watch.synced.wait()
            group.create_task(self._watch_optional_kinds(group))
            try:
                await self._rebuild(ip, session, group)
                for scheme in ("https", "http"):  # the startup probe asks for the last
                    await self._listen(ip, local_port(PORTS[scheme]), scheme, session)
                print(f"synced; listening on {ip}, ports 80 and 443")
                group.create_task(self._report())
                while await self._outdated.wait():
                    await self._rebuild(ip, session, group)
            finally:
                await asyncio.gather(*(runner.cleanup() for runner in self._runners.values()))

    def _watch(self, kind: str, group: asyncio.TaskGroup) -> ApiWatch:
        watch = ApiWatch(_COLLECTIONS[kind], partial(self._changed, kind), FIELDS.get(kind, ""), NAME)
        group.create_task(watch.run())
        return watch

    async def _watch_optional_kinds(self, group: asyncio.TaskGroup) -> None:
        missing = list(OPTIONAL_KINDS)
        while missing:
            await asyncio.sleep(_DISCOVERY_SECONDS)
            served = {each["kind"] for each in (await _read(f"/apis/{GROUP}/v1") or {}).get("resources", ())}
            for kind in [each for each in missing if each in served]:
                missing.remove(kind)
                self._watch(kind, group)

    def _changed(self, kind: str, old: Object | None, new: Object | None) -> None:
        if self._table.changed(kind, old, new):
            self._outdated.set()

    async def _rebuild(self, ip: str, session: aiohttp.ClientSession, group: asyncio.TaskGroup) -> None:
        """Brings the routes up to date, and opens and closes the ports of Gateways."""
        self._outdated.clear()
        self._table.rebuild(_now())
        routes = self._table.routes
        wanted = {(port, entrance.scheme) for port, entrance in routes.entrances.items()}
        shared = {(local_port(port), scheme) for scheme, port in PORTS.items()}
        for key in self._runners.keys() - wanted - shared:
            runner = self._runners.pop(key)
            for site in runner.sites:
                await site.stop()
            group.create_task(runner.cleanup())
        for port, scheme in wanted - self._runners.keys():
            try:
                await self._listen(ip, port, scheme, session)
            except OSError as error:
                print(f"cannot listen on port {port}, for the Gateway {routes.entrances[port].gateway}: {error}")
                # A program of the machine has the port on all addresses, so every pod moves on to the same other one.
                if error.errno == errno.EADDRINUSE:
                    routes.unavailable_ports |= {port}
                    self._outdated.set()
        self._unreported.set()

    async def _listen(self, ip: str, port: int, scheme: str, session: aiohttp.ClientSession) -> None:
        entrance = port if port in self._table.routes.entrances else 0
        server = web.Server(Forwarder(self._table, session, entrance).answer, auto_decompress=False, access_log=None)
        runner = web.ServerRunner(server, shutdown_timeout=DRAIN_SECONDS)
        await runner.setup()
        context = server_context(self._table, entrance) if scheme == "https" else None
        await web.TCPSite(runner, ip, port, ssl_context=context).start()
        self._runners[port, scheme] = runner

    async def _report(self) -> None:
        while True:
            await self._unreported.wait()
            await asyncio.sleep(REPORT_SECONDS)  # clients take a status to mean that all pods know the object
            self._unreported.clear()
            routes = self._table.routes
            services = list(service_writes(routes.services, self._table.objects["Service"]))
            statuses = [(kind, obj, status) for kind, obj, status in routes.statuses if obj.get("status") != status]
            events = [_event(obj, "Warning", "BadConfig", text) for obj, text in routes.problems]
            events += [_event(o, "Normal", "Sync", "Scheduled for sync") for k, o, _ in statuses if k == "Ingress"]
            self._recorded &= set(map(meta.key_of, events))
            events = [event for event in events if meta.key_of(event) not in self._recorded]
            if not statuses and not events and not services:
                self._failures.clear()
                continue
            async with api_session(NAME) as session:
                for method, service in services:
                    await self._write_service(session, method, service)
                for kind, obj, status in statuses:
                    path = f"{_within(_COLLECTIONS[kind], obj)}/{meta.name_of(obj)}/status"
                    await self._write(session, "PUT", path, {**obj, "status": status})
                for event in events:
                    if await self._write(session, "POST", _within("/api/v1/events", event), event):
                        self._recorded.add(meta.key_of(event))

    async def _write_service(self, session: aiohttp.ClientSession, method: str, service: Object) -> None:
        """Writes only if this pod's view of the Gateway is the latest. A pod whose watch lags would otherwise delete
        the Service that another pod has just made, and the Gateway's address would change."""
        key = meta.annotations_of(service)[OWNER]
        namespace, _, name = key.partition("/")
        known = self._table.objects["Gateway"].get(key, {})
        latest = await _read(f"/apis/{GROUP}/v1/namespaces/{namespace}/gateways/{name}")
        if latest is None or latest.get("spec") != known.get("spec"):
            self._unreported.set()
            return
        path = _within(WATCHED["Service"], service) + ("" if method == "POST" else f"/{meta.name_of(service)}")
        body = {"preconditions": {"uid": meta.uid_of(service)}} if method == "DELETE" else service
        if not await self._write(session, method, path, body, must=True):
            await asyncio.sleep(REPORT_SECONDS)

    async def _write(
        self, session: aiohttp.ClientSession, method: str, path: str, body: Object, *, must: bool = False
    ) -> bool:
        """Returns False if the write will be tried again, as a refused one is if it `must` succeed. After a conflict
        the watch brings the newer object."""
        with suppress(aiohttp.ClientError, OSError):
            async with session.request(method, api_url(path), json=body, raise_for_status=False) as response:
                text = await response.text()
                if response.ok or response.status in (404, 409):
                    return True
                if (failure := f"cannot write {path}: {text}") not in self._failures:
                    self._failures.add(failure)
                    print(failure)
                if response.status < 429 and not must:
                    return True
        self._unreported.set()
        return False


async def _read(path: str) -> Object | None:
    """Returns what the API has at a path: {} if it has nothing, and None if it does not answer."""
    with suppress(aiohttp.ClientError, OSError):
        async with api_session(NAME) as session, session.get(api_url(path), raise_for_status=False) as response:
            if response.ok or response.status == 404:
                return dict(await response.json()) if response.ok else {}
    return None


def _now() -> str:
    return meta.timestamp(datetime.now(UTC).timestamp())


def _within(collection: str, obj: Object) -> str:
    group, _, plural = collection.rpartition("/")
    return f"{group}/namespaces/{meta.namespace_of(obj)}/{plural}" if meta.namespace_of(obj) else collection


def _event(ingress: Object, type: str, reason: str, message: str) -> Object:
    """Its name is the same from every pod, so it is recorded once."""
    name = f"{meta.uid_of(ingress)}.{meta.generation_of(ingress)}.{crc32(message.encode()):x}"
    return {
        "metadata": {"name": name, "namespace": meta.namespace_of(ingress)},
        "involvedObject": meta.object_reference({**ingress, "kind": "Ingress", "apiVersion": f"{NETWORKING}/v1"}),
        "source": {"component": NAME},
        **{"type": type, "reason": reason, "message": message[:1000], "count": 1},
        **dict.fromkeys(("firstTimestamp", "lastTimestamp"), _now()),
    }
