"""Guards a kubelet's pages as kubeadm sets it up: anonymous requests are refused, and the apiserver reviews
tokens and permissions.

Its answers are kept for a kubelet's default times, so scrapes outlast a short loss of the masters, but not a long one.
"""

import json
from dataclasses import dataclass, field
from hashlib import sha256

from cluster.api.meta import Object
from cluster.apiserver.auth.attributes import ANONYMOUS, UserInfo
from cluster.base.errors import StatusError
from cluster.client.client import Client
from cluster.world.host import Clock

TOKEN_SECONDS, ALLOWED_SECONDS, DENIED_SECONDS = 120.0, 300.0, 30.0
MAX_REVIEWS = 256
_VERBS = {"POST": "create", "PUT": "update", "HEAD": "get"}
_SUBRESOURCES = {"metrics": ("metrics",), "stats": ("stats",), "logs": ("log",)} | {
    name: (name, "proxy") for name in ("pods", "healthz")
}
"""The subresources of the Node that allow a path, by its first part. Any other path needs `proxy`."""


@dataclass(frozen=True, slots=True)
class Credentials:
    """What a client has shown: the user of a verified certificate, or a bearer token."""

    peer: UserInfo = ANONYMOUS
    token: str = field(default="", repr=False)


class Access:
    def __init__(self, client: Client, clock: Clock, node: str) -> None:
        self._client, self._clock, self._node = client, clock, node
        self._reviews: dict[bytes, tuple[float, Object]] = {}
        """When each review expires, and its status. The one that was used longest ago is first."""

    async def check(self, method: str, path: str, credentials: Credentials) -> None:
        """Raises StatusError Unauthorized or Forbidden, or InternalError if no apiserver can review the permission."""
        user, verb = await self._authenticate(credentials), _VERBS.get(method, method.lower())
        subresources = _SUBRESOURCES.get(path.removeprefix("/").partition("/")[0], ("proxy",))
        asked = f"(user={user.name}, verb={verb}, resource=nodes, subresource(s)=[{' '.join(subresources)}])"
        for subresource in subresources:
            attributes = {"verb": verb, "resource": "nodes", "subresource": subresource, "name": self._node}
            spec = {"user": user.name, "groups": list(user.groups), "resourceAttributes": attributes}
            try:
                if (await self._review("SubjectAccessReview", spec))["allowed"]:
                    return
            except StatusError as error:
                raise StatusError("InternalError", f"Authorization error {asked}: {error.message}") from None
        raise StatusError("Forbidden", f"Forbidden {asked}")

    async def _authenticate(self, credentials: Credentials) -> UserInfo:
        if credentials.peer is not ANONYMOUS:
            return credentials.peer
        if credentials.token and credentials.token.isascii():
            try:
                status = await self._review("TokenReview", {"token": credentials.token})
            except StatusError:
                raise StatusError("Unauthorized", "Unauthorized: no apiserver has reviewed the token") from None
            if status["authenticated"]:
                return UserInfo(status["user"]["username"], tuple(status["user"]["groups"]))
        raise StatusError("Unauthorized", "Unauthorized")

    async def _review(self, kind: str, spec: Object) -> Object:
        key, now = sha256(json.dumps(spec).encode()).digest(), self._clock.monotonic()
        until, status = self._reviews.pop(key, (now, {}))
        if until <= now:
            status = await self._client.review(kind, spec)
            of_permission = ALLOWED_SECONDS if status.get("allowed") else DENIED_SECONDS
            until = now + (TOKEN_SECONDS if kind == "TokenReview" else of_permission)
        self._reviews[key] = until, status
        if len(self._reviews) > MAX_REVIEWS:
            del self._reviews[next(iter(self._reviews))]
        return status
