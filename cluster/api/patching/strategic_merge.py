"""Applies a strategic merge patch, which merges some lists by a key and may hold directives.

The entries that a patch names have the order of the patch, or of its `$setElementOrder`. New ones come before those
that the patch does not name, so an init container that is patched in runs first.
"""

from collections import Counter, deque
from typing import Any

from cluster.api.meta import Object, deep_copy, list_or_empty
from cluster.api.schemas.schema import ListOf, Struct, Type
from cluster.base.errors import StatusError

Keys = tuple[str, ...]

_ORDER = "$setElementOrder/"
_DELETE = "$deleteFromPrimitiveList/"
_GONE: Any = object()
_MAX_REPEATS = 100
"""A list in a patch may have this many entries with one first key. They are compared each with each."""
_MERGED_SETS = ("finalizers", "podCIDRs")
EXCEPTIONS: dict[tuple[str, str], Keys | None] = {
    ("CertificateSigningRequestStatus", "conditions"): None,
    ("CustomResourceDefinitionStatus", "conditions"): None,
    ("PodStatus", "hostIPs"): ("ip",),
    ("ResourceClaimStatus", "devices"): None,
    ("ResourceRequirements", "claims"): None,
    ("ValidatingAdmissionPolicyStatus", "conditions"): None,
}
"""The merge keys of lists that a strategic patch treats otherwise than server-side apply does."""


def merge_keys(parent: Type | None, name: str) -> Keys | None:
    """Returns the keys by which a patch merges that list of a struct: () for a set, None if it replaces the list."""
    type = _field(parent, name)
    if parent is None or not isinstance(type, ListOf):
        return None
    if type.set:
        return () if name in _MERGED_SETS else None
    return EXCEPTIONS.get((parent.name, name), type.keys or None)


def is_replaced(parent: Type | None, name: str) -> bool:
    """Returns whether a patch replaces that map of a struct as a whole."""
    return parent is not None and (parent.name, name) == ("PodDisruptionBudgetSpec", "selector")


def merge_map(target: Object, patch: Object, type: Type | None) -> Object:
    """Returns the patched map, and may change `target`. Raises BadRequest for a malformed patch."""
    if "$patch" in patch:
        if patch["$patch"] not in ("replace", "delete"):
            raise _malformed(f"unknown patch type: {patch['$patch']!r} (known: replace, delete)")
        return {} if patch["$patch"] == "delete" else {k: deep_copy(v) for k, v in patch.items() if k != "$patch"}
    if (retained := _retained(patch)) is not None:
        target = {name: value for name, value in target.items() if name in retained}
    for name in dict.fromkeys(key.removeprefix(_ORDER) for key in patch if not key.startswith(_DELETE)):
        if name != "$retainKeys":
            _merge_field(target, patch, name, type)
    for key in patch:
        if key.startswith(_DELETE) and isinstance(items := target.get(key.removeprefix(_DELETE)), list):
            leaving = _Index(_directive(patch, key) or [], ())
            items[:] = [item for item in items if leaving.find(item) is None]
    return target


def _merge_field(target: Object, patch: Object, name: str, parent: Type | None) -> None:
    old, value, order = target.get(name), patch.get(name), _directive(patch, _ORDER + name)
    type, keys = _field(parent, name), merge_keys(parent, name)
    if isinstance(old, dict) and isinstance(value, dict) and not is_replaced(parent, name):
        target[name] = merge_map(old, value, type)
    elif keys is not None and isinstance(old, list) and (isinstance(value, list) or name not in patch):
        target[name] = _merge_list(old, value or [], keys, order, type.item if isinstance(type, ListOf) else None)
    elif name in patch and (value is None or _has_directive(value)):
        target.pop(name, None)
    elif name in patch:
        target[name] = _plain(value)
        if keys is not None and order is not None and isinstance(value, list):
            target[name] = _ordered(target[name], [], order, keys[:1])


def _merge_list(old: list[Any], patch: list[Any], keys: Keys, order: list[Any] | None, item: Type | None) -> list[Any]:
    if keys:
        _check_entries([*patch, *(order or ())], keys[0])
    elif any(_has_directive(entry) and entry["$patch"] != "replace" for entry in patch):
        raise _malformed(f"a list of strings knows only the patch type replace; remove items with {_DELETE}NAME")
    if len(keys) > 1:
        _check_repeats(patch, keys[0])
        _check_repeats(order or [], keys[0])
    named = [entry for entry in patch if not _has_directive(entry)]
    directives = [entry for entry in patch if _has_directive(entry)]
    if not any(_repeats_first_key(entries, keys) for entries in (old, named, order or [])):
        keys = keys[:1]
    if order:
        _check_order(named, order, keys[:1])
    if any(entry["$patch"] == "replace" for entry in directives):
        return _ordered(_plain(named), old, order or [], keys)
    merged = _without(old, directives, keys) if keys else _distinct(old)
    kept, places = list(merged), _Index(merged, keys)
    for entry in named:
        index = places.find(entry)
        if index is None:
            places.add(entry, len(merged))
            merged.append(_plain(entry))
        elif keys:
            merged[index] = merge_map(merged[index], entry, item)
            places.change(index, merged[index])
    result = _ordered(merged, kept, named, keys)
    # Kubernetes merges in place, so for $setElementOrder the first new entries stand where deleted ones made room.
    return result if order is None else _ordered(result, merged[: len(old)], order, keys)


def _repeats_first_key(entries: list[Any], keys: Keys) -> bool:
    """Returns whether two entries share their first key. Kubernetes merges by that key alone, and so mixes up the ports
    53/TCP and 53/UDP. Where that key is repeated, the other keys count here."""
    firsts = [repr(entry.get(keys[0])) for entry in entries if isinstance(entry, dict)] if len(keys) > 1 else []
    return len(set(firsts)) < len(firsts)


def _check_entries(entries: list[Any], key: str) -> None:
    for entry in entries:
        if not isinstance(entry, dict):
            raise _malformed(f"an entry of the patch is {entry!r:.60}, where an object with {key} is meant")
        if entry.get("$patch", "delete") not in ("replace", "delete"):
            raise _malformed(f"unknown patch type: {entry['$patch']!r} (known: replace, delete)")
        if key not in entry and entry.get("$patch") != "replace":
            raise _malformed(f"map: {entry} does not contain declared merge key: {key}")


def _check_repeats(entries: list[Object], key: str) -> None:
    for value, count in Counter(repr(entry.get(key)) for entry in entries).items():
        if count > _MAX_REPEATS:
            raise _malformed(f"a list in the patch has more than {_MAX_REPEATS} entries with the {key} {value:.60}")


def _check_order(named: list[Any], order: list[Any], keys: Keys) -> None:
    ahead = (entry.get(keys[0]) if keys else entry for entry in order)
    if not all((entry[keys[0]] if keys else entry) in ahead for entry in named):
        raise _malformed("the entries of a list in the patch are not in the order of its $setElementOrder")


def _without(entries: list[Any], deletions: list[Object], keys: Keys) -> list[Any]:
    result, places = list(entries), _Index(entries, keys)
    for deletion in deletions:
        while (index := places.find(deletion)) is not None:
            places.remove(deletion, index)
            result[index] = _GONE
    return [entry for entry in result if entry is not _GONE]


def _distinct(items: list[Any]) -> list[Any]:
    places = _Index(items, ())
    return [item for index, item in enumerate(items) if places.find(item) == index]


def _retained(patch: Object) -> set[str] | None:
    if (listed := _directive(patch, "$retainKeys")) is None:
        return None
    names = {name for name in listed if isinstance(name, str)}
    for key, value in patch.items():
        if value is not None and not key.startswith("$") and key not in names:
            raise _malformed(f"the patch sets {key!r}, which its $retainKeys does not list")
    return names


def _directive(patch: Object, name: str) -> list[Any] | None:
    if name in patch and not isinstance(patch[name], list):
        raise _malformed(f"{name} is an array, not {patch[name]!r:.60}")
    return list_or_empty(patch[name]) if name in patch else None


def _has_directive(value: Any) -> bool:
    return isinstance(value, dict) and "$patch" in value


def _plain(value: Any) -> Any:
    """Returns a new value for a place where there is nothing to merge with: without nulls and directives, and without
    the maps that have a `$patch`."""
    if isinstance(value, dict):
        kept = ((k, v) for k, v in value.items() if v is not None and not _has_directive(v))
        return {k: _plain(v) for k, v in kept if not k.startswith((_ORDER, _DELETE, "$retainKeys"))}
    return [_plain(item) for item in value if not _has_directive(item)] if isinstance(value, list) else value


def _malformed(why: str) -> StatusError:
    return StatusError("BadRequest", why)


def _field(type: Type | None, name: str) -> Type | None:
    if isinstance(type, Struct):
        field = type.field(name)
        return field.type if field else None
    return None


def _same(entry: Any, item: Object, keys: tuple[str, ...]) -> bool:
    """Compares the first key, and the others where both sides have them: 53/TCP and 53/UDP are two entries."""
    if not isinstance(entry, dict) or entry.get(keys[0]) != item[keys[0]]:
        return False
    return all(entry[key] == item[key] for key in keys[1:] if key in entry and key in item)


def _ordered(merged: list[Any], original: list[Any], order: list[Any], keys: tuple[str, ...]) -> list[Any]:
    """Sorts the merged entries as `order` does. Entries that it lacks stay before those that they preceded in
    `original`."""

    wanted, old = _Index(order, keys), _Index(original, keys)
    places = [(wanted.find(item), item) for item in merged]
    listed = deque(sorted(((at, item) for at, item in places if at is not None), key=lambda pair: pair[0]))
    result: list[Any] = []
    for own in (item for at, item in places if at is None):
        before = old.find(own)
        while listed:
            there = old.find(listed[0][1])
            if before is not None and there is not None and before < there:
                break
            result.append(listed.popleft()[1])
        result.append(own)
    return result + [item for _, item in listed]


class _Index:
    """Finds entries of a list by their first merge key, or by value if there are no keys. Without this index a patch of
    10,000 entries would need 100 million comparisons."""

    def __init__(self, entries: list[Any], keys: tuple[str, ...]) -> None:
        self._keys = keys
        self._entries: dict[int, Any] = {}
        self._places: dict[Any, list[int]] = {}
        for index, entry in enumerate(entries):
            self.add(entry, index)

    def add(self, entry: Any, index: int) -> None:
        self._entries[index] = entry
        if not self._keys or (isinstance(entry, dict) and self._keys[0] in entry):
            self._places.setdefault(self._mark(entry), []).append(index)

    def change(self, index: int, entry: Any) -> None:
        """Replaces an entry by one with the same first key."""
        self._entries[index] = entry

    def remove(self, item: Any, index: int) -> None:
        self._places[self._mark(item)].remove(index)

    def find(self, item: Any) -> int | None:
        """The index of the first equal entry, None if there is none."""
        if self._keys and not (isinstance(item, dict) and self._keys[0] in item):
            return None
        for index in self._places.get(self._mark(item), ()):
            entry = self._entries[index]
            if _same(entry, item, self._keys) if self._keys else entry == item:
                return index
        return None

    def _mark(self, entry: Any) -> Any:
        value = entry[self._keys[0]] if self._keys else entry
        return repr(value) if isinstance(value, dict | list) else value
