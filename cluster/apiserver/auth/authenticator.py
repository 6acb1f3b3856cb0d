"""Authenticates requests over HTTPS, issues tokens, and has the authorizers of an apiserver with RBAC.

It reads the watch cache; before it refuses a token that the cache does not know, it waits for the cache to be as new as
the store. Source: Kubernetes, "Controlling Access to the Kubernetes API": client certificate, bearer token, anonymous.
"""

import asyncio
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import suppress
from pathlib import Path

from cluster.api.kinds import Kind
from cluster.api.meta import Object
from cluster.apiserver.auth import authentication, tokenrequest, tokens
from cluster.apiserver.auth.attributes import (
    ANONYMOUS,
    SUPERUSERS,
    Attributes,
    Authorizer,
    GroupAuthorizer,
    PolicyRule,
    UserInfo,
)
from cluster.apiserver.auth.config import AuthConfig
from cluster.apiserver.auth.node_authorizer import NodeAuthorizer
from cluster.apiserver.auth.rbac import RbacAuthorizer
from cluster.apiserver.auth.tokens import InvalidToken
from cluster.apiserver.call import Call
from cluster.apiserver.errors import bad_request, not_ready
from cluster.apiserver.storage.watch_cache import WatchCache
from cluster.base.errors import StatusError, UsageError
from cluster.pki.token_keys import TokenKeys, UnverifiableToken

ALWAYS = GroupAuthorizer("", (PolicyRule(("get",), paths=("/healthz", "/livez", "/readyz")),))
"""Kubernetes: --authorization-always-allow-paths."""
REFRESH_TIMEOUT = 1.0
"""Seconds that a refusal may wait for the cache to be as new as the store."""
MAX_VERIFIED_TOKENS = 4096


class Authenticator:
    def __init__(
        self,
        access: AuthConfig,
        cache: WatchCache,
        fresh: Callable[[float], Awaitable[None]],
        now: Callable[[], float],
        serial: Callable[[], str],
    ) -> None:
        """`fresh(seconds)`: waits until the cache is as new as the store. `serial()`: a unique name for a token.
        UsageError for a file that cannot be read."""
        self.access = access
        self.keys = TokenKeys.read(access.signing_key)
        self._cache = cache
        self._fresh = fresh
        self._now = now
        self._serial = serial
        self._static = _static(access.token_file)
        self._verified: dict[str, Object] = {}
        self.rbac = RbacAuthorizer(cache)
        self.authorizers: tuple[Authorizer, ...] = (SUPERUSERS, ALWAYS, NodeAuthorizer(cache), self.rbac)

    def is_allowed(self, user: UserInfo, attributes: Attributes) -> bool:
        return any(authorizer.allows(user, attributes) for authorizer in self.authorizers)

    async def wait_until_fresh(self) -> None:
        """Wait until roles and bindings are as new as the store's, but not for long: without a store the cache must
        do."""
        with suppress(TimeoutError, StatusError):
            async with asyncio.timeout(REFRESH_TIMEOUT):
                await self._fresh(REFRESH_TIMEOUT)

    def rules(self, user: UserInfo, namespace: str) -> Sequence[PolicyRule]:
        """The permissions that the user may grant to others."""
        return [rule for authorizer in (SUPERUSERS, self.rbac) for rule in authorizer.rules(user, namespace)]

    # ── authentication ───────────────────────────────────────────────────────────────────────────────────────

    async def authenticate(self, headers: Mapping[str, str], peer: UserInfo, timeout: float) -> UserInfo:
        """`peer`: the user of the client's certificate. Unauthorized for an invalid token, even where anonymous users
        are allowed."""
        if peer is not ANONYMOUS:
            return peer
        token = authentication.bearer_token(headers)
        if token:
            try:
                return await self.authenticate_token(token, (self.access.issuer,), timeout)
            except InvalidToken as error:
                raise StatusError("Unauthorized", f"Unauthorized: {error}") from None
        if not self.access.anonymous or headers.get("authorization"):
            raise StatusError("Unauthorized", "Unauthorized")
        return ANONYMOUS

    async def authenticate_token(self, token: str, audiences: Sequence[str], timeout: float) -> UserInfo:
        """InvalidToken, with the reason. `audiences`: the token must be meant for one of them."""
        try:
            return self._authenticate_token(token, audiences)
        except InvalidToken as error:
            if not error.may_be_stale:
                raise
        try:
            async with asyncio.timeout(timeout):
                await self._fresh(timeout)
        except TimeoutError:
            raise not_ready() from None
        return self._authenticate_token(token, audiences)

    def _authenticate_token(self, token: str, audiences: Sequence[str]) -> UserInfo:
        known = self._static.get(token)
        if known is not None:
            return known
        now = self._now()
        if authentication.BOOTSTRAP.fullmatch(token):
            found = authentication.bootstrap_user(token, self.find, now)
            if found is None:
                raise InvalidToken("the bootstrap token is unknown or has expired", may_be_stale=True)
            return found
        return tokens.validate_claims(self._claims(token), self.access.issuer, audiences, self.find, now)

    def _claims(self, token: str) -> Object:
        claims = self._verified.get(token)
        if claims is None:
            try:
                claims = self.keys.verify(token)
            except UnverifiableToken as error:
                raise InvalidToken(str(error)) from None
            if len(self._verified) >= MAX_VERIFIED_TOKENS:
                self._verified.clear()
            self._verified[token] = claims
        return claims

    # ── tokens ───────────────────────────────────────────────────────────────────────────────────────────────

    def has_audience(self, token: str, audience: str) -> bool:
        """Whether a valid token is meant for this audience too."""
        try:
            self._authenticate_token(token, (audience,))
        except InvalidToken:
            return False
        return True

    async def create_token(self, kind: Kind, call: Call) -> Object:
        """The subresource `token` of a ServiceAccount: the TokenRequest with its token. NotFound, Invalid, Conflict,
        BadRequest."""
        body = call.args.any("object")
        if type(body) is not dict:
            raise bad_request("the body of the request is a TokenRequest")
        place = (call.args.namespace(kind), call.args.name())
        try:
            return self._issue(*place, body)
        except StatusError as error:
            if error.reason != "NotFound":
                raise
        await self._fresh(call.time_left())
        return self._issue(*place, body)

    def _issue(self, namespace: str, name: str, request: Object) -> Object:
        sa = self.find("ServiceAccount", f"{namespace}/{name}")
        asked = tokenrequest.parse_token_request(request, sa, (namespace, name), self.find)
        issuer, audiences = self.access.issuer, asked.audiences or (self.access.issuer,)
        terms = tokens.TokenTerms(
            issuer, audiences, asked.seconds, self._serial(), asked.bound, asked.node, asked.extended_seconds
        )
        assert sa is not None  # else parse_token_request has refused it
        now = self._now()
        token = self.keys.sign(tokens.claims_of(sa, terms, now))
        metadata = {"name": name, "namespace": namespace, "uid": sa["metadata"]["uid"]}
        return tokenrequest.with_token_status({**request, "metadata": metadata}, terms, now, token)

    def find(self, kind: str, key: str) -> Object | None:
        stored = self._cache.get(kind, key)
        return stored.obj if stored is not None else None


def _static(path: str) -> dict[str, UserInfo]:
    if not path:
        return {}
    try:
        return authentication.static_tokens(Path(path).read_text(), path)
    except OSError as error:
        raise UsageError(f"the token file cannot be read: {error.strerror}", place=path) from None
