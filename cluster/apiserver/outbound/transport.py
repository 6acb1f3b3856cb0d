"""The connections of the apiserver's own calls. Those into the cluster pass the data path from the master's address."""

import asyncio
import errno
import os
import socket
import ssl
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager, suppress
from dataclasses import replace
from datetime import UTC, datetime
from functools import lru_cache, partial
from pathlib import Path

from cluster.apiserver.outbound import messages
from cluster.apiserver.outbound.backends import Backend, CallFailed, Tls, is_cluster_address
from cluster.apiserver.outbound.messages import CHUNKED, SWITCHING_PROTOCOLS, Headers, Request, Response
from cluster.config.address_plan import is_private
from cluster.config.addresses import KUBELET_PORT
from cluster.pki.ca import is_signed_by_bundle
from cluster.proc.layout import NETWORK_SOCKET
from cluster.proc.network.client import connect_as_host
from cluster.proc.platform import IS_LINUX
from cluster.proc.platform.endpoints import Endpoint, kubelet_endpoint

MAX_HEAD_BYTES = PART_BYTES = 64 << 10
MAX_CALLS = 500
"""One server may have this many open calls, so that one that hangs cannot use up the apiserver's descriptors."""
MAX_IDLE, IDLE_SECONDS = 25, 90.0
"""This many connections to one server are kept open for this long, as in client-go."""
MAX_NAMESAKES = 128
"""This many certificates that have their authority's name are remembered. Another one costs two more handshakes."""
_DEPTH_ZERO_SELF_SIGNED_CERT = 18


class _SeemsSelfSigned(CallFailed):
    """OpenSSL has refused the server's certificate as self-signed, which it decides without checking the signature."""


class Transport:
    """Sends the requests of the apiserver `host`, which has the address `own_ip` in the pod network.

    `container_socket` is the fork server's, beside which the data path listens. Without it there is no cluster to call
    into. `pki` is the folder of certificates."""

    def __init__(self, container_socket: str = "", own_ip: str = "", host: str = "", pki: str = "") -> None:
        self._data_path = Path(container_socket).with_name(NETWORK_SOCKET) if container_socket else None
        self._own_ip, self._host, self._pki = own_ip, host, pki
        self._idle: dict[Backend, dict[_Connection, asyncio.Task[None]]] = {}
        self._calls: Counter[Backend] = Counter()
        self._namesakes: dict[Backend, bytes] = {}
        """The certificate (PEM) of each server that has the same subject as its authority."""

    async def send(self, backend: Backend, request: Request) -> Response:
        """Returns the response once its head is there. Raises CallFailed."""
        data = messages.encode_request(request)
        if self._calls[backend] >= MAX_CALLS:
            raise CallFailed("refused", f"{backend.address} has {MAX_CALLS} open requests already")
        self._calls[backend] += 1
        release = partial(self._release, backend)
        try:
            if (kept := await self._take_idle(backend)) is not None:
                try:
                    return await _Response(kept, release).begin(request, data)
                except CallFailed as error:
                    if error.reason != "reset" or not request.repeatable:
                        raise
            return await _Response(await self._open(backend), release).begin(request, data)
        except BaseException:
            release(None)
            raise

    def read_certificate(self, name: str) -> str:
        """Returns a certificate of the cluster as PEM. Raises OSError."""
        return Path(self._pki, f"{name}.crt").read_text(errors="replace")

    async def close(self) -> None:
        for backend in list(self._idle):
            while (connection := await self._take_idle(backend)) is not None:
                connection.close()

    # ── connections that are kept open ───────────────────────────────────────────────────────────────────────

    def _release(self, backend: Backend, reusable: _Connection | None) -> None:
        self._calls[backend] -= 1
        if not self._calls[backend]:
            del self._calls[backend]
        if reusable is not None and len(self._idle.get(backend, ())) < MAX_IDLE:
            self._idle.setdefault(backend, {})[reusable] = asyncio.create_task(self._watch_idle(backend, reusable))
        elif reusable is not None:
            reusable.close()

    async def _watch_idle(self, backend: Backend, connection: _Connection) -> None:
        """Drops a connection that its server closes or talks on. Such bytes would pass for the next client's answer."""
        with suppress(CallFailed, TimeoutError):
            async with asyncio.timeout(IDLE_SECONDS):
                await connection.read(1)
        self._forget(backend, connection)
        connection.close()

    def _forget(self, backend: Backend, connection: _Connection) -> None:
        del self._idle[backend][connection]
        if not self._idle[backend]:
            del self._idle[backend]

    async def _take_idle(self, backend: Backend) -> _Connection | None:
        await asyncio.sleep(0)  # the watcher of a connection that has just come back looks at it first
        if backend not in self._idle:
            return None
        connection, watcher = next(reversed(self._idle[backend].items()))
        self._forget(backend, connection)
        watcher.cancel()
        with _closed_on_error(connection.close):
            await asyncio.wait((watcher,))
        return connection

    # ── new connections ──────────────────────────────────────────────────────────────────────────────────────

    async def _open(self, backend: Backend) -> _Connection:
        """Connects, and accepts a certificate that has its authority's subject and no key identifier, as Go does.

        Knative's webhooks make such certificates, and OpenSSL takes them for self-signed. So we check the signature
        ourselves, and then let OpenSSL trust that one certificate. It still checks the name, dates and usage."""
        tls = backend.tls
        if tls is None or not tls.ca:
            return await self._connect(backend, tls)
        known = self._namesakes.get(backend)
        if known and is_signed_by_bundle(known, tls.ca, datetime.now(UTC)):
            try:
                return await self._connect(backend, replace(tls, ca=known))
            except CallFailed as error:
                if error.reason != "tls":  # otherwise the server may have renewed its certificate
                    raise
        self._namesakes.pop(backend, None)
        try:
            return await self._connect(backend, tls)
        except _SeemsSelfSigned:
            shown = await self._fetch_certificate(backend, tls)
            if not is_signed_by_bundle(shown, tls.ca, datetime.now(UTC)):
                raise
        if len(self._namesakes) >= MAX_NAMESAKES:
            del self._namesakes[next(iter(self._namesakes))]
        self._namesakes[backend] = shown
        return await self._connect(backend, replace(tls, ca=shown))

    async def _fetch_certificate(self, backend: Backend, tls: Tls) -> bytes:
        """Returns the server's certificate, from an unverified connection that carries no request."""
        with closing(await self._connect(backend, replace(tls, name=""))) as connection:
            return connection.certificate

    async def _connect(self, backend: Backend, tls: Tls | None) -> _Connection:
        context = _tls_context(tls, self._pki) if tls else None
        try:
            sock = await self.dial(backend)
        except socket.gaierror, UnicodeError:
            raise CallFailed("unreachable", f"dial tcp: lookup {backend.host}: no such host") from None
        except OSError as error:
            text = f"dial tcp {backend.address}: connect: {_why(error)}"
            raise CallFailed("refused" if error.errno == errno.ECONNREFUSED else "unreachable", text) from None
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        name = (backend.tls.name or backend.host) if backend.tls else None
        with _as_failed_call():
            return _Connection(*await asyncio.open_connection(sock=sock, ssl=context, server_hostname=name))

    async def dial(self, backend: Backend) -> socket.socket:
        """Returns a TCP connection. Raises OSError."""
        if not 0 < backend.port < 65536 or (backend.confined and not self._is_inside(backend.host)):
            raise OSError(errno.ENETUNREACH, "")
        if self._is_inside(backend.host):
            return await self._dial_address(backend.host, backend)
        found = await asyncio.get_running_loop().getaddrinfo(backend.host, backend.port, type=socket.SOCK_STREAM)
        *others, last = (str(each[4][0]) for each in found)
        for ip in others:
            with suppress(OSError):
                return await self._dial_address(ip, backend)
        return await self._dial_address(last, backend)

    def _is_inside(self, ip: str) -> bool:
        """Returns whether the address is of the pod network that this cluster has."""
        if self._data_path is None:
            return False
        return is_private(ip) if is_private(self._own_ip) else is_cluster_address(ip) and not is_private(ip)

    async def _dial_address(self, ip: str, backend: Backend) -> socket.socket:
        to = ip, backend.port
        if self._data_path is not None and self._is_inside(ip):
            if IS_LINUX:
                return await connect_as_host(self._host, self._own_ip, to, self._data_path, confined=backend.confined)
            to = self._without_data_path(ip, backend.port)
        sock = socket.socket(socket.AF_INET6 if ":" in ip else socket.AF_INET)
        with _closed_on_error(sock.close):
            sock.setblocking(False)
            await asyncio.get_running_loop().sock_connect(sock, to)
        return sock

    def _without_data_path(self, ip: str, port: int) -> Endpoint:
        """Returns where a kubelet of this cluster listens. Its pods are simulated, so nothing else answers."""
        is_own = ip.split(".")[:2] == self._own_ip.split(".")[:2]
        if is_own and port == KUBELET_PORT and (endpoint := kubelet_endpoint(ip)):
            return endpoint
        raise OSError(errno.ECONNREFUSED, "")


class _Connection:
    """A connection whose every error is a CallFailed."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._reader, self._writer = reader, writer

    @property
    def certificate(self) -> bytes:
        """The server's certificate as PEM, or b"" if the connection has ended already."""
        session = self._writer.get_extra_info("ssl_object")
        der = session.getpeercert(binary_form=True) if session else None
        return ssl.DER_cert_to_PEM_cert(der).encode() if der else b""

    async def read(self, size: int) -> bytes:
        with _as_failed_call():
            return await self._reader.read(size)

    async def read_line(self) -> str:
        with _as_failed_call():
            return (await self._reader.readuntil(b"\n"))[:-1].removesuffix(b"\r").decode(errors="replace")

    def write(self, data: bytes) -> None:
        if self._writer.is_closing():
            raise CallFailed("reset", "EOF")
        self._writer.write(data)

    async def drain(self) -> None:
        with _as_failed_call():
            await self._writer.drain()

    def close(self) -> None:
        self._writer.transport.abort()  # a polite end of TLS would wait for a server that may never answer


class _Response:
    """Implements `Response`. `release` gets the connection at the end if another request can use it, or else None."""

    def __init__(self, connection: _Connection, release: Callable[[_Connection | None], None]) -> None:
        self.status = 0
        self.headers: Headers = ()
        self._connection, self._release = connection, release
        self._head_bytes = 0
        self._left = 0
        """The bytes of the body that have not been read, or CHUNKED or UNTIL_CLOSED."""
        self._left_of_chunk = 0
        self._keeps_open = self._is_closed = False

    async def begin(self, request: Request, data: bytes) -> _Response:
        with _closed_on_error(self._connection.close):
            self._connection.write(data)  # without waiting, since a server may answer before it has read the body
            while self.status < 200 and self.status != SWITCHING_PROTOCOLS:
                self.status, self._keeps_open = messages.parse_status_line(await self._read_head_line())
                self.headers = await self._read_headers()
            if self.status == SWITCHING_PROTOCOLS and not messages.header(request.headers, "upgrade"):
                raise CallFailed("malformed", "the server has switched protocols without being asked")
            self._left = messages.body_length(request.method, self.status, self.headers)
        self._keeps_open &= "close" not in messages.tokens(self.headers, "connection")
        return self

    async def _read_head_line(self) -> str:
        line = await self._connection.read_line()
        self._head_bytes += len(line) + 2
        if self._head_bytes > MAX_HEAD_BYTES:
            raise CallFailed("malformed", f"the response's headers have more than {MAX_HEAD_BYTES} bytes")
        return line

    async def _read_headers(self) -> Headers:
        found = []
        while line := await self._read_head_line():
            found.append(messages.parse_header(line))
        return found

    async def read(self) -> bytes:
        await asyncio.sleep(0)  # or a buffer full of tiny chunks would keep other requests waiting
        if self._left == CHUNKED:
            return await self._read_chunk()
        if self._left == messages.UNTIL_CLOSED:
            return await self._connection.read(PART_BYTES)
        data = await self._read_some(self._left) if self._left else b""
        self._left -= len(data)
        return data

    async def _read_chunk(self) -> bytes:
        if not self._left_of_chunk:
            line = await self._connection.read_line() or await self._connection.read_line()  # a chunk ends with CRLF
            self._left_of_chunk = messages.parse_chunk_size(line)
        if not self._left_of_chunk:
            await self._read_headers()
            self._left = 0
            return b""
        data = await self._read_some(self._left_of_chunk)
        self._left_of_chunk -= len(data)
        return data

    async def _read_some(self, most: int) -> bytes:
        if data := await self._connection.read(min(most, PART_BYTES)):
            return data
        raise CallFailed("reset", "unexpected EOF")

    async def write(self, data: bytes) -> None:
        self._connection.write(data)
        await self._connection.drain()

    def close(self) -> None:
        if self._is_closed:
            return
        self._is_closed = True
        if self._keeps_open and not self._left:
            self._release(self._connection)
        else:
            self._connection.close()
            self._release(None)


@contextmanager
def _closed_on_error(close: Callable[[], None]) -> Iterator[None]:
    try:
        yield
    except BaseException:
        close()
        raise


@contextmanager
def _as_failed_call() -> Iterator[None]:
    try:
        yield
    except ssl.SSLCertVerificationError as error:
        failure = _SeemsSelfSigned if error.verify_code == _DEPTH_ZERO_SELF_SIGNED_CERT else CallFailed
        raise failure("tls", f"tls: failed to verify certificate: x509: {error.verify_message}") from None
    except ssl.SSLError as error:
        raise CallFailed("tls", f"tls: {str(error.reason or error).lower().replace('_', ' ')}") from None
    except asyncio.LimitOverrunError:
        raise CallFailed("malformed", "malformed HTTP response: a line is too long") from None
    except asyncio.IncompleteReadError:
        raise CallFailed("reset", "EOF") from None
    except OSError as error:
        raise CallFailed("reset", f"read: {_why(error)}") from None


def _why(error: OSError) -> str:
    return os.strerror(error.errno or errno.ECONNRESET).lower()


@lru_cache(maxsize=128)
def _tls_context(tls: Tls, pki: str) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN  # Go trusts each certificate of a bundle, not only roots
    try:
        if not tls.name:
            context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        elif tls.ca:
            context.load_verify_locations(cadata=tls.ca.decode("ascii", errors="ignore"))
        elif tls.authority:
            context.load_verify_locations(f"{pki}/{tls.authority}.crt")
        else:
            context.load_default_certs()
    except OSError, ValueError:
        raise CallFailed("tls", "unable to load root certificates: unable to parse bytes as PEM block") from None
    try:
        if tls.client:
            context.load_cert_chain(f"{pki}/{tls.client}.crt", f"{pki}/{tls.client}.key")
    except OSError:
        raise CallFailed("tls", f"the certificate {tls.client} cannot be used; `certs renew` makes a new one") from None
    return context
