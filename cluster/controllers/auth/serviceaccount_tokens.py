"""Puts a token into each Secret of type kubernetes.io/service-account-token, and deletes it with its ServiceAccount."""

from base64 import b64encode
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any

from cluster.api import meta
from cluster.controllers.controller import Context, Controller
from cluster.controllers.plan import DONE, Delete, Object, Plan, Update, Verify
from cluster.controllers.view import View

TYPE = "kubernetes.io/service-account-token"
NAME, UID = "kubernetes.io/service-account.name", "kubernetes.io/service-account.uid"
ISSUER, CLAIM = "kubernetes/serviceaccount", "kubernetes.io/serviceaccount/"
Sign = Callable[[dict[str, Any]], str]


def token_claims(account: Object, secret: Object) -> dict[str, Any]:
    """The claims of a token that is valid until its Secret or ServiceAccount is deleted (Kubernetes: legacy.go)."""
    namespace, name = meta.namespace_of(account), meta.name_of(account)
    return {
        "iss": ISSUER,
        CLAIM + "namespace": namespace,
        CLAIM + "secret.name": meta.name_of(secret),
        CLAIM + "service-account.name": name,
        CLAIM + "service-account.uid": meta.uid_of(account),
        "sub": f"system:serviceaccount:{namespace}:{name}",
    }


def reconcile(sign: Sign, ca: str, view: View, key: str, ctx: Context) -> Plan:
    """`ca`: PEM."""
    namespace, name = meta.split_key(key)
    secret = view.get("Secret", namespace, name)
    if secret is None or secret.get("type") != TYPE or meta.deleting(secret):
        return DONE
    annotations = meta.annotations_of(secret)
    account = view.get("ServiceAccount", namespace, annotations.get(NAME, ""))
    uid = annotations.get(UID)
    if account is None or (uid and uid != meta.uid_of(account)):
        if account is not None:
            return Plan((Delete("Secret", namespace, name, meta.uid_of(secret)),))
        # The watch may deliver a new Secret before its account: a live read decides.
        missing = Verify("ServiceAccount", namespace, annotations.get(NAME, ""), "unchanged")
        return Plan((missing, Delete("Secret", namespace, name, meta.uid_of(secret))))
    data = secret.get("data") or {}
    fixed = {"ca.crt": _base64(ca), "namespace": _base64(namespace)}
    if uid and data.get("token") and fixed.items() <= data.items():
        return DONE
    token = data.get("token") or _base64(sign(token_claims(account, secret)))
    metadata = {**secret["metadata"], "annotations": {**annotations, UID: meta.uid_of(account)}}
    return Plan((Update({**secret, "metadata": metadata, "data": {**data, **fixed, "token": token}}),))


def _base64(text: str) -> str:
    return b64encode(text.encode()).decode()


def _keys(view: View, kind: str, old: Object | None, new: Object | None) -> Iterator[str]:
    obj = new or old or {}
    if kind == "Secret":
        if obj.get("type") == TYPE:
            yield meta.key_of(obj)
    elif old is None or new is None:
        for secret in view.list("Secret", meta.namespace_of(obj)):
            if secret.get("type") == TYPE and meta.annotations_of(secret).get(NAME) == meta.name_of(obj):
                yield meta.key_of(secret)


def controller(sign: Sign, ca: str) -> Controller:
    return Controller(
        name="tokens-controller",
        kinds=("Secret", "ServiceAccount"),
        keys=_keys,
        reconcile=partial(reconcile, sign, ca),
    )
