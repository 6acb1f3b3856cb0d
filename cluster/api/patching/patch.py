"""Applies JSON patches, JSON merge patches (RFC 7386) and strategic merge patches as Kubernetes does."""

from typing import Any, Literal

from cluster.api.meta import Object, deep_copy
from cluster.api.patching.json_patch import (
    MAX_DEPTH,
    FailedPatchTest,
    apply_operations,
)
from cluster.api.patching.strategic_merge import merge_map
from cluster.api.schemas.conversion import struct_of
from cluster.base.errors import StatusError

__all__ = ["MAX_DEPTH", "FailedPatchTest", "PatchType", "apply", "merge"]

PatchType = Literal["json", "merge", "strategic"]


def apply(obj: Object, patch: Any, type: str) -> Object:
    """The patched object as a new value. `type`: json (a list of operations), merge or strategic.

    StatusError: BadRequest for a malformed patch, Invalid for one that does not fit the object, UnsupportedMediaType
    for another type.
    """
    if type == "json":
        return apply_operations(obj, patch)
    if type not in ("merge", "strategic"):
        raise StatusError("UnsupportedMediaType", f"patch type {type!r} is not supported: use json, merge or strategic")
    if not isinstance(patch, dict):
        raise StatusError("BadRequest", f"a {type} patch is an object, not {_kind_of(patch)}")
    if type == "merge":
        result = merge(obj, patch)
        assert isinstance(result, dict)  # the patch is an object
        return result
    return merge_map(deep_copy(obj), patch, struct_of(str(obj.get("kind")), str(obj.get("apiVersion"))))


def _kind_of(value: Any) -> str:
    return "an array" if isinstance(value, list) else "null" if value is None else f"a {value.__class__.__name__}"


def merge(target: Any, patch: Any) -> Any:
    """RFC 7386: null removes a key, objects are merged, everything else (lists too) is replaced. Returns a new
    value."""
    if not isinstance(patch, dict):
        return deep_copy(patch)
    old = target if isinstance(target, dict) else {}
    result = {key: value if key in patch else deep_copy(value) for key, value in old.items()}
    for key, value in patch.items():
        if value is None:
            result.pop(key, None)
        else:
            result[key] = merge(result.get(key), value)
    return result
