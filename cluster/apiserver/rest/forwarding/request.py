"""The steps that all forwarded requests share: those of the pipeline, the call, and the relay of its response."""

import asyncio
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager, suppress

from cluster.api.meta import Object
from cluster.apiserver.arguments import Arguments
from cluster.apiserver.audit.policy import AuditRecord
from cluster.apiserver.auth.authentication import strip_bearer_protocol
from cluster.apiserver.call import SHARE, Call
from cluster.apiserver.outbound.backends import DEADLINE_EXCEEDED, Backend, CallFailed
from cluster.apiserver.outbound.messages import SWITCHING_PROTOCOLS, Headers, Request, Response, header
from cluster.apiserver.parts import ServerParts
from cluster.apiserver.pipeline import ExternalRequest
from cluster.apiserver.rest.forwarding.headers import request_headers
from cluster.apiserver.rest.http_messages import (
    ByteConnection,
    ForwardedResponse,
    HttpAnswer,
    HttpRequest,
    HttpResponse,
    audit_record,
)
from cluster.apiserver.rest.requests import DEFAULT_TIMEOUT
from cluster.base.errors import StatusError
from cluster.config.addresses import host_at

READS = ("GET", "HEAD", "OPTIONS")


def unavailable(text: str) -> StatusError:
    """Returns a 503 without Retry-After, with which clients would repeat a request that may have had its effect."""
    return StatusError("ServiceUnavailable", text, {"retryAfterSeconds": 0}, definite=False)


class ForwardedRequest(ExternalRequest[HttpAnswer]):
    """A request for the API `version` whose body and response the apiserver does not interpret."""

    warnings: Sequence[str] = ()
    _response: Response | None = None

    def __init__(self, server: ServerParts, http: HttpRequest, version: str) -> None:
        self._server, self._http, self._version = server, http, version
        self.user, self.headers = http.user, strip_bearer_protocol(http.headers)
        _, mark, query = http.uri.partition("?")
        self._query = mark + query

    async def authenticate(self) -> None:
        if self._server.auth is not None:
            self.user = await self._server.auth.authenticate(self._http.headers, self.user, DEFAULT_TIMEOUT)

    def describe(self) -> AuditRecord:
        return audit_record(self._http, self.user, self.attributes, self._version)

    def seats(self) -> int:
        """Takes no seat, since a server that hangs would keep it from requests that do not need that server."""
        return 0

    def status_of(self, answer: HttpAnswer) -> int:
        return answer.status if isinstance(answer, HttpResponse) else 0

    def discard(self) -> None:
        """Closes a response in whose place the client gets an error, such as an injected one."""
        if self._response is not None:
            self._response.close()

    def _new_call(self, verb: str, args: Object, seconds: float) -> Call:
        deadline, notes = asyncio.get_running_loop().time() + SHARE * seconds, self.audit.annotations
        client = host_at(self._http.client_address) or self.user.name
        return Call(Arguments(args), deadline, user=self.user, annotations=notes, verb=verb, client=client)

    @asynccontextmanager
    async def _forwarded(self, backend: Backend, path: str, added: Headers, call: Call) -> AsyncIterator[Response]:
        """Yields the server's response, which stays open unless the block fails. Raises ServiceUnavailable."""
        http = self._http
        headers = [*request_headers(self.headers, http.client_address), *added, *self._audit_id()]
        if not header(headers, "host"):
            headers.append(("Host", backend.address))
        request = Request(http.method, path + self._query, headers, http.body, repeatable=http.method in READS)
        call.wrote = not request.repeatable
        try:
            async with asyncio.timeout(call.time_left()):
                response = self._response = await self._server.send(backend, request)
                try:
                    yield response
                except BaseException:
                    response.close()
                    raise
        except (CallFailed, TimeoutError) as error:
            raise unavailable(f"error trying to reach service: {str(error) or DEADLINE_EXCEEDED}") from None

    def _audit_id(self) -> Headers:
        return (("Audit-Id", self.audit.id),) if self.audit.id else ()

    def _relayed(
        self, response: Response, headers: Headers, start: bytes = b"", deadline: float | None = None
    ) -> ForwardedResponse:
        """Returns the answer that sends `start` and then the rest of the response, until `deadline` at the latest."""

        async def run(client: ByteConnection) -> None:
            try:
                if response.status == SWITCHING_PROTOCOLS:
                    return await _tunnel(client, response)
                async with asyncio.timeout_at(deadline):
                    await _download(client, response, start)
            finally:
                response.close()

        tracked = self.audit.track_stream(run, response.status)
        return ForwardedResponse(response.status, (*headers, *self._audit_id()), tracked)


async def _download(client: ByteConnection, response: Response, start: bytes = b"") -> None:
    if start:
        await client.send(start)
    while data := await response.read():
        await client.send(data)


async def _upload(client: ByteConnection, response: Response) -> None:
    while data := await client.receive():
        with suppress(CallFailed):  # the server has left, and its last words are still on their way to the client
            await response.write(data)


async def _tunnel(client: ByteConnection, response: Response) -> None:
    """Copies both ways until either side ends."""
    ways = asyncio.ensure_future(_download(client, response)), asyncio.ensure_future(_upload(client, response))
    try:
        await asyncio.wait(ways, return_when=asyncio.FIRST_COMPLETED)
    finally:
        for way in ways:
            way.cancel()
        await asyncio.gather(*ways, return_exceptions=True)
