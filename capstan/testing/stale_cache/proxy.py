"""The API as one operator sees it: its watches can be held back and its writes are reported; the cluster stays healthy.

Whatever it does, Kubernetes may do too: each watch keeps its order, and requests outside of caches see the present.
"""

import asyncio
import json
import re
import ssl
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import asynccontextmanager, contextmanager, suppress
from dataclasses import dataclass, field
from datetime import UTC, datetime
from pathlib import Path

import aiohttp
from aiohttp import web
from yarl import URL

from capstan.connection.cluster_folder import load_spec
from capstan.lifecycle.certificates import ADMIN, PKI
from capstan.testing.stale_cache.refusals import Attempt, Refusals, name_in
from cluster.api.meta import Object, revision_of
from cluster.apiserver.registry.reads import INITIAL_END
from cluster.base.files.durable import replace_file
from cluster.pki.ca import Subject, issue_certificate
from cluster.pki.certificate_store import CertificateStore
from cluster.pki.kubeconfig import kubeconfig
from cluster.pki.names import CA
from cluster.proc.platform.endpoints import api_url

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
_OF_METADATA = re.compile(r"as=PartialObjectMetadata\b")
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
    since: int = 0
    """The revision after which its events begin, or 0 if it begins with the present objects."""
    events: asyncio.Queue[tuple[float, int, bytes]] = field(default_factory=asyncio.Queue)
    """When each event is due, its revision and its line. An empty line is the end."""

    def break_off(self) -> None:
        self.cut = True
        self.events.put_nowait((0.0, 0, b""))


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
        self.on_event: Callable[[str, str, Object], None] = lambda resource, type, obj: None
        """This callback gets each event before the operator does."""
        self.on_lease: Callable[[Object], None] = lambda lease: None
        self.seen = 0
        """The newest revision that a watch has delivered."""
        self.hidden = ""
        """A resource of which the operator learns nothing: its watches are silent, and reads of it wait."""
        self._revealed = asyncio.Event()
        self.fenced = False
        """Whether the operator counts as dead. Its process may take a moment longer, and must write nothing more."""
        self.requests = 0
        """The number of requests that wait for the API."""
        self.port = 0

    def hide(self, resource: str) -> None:
        self.hidden = resource
        self._revealed.clear()

    def reveal(self) -> bool:
        """Makes the operator list the hidden resource again. Returns whether it has lost an event."""
        watches = [watch for watch in self.watches if watch.resource == self.hidden]
        for watch in watches:
            self.expire(watch)
        self.hidden = ""
        self._revealed.set()
        return any(watch.pending for watch in watches)

    def expire(self, watch: Watch) -> None:
        self.expired.add(watch.selection)
        watch.break_off()

    @asynccontextmanager
    async def serving(self, cluster: Path, config: Path, pod_host: str = "") -> AsyncIterator[None]:
        """Serves the cluster's administrator, and writes that one's kubeconfig to `config`.

        With `pod_host` it serves a pod that reaches it there instead. It then lends no rights: the API sees only the
        credentials of the request."""
        store = CertificateStore(cluster / PKI)
        self._as_admin = ssl.create_default_context(cafile=store.cert_path(CA))
        self._as_admin.load_cert_chain(store.cert_path(ADMIN), store.key_path(ADMIN))
        inward = ssl.create_default_context(cafile=store.cert_path(CA)) if pod_host else self._as_admin
        outward = _server_context(store, config.with_suffix(".pem"), pod_host)
        self._api = api_url(load_spec(cluster).subnet)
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
                self.port = runner.addresses[0][1]
                server = {"operator": f"https://127.0.0.1:{self.port}"}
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
        if resource and resource == self.hidden and request.method == "GET":
            await self._revealed.wait()
        if self.fenced:
            return _hang_up(request)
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
                return await self._list_at(revision, url, _headers(request))
            response = await self._forward(request, url)
            if resource == "leases" and request.method in ("POST", "PUT", "PATCH") and response.status < 300:
                self.on_lease(json.loads(response.text or ""))
            return response
        except (aiohttp.ClientError, web.HTTPException, ValueError, LookupError) as error:
            self.failure = self.failure or f"{request.method} {request.path}: {str(error) or type(error).__name__}"
            return web.json_response(_status(503, "ServiceUnavailable", str(error)), status=503)

    @contextmanager
    def _waiting(self) -> Iterator[None]:
        self.requests += 1
        try:
            yield
        finally:
            self.requests -= 1

    async def _forward(self, request: web.Request, url: URL) -> web.Response:
        body, headers = await request.read() or None, _headers(request)
        with self._waiting():
            answer = await self._session.request(request.method, url, data=body, headers=headers)
        async with answer:
            return await _copy(answer)

    async def _list_at(self, revision: int, url: URL, headers: list[tuple[str, str]]) -> web.Response:
        exact = url.update_query(resourceVersion=revision, resourceVersionMatch="Exact")
        with self._waiting():
            async with self._session.get(exact, headers=headers) as answer:
                if answer.status == 410:
                    raise LookupError(f"the API no longer has the revision {revision}; give fewer steps")
                return await _copy(answer)

    async def _write(self, request: web.Request, url: URL, whole: URL | None, attempt: Attempt) -> web.Response:
        """One at a time, so that each is compared with the object before it."""
        async with self.writing:
            if self.fenced:
                return _hang_up(request)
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
        async with self._session.get(url, headers={"Accept": JSON}, ssl=self._as_admin) as answer:
            return await answer.json() if answer.status == 200 and answer.content_type == JSON else None

    async def _watch(self, request: web.Request, url: URL, watch: Watch) -> web.StreamResponse:
        query, first = request.query, b""
        is_list = query.get("sendInitialEvents", "").lower() == "true"
        watch.since = 0 if is_list else int(query.get("resourceVersion") or 0)
        if watch.since and watch.selection in self.expired:
            gone = _line("ERROR", _status(410, "Expired", "too old resource version"))
            return web.Response(body=gone, content_type=JSON)
        self.expired.discard(watch.selection)
        if not watch.since and (revision := self.rewound.pop(watch.selection, 0)):
            # The API begins such a watch only with the present, so the past comes from a list.
            selectors = {name: query[name] for name in ("labelSelector", "fieldSelector") if name in query}
            headers = [(name, _OF_METADATA.sub(r"\g<0>List", value)) for name, value in _headers(request)]
            listed = await self._list_at(revision, url.with_query(selectors), headers)
            if listed.status != 200:
                return listed
            first, watch.since = _initial_events(json.loads(listed.text or ""), is_list), revision
            kept = {name: query[name] for name in query if name not in ("sendInitialEvents", "resourceVersionMatch")}
            url = url.with_query({**kept, "resourceVersion": str(revision)})
        with self._waiting():
            answer = await self._session.get(url, headers=_headers(request))
        async with answer:
            return await (self._stream(request, answer, watch, first) if answer.status == 200 else _copy(answer))

    async def _stream(
        self, request: web.Request, answer: aiohttp.ClientResponse, watch: Watch, first: bytes
    ) -> web.StreamResponse:
        response = web.StreamResponse(headers={"Content-Type": JSON})
        reading = asyncio.create_task(self._read(answer, watch))
        self.watches.append(watch)
        try:
            with suppress(ConnectionError):
                await response.prepare(request)
                await response.write(first)
                await self._deliver(watch, response)
        finally:
            self.watches.remove(watch)
            reading.cancel()
        if watch.cut and request.transport:
            request.transport.abort()
        return response

    async def _read(self, answer: aiohttp.ClientResponse, watch: Watch) -> None:
        rest = b""
        with suppress(aiohttp.ClientError):
            async for data in answer.content.iter_any():
                *lines, rest = (rest + data).split(b"\n")
                for line in filter(None, lines):
                    self._enqueue(watch, line)
        watch.events.put_nowait((0.0, 0, b""))

    def _enqueue(self, watch: Watch, line: bytes) -> None:
        event, due, revision = json.loads(line), 0.0, 0
        if watch.resource not in BOOKKEEPING and event["type"] not in ("BOOKMARK", "ERROR"):
            self.eventful.add(watch.resource)
            self.on_event(watch.resource, event["type"], event["object"])
            self.hits += bool(self.lag) or self._is_held(watch)
            watch.pending += 1
            due, revision = asyncio.get_running_loop().time() + self.lag, revision_of(event["object"])
        watch.events.put_nowait((due, revision, line))

    def _is_held(self, watch: Watch) -> bool:
        resource = watch.resource
        return resource not in BOOKKEEPING and (watch.silent or resource == self.hidden or self.holds(resource))

    async def _deliver(self, watch: Watch, response: web.StreamResponse) -> None:
        now = asyncio.get_running_loop().time
        while True:
            due, revision, line = await watch.events.get()
            while now() < due or self._is_held(watch):
                if watch.cut:
                    return
                await asyncio.sleep(0.02)
            if watch.cut or not line:
                return
            self.seen = max(self.seen, revision)
            await response.write(line + b"\n")
            watch.pending -= bool(due)


def _server_context(store: CertificateStore, file: Path, pod_host: str) -> ssl.SSLContext:
    hosts = [pod_host or "127.0.0.1"]
    pair = issue_certificate(store.read_pair(CA), Subject("check-operator"), datetime.now(UTC), 7, hosts)
    replace_file(file, pair.cert + pair.key, 0o600, sync=False)
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=store.cert_path(CA))
    context.load_cert_chain(file)
    context.verify_mode = ssl.CERT_NONE if pod_host else ssl.CERT_REQUIRED
    return context


def _initial_events(listed: Object, with_bookmark: bool) -> bytes:
    types = {"apiVersion": listed["apiVersion"], "kind": listed["kind"].removesuffix("List")}
    end = {"resourceVersion": listed["metadata"]["resourceVersion"], "annotations": {INITIAL_END: "true"}}
    added = b"".join(_line("ADDED", {**types, **item}) for item in listed["items"])
    return added + (_line("BOOKMARK", {**types, "metadata": end}) if with_bookmark else b"")


def _line(type: str, obj: Object) -> bytes:
    return json.dumps({"type": type, "object": obj}).encode() + b"\n"


def _hang_up(request: web.Request) -> web.Response:
    if request.transport:
        request.transport.abort()
    return web.Response(status=503)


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
