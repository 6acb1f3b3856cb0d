"""The ConversionReview that a conversion webhook gets, and the checks of its answer.

Source: Kubernetes, "Versions in CustomResourceDefinitions".
"""

from collections.abc import Sequence
from typing import Any

from cluster.api.meta import Object, dict_or_empty
from cluster.api.schemas.schema import REGISTRY
from cluster.api.validation.field_errors import ROOT, Errors

REVIEW_VERSIONS = ("v1", "v1beta1")
_V1 = "apiextensions.k8s.io/v1"
_MUTABLE = ("labels", "annotations")


class WrongObjects(ValueError):
    """A webhook has reported success, but its objects are not those that it was asked for."""


def build_review(webhook: Object, uid: str, objects: Sequence[Object], api_version: str) -> Object:
    """Returns the request in the first of the webhook's versions of ConversionReview that the server knows."""
    version = next(each for each in webhook["conversionReviewVersions"] if each in REVIEW_VERSIONS)
    request = {"uid": uid, "desiredAPIVersion": api_version, "objects": list(objects)}
    return {"kind": "ConversionReview", "apiVersion": f"apiextensions.k8s.io/{version}", "request": request}


def converted_objects(review: Object, answer: Any) -> list[Object]:
    """Returns the objects of the answer to `review`. Raises ValueError if it is a refusal or breaks the rules."""
    request, found = review["request"], _response(review, dict_or_empty(answer)).get("convertedObjects") or []
    if type(found) is not list:
        raise ValueError("response.convertedObjects is no list")
    if len(found) != len(request["objects"]):
        raise WrongObjects(f"{len(found)} objects, expected {len(request['objects'])}")
    result = []
    for index, (sent, converted) in enumerate(zip(request["objects"], map(dict_or_empty, found), strict=True)):
        if wrong := _wrong_identity(sent, converted, request["desiredAPIVersion"]):
            raise WrongObjects(f"invalid object at index {index}: {wrong}")
        result.append({**converted, "metadata": _metadata(sent["metadata"], converted["metadata"], index)})
    return result


def _response(review: Object, answer: Object) -> Object:
    is_strict, uid = review["apiVersion"] == _V1, review["request"]["uid"]  # v1beta1 needs neither kind nor uid
    if is_strict and (answer.get("apiVersion"), answer.get("kind")) != (_V1, "ConversionReview"):
        got = f"{answer.get('apiVersion', '/')!s:.100}, Kind={answer.get('kind', '')!s:.100}"
        raise ValueError(f"expected webhook response of {_V1}, Kind=ConversionReview, got {got}")
    response = answer.get("response")
    if type(response) is not dict:
        raise ValueError("no response provided")
    if is_strict and response.get("uid") != uid:
        raise ValueError(f'expected response.uid="{uid}", got "{response.get("uid", "")!s:.100}"')
    result = dict_or_empty(response.get("result"))
    if (status := result.get("status", "")) != "Success":
        raise ValueError(str(result.get("message") or f"response.result.status was '{status}', not 'Success'")[:5000])
    return response


def _wrong_identity(sent: Object, converted: Object, api_version: str) -> str:
    for word, name, wanted in (("groupVersion", "apiVersion", api_version), ("kind", "kind", sent["kind"])):
        if converted.get(name) != wanted:
            return f"invalid {word} (expected {wanted}, received {converted.get(name, '')!s:.100})"
    if type(converted.get("metadata")) is not dict:
        return "missing metadata in converted object"
    for word in ("name", "namespace", "UID"):
        before, after = (obj["metadata"].get(word.lower()) or "" for obj in (sent, converted))
        if before != after:
            return f"must have the same {word}: {before} != {after!s:.300}"
    return ""


def _metadata(sent: Object, converted: Object, index: int) -> Object:
    """Returns the metadata as it was sent, except for labels and annotations, which a webhook may change."""
    changed, errors = (
        {name: converted.get(name) for name in _MUTABLE if converted.get(name) != sent.get(name)},
        Errors(),
    )
    REGISTRY.struct("ObjectMeta").check(changed, (ROOT, "metadata"), errors)
    if errors.found:
        first = errors.found[0]
        raise WrongObjects(f"invalid metadata in object at index {index}: {first.path}: {first.message}")
    return {name: value for name, value in (sent | changed).items() if value or name not in changed}
