"""The claims of ServiceAccounts' tokens, and their validation: account, bound object, audience and time.

Signatures are in `cluster.pki.token_keys`. Source: Kubernetes, "Configure Service Accounts for Pods"
(pkg/serviceaccount: claims.go, legacy.go).
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from cluster.api.meta import Object, deleting
from cluster.apiserver.auth.attributes import ACCOUNT, UserInfo, service_account_user

Find = Callable[[str, str], Object | None]
"""(kind, key) -> the object in the watch cache."""

PRIVATE = "kubernetes.io"
LEGACY_ISSUER, LEGACY = "kubernetes/serviceaccount", "kubernetes.io/serviceaccount/"
EXTRA = "authentication.kubernetes.io/"
LEAST_SECONDS, MOST_SECONDS, DEFAULT_SECONDS = 600, 1 << 32, 3600
SLACK = 10
"""Seconds by which clocks of one cluster may differ."""


class InvalidToken(Exception):
    """The reason why a token is refused. `may_be_stale`: an object is missing, which a newer cache may have."""

    def __init__(self, why: str, *, may_be_stale: bool = False) -> None:
        super().__init__(why)
        self.may_be_stale = may_be_stale


@dataclass(frozen=True, slots=True)
class BoundObject:
    """The object whose deletion ends a token: "Pod", "Secret" or "Node"."""

    kind: str
    name: str
    uid: str


@dataclass(frozen=True, slots=True)
class TokenTerms:
    """`seconds`: how long the token is valid. `serial`: unique among all tokens."""

    issuer: str
    audiences: tuple[str, ...]
    seconds: int
    serial: str
    bound: BoundObject | None = None
    node: BoundObject | None = None
    """The node of the pod that it is bound to."""
    extended_seconds: int = 0
    """Seconds after which it really expires, if that is later."""


def claims_of(sa: Object, terms: TokenTerms, now: float) -> Object:
    """The claims of a token for the account `sa`."""
    meta = sa["metadata"]
    private: Object = {
        "namespace": meta["namespace"],
        "serviceaccount": {"name": meta["name"], "uid": meta["uid"]},
    }
    for bound in (terms.node, terms.bound):
        if bound is not None:
            private[bound.kind.lower()] = {"name": bound.name, "uid": bound.uid}
    if terms.extended_seconds:
        private["warnafter"] = int(now) + terms.seconds
    return {
        "aud": list(terms.audiences),
        "exp": int(now) + (terms.extended_seconds or terms.seconds),
        "iat": int(now),
        "nbf": int(now),
        "iss": terms.issuer,
        "jti": terms.serial,
        "sub": f"{ACCOUNT}{meta['namespace']}:{meta['name']}",
        PRIVATE: private,
    }


def validate_claims(
    claims: Mapping[str, Any], issuer: str, audiences: Sequence[str], find: Find, now: float
) -> UserInfo:
    """The user; InvalidToken with the reason."""
    if claims.get("iss") == LEGACY_ISSUER:
        return _legacy(claims, find)
    if claims.get("iss") != issuer:
        raise InvalidToken("it was issued by another cluster")
    ends, begins = claims.get("exp"), claims.get("nbf") or 0
    if not isinstance(ends, int) or not isinstance(begins, int):
        raise InvalidToken("it has no expiration time")
    if now > ends + SLACK:
        raise InvalidToken("service account token has expired")
    if now < begins - SLACK:
        raise InvalidToken("service account token is not valid yet")
    meant = claims.get("aud") or []
    if not set(audiences) & set(meant if isinstance(meant, list) else [meant]):
        raise InvalidToken("it is meant for another audience")
    private = _map(claims.get(PRIVATE))
    namespace = str(private.get("namespace") or "")
    named = _map(private.get("serviceaccount"))
    _check_identity(find, "ServiceAccount", namespace, named)
    extra = [(EXTRA + "credential-id", (f"JTI={claims.get('jti')}",))]
    for word, kind in (("secret", "Secret"), ("pod", "Pod"), ("node", "Node")):
        ref = _map(private.get(word))
        if not ref:
            continue
        if kind != "Node" or not private.get("pod"):  # a pod's token names the node, but is not bound to it
            _check_identity(find, kind, "" if kind == "Node" else namespace, ref)
        if kind != "Secret":
            extra += [(f"{EXTRA}{word}-name", (str(ref["name"]),)), (f"{EXTRA}{word}-uid", (str(ref["uid"]),))]
    return service_account_user(namespace, str(named["name"]), str(named["uid"]), tuple(extra))


def _legacy(claims: Mapping[str, Any], find: Find) -> UserInfo:
    namespace, name = (
        str(claims.get(LEGACY + "namespace") or ""),
        str(claims.get(LEGACY + "service-account.name") or ""),
    )
    uid = str(claims.get(LEGACY + "service-account.uid") or "")
    _check_identity(find, "ServiceAccount", namespace, {"name": name, "uid": uid})
    key = f"{namespace}/{claims.get(LEGACY + 'secret.name')}"
    secret = find("Secret", key)
    if secret is None or deleting(secret):
        raise InvalidToken(
            "service account token has been invalidated: its Secret is gone", may_be_stale=secret is None
        )
    return service_account_user(namespace, name, uid)


def _check_identity(find: Find, kind: str, namespace: str, ref: Mapping[str, Any]) -> None:
    """InvalidToken if the object is another one than when the token was issued."""
    name, uid = str(ref.get("name") or ""), str(ref.get("uid") or "")
    found = find(kind, f"{namespace}/{name}" if namespace else name)
    if found is None:
        raise InvalidToken(f'{_words(kind)} "{name}" not found', may_be_stale=True)
    if found["metadata"].get("uid") != uid:
        text = f"{_words(kind)} UID ({found['metadata'].get('uid')}) does not match claim ({uid})"
        raise InvalidToken(text, may_be_stale=True)
    if kind == "ServiceAccount" and deleting(found):
        raise InvalidToken("service account has been deleted")


def _words(kind: str) -> str:
    return "service account" if kind == "ServiceAccount" else kind.lower()


def _map(value: Any) -> Mapping[str, Any]:
    return value if isinstance(value, dict) else {}
