"""Answers one request: by a redirect, an error that says why, or a pod of the rule's backend."""

from __future__ import annotations

import asyncio
import re
from collections import Counter
from collections.abc import Mapping
from http import HTTPStatus
from random import Random

import aiohttp
from aiohttp import web
from multidict import CIMultiDict
from yarl import URL

from nodes.ingress.routes import PORTS, Backend, Object, Request, Rule
from nodes.ingress.table import IngressTable
from nodes.network.ports import local_port

HOP_BY_HOP = ("connection", "keep-alive", "proxy-connection", "te", "trailer", "transfer-encoding", "upgrade", "expect")
MAX_BODY = 16 * 1024 * 1024
"""Bytes of a request, which is kept for retries."""
MAX_PROXIES = 10
CONNECT_SECONDS = 5.0


class Refusal(Exception):
    """(status, why)"""


def backend_session() -> aiohttp.ClientSession:
    """One that changes nothing in what it passes on."""
    return aiohttp.ClientSession(
        connector=aiohttp.TCPConnector(limit=0),
        cookie_jar=aiohttp.DummyCookieJar(),
        auto_decompress=False,
        skip_auto_headers=("Accept", "Accept-Encoding", "Content-Type", "User-Agent"),
    )


class Forwarder:
    def __init__(self, table: IngressTable, session: aiohttp.ClientSession) -> None:
        self._table = table
        self._session = session
        self._rng = Random()
        self._turns: Counter[str] = Counter()

    async def answer(self, request: web.BaseRequest) -> web.StreamResponse:
        """Logs a line with the rule and each pod that was tried."""
        host = re.sub(r"\.?(:\d*)?$", "", request.headers.get("Host", "").lower())
        headers = {name.lower(): value for name, value in request.headers.items()}
        asked = Request(host, request.rel_url.raw_path, request.scheme, request.method, headers, request.query)
        tried: list[str] = []
        rule = None
        try:
            if (rule := self._table.routes.find(asked)) is None:
                raise Refusal(404, "no Ingress or HTTPRoute has this host and path")
            if "requestRedirect" in rule.filters:
                response = _redirect(request, host, rule)
            else:
                response = await self._forward(request, rule, tried)
        except (Refusal, UnicodeError) as error:
            status, why = error.args if isinstance(error, Refusal) else (400, "the request is not UTF-8")
            response = web.Response(status=status, text=f"{status} {HTTPStatus(status).phrase}: {why}\n")
        line = ascii(f"{request.method} {host}{request.raw_path}")
        print(request.remote, line, response.status, rule.source if rule else "-", *tried)
        return response

    async def _forward(self, request: web.BaseRequest, rule: Rule, tried: list[str]) -> web.StreamResponse:
        if (backend := rule.choose(self._rng)).invalid:
            raise Refusal(500, f"{rule.source}: {backend.invalid}")
        if request.headers.get("Upgrade", "").lower() == "websocket":
            raise Refusal(501, "this controller does not pass WebSockets")
        if request.headers.get("X-Forwarded-For", "").count(",") >= MAX_PROXIES:
            raise Refusal(508, f"{rule.source} leads back to this controller")
        body, response = await _read_body(request), web.StreamResponse()
        try:
            async with asyncio.timeout(rule.policy.timeout or None):
                async with await self._send(request, body, rule, backend, tried) as upstream:
                    response.set_status(upstream.status)
                    response.headers.extend(
                        _passed_on(upstream.headers, rule.filters.get("responseHeaderModifier", {}))
                    )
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
        policy, headers = rule.policy, _request_headers(request, rule)
        limit = policy.try_timeout or None
        timeout = aiohttp.ClientTimeout(sock_connect=CONNECT_SECONDS, sock_read=limit)
        repeatable = policy.any_method or request.method not in ("POST", "PATCH")
        while True:
            tried.append(self._next_pod(backend, tried))
            url = URL(f"http://{tried[-1]}{rule.new_path(request.rel_url.raw_path)}{_query(request)}", encoded=True)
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


def _redirect(request: web.BaseRequest, host: str, rule: Rule) -> web.StreamResponse:
    redirect = rule.filters["requestRedirect"]
    scheme = redirect.get("scheme", request.scheme)
    port = redirect.get("port", PORTS[scheme])
    if request.headers.get("Host", "").endswith(f":{local_port(PORTS[request.scheme])}"):
        port = local_port(port)  # a client outside of pods, where low ports are others
    place = redirect.get("hostname", host) + ("" if port == PORTS[scheme] else f":{port}")
    location = f"{scheme}://{place}{rule.new_path(request.rel_url.raw_path, 'requestRedirect')}{_query(request)}"
    headers = _passed_on({"Location": location}, rule.filters.get("responseHeaderModifier", {}))
    return web.Response(status=redirect.get("statusCode", 302), headers=headers)


def _query(request: web.BaseRequest) -> str:
    return f"?{request.rel_url.raw_query_string}" if request.rel_url.raw_query_string else ""


def _request_headers(request: web.BaseRequest, rule: Rule) -> CIMultiDict[str]:
    headers = _passed_on(request.headers, rule.filters.get("requestHeaderModifier", {}))
    headers["X-Forwarded-For"] = ", ".join([*request.headers.getall("X-Forwarded-For", ()), request.remote or ""])
    headers["X-Forwarded-Host"], headers["X-Forwarded-Proto"] = request.headers.get("Host", ""), request.scheme
    if host := rule.filters.get("urlRewrite", {}).get("hostname"):
        headers["Host"] = host
    return headers


def _passed_on(given: Mapping[str, str], modifier: Object) -> CIMultiDict[str]:
    headers = CIMultiDict(given)
    for name in (*HOP_BY_HOP, *given.get("Connection", "").split(","), *modifier.get("remove", ())):
        headers.popall(name.strip(), None)
    headers.update([(each["name"], each["value"]) for each in modifier.get("set", ())])
    headers.extend([(each["name"], each["value"]) for each in modifier.get("add", ())])
    return headers
