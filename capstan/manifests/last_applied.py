"""The annotation in which `apply` keeps what it applied: byte for byte kubectl's, as kubectl compares it as text."""

import json
import re
from decimal import Decimal
from typing import Any

from capstan.manifests.three_way_merge import LAST_APPLIED, Object
from cluster.api.meta import annotations_of
from cluster.base.errors import UsageError

_ESCAPED_BY_GO = {ord(c): f"\\u{ord(c):04x}" for c in "<>&\u2028\u2029"}
_STRING_OR_EXPONENT = re.compile(r'"(?:[^"\\]++|\\.)*+"|([\d.]+e[-+]\d+)')


def annotated(obj: Object, live: Object | None = None) -> Object:
    """The object with its annotation; that of `live` if it says the same in another spelling."""
    applied = _without_annotation(obj)
    annotations = applied["metadata"]["annotations"]
    if not isinstance(annotations, dict):
        return obj  # the apiserver says what is wrong with it
    text = _go_json(applied)
    if live is not None and _go_json(_without_annotation(last_applied(live))) == text:
        text = annotations_of(live)[LAST_APPLIED]
    return {**applied, "metadata": {**applied["metadata"], "annotations": {**annotations, LAST_APPLIED: text}}}


def last_applied(live: Object) -> Object:
    """{} for an object that was never applied."""
    try:
        found = json.loads(annotations_of(live).get(LAST_APPLIED) or "{}")
    except ValueError:
        found = None
    if not isinstance(found, dict) or not isinstance(found.get("metadata", {}), dict):
        raise UsageError(f"its annotation {LAST_APPLIED} is not an object in JSON", remedy="remove the annotation")
    return found


def _without_annotation(obj: Object) -> Object:
    metadata = obj.get("metadata", {})
    annotations = metadata.get("annotations") or {}
    if isinstance(annotations, dict):
        annotations = {key: value for key, value in annotations.items() if key != LAST_APPLIED}
    return {**obj, "metadata": {**metadata, "annotations": annotations}}


def _go_json(value: Any) -> str:
    text = json.dumps(value, sort_keys=True, separators=(",", ":"), ensure_ascii=False)
    return _STRING_OR_EXPONENT.sub(_go_number, text).translate(_ESCAPED_BY_GO) + "\n"


def _go_number(found: re.Match[str]) -> str:
    if not found[1]:
        return found[0]
    return format(Decimal(found[1]), "f") if 1e-6 <= float(found[1]) < 1e21 else found[1].replace("e-0", "e-")
