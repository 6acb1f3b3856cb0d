"""The page's HTTP server.

GET  /, /assets/NAME    the page, without any data          POST /session   {token: one-time code} -> {token}
GET  /reports/RUN/FILE  a run's report or comparison        POST /api/NAME  an operation -> {result} or {error}
GET  /stream            WebSocket: {token, cluster}, then the whole state, then what has changed (null: it is gone)
"""

import asyncio
import socket
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager, suppress
from typing import TYPE_CHECKING, Any

import orjson
from aiohttp import WSCloseCode, web

from capstan.connection.running_cluster import RunningCluster
from capstan.output.output_filter import OutputFilter
from capstan.runs.runs import COMPARISON, PAGE
from capstan.ui.asset_files import TYPES, asset_files
from capstan.ui.guards import ADDRESS, REPORT_POLICY, TOKEN_HEADER, Guards, add_headers
from capstan.ui.live import Live
from capstan.ui.operations import Body, Operations
from capstan.ui.stream import send_changes
from capstan.ui.view.history import encode
from cluster.base.errors import StatusError, UsageError
from cluster.base.secret_notes import SecretNotes, collecting
from cluster.config.spec import parse

if TYPE_CHECKING:
    from capstan.simulation.playing import Lesson

GRACE = 3.0
"""Seconds without any page after which faults are healed: loading the page again takes less."""
HEARTBEAT = 30.0
MAX_BODY = 1 << 20
_JSON = "application/json"
_MANIFEST = "manifest"
"""This operation hands out an object as it is, like `get -o yaml`."""


class Server:
    def __init__(self, cluster: str, guards: Guards, *, read_only: bool, secrets: SecretNotes | None = None) -> None:
        """The values that are noted in `secrets` are masked in all that a page is sent."""
        self._filter = OutputFilter(secrets or SecretNotes())
        self._guards = guards
        self._read_only = read_only
        self._operations = Operations(cluster, self._notify)
        self._assets = asset_files()
        self._pages: dict[web.WebSocketResponse, asyncio.Event] = {}
        self._timer: asyncio.TimerHandle | None = None
        self._resting: asyncio.Task[None] | None = None
        self.app = web.Application(middlewares=[guards.check], client_max_size=MAX_BODY)
        self.app.on_response_prepare.append(add_headers)
        self.app.on_shutdown.append(self._shut_down)
        self.app.router.add_get("/", self._asset)
        self.app.router.add_get("/assets/{name}", self._asset)
        self.app.router.add_get("/reports/{run}/{name}", self._report)
        self.app.router.add_get("/stream", self._stream)
        self.app.router.add_post("/session", self._session)
        self.app.router.add_post("/api/{name}", self._operate)

    async def open_lesson(self, cluster: str, lesson: Lesson) -> None:
        """Watches the cluster on its way to the first stop, since one that stands still answers no question."""
        from capstan.simulation.playing import reach_first_stop

        live = self._operations.live(cluster)
        live.open()
        while "cluster" not in live.picture.values and not live.picture.values.get("problem"):  # noqa: ASYNC110
            await asyncio.sleep(0.01)
        async with RunningCluster.at(live.layout.root, observer=True, time="real") as running:
            await reach_first_stop(running, lesson)

    def _notify(self) -> None:
        for changed in self._pages.values():
            changed.set()

    async def _asset(self, request: web.Request) -> web.Response:
        file = self._assets.get(request.match_info.get("name", "index.html"))
        if file is None:
            raise web.HTTPNotFound
        return web.Response(body=file.read_bytes(), content_type=TYPES[file.suffix], charset="utf-8")

    async def _report(self, request: web.Request) -> web.FileResponse:
        job, name = self._operations.runs.jobs.get(request.match_info["run"]), request.match_info["name"]
        if job is None or name not in (PAGE, COMPARISON):
            raise web.HTTPNotFound
        return web.FileResponse(job.folder / name, headers={"Content-Security-Policy": REPORT_POLICY})

    async def _session(self, request: web.Request) -> web.Response:
        return _json({"token": self._guards.redeem(_body(await request.read()).token)})

    async def _operate(self, request: web.Request) -> web.Response:
        self._guards.require_token(request.headers.get(TOKEN_HEADER, ""))
        name, operations = request.match_info["name"], self._operations
        operation = operations.reading.get(name) or operations.changing.get(name)
        if operation is None:
            raise web.HTTPNotFound
        if self._read_only and name not in operations.reading:
            raise web.HTTPForbidden(text="this page is read-only; start it without --read-only")
        try:
            answer = {"result": await operation(_body(await request.read()))}
        except (UsageError, StatusError, OSError) as error:
            answer = {"error": str(error) or "no answer in time"}
        finally:
            self._plan_rest()
        text = orjson.dumps(answer).decode()
        return web.Response(text=text if name == _MANIFEST else self._filter.masked(text), content_type=_JSON)

    async def _stream(self, request: web.Request) -> web.WebSocketResponse:
        page = web.WebSocketResponse(heartbeat=HEARTBEAT, max_msg_size=4096, compress=False)
        await page.prepare(request)
        try:
            hello = _body(await page.receive_str(timeout=HEARTBEAT))
            self._guards.require_token(hello.token)
            live = self._operations.live(hello.cluster)
        except (web.HTTPException, UsageError, TypeError, TimeoutError) as error:
            why = b"cluster" if isinstance(error, UsageError) else b"token"
            await page.close(code=WSCloseCode.POLICY_VIOLATION, message=why)
            return page
        changed = self._pages[page] = asyncio.Event()
        self._plan_rest()
        sending = asyncio.create_task(self._send(page, live, changed, self._operations.member(hello.cluster)))
        try:
            async for _ in page:
                pass
        finally:
            sending.cancel()
            del self._pages[page]
            self._plan_rest()
        return page

    async def _send(self, page: web.WebSocketResponse, live: Live, changed: asyncio.Event, member: str) -> None:
        if self._resting is not None:
            await asyncio.wait((self._resting,))
        live.open()
        about = {"page": encode({"cluster": live.name, "member": member, "readOnly": self._read_only, "grace": GRACE})}

        async def send(text: str) -> None:
            await page.send_str(self._filter.masked(text))

        with suppress(ConnectionError):
            await send_changes(lambda: self._operations.state(live) | about, changed, send)

    def _plan_rest(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
        if not self._pages:
            self._timer = asyncio.get_running_loop().call_later(GRACE, self._rest)

    def _rest(self) -> asyncio.Task[None]:
        if self._resting is None or self._resting.done():
            self._resting = asyncio.create_task(self._operations.rest())
        return self._resting

    async def _shut_down(self, app: web.Application) -> None:
        runs = self._operations.runs
        await asyncio.gather(self._rest(), runs.stop(lambda job: True), runs.replays.stop())
        await asyncio.gather(*(page.close(code=WSCloseCode.GOING_AWAY) for page in self._pages))


def _body(data: bytes | str) -> Body:
    try:
        return parse(Body, orjson.loads(data), place="request")
    except (ValueError, UsageError) as error:
        raise web.HTTPBadRequest(text=str(error)) from None


def _json(value: Any) -> web.Response:
    return web.Response(body=orjson.dumps(value), content_type=_JSON)


@asynccontextmanager
async def serving(
    cluster: str, port: int, on_used: Callable[[str], None], *, read_only: bool, lesson: Lesson | None = None
) -> AsyncIterator[str]:
    """Gives the address that opens the page. `port`: 0 for a free one. `on_used`: as for `Guards`.

    If the cluster has just begun a `lesson`, it is taken to the first stop."""
    try:
        listener = socket.create_server((ADDRESS, port))
    except OSError as error:
        raise UsageError(str(error.strerror), place="--port", remedy="leave it out for a free one", status=1) from None
    with listener, collecting() as secrets:
        guards = Guards(listener.getsockname()[1], on_used)
        server = Server(cluster, guards, read_only=read_only, secrets=secrets)
        runner = web.AppRunner(server.app, access_log=None, shutdown_timeout=1.0)
        await runner.setup()
        try:
            if lesson is not None:
                await server.open_lesson(cluster, lesson)
            await web.SockSite(runner, listener).start()
            yield guards.address if lesson is None else guards.address.replace("/#", "/?view=projector#")
        finally:
            await runner.cleanup()
