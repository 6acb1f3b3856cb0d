"""The API as one operator sees it: its watches can be held back and its writes are reported; the cluster stays healthy.

Whatever it does, Kubernetes may do too: each watch keeps its order, and requests outside of caches see the present.
"""

from __future__ import annotations

import asyncio
import json
import re
import ssl
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

import aiohttp
from aiohttp import web
from yarl import URL

from cluster._base.addresses import API_PORT, BALANCER, machine_ip
from cluster._base.durable import replace_file
from cluster._entrances.admin.certificates import ADMIN, PKI
from cluster._entrances.admin.session import load_spec
from cluster._entrances.testing.stale_cache.refusals import Attempt, Refusals, name_in
from cluster._kubernetes.api.meta import Object
from cluster._kubernetes.pki.certificate_store import CA, CertificateStore
from cluster._kubernetes.pki.kubeconfig import kubeconfig

PATH = re.compile(r"/(?:api|apis/[^/]+)/[^/]+(?:/namespaces/[^/]+(?!/(?:status|finalize)$))?/([^/]+)(/[^/]+)?(/.*)?")
BOOKKEEPING = ("", "events", "leases", "kopfpeerings", "clusterkopfpeerings")
"""Resources that are passed through."""
JSON = "application/json"
_OF_ONE_HOP = (
    "host",
    "connection",
    "content-length",
    "content-encoding",
    "transfer-encoding",
    "accept-encoding",
    "expect",
)
"""Headers about one connection. The proxy has read and decoded the body, and sends it over another."""
Selection = tuple[str, str, str]
"""Path, labels, fields."""


@dataclass(eq=False, slots=True)
class Watch:
    """`cut`: its connection is to break, with all that it has not delivered."""

    resource: str
    selection: Selection
    silent: bool = False
    cut: bool = False
    pending: int = 0


class Proxy:
    """`on_write`(before, after) is called before the operator has its answer; None stands for no object."""

    def __init__(self, on_write: Callable[[Object | None, Object | None], None]) -> None:
        self.watches: list[Watch] = []
        self.lag = 0.0
        self.holds: Callable[[str], bool] = lambda resource: False
        self.rewound: dict[Selection, int] = {}
        """The revision at which the next list is answered."""
        self.expired: set[Selection] = set()
        """No watch is resumed before a new list."""
        self.hits = 0
        """Events that were late or lost."""
        self.writing = asyncio.Lock()
        self.eventful: set[str] = set()
        """The resources of which a watch had an event."""
        self._on_write = on_write
        self.refusals = Refusals()
        self.failure = ""
        """Why a request of the operator did not get through to the API."""

    @asynccontextmanager
    async def serving(self, cluster: Path, config: Path) -> AsyncIterator[None]:
        """Writes its kubeconfig to `config`."""
        store = CertificateStore(cluster / PKI)
        inward = ssl.create_default_context(cafile=store.cert_path(CA))
        inward.load_cert_chain(store.cert_path(ADMIN), store.key_path(ADMIN))
        outward = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=store.cert_path(CA))
        outward.load_cert_chain(store.cert_path("apiserver-0"), store.key_path("apiserver-0"))
        outward.verify_mode = ssl.CERT_REQUIRED
        self._api = f"https://{machine_ip(load_spec(cluster).subnet, BALANCER)}:{API_PORT}"
        app = web.Application(client_max_size=8 << 20)
        app.router.add_route("*", "/{path:.*}", self._serve)
        runner = web.AppRunner(app, access_log=None, handler_cancellation=True, shutdown_timeout=1.0)
        connector = aiohttp.TCPConnector(ssl=inward, limit=0)
        # aiohttp would call a body without a type application/octet-stream, which the API refuses.
        unchanged = ("Content-Type", "User-Agent")
        session = aiohttp.ClientSession(
            connector=connector, timeout=aiohttp.ClientTimeout(), skip_auto_headers=unchanged
        )
        async with session as self._session:
            await runner.setup()
            try:
                await web.TCPSite(runner, "127.0.0.1", 0, ssl_context=outward).start()
                server = {"operator": f"https://127.0.0.1:{runner.addresses[0][1]}"}
                text = kubeconfig("operator", server, store.read_pair(CA).cert, store.read_pair(ADMIN))
                replace_file(config, text.encode(), 0o600, sync=False)
                yield
            finally:
                await runner.cleanup()
                await self.writing.acquire()  # no write may arrive in the next run

    async def _serve(self, request: web.Request) -> web.StreamResponse:
        url, query = URL(self._api + request.rel_url.raw_path_qs, encoded=True), request.query
        found = PATH.fullmatch(request.path)
        resource, name, subresource = found.groups("") if found else ("", "", "")
        selection = (request.path, query.get("labelSelector", ""), query.get("fieldSelector", ""))
        try:
            if request.method != "GET" and resource not in BOOKKEEPING and "dryRun" not in query:
                body = await request.read()
                attempt = Attempt(request.method, resource + subresource, name[1:] or name_in(body))
                whole = url.with_path(request.path.removesuffix(subresource)) if name else None
                return await asyncio.shield(self._write(request, url, whole, attempt))
            if query.get("watch", "false").lower() not in ("false", "0"):
                return await self._watch(request, url, Watch(resource, selection))
            self.expired.discard(selection)
            if revision := self.rewound.pop(selection, 0):
                url = url.update_query(resourceVersion=revision, resourceVersionMatch="Exact")
            return await self._forward(request, url)
        except (aiohttp.ClientError, web.HTTPException, ValueError, LookupError) as error:
            self.failure = self.failure or f"{request.method} {request.path}: {str(error) or type(error).__name__}"
            return web.json_response(_status(503, "ServiceUnavailable", str(error)), status=503)

    async def _forward(self, request: web.Request, url: URL) -> web.Response:
        body, headers = await request.read() or None, _headers(request)
        async with self._session.request(request.method, url, data=body, headers=headers) as answer:
            return await _copy(answer)

    async def _write(self, request: web.Request, url: URL, whole: URL | None, attempt: Attempt) -> web.Response:
        """One at a time, so that each is compared with the object before it."""
        async with self.writing:
            deletes = request.method == "DELETE" or request.path.endswith("/eviction")
            before = await self._get(whole or url) if whole or deletes else None
            response = await self._forward(request, url)
            self.refusals.note(attempt, response.status, response.body if isinstance(response.body, bytes) else b"")
            if response.status >= 300 or response.content_type != JSON:
                return response
            if deletes and before:
                types = {"apiVersion": before["apiVersion"], "kind": before["kind"].removesuffix("List")}
                for obj in [before] if whole else [{**types, **item} for item in before["items"]]:
                    self._on_write(obj, None)
                return response
            after = json.loads(response.text or "{}")
            if whole and before and after.get("kind") != before["kind"]:  # a Scale, or metadata only
                after = await self._get(whole) or {}
            if after.get("metadata", {}).get("uid"):
                self._on_write(before, after)
            return response

    async def _get(self, url: URL) -> Object | None:
        async with self._session.get(url, headers={"Accept": JSON}) as answer:
            return await answer.json() if answer.status == 200 and answer.content_type == JSON else None

    async def _watch(self, request: web.Request, url: URL, watch: Watch) -> web.StreamResponse:
        if request.query.get("sendInitialEvents") == "true":  # clients then list, as with older apiservers
            return web.json_response(_status(422, "Invalid", "sendInitialEvents is not served here"), status=422)
        if watch.selection in self.expired and request.query.get("resourceVersion", "") not in ("", "0"):
            gone = {"type": "ERROR", "object": _status(410, "Expired", "too old resource version")}
            return web.Response(text=json.dumps(gone) + "\n", content_type=JSON)
        self.expired.discard(watch.selection)
        async with self._session.get(url, headers=_headers(request)) as answer:
            if answer.status != 200:
                return await _copy(answer)
            response = web.StreamResponse(headers={"Content-Type": JSON})
            events: asyncio.Queue[tuple[float, bytes]] = asyncio.Queue()
            reading = asyncio.create_task(self._read(answer, watch, events))
            self.watches.append(watch)
            try:
                with suppress(ConnectionError):
                    await response.prepare(request)
                    await self._deliver(watch, events, response)
            finally:
                self.watches.remove(watch)
                reading.cancel()
            if watch.cut and request.transport:
                request.transport.abort()
            return response

    async def _read(
        self, answer: aiohttp.ClientResponse, watch: Watch, events: asyncio.Queue[tuple[float, bytes]]
    ) -> None:
        now, rest = asyncio.get_running_loop().time, b""
        with suppress(aiohttp.ClientError):
            async for data in answer.content.iter_any():
                *lines, rest = (rest + data).split(b"\n")
                for line in filter(None, lines):
                    counts = watch.resource not in BOOKKEEPING and json.loads(line)["type"] != "BOOKMARK"
                    if counts:
                        self.eventful.add(watch.resource)
                        self.hits += bool(self.lag) or self._is_held(watch)
                    watch.pending += 1
                    events.put_nowait((now() + self.lag * counts, line))
        events.put_nowait((0.0, b""))

    def _is_held(self, watch: Watch) -> bool:
        return watch.resource not in BOOKKEEPING and (watch.silent or self.holds(watch.resource))

    async def _deliver(
        self, watch: Watch, events: asyncio.Queue[tuple[float, bytes]], response: web.StreamResponse
    ) -> None:
        now = asyncio.get_running_loop().time
        while True:
            due, line = await events.get()
            while now() < due or self._is_held(watch):
                if watch.cut:
                    return
                await asyncio.sleep(0.02)
            if not line:
                return
            await response.write(line + b"\n")
            watch.pending -= 1


def _headers(request: web.Request) -> list[tuple[str, str]]:
    """Returns the operator's own headers, except that objects are asked for as JSON, which every client reads."""
    headers = [(name, value) for name, value in request.headers.items() if name.lower() not in (*_OF_ONE_HOP, "accept")]
    accepted = request.headers.get("Accept", JSON).split(",")
    if PATH.fullmatch(request.path):
        accepted = [form for form in accepted if form.strip().startswith(JSON)] or [JSON]
    return [*headers, ("Accept", ",".join(accepted))]


async def _copy(answer: aiohttp.ClientResponse) -> web.Response:
    headers = {name: answer.headers[name] for name in ("Content-Type", "Retry-After") if name in answer.headers}
    return web.Response(status=answer.status, body=await answer.read(), headers=headers)


def _status(code: int, reason: str, message: str) -> Object:
    return {
        "kind": "Status",
        "apiVersion": "v1",
        "status": "Failure",
        "code": code,
        "reason": reason,
        "message": message,
    }
