"""Serves the subresource `proxy` of pods, Services and nodes."""

from urllib.parse import unquote

from cluster.apiserver.auth.attributes import Attributes
from cluster.apiserver.call import Call
from cluster.apiserver.outbound.backends import CallFailed
from cluster.apiserver.outbound.messages import Response, header, read_beyond
from cluster.apiserver.parts import ServerParts
from cluster.apiserver.rest.forwarding.headers import response_headers
from cluster.apiserver.rest.forwarding.links import MAX_PAGE_BYTES, LinkRewriter
from cluster.apiserver.rest.forwarding.proxy_targets import ProxyTarget, backend_of
from cluster.apiserver.rest.forwarding.request import READS, ForwardedRequest, unavailable
from cluster.apiserver.rest.http_messages import HttpAnswer, HttpRequest, HttpResponse, warning_headers
from cluster.apiserver.rest.request_attributes import attributes_of
from cluster.apiserver.rest.request_info import ResourceInfo
from cluster.apiserver.rest.requests import MAX_TIMEOUT, NOT_ALLOWED
from cluster.apiserver.rest.serialization.negotiation import media_type_of
from cluster.base.errors import StatusError

METHODS = (*READS, "POST", "PUT", "PATCH", "DELETE")
_NO_WHOLE_PAGE = (101, 204, 206, 304)


class ProxyRequest(ForwardedRequest):
    _target: ProxyTarget

    def __init__(self, server: ServerParts, http: HttpRequest, info: ResourceInfo) -> None:
        super().__init__(server, http, info.kind.version)
        self._info = http.request_info = info

    @property
    def kind(self) -> str:
        return self._info.kind.kind

    def attributes(self) -> Attributes:
        """The name includes the scheme and the port, so a role can grant a single port."""
        return attributes_of(self._http.method, self._info)

    def decode(self) -> Call:
        if self._http.method not in METHODS:
            raise StatusError("MethodNotAllowed", NOT_ALLOWED)
        info = self._info
        self._target = ProxyTarget.parse(info)
        options = {"kind": f"{self.kind}ProxyOptions", "apiVersion": "v1"}
        options |= {"path": unquote(info.subpath)} if info.subpath else {}
        args = {"namespace": info.namespace, "name": self._target.name, "options": options}
        return self._new_call("proxy", args, MAX_TIMEOUT)

    async def handle(self, call: Call | None) -> HttpAnswer:
        assert call is not None
        server, http, info = self._server, self._http, self._info
        self.warnings = call.warnings
        obj = (await server.reads.get_from_fresh_cache(info.kind, call)).obj
        await server.verbs.connect(info.kind, "proxy", obj, call)
        try:
            backend = backend_of(obj, self._target, server.admission.sources, server.host.rng)
        except CallFailed as error:
            raise unavailable(str(error)) from None
        if not info.subpath and http.method in ("GET", "HEAD") and "upgrade" not in http.headers:
            # Without the slash, a browser would resolve the page's relative links beside /proxy.
            return HttpResponse(301, b"", "text/plain", {"Location": f"{http.path}/{self._query}"})
        links = LinkRewriter(http.path.removesuffix(info.subpath), http.headers.get("host", ""), backend.address)
        async with self._forwarded(backend, info.subpath or "/", (("X-Forwarded-Uri", http.path),), call) as response:
            return await self._rewritten(response, links)

    async def _rewritten(self, response: Response, links: LinkRewriter) -> HttpAnswer:
        headers = [*response_headers(response.status, response.headers), *warning_headers(self.warnings).items()]
        if header(headers, "location"):
            return self._relayed(response, [(k, links.url(v) if k.lower() == "location" else v) for k, v in headers])
        is_page = media_type_of(header(headers, "content-type")) == "text/html"
        if not is_page or self._http.method == "HEAD" or response.status in _NO_WHOLE_PAGE:
            return self._relayed(response, headers)
        page = await read_beyond(response, MAX_PAGE_BYTES)
        if len(page) <= MAX_PAGE_BYTES:
            encoding = header(headers, "content-encoding").lower()
            page = await self._server.offload.run(MAX_PAGE_BYTES if encoding else len(page), links.page, page, encoding)
            headers = [
                *((k, v) for k, v in headers if k.lower() != "content-length"),
                ("Content-Length", str(len(page))),
            ]
        return self._relayed(response, headers, page)
