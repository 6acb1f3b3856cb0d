"""Admission webhooks: which match a request, the AdmissionReview that they get, and the effect of their responses.

They are called by `outbound/webhook_calls.py`. Source: admission.k8s.io/v1 AdmissionReview; Kubernetes,
apiserver/pkg/admission/plugin/webhook.
"""

import base64
import binascii
import json
from collections.abc import Iterator
from dataclasses import dataclass
from random import Random
from typing import Any

from cluster.api.kind import Kind
from cluster.api.meta import Object, name_of, new_uid
from cluster.api.patching.patch import apply
from cluster.apiserver.admission.cel import CelError, CostBudget
from cluster.apiserver.admission.review import CONNECT, Review, Sources, maps
from cluster.apiserver.admission.rules import (
    EXEMPT,
    CelVariables,
    admission_request,
    match_conditions_hold,
    matched_version,
    matches,
)
from cluster.apiserver.outbound.webhook_calls import WebhookTarget
from cluster.base.errors import StatusError

MUTATING, VALIDATING = "MutatingWebhookConfiguration", "ValidatingWebhookConfiguration"
REVIEW_V1 = "admission.k8s.io/v1"
NO_EFFECT = ("None", "NoneOnDryRun")
TIMEOUT = 10.0
"""Seconds, of a webhook without timeoutSeconds."""
MAX_WARNINGS = 100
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

    def version_for(self, review: Review) -> Kind | None:
        return matched_version(self.spec, review, "rules")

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

    @property
    def target(self) -> WebhookTarget:
        config = self.spec.get("clientConfig") or {}
        return WebhookTarget(
            self.name, "mutating" if self.mutating else "validating", config, self.timeout, self.ignores_failure
        )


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
                seen = facts.in_version(hook.version_for(review)) if spec.get("matchConditions") else facts
                if not match_conditions_hold(spec, seen, CostBudget()):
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
    for field, form in (("allowed", bool), ("status", dict), ("warnings", list), ("auditAnnotations", dict)):
        if not isinstance(response.get(field) or form(), form):
            raise ValueError(f"response.{field} has the wrong type")
    for warning in (response.get("warnings") or ())[:MAX_WARNINGS]:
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
    try:
        operations = json.loads(base64.b64decode(patch, validate=True))
    except (binascii.Error, ValueError, TypeError, RecursionError) as error:
        raise ValueError(f"the patch cannot be read: {error}") from None
    if operations in (None, []):  # a webhook in Go that has nothing to change may encode its empty list as null
        return
    if review.obj is None:
        raise ValueError("webhook returned a patch of an object that is being deleted")
    try:
        new = apply(review.obj, operations, "json")
    except StatusError as error:
        raise ValueError(f"the patch cannot be applied: {error.message}") from None
    replace_object(review, new)


def replace_object(review: Review, new: Any) -> None:
    """ValueError if a patch has made another object of it."""
    assert review.obj is not None
    if review.operation == CONNECT:
        if new != review.obj:
            raise ValueError("the patch changes the options of a connection, which this apiserver does not support")
        return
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
