"""A client of one repository in a remote registry, by the OCI distribution protocol.

The Python libraries for it (oras, python-dxf) cannot resume a download, so this uses the standard library's HTTP.
"""

from __future__ import annotations

import hashlib
import http.client
import ipaddress
import re
import ssl
import urllib.error
import urllib.request
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import cast
from urllib.parse import urlencode, urljoin, urlsplit

from cluster._containers.images import oci
from cluster._containers.images.credentials import Login
from cluster._containers.images.streams import BadImage

TIMEOUT = 30.0
"""Seconds for which a registry may be silent."""
MAX_REDIRECTS, ATTEMPTS = 8, 3
_PIECE = 1 << 16
_PARAMETER = re.compile(r'(\w+)=(?:"([^"]*)"|([^,\s]*))')


class Interrupted(BadImage):
    """The connection has failed, and another attempt may succeed."""


class _NoTls(Interrupted):
    """The server does not speak TLS."""


def _tls_context() -> ssl.SSLContext:
    context = ssl.create_default_context()
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT  # on since Python 3.13, and stricter than Docker
    return context


def is_loopback(url: str) -> bool:
    host = urlsplit(url).hostname or ""
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host == "localhost"


class Remote:
    """The repository `path` at `host`. `login` is asked once the registry wants one. Methods raise BadImage."""

    def __init__(self, host: str, path: str, login: Callable[[], Login | None], *, plain_http: bool = False) -> None:
        self._host, self._path, self._login = host, path, login
        self._origin = f"https://{'registry-1.docker.io' if host == 'docker.io' else host}"
        self._plain_http = plain_http
        self._authorization = ""

    def manifest(self, name: str) -> bytes:
        """Fetches a manifest or an index by its tag or its digest."""
        with self._get(f"manifests/{name}", {"Accept": ", ".join((*oci.INDEXES, *oci.MANIFESTS))}) as response:
            data = _whole(response)
        stated = name if name.startswith("sha256:") else response.getheader("Docker-Content-Digest") or ""
        if stated.startswith("sha256:") and b'"signatures"' not in data:  # the outdated kind is refused later
            oci.check_digest("its manifest", oci.digest_of(data), stated)
        return data

    def configuration(self, descriptor: oci.Descriptor) -> bytes:
        with self._get(f"blobs/{descriptor.digest}", {}) as response:
            return _whole(response)

    def download(self, blob: oci.Descriptor, file: Path, progress: Callable[[int], None]) -> None:
        """Completes `file`, which may hold the beginning from an earlier attempt, and checks its digest."""
        file.touch()
        was_begun, failures = file.stat().st_size > 0, 0
        while (before := file.stat().st_size) < blob.size:
            try:
                self._append(blob, file, progress)
            except Interrupted:
                failures = 0 if file.stat().st_size > before else failures + 1
                if failures == ATTEMPTS:
                    raise
        with file.open("rb") as opened:
            digest = f"sha256:{hashlib.file_digest(opened, 'sha256').hexdigest()}"
        if digest != blob.digest:
            file.unlink()
            if was_begun:  # the damage may be in what was kept
                return self.download(blob, file, progress)
        oci.check_digest("it", digest, blob.digest)

    def _append(self, blob: oci.Descriptor, file: Path, progress: Callable[[int], None]) -> None:
        have = file.stat().st_size
        headers = {"Range": f"bytes={have}-"} if have else {}
        with self._get(f"blobs/{blob.digest}", headers) as response, file.open("r+b") as target:
            have = target.seek(have if response.status == 206 else 0)  # a server may ignore the range
            while have < blob.size:
                piece = _piece(response, min(_PIECE, blob.size - have))
                if not piece:
                    raise Interrupted(f"the download ended after {have} of {blob.size} bytes", "pull it again")
                have += target.write(piece)
                progress(have)

    def _get(self, what: str, headers: Mapping[str, str]) -> http.client.HTTPResponse:
        try:
            response = self._follow(what, headers)
        except _NoTls:
            if not (self._plain_http or is_loopback(self._origin)):
                raise
            self._origin = self._origin.replace("https:", "http:", 1)
            response = self._follow(what, headers)
        # Only the registry itself may ask for the login, not a server that it has redirected to.
        if response.status == 401 and self._is_registry(response.url):  # also when a token has expired
            response.close()
            self._authorize(response.getheader("WWW-Authenticate") or "")
            response = self._follow(what, headers)
        if response.status not in (200, 206):
            raise self._refusal(response)
        return response

    def _is_registry(self, url: str) -> bool:
        return urlsplit(url)[:2] == urlsplit(self._origin)[:2]

    def _follow(self, what: str, headers: Mapping[str, str]) -> http.client.HTTPResponse:
        url = f"{self._origin}/v2/{self._path}/{what}"
        for _ in range(MAX_REDIRECTS):
            own = {"Authorization": self._authorization} if self._authorization and self._is_registry(url) else {}
            response = self._send(url, {**headers, **own})
            if response.status not in (301, 302, 303, 307, 308):
                return response
            response.close()
            url = urljoin(url, response.getheader("Location") or "")
        raise BadImage(f"{self._host} redirects more than {MAX_REDIRECTS} times")

    def _send(self, url: str, headers: Mapping[str, str], body: bytes | None = None) -> http.client.HTTPResponse:
        scheme, server = urlsplit(url)[:2]
        may_be_plain = self._plain_http or (is_loopback(url) and is_loopback(self._origin))
        if scheme != "https" and not (scheme == "http" and may_be_plain):
            raise BadImage(f"{self._host} points to {scheme}://{server}, which is not encrypted", _PLAIN)
        opener = urllib.request.OpenerDirector()  # it neither follows redirects nor raises for a status
        opener.add_handler(urllib.request.ProxyHandler({} if is_loopback(url) else None))
        opener.add_handler(urllib.request.HTTPHandler())
        if scheme == "https":
            opener.add_handler(urllib.request.HTTPSHandler(context=_tls_context()))
        try:
            request = urllib.request.Request(url, body, {"User-Agent": "capstan", **headers})
            return cast(http.client.HTTPResponse, opener.open(request, timeout=TIMEOUT))
        except (OSError, http.client.HTTPException, ValueError) as error:
            reason = error.reason if isinstance(error, urllib.error.URLError) else error
            if isinstance(reason, ssl.SSLCertVerificationError):
                remedy = "name its authority's certificate in SSL_CERT_FILE"
                raise BadImage(f"{server} is not trusted: {reason.verify_message}", remedy) from None
            if isinstance(reason, ssl.SSLError) and server == urlsplit(self._origin).netloc:
                raise _NoTls(f"{server} does not speak TLS", _PLAIN) from None
            raise Interrupted(f"cannot reach {server}: {reason}", "check the name and the network") from None

    def _authorize(self, challenge: str) -> None:
        login = self._login()
        if not challenge.lower().startswith("bearer"):
            self._authorization = login.header() if login else ""
            return
        given = {name.lower(): quoted or plain for name, quoted, plain in _PARAMETER.findall(challenge)}
        realm = given.get("realm", "")
        query = {"service": given.get("service", ""), "scope": f"repository:{self._path}:pull"}
        if login is not None and not login.user:
            query |= {"grant_type": "refresh_token", "refresh_token": login.secret, "client_id": "capstan"}
            response = self._send(realm, {}, urlencode(query).encode())
        else:
            url = f"{realm}{'&' if '?' in realm else '?'}{urlencode(query)}"
            response = self._send(url, {"Authorization": login.header()} if login else {})
        if response.status != 200:
            raise self._refusal(response)
        with response:
            answer = oci.document(_whole(response), "the registry's token", dict)
        token = oci.member(answer, "token", str) or oci.member(answer, "access_token", str)
        if not (token and token.isascii() and token.isprintable()):
            raise BadImage(f"{self._host} has sent no usable token")
        self._authorization = f"Bearer {token}"

    def _refusal(self, response: http.client.HTTPResponse) -> BadImage:
        response.close()
        if response.status in (401, 403):
            remedy = f"check the name, or log in with `docker login {self._host}`"
            return BadImage("access is denied, or the repository does not exist", remedy)
        if response.status == 404:
            return BadImage(f"{self._host} does not have it", "check the name and the tag")
        kind = Interrupted if response.status >= 500 else BadImage
        return kind(f"{self._host} answers {response.status} {response.reason}", "try again later")


_PLAIN = "if you trust the network, use `image pull --plain-http`"


def _piece(response: http.client.HTTPResponse, size: int) -> bytes:
    try:
        return response.read(size)
    except (OSError, http.client.HTTPException) as error:
        raise Interrupted(f"the download broke off: {error}", "pull it again") from None


def _whole(response: http.client.HTTPResponse) -> bytes:
    data = _piece(response, oci.MAX_DOCUMENT + 1)
    if len(data) > oci.MAX_DOCUMENT:
        raise BadImage(f"the registry's answer is longer than the limit of {oci.MAX_DOCUMENT // 10**6} MB")
    return data
