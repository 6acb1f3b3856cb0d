"""A client of one repository in a remote registry, by the OCI distribution protocol.

The Python libraries for it (oras, python-dxf) cannot resume a download, so this uses the standard library's HTTP.
"""

import hashlib
import time
from collections.abc import Callable, Mapping
from contextlib import suppress
from functools import partial
from http.client import HTTPException, HTTPResponse
from pathlib import Path
from urllib.parse import urlencode, urlsplit
from urllib.request import Request

from nodes.images import answers, oci
from nodes.images.credentials import Login
from nodes.images.streams import BadImage
from nodes.images.transport import (
    MAX_REDIRECTS,
    Attempts,
    Interrupted,
    NoTls,
    Origin,
    Transport,
    origin_of,
)

_PIECE = 1 << 16
_ACCEPT = {"Accept": ", ".join((*oci.INDEXES, *oci.MANIFESTS))}
_TEMPORARY = (408, 429, 500, 502, 503, 504)


class Refused(BadImage):
    """A server has answered with an error."""


class _Busy(Refused, Interrupted):
    """A server has answered with an error that may pass."""


class _NoToken(Refused):
    """The token server has refused the login."""


class Remote:
    """The repository `path` at `host`. `login` is asked once the registry wants one. Methods raise BadImage."""

    def __init__(self, host: str, path: str, login: Callable[[], Login | None], *, plain_http: bool = False) -> None:
        self._host, self._path, self._login = host, path, login
        self._base = f"https://{'registry-1.docker.io' if host == 'docker.io' else host}/v2/{path}"
        self._transport = Transport(host, plain_http=plain_http)
        self._authorizations: dict[Origin, str] = {}
        self._manifests: dict[str, bytes] = {}

    def resolve(self, name: str) -> str:
        """Returns the digest of the manifest that a tag or a digest names. It must be called first, because it also
        finds out whether the registry speaks TLS."""
        try:
            return self._resolve(name)
        except NoTls:
            if not self._transport.may_be_plain(self._base):
                raise
        self._base = self._base.replace("https:", "http:", 1)
        return self._resolve(name)

    def _resolve(self, name: str) -> str:
        attempts = Attempts()
        try:  # registries do not count a HEAD as a pull
            with attempts.run(partial(self._open, f"{self._base}/manifests/{name}", _ACCEPT, "HEAD")) as response:
                if digest := _stated_digest(name, response):
                    return digest
        except _NoToken:  # an account may be locked after a few wrong logins
            raise
        except Refused:  # only the answer to a GET has the reason
            pass
        return oci.digest_of(attempts.run(partial(self._fetch_manifest, name)))

    def manifest(self, digest: str) -> bytes:
        """Fetches a manifest or an index."""
        return self._manifests.get(digest) or Attempts().run(partial(self._fetch_manifest, digest))

    def _fetch_manifest(self, name: str) -> bytes:
        response = self._open(f"{self._base}/manifests/{name}", _ACCEPT)
        data = _whole(response)
        found = oci.digest_of(data)
        stated = _stated_digest(name, response) or found
        if stated != found and b'"signatures"' in data:  # the digest of that kind leaves them out
            raise oci.outdated_manifest()
        oci.check_digest("its manifest", found, stated)
        self._manifests[found] = data
        return data

    def configuration(self, descriptor: oci.Descriptor) -> bytes:
        return Attempts().run(lambda: _whole(self._open_blob(descriptor, {})))

    def download(self, blob: oci.Descriptor, file: Path, progress: Callable[[int], None]) -> None:
        """Completes `file`, which may hold the beginning from an earlier attempt, and checks its digest."""
        file.touch()
        was_begun = file.stat().st_size > 0
        while file.stat().st_size < blob.size:
            Attempts().run(partial(self._append, blob, file, progress))
        with file.open("rb") as opened:
            digest = f"sha256:{hashlib.file_digest(opened, 'sha256').hexdigest()}"
        if digest != blob.digest:
            file.unlink()
            if was_begun:  # the damage may be in what was kept
                return self.download(blob, file, progress)
        oci.check_digest("it", digest, blob.digest)

    def _append(self, blob: oci.Descriptor, file: Path, progress: Callable[[int], None]) -> None:
        """Makes the file longer, or raises."""
        before = file.stat().st_size
        headers = {"Range": f"bytes={before}-"} if before else {}
        with self._open_blob(blob, headers) as response, file.open("r+b") as target, suppress(Interrupted):
            have = target.seek(before if response.status == 206 else 0)  # a server may ignore the range
            while have < blob.size and (piece := _piece(response, min(_PIECE, blob.size - have))):
                have += target.write(piece)
                progress(have)
        if file.stat().st_size == before:
            raise Interrupted(f"the download broke off after {before} of {blob.size} bytes", "pull it again")

    def _open_blob(self, blob: oci.Descriptor, headers: Mapping[str, str]) -> HTTPResponse:
        """A foreign layer names other places, in case the registry does not have it."""
        *earlier, last = f"{self._base}/blobs/{blob.digest}", *blob.urls
        for url in earlier:
            with suppress(BadImage):
                return self._open(url, headers)
        return self._open(last, headers)

    def _open(self, url: str, headers: Mapping[str, str], method: str = "GET") -> HTTPResponse:
        """Makes a request, and answers one challenge of each host on its way, also when a token has expired."""

        def request_for(target: str) -> Request:
            own = self._authorizations.get(origin_of(target))
            return Request(target, headers={**headers, **({"Authorization": own} if own else {})}, method=method)

        answered: set[Origin] = set()
        while (response := self._transport.follow(url, request_for)).status not in (200, 206):
            origin, refusal = origin_of(response.url), self._refusal(response)
            if response.status != 401 or origin in answered or len(answered) > MAX_REDIRECTS:
                raise refusal
            answered.add(origin)
            self._authorizations[origin] = self._answer_challenge(response)
            if not self._authorizations[origin]:
                raise refusal
        return response

    def _answer_challenge(self, response: HTTPResponse) -> str:
        """Returns the header Authorization for the server that has sent this 401, or "" if there is none."""
        offered = answers.challenges(response.headers.get_all("WWW-Authenticate") or ())
        # The login is for the registry alone. Any other host gets an anonymous token, whichever realm it names.
        login = self._login() if origin_of(response.url) == origin_of(self._base) else None
        if offered.get("bearer", {}).get("realm"):
            return f"Bearer {self._token(offered['bearer'], login)}"
        return login.header() if login and "basic" in offered else ""

    def _token(self, challenge: Mapping[str, str], login: Login | None) -> str:
        realm = challenge["realm"]
        scopes = challenge.get("scope", "").split() or [f"repository:{self._path}:pull"]
        service = {"service": challenge["service"]} if "service" in challenge else {}

        def request_for(target: str) -> Request:
            if login is None or origin_of(target) != origin_of(realm):
                return Request(target)
            if login.user:
                return Request(target, headers={"Authorization": login.header()})
            grant = {"grant_type": "refresh_token", "refresh_token": login.secret, "client_id": "capstan"}
            return Request(target, urlencode({**service, "scope": " ".join(scopes), **grant}).encode())

        query = f"{'&' if '?' in realm else '?'}{urlencode({**service, 'scope': scopes}, doseq=True)}"
        response = self._transport.follow(realm if login and not login.user else realm + query, request_for)
        if response.status != 200:
            raise self._refusal(response, _NoToken)
        answer = oci.document(_whole(response), "the registry's token", dict)
        token = oci.member(answer, "token", str) or oci.member(answer, "access_token", str)
        if not (token and token.isascii() and token.isprintable()):
            raise BadImage(f"{self._host} has sent no usable token")
        return token

    def _refusal(self, response: HTTPResponse, kind: type[Refused] = Refused) -> Refused:
        """Closes the response, and returns its error with the server's own words."""
        server, status, reason = urlsplit(response.url).netloc, response.status, ""
        with response, suppress(Interrupted):
            reason = answers.reason(_piece(response, _PIECE))
        says = f' ({server} says "{reason}")' if reason else ""
        if status in (401, 403):
            remedy = f"check the name, or log in with `docker login {self._host}`"
            return kind(f"access is denied, or the repository does not exist{says}", remedy)
        if status == 404 and kind is Refused:
            return kind(f"{self._host} does not have it{says}", "check the name and the tag")
        text = f"{server} answers {status} {answers.one_line(response.reason)}" + (f' ("{reason}")' if reason else "")
        if status not in _TEMPORARY:
            return kind(text, "fetch it with `skopeo copy`, and use `image load`")
        wait = answers.retry_after(response.getheader("Retry-After") or "", time.time())
        return _Busy(text, f"try again in {wait:.0f} s" if wait >= 1 else "try again later", wait)


def _stated_digest(name: str, response: HTTPResponse) -> str:
    return next(filter(oci.is_digest, (name, response.getheader("Docker-Content-Digest") or "")), "")


def _piece(response: HTTPResponse, size: int) -> bytes:
    try:
        return response.read(size)
    except (OSError, HTTPException) as error:
        raise Interrupted(f"the download broke off: {error}", "pull it again") from None


def _whole(response: HTTPResponse) -> bytes:
    with response:
        data = _piece(response, oci.MAX_DOCUMENT + 1)
    if len(data) > oci.MAX_DOCUMENT:
        raise BadImage(f"the registry's answer is longer than the limit of {oci.MAX_DOCUMENT // 10**6} MB")
    if response.length:
        raise Interrupted(f"the download broke off after {len(data)} bytes", "pull it again")
    return data
