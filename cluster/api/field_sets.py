"""Sets of fields: the fields of an object, the changes between two objects, and merging and removing by field.

A field is a path whose elements are written as in Kubernetes' FieldsV1:

    f:spec                    a field of an object, or a key of a map
    k:{"name":"web"}          an entry of a list with keys (all keys, sorted, with defaults)
    v:"kubernetes"            an entry of a set

Everything else is one field as a whole, such as a list without keys or a selector (Kubernetes: "Server-Side Apply",
"Merge strategy").
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from functools import lru_cache
from typing import Any

import orjson

from cluster.api.meta import deep_copy
from cluster.api.schema import ListOf, MapOf, Struct, Type

PathElement = str
Path = tuple[PathElement, ...]
Fields = frozenset[Path]

ATOMIC = frozenset((
    *("LabelSelector", "ObjectReference", "LocalObjectReference", "NodeSelector", "NodeSelectorTerm"),
    *("ConfigMapKeySelector", "SecretKeySelector", "ObjectFieldSelector", "ResourceFieldSelector"),
))  # fmt: skip
"""Structs that are one field (Kubernetes: x-kubernetes-map-type atomic)."""
ATOMIC_MAPS = frozenset((("ServiceSpec", "selector"), ("PodSpec", "nodeSelector")))
ATOMIC_TYPE = Type("whole", lambda value, path, errors: None)
"""The type of maps that are one field."""


# ── as FieldsV1 ──────────────────────────────────────────────────────────────────────────────────────────────


def encode(fields: Iterable[Path]) -> dict[str, Any]:
    """FieldsV1: nested maps; "." where a field that has others below it is itself in the set."""
    top: dict[str, Any] = {}
    for path in sorted(fields):
        at = top
        for step in path:
            at = at.setdefault(step, {})
        at["."] = {}
    return _without_lone_dots(top)


def _without_lone_dots(level: dict[str, Any]) -> dict[str, Any]:
    if list(level) == ["."]:
        return {}
    return {step: {} if step == "." else _without_lone_dots(level[step]) for step in sorted(level)}


def decode(value: Any) -> Fields:
    """The fields of a FieldsV1 value. ValueError if it is malformed."""
    return frozenset(_decoded(value, ()))


def _decoded(value: Any, path: Path) -> Iterator[Path]:
    if type(value) is not dict:
        raise ValueError(f"FieldsV1 is made of maps, and {value!r:.64} is none")
    if path and not value:
        yield path
    for step, inner in value.items():
        if step == ".":
            yield path
        elif step[:2] in ("f:", "k:", "v:", "i:"):
            yield from _decoded(inner, (*path, step))
        else:
            raise ValueError(f"FieldsV1 has no step {step!r:.64}")


def format_path(path: Path) -> str:
    """As in messages: .spec.containers[name="web"].image."""
    text = ""
    for step in path:
        kind, rest = step[:2], step[2:]
        if kind == "f:":
            text += f".{rest}"
        elif kind == "k:":
            keys = json.loads(rest)
            text += "[" + ",".join(f"{name}={_compact(keys[name])}" for name in sorted(keys)) + "]"
        else:
            text += f"[={rest}]"
    return text


def is_within(path: Path, tops: Iterable[Path] | set[Path]) -> bool:
    """Whether the field is one of `tops` or below one."""
    return any(path[:size] in tops for size in range(1, len(path) + 1))


# ── splitting values into fields ───────────────────────────────────────────────────────────────────────────────


def _compact(value: Any) -> str:
    try:
        return orjson.dumps(value, option=orjson.OPT_SORT_KEYS).decode()
    except TypeError:  # a number of more than 64 bits, or invalid Unicode
        return json.dumps(value, sort_keys=True, separators=(",", ":"), ensure_ascii=False)


def _parts(type: Type | None, value: Any) -> dict[PathElement, tuple[Type | None, Any]] | None:
    """The fields directly below a value, in order; None if the value is one field."""
    if isinstance(value, dict):
        if type is ATOMIC_TYPE or (isinstance(type, Struct) and type.name in ATOMIC):
            return None
        return {f"f:{name}": (_inner(type, name), item) for name, item in value.items()}
    if not isinstance(value, list) or not isinstance(type, ListOf) or not (type.keys or type.set):
        return None
    steps = [_step(type, item) for item in value]
    if None in steps or len(set(steps)) != len(steps):
        return None  # entries without a key or with the same key cannot be owned separately
    return {step: (type.item, item) for step, item in zip(steps, value, strict=True) if step is not None}


def _inner(type: Type | None, name: str) -> Type | None:
    if isinstance(type, MapOf):
        return type.value
    if not isinstance(type, Struct):
        return None
    if (type.name, name) in ATOMIC_MAPS:
        return ATOMIC_TYPE
    found = type.field(name)
    return found.type if found else None


def _step(type: ListOf, item: Any) -> PathElement | None:
    if type.set:
        return f"v:{_compact(item)}"
    if not isinstance(item, dict):
        return None
    keys = {}
    for name in type.keys:
        value = item.get(name)
        if value is None and isinstance(type.item, Struct) and (found := type.item.field(name)):
            value = found.default
        if value is not None:
            keys[name] = value
    return f"k:{_compact(keys)}" if keys else None


def _joins(type: Type | None, one: Any, other: Any) -> bool:
    """Whether two values of a field are merged field by field."""
    alike = (isinstance(one, dict) and isinstance(other, dict)) or (isinstance(one, list) and isinstance(other, list))
    return alike and _parts(type, one) is not None and _parts(type, other) is not None


# ── sets and changes ─────────────────────────────────────────────────────────────────────────────────────────


def field_set(type: Type | None, value: Any, path: Path = (), *, include_maps: bool = False) -> Fields:
    """The fields of an applied object. `include_maps`: the creator of an object owns its maps as well as their keys."""
    return frozenset(_fields(type, value, path, include_maps))


def _fields(type: Type | None, value: Any, path: Path, made: bool) -> Iterator[Path]:
    parts = _parts(type, value)
    if not parts:
        if path:
            yield path
        return
    if path and (path[-1][:2] != "f:" or (made and isinstance(value, dict) and not isinstance(type, Struct))):
        yield path
    for step, (inner, item) in parts.items():
        yield from _fields(inner, item, (*path, step), made)


def encode_value(type: Type | None, value: Any) -> dict[str, Any]:
    """The same as `encode(field_set(..., include_maps=True))`, but in one pass: every create needs it."""
    if not isinstance(value, dict):
        return _encoded_list(type, value)
    if type is ATOMIC_TYPE or (isinstance(type, Struct) and type.name in ATOMIC):
        return {}
    tree: dict[str, Any] = {}
    plan = _plan if len(value) <= _MOST_PLANNED and isinstance(type, Struct) else _steps
    for name, step, inner, dotted in plan(type, tuple(value)):
        item = value[name]
        if item.__class__ in _LEAVES:
            tree[step] = _EMPTY
            continue
        below = encode_value(inner, item)
        if below and dotted and isinstance(item, dict):
            below = {".": _EMPTY, **below}
        tree[step] = below
    return tree


@lru_cache(maxsize=8192)
def _plan(type: Type | None, names: tuple[str, ...]) -> list[tuple[str, PathElement, Type | None, bool]]:
    """For a map with these keys: (key, path element, type, whether a map there is a field itself), in order. Cached,
    since one client writes objects with the same keys again and again."""
    return list(_steps(type, names))


def _steps(type: Type | None, names: tuple[str, ...]) -> Iterator[tuple[str, PathElement, Type | None, bool]]:
    for name in sorted(names):
        inner = _inner(type, name)
        yield name, f"f:{name}", inner, not isinstance(inner, Struct)


def _encoded_list(type: Type | None, value: Any) -> dict[str, Any]:
    if not isinstance(value, list) or not isinstance(type, ListOf) or not (type.keys or type.set):
        return {}
    tree: dict[str, Any] = {}
    for item in value:
        step = _step(type, item)
        if step is None or step in tree:
            return {}  # as in `_parts`
        below = encode_value(type.item, item)
        tree[step] = {".": _EMPTY, **below} if below else below
    return dict(sorted(tree.items())) if len(tree) > 1 else tree


_EMPTY: dict[str, Any] = {}
"""Shared by all results of `encode_value`, which must not be changed."""
_MOST_PLANNED = 64
"""Maps with more keys are not cached."""
_LEAVES = (str, int, bool, float, type(None))


@dataclass(slots=True)
class Changes:
    """The changes from one object to another. `removed`: the topmost removed fields; they stand for all below them."""

    added: set[Path] = field(default_factory=set)
    modified: set[Path] = field(default_factory=set)
    removed: set[Path] = field(default_factory=set)

    def __bool__(self) -> bool:
        return bool(self.added or self.modified or self.removed)

    @property
    def touched(self) -> set[Path]:
        return self.added | self.modified


def compare(type: Type | None, old: Any, new: Any) -> Changes:
    changes = Changes()
    _compare(type, old, new, (), changes)
    return changes


def _compare(type: Type | None, old: Any, new: Any, path: Path, changes: Changes) -> None:
    if old is new or (old == new and old.__class__ is new.__class__):
        return
    if not _joins(type, old, new):
        changes.modified.add(path)
        return
    before, after = _parts(type, old) or {}, _parts(type, new) or {}
    for step in before:
        if step not in after:
            changes.removed.add((*path, step))
    for step, (inner, item) in after.items():
        if step not in before:
            changes.added |= field_set(inner, item, (*path, step), include_maps=True)
        else:
            _compare(inner, before[step][1], item, (*path, step), changes)


# ── merging and removing ──────────────────────────────────────────────────────────────────────────────────────


def merge(type: Type | None, live: Any, config: Any) -> Any:
    """A new value: `live` with everything in `config`. Lists have the order of `config`; entries that only `live` has
    stay before the entries that followed them."""
    if not _joins(type, live, config):
        return deep_copy(config)
    before, after = _parts(type, live) or {}, _parts(type, config) or {}
    both = {step: merge(after[step][0], before[step][1], after[step][1]) for step in after if step in before}
    if isinstance(live, dict):
        new = {name: deep_copy(item) for name, item in config.items() if f"f:{name}" not in before}
        return {name: both.get(f"f:{name}", item) for name, item in deep_copy(live).items()} | new
    result, waiting = [], list(before)
    for step, (_, item) in after.items():
        if step in before:
            while step in waiting and (first := waiting.pop(0)) != step:
                if first not in after:
                    result.append(deep_copy(before[first][1]))
        result.append(both.get(step, deep_copy(item)))
    return result + [deep_copy(before[step][1]) for step in waiting if step not in after]


def remove_fields(type: Type | None, value: Any, gone: set[Path], path: Path = ()) -> Any:
    """`value` without the fields in `gone`, and without lists and maps that become empty."""
    parts = _parts(type, value)
    if not parts:
        return value
    kept: dict[PathElement, Any] = {}
    for step, (inner, item) in parts.items():
        here = (*path, step)
        if here in gone:
            continue
        left = remove_fields(inner, item, gone, here)
        if left in ({}, []) and item not in ({}, []) and not isinstance(inner, Struct):
            continue
        kept[step] = left
    if isinstance(value, dict):
        return {step[2:]: item for step, item in kept.items()}
    return list(kept.values())


def orphaned_fields(last: Iterable[Path], kept: Iterable[Path]) -> set[Path]:
    """The fields of `last`, and the named fields above them, that contain no field of `kept`."""
    alive = {path[:size] for path in kept for size in range(1, len(path) + 1)}
    had = set[Path]()
    for path in last:
        had.add(path)
        had.update(path[:size] for size in range(2, len(path)) if path[size - 1][:2] == "f:")
    return had - alive


def without_subtrees(fields: Fields, tops: Mapping[Path, Any] | set[Path]) -> Fields:
    """`fields` without `tops` and everything below them."""
    return frozenset(path for path in fields if not is_within(path, tops)) if tops else fields
