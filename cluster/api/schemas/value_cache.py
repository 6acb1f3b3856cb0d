"""Remembers the results of checking and defaulting small values that come again and again.

The pods of one workload have equal probes, variables and resources, and all pods have the same token volume. To look
such a value up takes a fifth of the time of walking it. The key is the value's `marshal` form, which unlike `==` tells
1 from true and from 1.0.
"""

import marshal
from collections.abc import Callable
from typing import Any

from cluster.api.schemas.scalars import Check
from cluster.api.validation.field_errors import Errors, Path

MAX_BYTES, MAX_ENTRIES = 4096, 128
"""The limits of one key, and of the cache of one field. A full cache starts again empty."""
_WITHOUT_REFERENCES = 2
"""The version of `marshal` in which equal values have equal bytes."""


def _key(value: Any) -> bytes:
    """Returns b"" for a value that is not cached."""
    try:
        key = marshal.dumps(value, _WITHOUT_REFERENCES)
    except ValueError:  # it is nested too deeply, or has a class that JSON lacks
        return b""
    return key if len(key) <= MAX_BYTES else b""


def cached_check(inner: Check) -> Check:
    """Returns a check that skips the values in which `inner` has found no error before."""
    valid: set[bytes] = set()

    def check(value: Any, path: Path, errors: Errors) -> None:
        key = _key(value)
        if key in valid:
            return
        inner(value, path, errors)
        if key and not errors.found and errors.runs_rules:
            if len(valid) >= MAX_ENTRIES:
                valid.clear()
            valid.add(key)

    return check


def cached_fill(inner: Callable[[Any], Any]) -> Callable[[Any], Any]:
    """Returns a function with the results of `inner`, each of them a new copy."""
    results: dict[bytes, bytes] = {}

    def fill(value: Any) -> Any:
        key = _key(value)
        if (found := results.get(key)) is not None:
            return marshal.loads(found)
        result = inner(value)
        if key:
            if len(results) >= MAX_ENTRIES:
                results.clear()
            results[key] = marshal.dumps(result)
        return result

    return fill
