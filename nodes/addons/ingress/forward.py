"""Answers one request: by a redirect, an error that says why, or a pod of the rule's backend."""

import asyncio
import re
from collections import Counter
from dataclasses import replace
from http import HTTPStatus
from random import Random

import aiohttp
from aiohttp import web
from multidict import CIMultiDict, CIMultiDictProxy
from yarl import URL

from cluster.config.addresses import real_port
from cluster.proc.network.ports import USUAL_LIMIT
from nodes.addons.ingress import paths
from nodes.addons.ingress.faithful_http import RelayedResponse, UnrepeatedResponse, keep_undecodable_bytes
from nodes.addons.ingress.routes import PORTS, Backend, Request, Rule, best_pattern
from nodes.addons.ingress.table import IngressTable
from nodes.network.ports import local_port

HOP_BY_HOP = ("connection", "keep-alive", "proxy-connection", "te", "trailer", "transfer-encoding", "upgrade", "expect")
MAX_BODY = 16 * 1024 * 1024
"""Bytes of a request, which is kept for retries."""
MAX_PROXIES = 10
CONNECT_SECONDS = 5.0
_IDLE_SECONDS = 1.5
"""An unused connection to a backend is kept for this many seconds. A request that crosses the backend's own closing of
it would get 502, and common servers wait at least 2 s."""


class Refusal(Exception):
    """An answer of the controller itself. Its arguments are the status and the reason."""


def backend_session() -> aiohttp.ClientSession:
    """Returns a session that changes nothing in what it passes on, and never repeats a request by itself."""
    keep_undecodable_bytes()
    return aiohttp.ClientSession(
        connector=aiohttp.TCPConnector(limit=0, keepalive_timeout=_IDLE_SECONDS),
        response_class=UnrepeatedResponse,
        cookie_jar=aiohttp.DummyCookieJar(),
        auto_decompress=False,
        skip_auto_headers=("Accept", "Accept-Encoding", "Content-Type", "User-Agent"),
    )


class Forwarder:
    """Answers the requests to the Service kube-ingress, or those to the Gateway that has this `port` of the pod."""

    def __init__(self, table: IngressTable, session: aiohttp.ClientSession, port: int = 0) -> None:
        self._port = port
        self._table = table
        self._session = session
        self._rng = Random()
        self._turns: Counter[str] = Counter()

    async def answer(self, request: web.BaseRequest) -> web.StreamResponse:
        """Answers a request, and logs a line with the rule and each pod that was tried."""
        tried: list[str] = []
        rule = None
        try:
            rule = self._find(request)
            response = await self._carry_out(request, rule, tried)
        except (Refusal, UnicodeError) as error:
            status, why = error.args if isinstance(error, Refusal) else (400, "the request is not UTF-8")
            response = web.Response(status=status, text=f"{status} {HTTPStatus(status).phrase}: {why}\n")
        line = ascii(f"{request.method} {_host(request)}{request.raw_path}")
        print(request.remote, line, response.status, rule.source if rule else "-", *tried)
        return response

    def _find(self, request: web.BaseRequest) -> Rule:
        routes, host, (path, _) = self._table.routes, _host(request), _target(request)
        try:
            paths.decoded(path), paths.normalized(path)
        except ValueError as error:
            raise Refusal(400, str(error)) from None
        entrance = routes.entrances.get(self._port)
        if self._port and entrance is None:
            raise Refusal(404, "the Gateway of this port is gone")
        asked_for = getattr(request.get_extra_info("ssl_object"), "asked_for", "")
        listener = best_pattern(entrance.secrets, host) if entrance and asked_for else None
        if entrance and listener is not None and listener != best_pattern(entrance.secrets, asked_for):
            raise Refusal(421, "this TLS connection was opened for the hostname of another listener")
        headers = {name.lower(): ",".join(request.headers.getall(name)) for name in request.headers}
        asked = Request(host, path, request.scheme, request.method, headers, request.query, entrance)
        if (rule := routes.find(asked)) is None:
            kinds = f"HTTPRoute of the Gateway {entrance.gateway}" if entrance else "Ingress or HTTPRoute"
            raise Refusal(404, f"no {kinds} has this host and path")
        return rule

    async def _carry_out(self, request: web.BaseRequest, rule: Rule, tried: list[str]) -> web.StreamResponse:
        if rule.rewrite.startswith(paths.REDIRECTS):
            return web.Response(status=302, headers={"Location": rule.new_target(*_target(request))})
        if "requestRedirect" in rule.filters:
            return _redirect(request, rule, Backend("", 0))
        backend = rule.choose(self._rng)
        if "requestRedirect" in backend.filters:
            return _redirect(request, rule, backend)
        if backend.invalid:
            raise Refusal(500, f"{rule.source}: {backend.invalid}")
        return await self._forward(request, rule, backend, tried)

    async def _forward(
        self, request: web.BaseRequest, rule: Rule, backend: Backend, tried: list[str]
    ) -> web.StreamResponse:
        if request.headers.get("Upgrade", "").lower() == "websocket":
            raise Refusal(501, "this controller does not pass WebSockets")
        if request.headers.get("X-Forwarded-For", "").count(",") >= MAX_PROXIES:
            raise Refusal(508, f"{rule.source} leads back to this controller")
        body, response = await _read_body(request), RelayedResponse()
        try:
            async with asyncio.timeout(rule.policy.timeout or None):
                async with await self._send(request, body, rule, backend, tried) as upstream:
                    response.set_status(upstream.status, upstream.reason)
                    headers = _end_to_end(upstream.headers)
                    response.headers.extend(_passed_on(headers, rule, backend, "responseHeaderModifier"))
                    await response.prepare(request)
                    async for chunk in upstream.content.iter_any():
                        await response.write(chunk)
        except (aiohttp.ClientError, OSError) as error:
            if not response.prepared:
                status, what = (504, "no answer in time") if isinstance(error, TimeoutError) else (502, "no answer")
                raise Refusal(status, f"{what} from {backend.service} at {', '.join(tried)}") from None
            if request.transport is not None:
                request.transport.abort()  # or the client would take a part for the whole
        return response

    async def _send(
        self, request: web.BaseRequest, body: bytes, rule: Rule, backend: Backend, tried: list[str]
    ) -> aiohttp.ClientResponse:
        policy, headers = rule.policy, _request_headers(request, rule, backend)
        target = _merged(rule, backend, "urlRewrite").new_target(*_target(request))
        limit = policy.try_timeout or None
        timeout = aiohttp.ClientTimeout(sock_connect=CONNECT_SECONDS, sock_read=limit)
        repeatable = policy.any_method or request.method not in ("POST", "PATCH", "LOCK")
        while True:
            tried.append(self._next_pod(backend, tried))
            url = URL(f"http://{tried[-1]}{target}", encoded=True)
            last = len(tried) > policy.retries
            try:
                async with asyncio.timeout(limit):
                    upstream = await self._session.request(
                        request.method, url, headers=headers, data=body or None, allow_redirects=False, timeout=timeout
                    )
            except (aiohttp.ClientError, OSError) as error:
                if last or not (repeatable or isinstance(error, aiohttp.ClientConnectorError)):
                    raise
            else:
                if last or upstream.status not in policy.codes:
                    return upstream
                upstream.close()
            await asyncio.sleep(policy.backoff)

    def _next_pod(self, backend: Backend, tried: list[str]) -> str:
        try:
            pods = [f"{each.ip}:{local_port(each.port)}" for each in self._table.endpoints(backend)]
        except LookupError as error:
            raise Refusal(503, str(error)) from None
        pods = [pod for pod in pods if pod not in tried] or pods
        self._turns[backend.service] += not tried
        return pods[self._turns[backend.service] % len(pods)]


async def _read_body(request: web.BaseRequest) -> bytes:
    body = bytearray()
    try:
        if request.headers.get("Expect", "").lower() == "100-continue" and request.transport is not None:
            request.transport.write(b"HTTP/1.1 100 Continue\r\n\r\n")
        while max(len(body), request.content_length or 0) <= MAX_BODY:
            if not (chunk := await request.content.readany()):
                return bytes(body)
            body += chunk
    except ConnectionError:
        raise Refusal(400, "the body is incomplete") from None
    raise Refusal(413, f"a body has at most {MAX_BODY >> 20} MiB")


def _host(request: web.BaseRequest) -> str:
    return re.sub(r"\.?(:\d*)?$", "", request.headers.get("Host", "").lower())


def _target(request: web.BaseRequest) -> tuple[str, str]:
    """Returns the path and the query as the client sent them."""
    if not request.raw_path.startswith("/"):  # a whole URL
        return request.rel_url.raw_path, request.rel_url.raw_query_string
    path, _, query = request.raw_path.partition("#")[0].partition("?")
    return path, query


def _merged(rule: Rule, backend: Backend, filter: str) -> Rule:
    """Returns the rule with a filter in which the backend's fields replace the rule's."""
    if filter not in backend.filters:
        return rule
    return replace(rule, filters={filter: {**rule.filters.get(filter, {}), **backend.filters[filter]}})


def _redirect(request: web.BaseRequest, rule: Rule, backend: Backend) -> web.StreamResponse:
    merged, own_port = _merged(rule, backend, "requestRedirect"), rule.port or PORTS[request.scheme]
    redirect = merged.filters["requestRedirect"]
    scheme = redirect.get("scheme", request.scheme)
    port = redirect.get("port", PORTS[scheme] if "scheme" in redirect else own_port)
    if own_port < USUAL_LIMIT and request.headers.get("Host", "").endswith(f":{_outside(own_port)}"):
        port = _outside(port)  # a client outside of pods, where low ports are others
    place = redirect.get("hostname", _host(request)) + ("" if port == PORTS[scheme] else f":{port}")
    location = f"{scheme}://{place}{merged.new_target(*_target(request), 'requestRedirect')}"
    headers = _passed_on(CIMultiDict(Location=location), rule, backend, "responseHeaderModifier")
    return web.Response(status=redirect.get("statusCode", 302), headers=headers)


def _outside(port: int) -> int:
    """Returns the number under which a shell of the machine reaches a port, unless root runs the cluster."""
    return real_port(port, USUAL_LIMIT, euid=1)


def _request_headers(request: web.BaseRequest, rule: Rule, backend: Backend) -> CIMultiDict[str]:
    headers = _end_to_end(request.headers)
    headers["X-Forwarded-For"] = ", ".join([*request.headers.getall("X-Forwarded-For", ()), request.remote or ""])
    headers["X-Forwarded-Host"], headers["X-Forwarded-Proto"] = request.headers.get("Host", ""), request.scheme
    headers = _passed_on(headers, rule, backend, "requestHeaderModifier")
    if host := _merged(rule, backend, "urlRewrite").filters.get("urlRewrite", {}).get("hostname"):
        headers["Host"] = host
    # Of two lines whose names differ only in case, aiohttp would send the last alone.
    spelling: dict[str, str] = {}
    return CIMultiDict((spelling.setdefault(name.lower(), name), value) for name, value in headers.items())


def _end_to_end(given: CIMultiDictProxy[str]) -> CIMultiDict[str]:
    headers = CIMultiDict(given)
    for name in (*HOP_BY_HOP, *",".join(given.getall("Connection", ())).split(",")):
        if name.strip().lower() != "host":
            headers.popall(name.strip(), None)
    return headers


def _passed_on(headers: CIMultiDict[str], rule: Rule, backend: Backend, filter: str) -> CIMultiDict[str]:
    for modifier in (rule.filters.get(filter, {}), backend.filters.get(filter, {})):
        for name in modifier.get("remove", ()):
            headers.popall(name, None)
        for each in reversed(modifier.get("set", ())):  # of two entries with the same name, the first counts
            headers[each["name"]] = each["value"]
        headers.extend([(each["name"], each["value"]) for each in modifier.get("add", ())])
    return headers
