"""One pod of kube-ingress: follows the API, listens once it knows everything, and writes statuses.

There is no leader. All pods compute the same statuses, and a write names the version that it changes.
"""

from __future__ import annotations

import asyncio
from contextlib import suppress
from datetime import UTC, datetime
from functools import partial
from zlib import crc32

import aiohttp
from aiohttp import web

from cluster.addons.ingress import NAME, NETWORKING
from cluster.api import meta
from cluster.api.networking.gateway import GROUP
from nodes.dns.api_watch import ApiWatch, api_session, api_url
from nodes.ingress.certificates import server_context
from nodes.ingress.forward import Forwarder, backend_session
from nodes.ingress.routes import PORTS, Object
from nodes.ingress.table import IngressTable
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
FIELDS = {"Secret": "type=kubernetes.io/tls"}
REPORT_SECONDS = 0.5
DRAIN_SECONDS = 10.0


class IngressController:
    def __init__(self) -> None:
        self._table = IngressTable()
        self._outdated = asyncio.Event()
        self._unreported = asyncio.Event()
        self._recorded: set[str] = set()

    async def run(self, ip: str) -> None:
        """Until cancelled; then open requests may still end."""
        watches = [ApiWatch(path, partial(self._changed, k), FIELDS.get(k, ""), NAME) for k, path in WATCHED.items()]
        async with backend_session() as session, asyncio.TaskGroup() as group:
            for watch in watches:
                group.create_task(watch.run())
            for watch in watches:
                await watch.synced.wait()
            group.create_task(self._follow())
            group.create_task(self._report())
            await self._unreported.wait()
            server = web.Server(Forwarder(self._table, session).answer, auto_decompress=False, access_log=None)
            runner = web.ServerRunner(server, shutdown_timeout=DRAIN_SECONDS)
            await runner.setup()
            try:
                await web.TCPSite(
                    runner, ip, local_port(PORTS["https"]), ssl_context=server_context(self._table)
                ).start()
                await web.TCPSite(runner, ip, local_port(PORTS["http"])).start()
                print(f"synced; listening on {ip}, ports 80 and 443")
                await asyncio.Future()
            finally:
                await runner.cleanup()

    def _changed(self, kind: str, old: Object | None, new: Object | None) -> None:
        if self._table.changed(kind, old, new):
            self._outdated.set()

    async def _follow(self) -> None:
        while True:
            self._outdated.clear()
            self._table.rebuild(_now())
            self._unreported.set()
            await self._outdated.wait()

    async def _report(self) -> None:
        while True:
            await self._unreported.wait()
            await asyncio.sleep(REPORT_SECONDS)  # clients take a status to mean that all pods know the object
            self._unreported.clear()
            routes = self._table.routes
            statuses = [(kind, obj, status) for kind, obj, status in routes.statuses if obj.get("status") != status]
            events = [_event(obj, "Warning", "BadConfig", text) for obj, text in routes.problems]
            events += [_event(o, "Normal", "Sync", "Scheduled for sync") for k, o, _ in statuses if k == "Ingress"]
            self._recorded &= set(map(meta.key_of, events))
            events = [event for event in events if meta.key_of(event) not in self._recorded]
            if not statuses and not events:
                continue
            async with api_session(NAME) as session:
                for kind, obj, status in statuses:
                    path = f"{_within(WATCHED[kind], obj)}/{meta.name_of(obj)}/status"
                    await self._write(session, "PUT", path, {**obj, "status": status})
                for event in events:
                    if await self._write(session, "POST", _within("/api/v1/events", event), event):
                        self._recorded.add(meta.key_of(event))

    async def _write(self, session: aiohttp.ClientSession, method: str, path: str, body: Object) -> bool:
        """False if it will be tried again. After a conflict the watch brings the newer object."""
        with suppress(aiohttp.ClientError, OSError):
            async with session.request(method, api_url(path), json=body, raise_for_status=False) as response:
                text = await response.text()
                if not response.ok and response.status not in (404, 409):
                    print(f"cannot write {path}: {text}")
                if response.status < 429:
                    return True
        self._unreported.set()
        return False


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
