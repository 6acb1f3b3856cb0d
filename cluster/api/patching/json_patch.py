"""Applies a JSON patch as Kubernetes does. That is more lenient than RFC 6902, and clients rely on it.

- An absent field reads as null: `replace` sets it if its parent exists, and `test` for null passes.
- A negative index counts from the end of a list.
- An operation without a `value` has the value null.
"""

import json
import re
from typing import Any

from cluster.api.meta import Object, deep_copy
from cluster.base.errors import StatusError

MAX_OPERATIONS = 10_000
"""A JSON patch may have this many operations (Kubernetes: maxJSONPatchOperations)."""
MAX_COPY_BYTES = 3 << 20
"""The copy operations of one JSON patch may together copy this many bytes (Kubernetes: JSONPatchMaxCopyBytes)."""
MAX_DEPTH = 200
"""The result of a JSON patch may have this many levels of lists and maps, as a request body may."""
OPERATIONS = ("add", "remove", "replace", "move", "copy", "test")
_TOO_DEEP = f"it makes an object that is more than {MAX_DEPTH} levels deep"


class FailedPatchTest(StatusError):
    """An operation `test` of a JSON patch has found another value."""


def apply_operations(obj: Object, patch: Any) -> Object:
    """Returns the patched object as a new value. Raises BadRequest for a patch that is no list of operations, TooLarge
    for one beyond the limits, and Invalid for one that does not fit the object."""
    if not isinstance(patch, list) or not all(isinstance(operation, dict) for operation in patch):
        raise StatusError("BadRequest", "a JSON patch is an array of operations")
    if len(patch) > MAX_OPERATIONS:
        raise StatusError("TooLarge", f"{len(patch)} operations, the limit is {MAX_OPERATIONS}")
    if any(not isinstance(each.get(name), str | None) for each in patch for name in ("op", "path", "from")):
        raise StatusError("BadRequest", "the JSON patch is malformed: op, path and from are strings")
    document = _Document(deep_copy(obj))
    try:
        for operation in patch:
            document.apply(operation)
    except RecursionError:
        raise _unfit(_TOO_DEEP) from None
    if _is_deeper(document.root, MAX_DEPTH):
        raise _unfit(_TOO_DEEP)
    if not isinstance(document.root, dict):
        raise _unfit(f"it makes {_shown(document.root)} of the object")
    return document.root


class _Document:
    """A value that operations change in place."""

    def __init__(self, root: Any) -> None:
        self.root = root
        self._copied = 0

    def apply(self, operation: Object) -> None:
        op, path, value = operation.get("op"), operation.get("path"), deep_copy(operation.get("value"))
        if op not in OPERATIONS:
            raise _unfit(f"op is {_shown(op)}, and not one of {', '.join(OPERATIONS)}")
        if op == "test":
            if not _equal(self.root if path == "" else self._get(path), value):
                text = f"testing value {path} failed: it is not {_shown(value)}"
                raise FailedPatchTest("Invalid", _unfit(text).message)
        elif op == "replace" and path == "":
            self.root = value
        elif op == "replace":
            parent, key = self._find(path)
            parent[key] = value
        elif op == "remove":
            self._remove(path)
        elif op == "move":
            self._add(path, self._remove(operation.get("from")))
        else:
            self._add(path, self._copy(operation.get("from")) if op == "copy" else value)

    def _get(self, path: str | None) -> Any:
        parent, key = self._find(path)
        return parent.get(key) if isinstance(parent, dict) else parent[key]

    def _copy(self, path: str | None) -> Any:
        value = self._get(path)
        self._copied += _size(value, MAX_COPY_BYTES - self._copied)
        return deep_copy(value)

    def _add(self, path: str | None, value: Any) -> None:
        parent, key = self._find(path, inserts=True)
        if isinstance(parent, dict):
            parent[key] = value
        else:
            parent.insert(key, value)

    def _remove(self, path: str | None) -> Any:
        parent, key = self._find(path)
        if isinstance(parent, dict) and key not in parent:
            raise _unfit(f"there is no {path} to remove")
        return parent.pop(key)

    def _find(self, path: str | None, *, inserts: bool = False) -> tuple[Any, Any]:
        """Returns the map or list that holds the path's last step, and that step as its key or index."""
        steps = [step.replace("~1", "/").replace("~0", "~") for step in (path or "").split("/")[1:]]
        if not steps:
            raise _unfit(f"{_shown(path)} is no path of a field, such as /spec/replicas")
        parent = self.root
        for step in steps[:-1]:
            if isinstance(parent, list):
                parent = parent[_index(step, len(parent), path)]
            else:
                parent = parent.get(step) if isinstance(parent, dict) else None
        if isinstance(parent, dict):
            return parent, steps[-1]
        if not isinstance(parent, list):
            raise _unfit(f"the parent of {path} is no map or list; add the parent first")
        return parent, len(parent) if inserts and steps[-1] == "-" else _index(steps[-1], len(parent) + inserts, path)


def _index(step: str, places: int, path: str | None) -> int:
    if not re.fullmatch(r"[+-]?[0-9]{1,18}", step) or not -places <= int(step) < places:
        raise _unfit(f"{_shown(step)} in {path} is no index of that list")
    return int(step) % places


def _equal(one: Any, other: Any) -> bool:
    """Compares two values as JSON. Python's own comparison would take true for 1."""
    return bool(one == other) and json.dumps(one, sort_keys=True) == json.dumps(other, sort_keys=True)


def _unfit(why: str) -> StatusError:
    return StatusError("Invalid", f"the JSON patch does not fit the object: {why}")


def _shown(value: Any) -> str:
    text = json.dumps(value)
    return text if len(text) <= 60 else f"{text[:60]}..."


def _size(value: Any, most: int) -> int:
    """Returns the approximate size of a value as JSON, in bytes. Raises TooLarge if it is more than `most`."""
    size, left = 0, [value]
    while left:
        item = left.pop()
        size += len(item) + 2 if isinstance(item, str) else 2
        if isinstance(item, dict):
            size += sum(len(key) + 4 for key in item)
            left += item.values()
        elif isinstance(item, list):
            left += item
        if size > most:
            text = f"the copy operations of the JSON patch copy more than {MAX_COPY_BYTES} bytes"
            raise StatusError("TooLarge", text)
    return size


def _is_deeper(value: Any, levels: int) -> bool:
    """Returns whether the value has more than so many levels of lists and maps."""
    level = [value]
    for _ in range(levels):
        inner = (item.values() if isinstance(item, dict) else item for item in level if isinstance(item, dict | list))
        level = [item for items in inner for item in items if isinstance(item, dict | list)]
        if not level:
            return False
    return True
