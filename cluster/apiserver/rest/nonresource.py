"""Paths that name no resource: discovery, OpenAPI, /version, /metrics, health checks, and the OpenID configuration with
which others verify ServiceAccount tokens."""

from collections.abc import Callable, Mapping, Sequence
from typing import Any

from cluster.api.version import MAJOR, MINOR, RELEASE
from cluster.apiserver.aggregation.discovery import RemoteApi
from cluster.apiserver.auth.authenticator import Authenticator
from cluster.apiserver.rest import discovery, openapi, requests
from cluster.apiserver.rest.discovery import KindCatalog
from cluster.apiserver.rest.http_messages import HttpRequest, HttpResponse
from cluster.apiserver.rest.request_info import NOT_FOUND_MESSAGE, NonResourceInfo
from cluster.apiserver.rest.serialization import negotiation, responses
from cluster.apiserver.rest.serialization.negotiation import JSON
from cluster.base.errors import StatusError
from cluster.pki.token_keys import ALGORITHM

HEALTH_ENDPOINTS = ("healthz", "livez", "readyz")
REASON_WITHHELD = "failed: reason withheld"
_OUR_CHECKS = {"etcd": "store", "etcd-readiness": "store"}
"""Probes that were written for Kubernetes use its names of checks."""


def health_report(name: str, checks: Mapping[str, bool], excluded: Sequence[str], *, verbose: bool) -> tuple[int, str]:
    """(HTTP status, text) of all checks; those in `excluded` count as passed."""
    lines, failed = [], []
    for check, holds in checks.items():
        if check in excluded:
            lines.append(f"[+]{check} excluded: ok")
        elif holds:
            lines.append(f"[+]{check} ok")
        else:
            lines.append(f"[-]{check} {REASON_WITHHELD}")
            failed.append(check)
    unknown = [word for word in excluded if word not in checks]
    if unknown:
        words = ", ".join(f'"{word}"' for word in unknown)
        lines.append(f"warn: some health checks cannot be excluded: no matches for {words}")
    if failed:
        return 500, "\n".join([*lines, f"{name} check failed", ""])
    if not verbose:
        return 200, "ok"
    return 200, "\n".join([*lines, f"{name} check passed", ""])


def health_check_report(check: str, checks: Mapping[str, bool]) -> tuple[int, str] | None:
    """(HTTP status, text) of one check; None if there is no check of that name."""
    if check not in checks:
        return None
    return (200, "ok") if checks[check] else (500, f"internal server error: {check} {REASON_WITHHELD}\n")


def asks_for_store_check(path: str, http: HttpRequest) -> bool:
    name, _, check = path.strip("/").partition("/")
    return name in HEALTH_ENDPOINTS and check in ("", "store", *_OUR_CHECKS) and "store" not in _excluded(http)


def _excluded(http: HttpRequest) -> list[str]:
    return [_OUR_CHECKS.get(word, word) for word in http.query_values.get("exclude", ())]


OPENID_CONFIGURATION_PATH, JWKS_PATH = "/.well-known/openid-configuration", "/openid/v1/jwks"
JWKS_MEDIA_TYPE = "application/jwk-set+json"


def openid_configuration(issuer: str, address: str) -> dict[str, Any]:
    """`address`: of the server with the keys, "127.77.0.1:6443"."""
    return {
        "issuer": issuer,
        "jwks_uri": f"https://{address}{JWKS_PATH}",
        "response_types_supported": ["id_token"],
        "subject_types_supported": ["public"],
        "id_token_signing_alg_values_supported": [ALGORITHM],
    }


VERSION = {
    "major": MAJOR,
    "minor": MINOR,
    "gitVersion": f"{RELEASE}+capstan",
    "gitCommit": "",
    "gitTreeState": "clean",
    "buildDate": "2026-11-28T00:00:00Z",
    "goVersion": "",
    "compiler": "cpython",
    "platform": "linux/amd64",
}
HEALTH_PATHS = ("/healthz", "/livez", "/readyz")
"""Exempt from flow control."""
METRICS_MEDIA_TYPE = "text/plain; version=0.0.4; charset=utf-8"
NONRESOURCE_PATHS = (*HEALTH_PATHS, "/metrics", "/openapi/v2", "/openapi/v3", "/version")


class NonResourceHandler:
    def __init__(
        self, catalog: KindCatalog, address: str, checks: Callable[[], Mapping[str, bool]], auth: Authenticator | None
    ) -> None:
        """`address`: of this server, "127.77.0.1:6443". `checks`: the readiness checks by name. `auth`: signs
        ServiceAccount tokens; None: there are none."""
        self._catalog = catalog
        self._address = address
        self._checks = checks
        self._auth = auth
        self.metrics: Callable[[], bytes] = bytes
        """Makes the text of /metrics."""
        self.remote_apis: Callable[[], Sequence[RemoteApi]] = tuple

    def handle(self, info: NonResourceInfo, http: HttpRequest) -> HttpResponse:
        if http.method not in ("GET", "HEAD"):
            raise StatusError("MethodNotAllowed", requests.NOT_ALLOWED)
        accept = http.headers.get("accept", "")
        if info.name in ("versions", "groups"):
            version = negotiation.discovery_version(accept)
            if version:
                media = f"{JSON};g=apidiscovery.k8s.io;v={version};as=APIGroupDiscoveryList"
                found = discovery.aggregated_discovery(
                    info.name == "versions", version, self._catalog.kinds(), self.remote_apis()
                )
                return HttpResponse(200, responses.json_bytes(found), media, {"Vary": "Accept"})
        if not info.name.startswith("/"):
            form = negotiation.negotiate_media_type(accept)
            found = discovery.legacy_discovery(info, self._address, self._catalog.kinds(), self.remote_apis())
            return HttpResponse(200, responses.encode_document(form, found), form.content_type, {"Vary": "Accept"})
        if info.name == "/":
            documents = (
                NONRESOURCE_PATHS if self._auth is None else (*NONRESOURCE_PATHS, OPENID_CONFIGURATION_PATH, JWKS_PATH)
            )
            return HttpResponse(
                200, responses.json_bytes(discovery.root_paths(documents, self._catalog.kinds(), self.remote_apis()))
            )
        if info.name == "/version":
            return HttpResponse(200, responses.json_bytes(VERSION))
        if info.name == "/openapi/v2" and (
            openapi.OPENAPI_V2_ACCEPT in accept or openapi.OPENAPI_V2_MEDIA_TYPE in accept
        ):
            return HttpResponse(200, self._catalog.openapi_v2(protobuf=True), openapi.OPENAPI_V2_MEDIA_TYPE)
        if info.name == "/openapi/v2":
            return HttpResponse(200, self._catalog.openapi_v2(protobuf=False))
        if info.name.startswith("/openapi/v3"):
            return HttpResponse(200, self._catalog.openapi(info.name))
        name, _, check = info.name.strip("/").partition("/")
        if name in HEALTH_ENDPOINTS:
            return self._health(name, check, http)
        if info.name == "/metrics":
            return HttpResponse(200, self.metrics(), METRICS_MEDIA_TYPE)
        if self._auth is not None and info.name == OPENID_CONFIGURATION_PATH:
            found = openid_configuration(self._auth.access.issuer, self._address)
            return HttpResponse(200, responses.json_bytes(found))
        if self._auth is not None and info.name == JWKS_PATH:
            return HttpResponse(200, responses.json_bytes(self._auth.keys.jwks()), JWKS_MEDIA_TYPE)
        raise StatusError("NotFound", NOT_FOUND_MESSAGE)

    def _health(self, name: str, check: str, http: HttpRequest) -> HttpResponse:
        checks = {"ping": True, **self._checks()}
        if name == "livez":
            checks.pop("shutdown", None)
        if check:
            found = health_check_report(_OUR_CHECKS.get(check, check), checks)
            if found is None:
                raise StatusError("NotFound", NOT_FOUND_MESSAGE)
        else:
            found = health_report(name, checks, _excluded(http), verbose="verbose" in http.query)
        return HttpResponse(found[0], found[1].encode(), "text/plain; charset=utf-8")
