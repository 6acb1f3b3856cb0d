"""Admission webhooks: which match a request, the AdmissionReview that they get, and the effect of their responses.

They are called by `rest/webhook_client.py`. Source: admission.k8s.io/v1 AdmissionReview; Kubernetes,
apiserver/pkg/admission/plugin/webhook.
"""

from __future__ import annotations

import base64
import binascii
import json
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from random import Random
from typing import Any

from cluster._base.errors import StatusError
from cluster._kubernetes.api.meta import Object, name_of, new_uid
from cluster._kubernetes.api.patch import apply
from cluster._kubernetes.api.views import slice_ports
from cluster._kubernetes.apiserver.admission.cel import CelError, CostBudget
from cluster._kubernetes.apiserver.admission.review import Review, Sources, maps
from cluster._kubernetes.apiserver.admission.rules import (
    EXEMPT,
    CelVariables,
    admission_request,
    match_conditions_hold,
    matches,
)

MUTATING, VALIDATING = "MutatingWebhookConfiguration", "ValidatingWebhookConfiguration"
REVIEW_V1 = "admission.k8s.io/v1"
NO_EFFECT = ("None", "NoneOnDryRun")
TIMEOUT = 10.0
"""Seconds, of a webhook without timeoutSeconds."""
BY_CODE = {
    400: "BadRequest",
    401: "Unauthorized",
    403: "Forbidden",
    404: "NotFound",
    405: "MethodNotAllowed",
    409: "Conflict",
    410: "Expired",
    413: "TooLarge",
    422: "Invalid",
    429: "TooManyRequests",
    503: "ServiceUnavailable",
}


@dataclass(frozen=True, slots=True)
class Webhook:
    """One webhook of one configuration."""

    configuration: str
    spec: Object
    mutating: bool

    @property
    def name(self) -> str:
        return str(self.spec.get("name", ""))

    @property
    def timeout(self) -> float:
        return float(self.spec.get("timeoutSeconds") or TIMEOUT)

    @property
    def ignores_failure(self) -> bool:
        """Whether the request passes when the call fails."""
        return bool(self.spec.get("failurePolicy", "Fail") == "Ignore")

    @property
    def review_version(self) -> str:
        """The first of its versions of AdmissionReview that the server knows."""
        known = [each for each in self.spec.get("admissionReviewVersions") or () if each in ("v1", "v1beta1")]
        return f"admission.k8s.io/{known[0]}" if known else REVIEW_V1

    @property
    def reinvocable(self) -> bool:
        return bool(self.spec.get("reinvocationPolicy") == "IfNeeded")


def matching_webhooks(review: Review, sources: Sources, kind: str) -> Iterator[Webhook]:
    """The webhooks to call, in order. A StatusError for a match condition that fails where failurePolicy is Fail."""
    if review.kind.key in EXEMPT:
        return
    facts = CelVariables(review, sources)
    for configuration in sorted(sources.all(kind), key=name_of):
        for spec in maps(configuration.get("webhooks")):
            hook = Webhook(name_of(configuration), spec, kind == MUTATING)
            if not matches(spec, facts, rules="rules"):
                continue
            try:
                if not match_conditions_hold(spec, facts, CostBudget()):
                    continue
            except CelError as error:
                if hook.ignores_failure:
                    continue
                raise review.forbidden(f"{hook.name}: {error}") from None
            if review.dry_run and spec.get("sideEffects") not in NO_EFFECT:
                raise StatusError("BadRequest", f'admission webhook "{hook.name}" does not support dry run')
            yield hook


def build_admission_review(review: Review, rng: Random, version: str = REVIEW_V1) -> tuple[str, Object]:
    """(uid, AdmissionReview) of a request."""
    uid = new_uid(rng)
    request = {"uid": uid, **admission_request(review), "object": review.obj, "oldObject": review.old}
    return uid, {"kind": "AdmissionReview", "apiVersion": version, "request": request}


def apply_response(hook: Webhook, uid: str, answer: Any, review: Review) -> None:
    """Apply a response: a patch, warnings, audit annotations, or a denial (StatusError). ValueError for a malformed
    response, which is a failure of the webhook."""
    response = answer.get("response") if type(answer) is dict else None
    if type(response) is not dict:
        raise ValueError("webhook response did not contain a response")
    version = answer.get("apiVersion"), answer.get("kind")
    strict = hook.review_version == REVIEW_V1  # v1beta1 needs neither version, uid nor patchType
    if strict and version != (REVIEW_V1, "AdmissionReview"):
        raise ValueError(
            "expected webhook response of admission.k8s.io/v1, Kind=AdmissionReview, got "
            f"{version[0]}, Kind={version[1]}"
        )
    if strict and response.get("uid") != uid:
        raise ValueError(f'expected response.uid="{uid}", got "{response.get("uid")}"')
    for warning in response.get("warnings") or ():
        review.warn(str(warning)[:256])
    for key, value in (response.get("auditAnnotations") or {}).items():
        review.annotations[f"{hook.name}/{key}"] = str(value)
    if response.get("allowed") is not True:
        raise denied(hook.name, response.get("status"))
    patch = response.get("patch")
    if patch and hook.mutating:
        if strict and response.get("patchType") != "JSONPatch":
            raise ValueError('webhook returned response.patch but response.patchType is not "JSONPatch"')
        _apply_patch(review, patch)
    elif patch:
        raise ValueError("webhook returned a patch, which a validating one may not")


def _apply_patch(review: Review, patch: str) -> None:
    if review.obj is None:
        raise ValueError("webhook returned a patch of an object that is being deleted")
    try:
        operations = json.loads(base64.b64decode(patch, validate=True))
    except (binascii.Error, ValueError, TypeError) as error:
        raise ValueError(f"the patch cannot be read: {error}") from None
    try:
        new = apply(review.obj, operations, "json")
    except StatusError as error:
        raise ValueError(f"the patch cannot be applied: {error.message}") from None
    replace_object(review, new)


def replace_object(review: Review, new: Any) -> None:
    """ValueError if a patch has made another object of it."""
    assert review.obj is not None
    if type(new) is not dict or type(new.get("metadata")) is not dict:
        raise ValueError("the patch leaves no object")
    for field in ("name", "namespace", "uid"):
        if new["metadata"].get(field) != review.obj["metadata"].get(field):
            raise ValueError(f"the patch changes metadata.{field}")
    if (new.get("kind"), new.get("apiVersion")) != (review.obj.get("kind"), review.obj.get("apiVersion")):
        raise ValueError("the patch changes what kind of object it is")
    review.obj = new


def denied(name: str, status: Any) -> StatusError:
    """Kubernetes: webhook errors.ToStatusErr."""
    status = status if type(status) is dict else {}
    code = status.get("code")
    code = code if type(code) is int and 400 <= code < 600 else 400
    by = f'admission webhook "{name}" denied the request'
    message, reason = status.get("message"), str(status.get("reason") or "")
    text = f"{by}: {message}" if message else f"{by}: {reason}" if reason else f"{by} without explanation"
    known = BY_CODE.get(code, "InternalError" if code >= 500 else "BadRequest")
    details = status.get("details") if type(status.get("details")) is dict else {}
    return StatusError(known, text, details, definite=True)


def call_failed(hook: Webhook, why: str) -> StatusError:
    """Kubernetes' InternalError for a failed call of a webhook with failurePolicy Fail."""
    text = f'Internal error occurred: failed calling webhook "{hook.name}": {why}'
    causes = [{"message": text.removeprefix("Internal error occurred: ")}]
    return StatusError("InternalError", text, {"causes": causes}, definite=True)


# ── endpoints ────────────────────────────────────────────────────────────────────────────────────────────────


@dataclass(frozen=True, slots=True)
class WebhookEndpoint:
    """`url`: as in messages, with the timeout. `address`: host and port to connect to; ("", 0): those of the URL.
    `name`: the server name that the certificate must have."""

    url: str
    address: tuple[str, int] = ("", 0)
    name: str = ""
    ca: bytes = b""


def resolve_endpoint(hook: Webhook, sources: Sources) -> WebhookEndpoint:
    """Of a URL, or of a Service with a ready endpoint. ValueError when there is none."""
    config = hook.spec.get("clientConfig") or {}
    try:
        ca = base64.b64decode(config.get("caBundle") or "", validate=True)
    except (binascii.Error, ValueError):
        raise ValueError("unable to load root certificates: caBundle is not base64") from None
    timeout = f"?timeout={hook.timeout:g}s"
    if config.get("url"):
        return WebhookEndpoint(f"{config['url']}{timeout}", ca=ca)
    service = config.get("service") or {}
    namespace, name = str(service.get("namespace") or ""), str(service.get("name") or "")
    port = service.get("port") or 443
    host = f"{name}.{namespace}.svc"
    path = str(service.get("path") or "").lstrip("/")
    url = f"https://{host}:{port}/{path}{timeout}"
    found = sources.find("Service", f"{namespace}/{name}")
    if found is None:
        raise ValueError(f'failed to call webhook: Post "{url}": service "{name}" not found')
    wanted = next((p for p in maps((found.get("spec") or {}).get("ports")) if p.get("port") == port), None)
    if wanted is None:
        raise ValueError(f'failed to call webhook: Post "{url}": no service port {port} found for service "{name}"')
    address = _endpoint(sources, (namespace, name), wanted)
    if address is None:
        raise ValueError(f'failed to call webhook: Post "{url}": no endpoints available for service "{name}"')
    return WebhookEndpoint(url, address, host, ca)


def _endpoint(sources: Sources, service: tuple[str, str], wanted: Mapping[str, Any]) -> tuple[str, int] | None:
    namespace, name = service
    slices = sources.in_namespace("EndpointSlice", namespace)
    mine = [s for s in slices if (s["metadata"].get("labels") or {}).get("kubernetes.io/service-name") == name]
    for each in sorted(mine, key=name_of):
        port = _port(slice_ports(each), str(wanted.get("name") or ""))
        for endpoint in maps(each.get("endpoints")) if port else ():
            addresses = endpoint.get("addresses") or ()
            if addresses and (endpoint.get("conditions") or {}).get("ready") is not False:
                return str(addresses[0]), port
    return None


def _port(ports: Sequence[Object], name: str) -> int:
    return next((int(port["port"]) for port in ports if str(port.get("name") or "") == name and port.get("port")), 0)
