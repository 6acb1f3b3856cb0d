"""Treats the request and the answer of a review like those of any other create: it decodes the whole object, reports
unknown fields, and gives the answer its metadata."""

from collections.abc import Sequence
from dataclasses import replace
from functools import cache
from typing import Any

from cluster.api.meta import Object
from cluster.api.patching.managed_fields import Manager, track_create
from cluster.api.schemas.schema import REGISTRY, Struct
from cluster.api.validation.field_errors import MAX_REPORTED, ROOT, UNDECODABLE, Errors, at
from cluster.api.validation.strict_fields import drop_unknown, unknown_paths
from cluster.api.wire.empty_values import without_empty
from cluster.apiserver.errors import bad_request
from cluster.apiserver.rest import review_specs
from cluster.apiserver.rest.request_info import ReviewInfo
from cluster.base.errors import StatusError

_WIPED = ("uid", "creationTimestamp", "deletionTimestamp", "deletionGracePeriodSeconds", "selfLink", "managedFields")
"""The metadata that the server removes from every new object."""


@cache
def _struct(kind: str) -> Struct:
    own = review_specs.struct_of(kind)
    fields = dict(own.fields or {})
    fields["metadata"] = replace(fields["metadata"], type=REGISTRY.struct("ObjectMeta"))
    return replace(own, fields=fields)


def decode(info: ReviewInfo, body: Any, validation: str, duplicates: Sequence[str] = ()) -> tuple[Object, list[str]]:
    """Returns the review without unknown and empty fields, and the warnings about it. Raises BadRequest.

    `validation` is the request's fieldValidation.
    """
    kind, struct = info.kind.kind, _struct(info.kind.kind)
    if type(body) is not dict:
        raise _undecodable(kind, "the body must be an object")
    head = {"kind": kind, "apiVersion": info.kind.api_version}
    for name, expected in head.items():
        if (body.get(name) or expected) != expected:
            raise bad_request(f"the object's {name} is {body[name]!s:.64}; this path is for {expected}")
    known, errors = drop_unknown(struct, body), Errors()
    review = dict(head)
    for name, field in (struct.fields or {}).items():
        if name not in head and field.type.fill is not None:
            review[name] = field.type.fill({} if known.get(name) is None else known[name])
            field.type.check(review[name], at(ROOT, name), errors)
    if wrong := next((error for error in errors.found if error.reason == UNDECODABLE), None):
        raise _undecodable(kind, str(wrong))
    unknown = list(unknown_paths(struct, body, ""))
    problems = [*duplicates, *(f'unknown field "{path}"' for path in unknown[:MAX_REPORTED])]
    if len(unknown) > MAX_REPORTED:
        problems.append(f"and {len(unknown) - MAX_REPORTED} more unknown fields")
    if problems and validation == "Strict":
        raise _undecodable(kind, f"strict decoding error: {', '.join(problems)}")
    return _in_namespace(info, without_empty(review)), [] if validation == "Ignore" else problems


def _undecodable(kind: str, text: str) -> StatusError:
    return bad_request(f'{kind} in version "v1" cannot be handled as a {kind}: {text}')


def _in_namespace(info: ReviewInfo, review: Object) -> Object:
    meta = {name: value for name, value in review["metadata"].items() if name not in _WIPED}
    named = meta.pop("namespace", "")
    if info.namespace:
        if named not in ("", info.namespace):
            raise bad_request("the namespace of the provided object does not match the namespace sent on the request")
        meta["namespace"] = info.namespace
    if info.kind.kind == "SelfSubjectRulesReview" and not review["spec"].get("namespace"):
        raise bad_request("no namespace on request: set spec.namespace")
    return {**review, "metadata": meta}


def with_metadata(answer: Object, review: Object, manager: str, time: str) -> Object:
    """Returns the answer to a decoded review with the metadata that Kubernetes gives it."""
    kind = review["kind"]
    if kind == "SelfSubjectReview":
        return {**answer, "metadata": {"creationTimestamp": time}}
    if kind == "SelfSubjectRulesReview":
        return answer
    owner = Manager(manager, review["apiVersion"], time, struct=_struct(kind))
    return {**answer, "metadata": track_create(review, owner)["metadata"]}
