"""Decodes a request's body by its Content-Type: JSON, YAML or Kubernetes' protobuf."""

import json
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass
from itertools import islice
from typing import Any

import orjson

from cluster.apiserver.errors import bad_request
from cluster.apiserver.rest.serialization import negotiation, protobuf
from cluster.base.documents import encoding, reader
from cluster.base.documents.composer import RepeatedKey, Rules, TooManyNodes
from cluster.base.errors import StatusError, UsageError

MAX_BODY_BYTES = 3 << 20
"""The limit of the kube-apiserver."""
MAX_YAML_NODES = 100_000
"""Values and names in a YAML body, with aliases expanded. Parsing takes 15 us for each."""
MAX_DUPLICATES = 100
"""Duplicate fields in a warning or error."""
MAX_DEPTH = 200
"""Levels of lists and maps; no kind comes close."""
_YAML = (negotiation.YAML, "application/apply-patch+yaml", "text/yaml")
_YAML_RULES = Rules(MAX_DEPTH, MAX_YAML_NODES, second_parser=False)


def check_size(size: int) -> None:
    if size > MAX_BODY_BYTES:
        raise StatusError("TooLarge", f"Request entity too large: limit is {MAX_BODY_BYTES}")


def too_slow(seconds: float) -> StatusError:
    return bad_request(f"the body did not come within {seconds:g} seconds")


def decode_body(body: bytes, content_type: str) -> Any:
    """None for an empty body. TooLarge, UnsupportedMediaType, or BadRequest with the place of the syntax error."""
    check_size(len(body))
    if not body or not body.strip():
        return None
    media = negotiation.media_type_of(content_type)
    if media == protobuf.MEDIA:
        value: Any = protobuf.decode(body)
    elif media in _YAML:
        value = _yaml(body)
    elif media == negotiation.JSON or media in negotiation.PATCH_TYPES:
        try:
            value = orjson.loads(body)
        except orjson.JSONDecodeError as error:
            raise bad_request(f"the object provided is unrecognized (must be of type JSON): {error}") from None
    else:
        raise negotiation.unsupported_media_type(content_type, (negotiation.JSON, negotiation.YAML, protobuf.MEDIA))
    if body.count(b"{") + body.count(b"[") >= MAX_DEPTH or media in _YAML:
        _check_depth(value)
    return value


def repeated_fields(body: bytes, content_type: str, decoded: Any = None) -> dict[str, str]:
    """Returns a message for each field that a body has more than once, with the path of the field after which it is
    repeated, or "" in YAML. `decoded` is the result of `decode_body`, which saves time."""
    media = negotiation.media_type_of(content_type)
    if media == protobuf.MEDIA or not body.strip():
        return {}
    if media in _YAML:
        try:
            orjson.loads(body)
        except orjson.JSONDecodeError:
            return _repeated_in_yaml(body)
    return _repeated_in_json(body, decoded)


def _repeated_in_yaml(body: bytes) -> dict[str, str]:
    try:
        warnings = reader.parse(encoding.decode(body, "body"), "body", _YAML_RULES).warnings
    except UsageError:  # which `decode_body` reports
        return {}
    found = sorted((each.line, each.key) for each in warnings if isinstance(each, RepeatedKey))
    return {f'line {line}: key "{key}" already set in map': "" for line, key in found[:MAX_DUPLICATES]}


def _repeated_in_json(body: bytes, decoded: Any) -> dict[str, str]:
    with suppress(TypeError):  # YAML may have a number that orjson refuses
        if b"\\u0022" not in body and orjson.dumps(decoded).count(b'"') == body.count(b'"'):
            return {}  # a name that was dropped would have taken its quotes along
    found: list[_DuplicateNames] = []

    def pairs(items: list[tuple[str, Any]]) -> dict[str, Any]:
        value = dict(items)
        if len(value) == len(items):
            return value
        names, seen = list[tuple[str, str]](), dict[str, None]()
        for name, _ in items:
            if name in seen:
                names.append((name, next(reversed(seen))))
            seen[name] = None
        found.append(_DuplicateNames(value, names[:MAX_DUPLICATES]))
        return value

    try:
        document = json.loads(body, object_pairs_hook=pairs)
    except ValueError, RecursionError:
        return {}
    if not found:
        return {}
    by_identity = {id(each.value): each for each in found}
    paths = islice(_paths(document, by_identity, ""), MAX_DUPLICATES)
    return {f'duplicate field "{path}"': after for path, after in paths}


@dataclass(frozen=True, slots=True)
class _DuplicateNames:
    value: dict[str, Any]
    names: list[tuple[str, str]]
    """Each repeated name, and the last new one before it."""


def _paths(value: Any, found: Mapping[int, _DuplicateNames], path: str) -> Iterator[tuple[str, str]]:
    if type(value) is dict:
        duplicates = found.get(id(value))
        if duplicates is not None:
            yield from (
                (f"{path}.{name}".lstrip("."), f"{path}.{after}".lstrip(".")) for name, after in duplicates.names
            )
        for name, item in value.items():
            yield from _paths(item, found, f"{path}.{name}".lstrip("."))
    elif type(value) is list:
        for index, item in enumerate(value):
            yield from _paths(item, found, f"{path}[{index}]")


def _yaml(body: bytes) -> Any:
    try:
        return orjson.loads(body)  # JSON is YAML, and much faster to parse: kubectl sends apply patches as JSON
    except orjson.JSONDecodeError:
        pass
    try:
        return reader.load(encoding.decode(body, "body"), "body", _YAML_RULES)
    except TooManyNodes:
        text = f"the YAML has more than {MAX_YAML_NODES} values with its aliases expanded; send JSON"
        raise StatusError("TooLarge", text) from None
    except UsageError as error:
        raise bad_request(f"the object provided is unrecognized (must be of type YAML): {str(error)[:300]}") from None


def _check_depth(value: Any) -> None:
    level = [value]
    for _ in range(MAX_DEPTH):
        level = [inner for item in level for inner in _children(item)]
        if not level:
            return
    raise bad_request(f"the object is more than {MAX_DEPTH} levels deep")


def _children(value: Any) -> list[Any]:
    if type(value) is dict:
        return [v for v in value.values() if type(v) in (dict, list)]
    if type(value) is list:
        return [v for v in value if type(v) in (dict, list)]
    return []
