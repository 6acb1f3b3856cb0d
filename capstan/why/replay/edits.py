"""Repeats a write on an object that has become another in a replay, and reads and sets the fields of objects.

A write is repeated as the change that it made, and not as the object that it sent. Say that a user sets a wrong image,
and later applies the same file with more replicas. Without the first write, the second one only scales.
"""

from collections.abc import Hashable, Iterator, Mapping, Sequence
from typing import Any, Final

from capstan.manifests.as_manifest import as_manifest
from capstan.why.replay.inputs import Object
from cluster.api.meta import deep_copy

Keys = tuple[str | int, ...]
ABSENT: Final = None
"""The API stores no nulls, so None can stand for a field that an object does not have."""
_SERVERS_OWN = ("resourceVersion", "generation", "managedFields", "uid", "creationTimestamp")
_IDENTITIES = (("name",), ("key", "effect"), ("type",))
"""The fields by which the items of a list are known: those of containers, of taints, and of conditions."""


def to_create(stored: Object) -> dict[str, Any]:
    manifest = as_manifest(stored)
    kept = ("annotations", "finalizers", "ownerReferences", "generateName")
    manifest["metadata"] |= deep_copy({name: stored["metadata"][name] for name in kept if name in stored["metadata"]})
    if stored["kind"] == "PersistentVolumeClaim" and (volume := stored["spec"].get("volumeName")):
        manifest["spec"]["volumeName"] = volume  # at its creation, only its author can have named one
    return manifest


def rebased(before: Object, after: Object, present: Object) -> dict[str, Any]:
    """Returns `present` with the changes that lead from `before` to `after`."""
    result: dict[str, Any] = _rebased(_users_part(before), _users_part(after), present)
    return result


def _users_part(obj: Object) -> Object:
    return {**obj, "metadata": {name: value for name, value in obj["metadata"].items() if name not in _SERVERS_OWN}}


def _rebased(before: Any, after: Any, present: Any) -> Any:
    if before == after:
        return present
    kinds = {type(each) for each in (before, after, present) if each is not ABSENT}
    if kinds == {dict} and present is not ABSENT:
        merged = _rebased_fields(before or {}, after or {}, present)
        return merged if merged or after is not ABSENT else ABSENT
    if kinds == {list} and present is not ABSENT:
        return _rebased_items(before or [], after or [], present) or ABSENT
    if kinds == {list} and before is not ABSENT:
        return _rebased_items(before, after or [], []) or ABSENT
    return after


def _rebased_fields(before: Mapping[Any, Any], after: Mapping[Any, Any], present: Mapping[Any, Any]) -> dict[Any, Any]:
    names = {**present, **after}
    fields = {name: _rebased(before.get(name), after.get(name), present.get(name)) for name in names}
    return {name: value for name, value in fields.items() if value is not ABSENT}


def _rebased_items(before: list[Any], after: list[Any], present: list[Any]) -> list[Any]:
    if before == present:
        return after
    for identity in _IDENTITIES:
        lists = [_by_identity(items, identity) for items in (before, after, present)]
        if all(len(known) == len(items) for known, items in zip(lists, (before, after, present), strict=True)):
            return list(_rebased_fields(*lists).values())
    if len(before) == len(after) == len(present):
        return list(map(_rebased, before, after, present, strict=False))
    removed = [item for item in before if item not in after]
    added = [item for item in after if item not in before and item not in present]
    return [*(item for item in present if item not in removed), *added]


def _by_identity(items: Sequence[Any], identity: Sequence[str]) -> dict[Hashable, Any]:
    known = (item for item in items if isinstance(item, dict) and identity[0] in item)
    return {tuple(str(item.get(name)) for name in identity): item for item in known}


# ── fields ───────────────────────────────────────────────────────────────────────────────────────────────────


def keys_of(obj: Any, path: str) -> Keys | None:
    """Returns the keys of a field such as "spec.containers[0].image", or None if the object lacks it.

    The object decides where a key ends, since one such as "nvidia.com/gpu" has a dot of its own."""
    if not path:
        return ()
    for key, text in _children(obj):
        rest = path.removeprefix(text)
        if rest != path and rest[:1] in ("", ".", "["):
            if (keys := keys_of(obj[key], rest.removeprefix("."))) is not None:
                return (key, *keys)
    return None


def _children(value: Any) -> Iterator[tuple[str | int, str]]:
    if isinstance(value, dict):
        yield from ((name, name) for name in value)
    elif isinstance(value, list):
        yield from ((number, f"[{number}]") for number in range(len(value)))


def path_of(keys: Keys) -> str:
    return "".join(f"[{key}]" if isinstance(key, int) else f".{key}" for key in keys).removeprefix(".")


def value_at(obj: Any, keys: Keys) -> Any:
    for key in keys:
        if key not in dict(_children(obj)):
            return ABSENT
        obj = obj[key]
    return obj


def with_value(obj: Object, keys: Keys, value: Any) -> Object:
    """Returns a copy that has this value, or lacks the field. It is unchanged if it lacks the field's parent."""
    copy: dict[str, Any] = deep_copy(obj)
    parent, key = value_at(copy, keys[:-1]), keys[-1]
    if value is ABSENT and value_at(parent, (key,)) is not ABSENT:
        del parent[key]
    elif value is not ABSENT and isinstance(parent, dict):
        parent[key] = value
    elif value is not ABSENT and isinstance(parent, list) and isinstance(key, int):
        parent[key : key + 1] = [value]
    return copy


def changed_fields(before: Object, after: Object) -> list[Keys]:
    """Returns the fields in which the two differ, apart from annotations and what the server keeps."""
    found = _changed(_users_part(before), _users_part(after), ())
    return [keys for keys in found if "annotations" not in keys[:2]]


def _changed(before: Any, after: Any, keys: Keys) -> Iterator[Keys]:
    if isinstance(before, dict) and isinstance(after, dict):
        for name in {**before, **after}:
            yield from _changed(before.get(name), after.get(name), (*keys, name))
    elif isinstance(before, list) and isinstance(after, list) and len(before) == len(after):
        for number, pair in enumerate(zip(before, after, strict=True)):
            yield from _changed(*pair, (*keys, number))
    elif before != after:
        yield keys
