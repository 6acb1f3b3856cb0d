"""ServiceAccount: every pod runs as an account of its namespace, and every container finds the account's token.

The token's volume is added unless the pod or the account opts out; the kubelet requests the token when the pod starts.
Source: Kubernetes, "ServiceAccount admission controller" and "Bound service account token volume".
"""

from cluster.api.meta import Object, dict_or_empty, safe_encode, uid_of
from cluster.api.service_account import SERVICE_ACCOUNT, TOKEN_VOLUME_PREFIX
from cluster.apiserver.admission.review import CREATE, Plugin, Review, Sources, maps
from cluster.base.errors import StatusError

DEFAULT = "default"
MIRROR = "kubernetes.io/config.mirror"
PATH = SERVICE_ACCOUNT
PREFIX = TOKEN_VOLUME_PREFIX
SECONDS = 3607
"""Of a token's life: Kubernetes' number, by which these tokens differ from those that users request."""
ROOT_CA = "kube-root-ca.crt"


def set_service_account(review: Review, sources: Sources) -> None:
    spec = review.spec()
    if not spec.get("serviceAccountName"):
        review.with_spec(serviceAccountName=spec.get("serviceAccount") or DEFAULT)


def _set_account_for_token(review: Review, sources: Sources) -> None:
    projections = (dict_or_empty(volume.get("projected")) for volume in maps(review.spec().get("volumes")))
    if any("serviceAccountToken" in source for each in projections for source in maps(each.get("sources"))):
        set_service_account(review, sources)


def service_account_not_found(review: Review, name: str) -> StatusError:
    return review.forbidden(
        f'error looking up service account {review.namespace}/{name}: serviceaccount "{name}" not found',
        field="spec.serviceAccountName",
        absent=f"ServiceAccount/{review.namespace}/{name}",
    )


def mount(review: Review, sources: Sources) -> None:
    spec = review.spec()
    account = sources.find("ServiceAccount", f"{review.namespace}/{spec.get('serviceAccountName')}") or {}
    if MIRROR in (review.current["metadata"].get("annotations") or {}):
        return
    wanted = spec.get("automountServiceAccountToken", account.get("automountServiceAccountToken"))
    fields: Object = {}
    if account.get("imagePullSecrets") and not spec.get("imagePullSecrets"):
        fields["imagePullSecrets"] = account["imagePullSecrets"]
    if wanted is not False:
        fields |= _mounted(review, spec)
    if fields:
        review.with_spec(**fields)


def _mounted(review: Review, spec: Object) -> Object:
    """The volume, and its mount in each container that has no other at that path."""
    there = [v for v in maps(spec.get("volumes")) if str(v.get("name")).startswith(PREFIX) and v.get("projected")]
    letters = uid_of(review.current).replace("-", "")[:5]
    name = there[0]["name"] if there else PREFIX + safe_encode(letters)
    fields: Object = {}
    for word in ("initContainers", "containers"):
        before = spec.get(word)
        if type(before) is list and all(type(container) is dict for container in before):
            after = [_with_mount(container, name) for container in before]
            if after != before:
                fields[word] = after
    volumes = spec.get("volumes") or []
    if fields and not there and type(volumes) is list:
        fields["volumes"] = [*volumes, volume(name)]
    return fields


def _with_mount(container: Object, name: str) -> Object:
    mounts = container.get("volumeMounts") or []
    if type(mounts) is not list or any(type(m) is not dict or m.get("mountPath") == PATH for m in mounts):
        return container
    return {**container, "volumeMounts": [*mounts, {"name": name, "readOnly": True, "mountPath": PATH}]}


def volume(name: str) -> Object:
    """token, ca.crt and namespace."""
    field = {"apiVersion": "v1", "fieldPath": "metadata.namespace"}
    sources = [
        {"serviceAccountToken": {"expirationSeconds": SECONDS, "path": "token"}},
        {"configMap": {"name": ROOT_CA, "items": [{"key": "ca.crt", "path": "ca.crt"}]}},
        {"downwardAPI": {"items": [{"path": "namespace", "fieldRef": field}]}},
    ]
    return {"name": name, "projected": {"defaultMode": 0o644, "sources": sources}}


PLUGIN = Plugin("ServiceAccount", {CREATE: ("Pod",)}, mutate=set_service_account)
TOKEN_PLUGIN = Plugin("ServiceAccount", {CREATE: ("Pod",)}, mutate=mount)
WITHOUT_ACCOUNTS = Plugin("ServiceAccount", {CREATE: ("Pod",)}, mutate=_set_account_for_token)
"""A simulated cluster keeps no accounts, but a pod with a projected token is invalid unless it names one."""
