"""Sets of fields: the fields of an object, the changes between two objects, and merging and removing by field.

A field is a path whose elements are written as in Kubernetes' FieldsV1:

    f:spec                    a field of an object, or a key of a map
    k:{"name":"web"}          an entry of a list with keys (all keys, sorted, with defaults)
    v:"kubernetes"            an entry of a set

Everything else is one field as a whole, such as a list without keys or a selector (Kubernetes: "Server-Side Apply",
"Merge strategy").
"""

import json
from collections import deque
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from functools import lru_cache
from typing import Any

import orjson

from cluster.api.meta import deep_copy
from cluster.api.schemas.schema import ListOf, MapOf, Struct, Type

PathElement = str
Path = tuple[PathElement, ...]
Fields = frozenset[Path]

ATOMIC_TYPE = Type("whole", lambda value, path, errors: None, atomic=True)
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
        return None if _is_atomic(type) else {f"f:{name}": (_inner(type, name), item) for name, item in value.items()}
    if not isinstance(value, list) or not isinstance(type, ListOf) or not (type.keys or type.set) or type.atomic:
        return None
    parts: dict[PathElement, tuple[Type | None, Any]] = {}
    repeated: dict[PathElement, list[Any]] = {}
    for item in value:
        step = _step(type, item)
        if step is None:
            return None  # entries without a key cannot be owned separately
        if step in parts:
            repeated.setdefault(step, [parts[step][1]]).append(item)
        else:
            parts[step] = (type.item, item)
    for step, items in repeated.items():
        parts[step] = (None, tuple(items))
    return parts


def _entries(parts: Iterable[Any]) -> list[Any]:
    """Returns the entries of a list from its parts. Entries that share a key are one field, which is a tuple."""
    return [entry for part in parts for entry in (part if isinstance(part, tuple) else (part,))]


def _is_atomic(type: Type | None) -> bool:
    return type is not None and type.atomic


def _inner(type: Type | None, name: str) -> Type | None:
    if isinstance(type, MapOf):
        return type.value
    if not isinstance(type, Struct):
        return None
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
            zero = 0 if found.type.name == "integer" else ""
            value = zero if found.default is None and found.required else found.default
        if value is not None:
            keys[name] = value
    return f"k:{_compact(keys)}" if keys else None


def _joins(type: Type | None, one: Any, other: Any) -> bool:
    """Whether two values of a field are merged field by field."""
    alike = (isinstance(one, dict) and isinstance(other, dict)) or (isinstance(one, list) and isinstance(other, list))
    return alike and _parts(type, one) is not None and _parts(type, other) is not None


# ── sets and changes ─────────────────────────────────────────────────────────────────────────────────────────


def field_set(type: Type | None, value: Any, path: Path = (), *, include_maps: bool = False) -> Fields:
    """Returns the fields of an applied object. With `include_maps` they are those that an update owns when it adds the
    value: every map and list is then a field, as well as what it holds."""
    return frozenset(_fields(type, value, path, include_maps))


def _fields(type: Type | None, value: Any, path: Path, made: bool) -> Iterator[Path]:
    parts = _parts(type, value)
    if path and (made or parts is None or value == {}):
        yield path
    for step, (inner, item) in (parts or {}).items():
        # An entry of a list or a key of a map is a field, whatever it holds.
        if not (isinstance(type, Struct) and type.field(step[2:])):
            yield (*path, step)
        yield from _fields(inner, item, (*path, step), made)


def encode_value(type: Type | None, value: Any) -> dict[str, Any]:
    """The same as `encode(field_set(..., include_maps=True))`, but in one pass: every create needs it."""
    if value.__class__ is not dict:
        return _encoded_list(type, value)
    plan = _plan if len(value) <= _MOST_PLANNED and isinstance(type, Struct) else _steps
    tree: dict[str, Any] = {}
    for name, step, inner in plan(type, tuple(value)):
        item = value[name]
        below = None if item.__class__ in _LEAVES else encode_value(inner, item)
        tree[step] = {".": _EMPTY, **below} if below else _EMPTY
    return tree


def _steps(type: Type | None, names: tuple[str, ...]) -> list[tuple[str, PathElement, Type | None]]:
    """Returns the key, path element and type of each field of a map with these keys, in order."""
    return [] if _is_atomic(type) else [(name, f"f:{name}", _inner(type, name)) for name in sorted(names)]


_plan = lru_cache(maxsize=8192)(_steps)
"""Remembers the results of `_steps`, since a client writes structs with the same keys again and again."""


def _encoded_list(type: Type | None, value: Any) -> dict[str, Any]:
    tree: dict[str, Any] = {}
    for step, (inner, item) in sorted((_parts(type, value) or {}).items()):
        below = encode_value(inner, item)
        tree[step] = {".": _EMPTY, **below} if below else _EMPTY
    return tree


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
    before, after = _parts(type, old), _parts(type, new)
    if old is None and after:
        before = {}
    if before is None or after is None or (old is not None and old.__class__ is not new.__class__):
        changes.modified.add(path)
        changes.removed.update((*path, step) for step in before or ())
        return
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
    """Returns a new value: `live` with everything in `config`. A null replaces only what is one field."""
    if config is None and _parts(type, live):
        return deep_copy(live)
    if not _joins(type, live, config):
        return deep_copy(config)
    before, after = _parts(type, live) or {}, _parts(type, config) or {}
    merged = {step: deep_copy(item) for step, (_, item) in before.items() if step not in after}
    for step, (inner, item) in after.items():
        merged[step] = merge(inner, before[step][1], item) if step in before else deep_copy(item)
    if isinstance(live, dict):
        return {step[2:]: merged[step] for step in {**before, **after}}
    return _entries(merged[step] for step in _merged_order(list(before), list(after)))


def _merged_order(live: list[PathElement], config: list[PathElement]) -> Iterator[PathElement]:
    """Yields the entries of `config` in their order. Before each come those that only `live` has, as far as they stand
    there before the next entry that both have."""
    ahead, known, wanted = deque(live), set(live), set(config)
    shared = deque(step for step in config if step in known)
    for step in config:
        while ahead and not (shared and ahead[0] == shared[0]):
            if (own := ahead.popleft()) not in wanted:
                yield own
        yield step
        if step in known:
            shared.popleft()
    yield from (own for own in ahead if own not in wanted)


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
        if left in ({}, []) and item not in ({}, []) and not _stays_when_empty(inner, item, gone, here):
            continue
        kept[step] = left
    if isinstance(value, dict):
        return {step[2:]: item for step, item in kept.items()}
    return _entries(kept.values())


def _stays_when_empty(type: Type | None, value: Any, gone: set[Path], path: Path) -> bool:
    """A struct goes if all of its own fields are removed, unless it is a custom one, which its schema may require."""
    if not isinstance(type, Struct):
        return False
    return not type.name or any((*path, step) not in gone for step in _parts(type, value) or ())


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
