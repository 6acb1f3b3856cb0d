"""Changes aiohttp for a proxy, which must pass on what it got, and only as often as it was asked to."""

from typing import Any

import aiohttp
from aiohttp import http_writer, web
from multidict import CIMultiDict

_checked_serialization = http_writer._serialize_headers  # noqa: SLF001


class UnrepeatedResponse(aiohttp.ClientResponse):
    """A backend's answer. aiohttp sends an idempotent request again after two kinds of error, so those are renamed."""

    async def start(self, connection: Any) -> aiohttp.ClientResponse:
        try:
            return await super().start(connection)
        except (aiohttp.ClientOSError, aiohttp.ServerDisconnectedError) as error:
            raise aiohttp.ClientConnectionError(str(error)) from error


class RelayedResponse(web.StreamResponse):
    """An answer that gets neither the Content-Type nor the Server that aiohttp would make up."""

    _absent: tuple[str, ...] = ()

    async def prepare(self, request: web.BaseRequest) -> Any:
        self._absent = tuple(name for name in ("Content-Type", "Server") if name not in self.headers)
        return await super().prepare(request)

    async def _write_headers(self) -> None:
        for name in self._absent:
            self.headers.popall(name, None)
        await super()._write_headers()


def keep_undecodable_bytes() -> None:
    """Makes aiohttp write the bytes of a head that are not UTF-8. It reads them as surrogates, but then drops those."""
    http_writer._serialize_headers = _serialized  # noqa: SLF001


def _serialized(status_line: str, headers: CIMultiDict[str]) -> bytes:
    if status_line.isascii() and all(map(str.isascii, headers.values())):
        return _checked_serialization(status_line, headers)
    lines = [status_line, *(f"{name}: {value}" for name, value in headers.items())]
    if any("\r" in line or "\n" in line for line in lines):
        raise ValueError("a header has a line break")
    return "\r\n".join((*lines, "", "")).encode(errors="surrogateescape")
