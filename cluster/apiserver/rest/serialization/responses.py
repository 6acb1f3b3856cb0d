"""Encodes objects, lists, tables and watch events. An object's JSON is made once and cached with it
(`broadcaster.encode_item`), for all clients that read it."""

import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import cache
from typing import Any

import orjson
import yaml

from cluster.api.kinds import Kind
from cluster.api.meta import Object
from cluster.api.printers import Printer, format_age
from cluster.api.schemas import conversion
from cluster.api.schemas.custom_model import CustomResourceSchema
from cluster.api.wire.zero_values import with_zero_values
from cluster.apiserver.registry.reads import list_metadata
from cluster.apiserver.rest.serialization.negotiation import (
    PARTIAL_METADATA,
    PARTIAL_METADATA_LIST,
    TABLE,
    YAML,
    MediaTypeOptions,
)
from cluster.apiserver.storage.broadcaster import Codec, encode_item
from cluster.apiserver.storage.watch_cache import ListPage, VersionedObject
from cluster.base.documents.dumper import Dumper

Now = Callable[[], float]

CHUNK_OBJECTS = 100
"""Objects that are encoded and sent at once; the event loop serves other requests in between."""
INCLUDE_OBJECT_POLICIES = ("None", "Metadata", "Object")
_INTEGERS = ("DESIRED", "CURRENT", "READY", "UP-TO-DATE", "AVAILABLE", "VALUE", "ACTIVE", "ALLOWED DISRUPTIONS")
_COUNTS = ("DRIVERS", "VALIDATIONS", "MUTATIONS", "WEBHOOKS")
_NUMBERS_IN_TEXT_COLUMNS = ("DATA", "SECRETS", "MAXPODS", "REPLICAS", "MATCHINGPRECEDENCE", "COUNT", "REVISION",
                            "NOMINALCONCURRENCYSHARES", "QUEUES", "HANDSIZE", "QUEUELENGTHLIMIT", "UP-TO-DATE",
                            "AVAILABLE")  # fmt: skip
_BOOLEANS = "ATTACHED ATTACHREQUIRED GLOBAL-DEFAULT PODINFOONMOUNT REQUIRESREPUBLISH STORAGECAPACITY SUSPEND".split()
_SPELLINGS = {
    word.upper(): word
    for word in """AddressType AllowVolumeExpansion AttachRequired CIDRs DistinguisherMethod DriverName HandSize IP
    MatchingPrecedence MaxPods MinPods MissingPL NominalConcurrencyShares OS PV ParamKind ParamRef ParentRef
    PodInfoOnMount PolicyName PreemptionPolicy PriorityLevel QueueLengthLimit ReclaimPolicy RequestedDuration
    RequiresRepublish ServiceAccounts ShortNames SignerName StorageCapacity StorageClass StorageClassName TokenRequests
    VolumeAttributesClass VolumeBindingMode VolumeMode""".split()
}
"""The words in titles of columns that Kubernetes does not simply capitalize."""


def _scale(obj: Object, now: float) -> list[str]:
    spec, status, meta = obj.get("spec") or {}, obj.get("status") or {}, obj["metadata"]
    desired, available = spec.get("replicas", 0), status.get("replicas", 0)
    return [meta["name"], str(desired), str(available), format_age(meta.get("creationTimestamp"), now)]


SCALE_PRINTER = Printer(("NAME", "DESIRED", "AVAILABLE", "AGE"), _scale)


def json_bytes(value: Any) -> bytes:
    return orjson.dumps(value)


def json_event(type: str, obj: Object) -> bytes:
    return b'{"type":"%b","object":%b}\n' % (type.encode(), orjson.dumps(obj))


BOOKMARK_PREFIX = b'{"type":"BOOKMARK"'
"""How a bookmark starts in every encoding."""
JSON_CODEC = Codec(
    "json",
    lambda type, obj: json_event(type, with_zero_values(obj)),
    lambda obj: json_bytes(with_zero_values(obj)),
)


def convert_to_version(kind: Kind, obj: Object) -> Object:
    """The object as clients get it in the requested version. The verbs have converted a custom object already."""
    own = obj.get("kind") == kind.kind
    if kind.model is None:
        return with_zero_values(conversion.from_storage(kind, obj) if own else obj)
    return {**obj, "apiVersion": kind.api_version} if own else obj


def json_codec(kind: Kind) -> Codec:
    if kind.model is None and kind.form is None:
        return JSON_CODEC
    return Codec(
        f"json/{kind.api_version}",
        lambda type, obj: json_event(type, convert_to_version(kind, obj)),
        lambda obj: json_bytes(convert_to_version(kind, obj)),
    )


def list_item(kind: Kind, obj: Object) -> Object:
    """Returns the object as a list has it. As in Kubernetes, only a custom resource names its kind there."""
    item = convert_to_version(kind, obj)
    return item if kind.custom else {name: value for name, value in item.items() if name not in ("apiVersion", "kind")}


def encode_document(form: MediaTypeOptions, value: Any) -> bytes:
    """Any document, in the media type of `form`."""
    if form.media_type == YAML:
        text: str = yaml.dump(orjson.loads(json_bytes(value)), Dumper=Dumper, sort_keys=False, allow_unicode=True)
        return text.encode()
    return json_bytes(value)


# ── one object, and lists ────────────────────────────────────────────────────────────────────────────────────


def object_body(kind: Kind, form: MediaTypeOptions, obj: Object, now: float, include: str = "Metadata") -> bytes:
    """One object in the media type and transform of `form`. An object of another kind (a Status) is not transformed,
    except for a Scale."""
    if obj.get("kind") == "Scale" and form.transform:
        kind = replace(kind, kind="Scale", printer=SCALE_PRINTER, model=None, form=None)
    if obj.get("kind") != kind.kind or not form.transform:
        return encode_document(form, convert_to_version(kind, obj))
    if form.transform == TABLE:
        meta = {"resourceVersion": obj["metadata"].get("resourceVersion", "")}
        return encode_document(form, table(kind, [obj], meta, now, (form.version, include)))
    return encode_document(form, partial_object_metadata(obj, form.version))


def stored_body(
    kind: Kind, form: MediaTypeOptions, stored: VersionedObject, now: float, include: str = "Metadata"
) -> bytes:
    """One object from the watch cache, in the media type and transform of `form`."""
    if form.media_type != YAML and not form.transform:
        codec = json_codec(kind)
        if codec.name in stored.encoded or stored.obj.get("kind") == kind.kind:  # the first spares decoding it
            return encode_item(codec, stored)
    return object_body(kind, form, stored.obj, now, include)


def list_body(kind: Kind, form: MediaTypeOptions, page: ListPage, now: float, include: str = "Metadata") -> bytes:
    """A page of a list. Its JSON is joined from the cached JSON of its objects."""
    meta = list_metadata(page)
    if form.transform == TABLE:
        objects = [stored.obj for stored in page.items]
        return encode_document(form, table(kind, objects, meta, now, (form.version, include)))
    if form.transform in (PARTIAL_METADATA, PARTIAL_METADATA_LIST):
        items = [partial_object_metadata(stored.obj, form.version) for stored in page.items]
        head = {"kind": PARTIAL_METADATA_LIST, "apiVersion": f"meta.k8s.io/{form.version}", "metadata": meta}
        return encode_document(form, {**head, "items": items})
    head = _list_head(kind, page)
    if form.media_type == YAML:
        return encode_document(form, {**head, "items": [list_item(kind, stored.obj) for stored in page.items]})
    return b"".join(_encode_list_chunks(kind, head, page))


def list_chunks(kind: Kind, form: MediaTypeOptions, page: ListPage) -> Iterator[bytes] | None:
    """The same in chunks, so that a long list does not hold up other requests. None for a short list, and for a form
    that is not joined from cached JSON."""
    if form.transform or form.media_type == YAML or len(page.items) <= CHUNK_OBJECTS:
        return None
    return _encode_list_chunks(kind, _list_head(kind, page), page)


def _list_head(kind: Kind, page: ListPage) -> Object:
    meta = {"continue": "", **list_metadata(page)} if kind.custom else list_metadata(page)
    return {"kind": kind.list_kind, "apiVersion": kind.api_version, "metadata": meta}


def _encode_list_chunks(kind: Kind, head: Object, page: ListPage) -> Iterator[bytes]:
    codec = Codec(f"json-item/{kind.api_version}", json_event, lambda obj: json_bytes(list_item(kind, obj)))
    items = page.items
    before = json_bytes(head)[:-1] + b',"items":['
    for at in range(0, len(items), CHUNK_OBJECTS):
        yield before + b",".join([encode_item(codec, stored) for stored in items[at : at + CHUNK_OBJECTS]])
        before = b","
    yield b"]}" if items else before + b"]}"


def partial_object_metadata(obj: Object, version: str = "v1") -> Object:
    return {
        "kind": PARTIAL_METADATA,
        "apiVersion": f"meta.k8s.io/{version}",
        "metadata": obj["metadata"],
    }


# ── tables ───────────────────────────────────────────────────────────────────────────────────────────────────


def table(kind: Kind, objects: Sequence[Object], meta: Object, now: float, how: tuple[str, str]) -> Object:
    """metav1.Table with all columns; those of `kubectl get -o wide` have priority 1. `how`: (version, one of
    INCLUDE_OBJECT_POLICIES)."""
    version, include = how
    rows = []
    for obj in objects:
        cells = _row(kind, obj, now)
        row: Object = {"cells": cells, "object": None}
        if include == "Object":
            row["object"] = convert_to_version(kind, obj)
        elif include == "Metadata":
            row["object"] = partial_object_metadata(obj, version)
        rows.append(row)
    head = {"kind": TABLE, "apiVersion": f"meta.k8s.io/{version}", "metadata": meta}
    heads = column_definitions(kind.printer) if kind.model is None else _custom_columns(kind.model)
    return {**head, "columnDefinitions": heads, "rows": rows}


def _custom_columns(model: CustomResourceSchema) -> list[Object]:
    words = ("name", "type", "format", "description", "priority")
    return [
        {**dict(zip(words, column, strict=True)), "format": column[2] or ("name" if not n else "")}
        for n, column in enumerate(model.columns)
    ]


def _row(kind: Kind, obj: Object, now: float) -> list[Any]:
    if kind.model is None:
        return [cell(text) for cell, text in zip(_cell_types(kind.printer), kind.printer.row(obj, now), strict=True)]
    types = [column[1] for column in kind.model.columns]
    return [
        _cell(text) if type in ("integer", "number") else text
        for text, type in zip(kind.printer.row(obj, now), types, strict=True)
    ]


def column_definitions(printer: Printer) -> list[Object]:
    return [
        {
            "name": _title(text.lstrip("*")),
            "type": _type(text.lstrip("*"), printer),
            "format": "name" if text.lstrip("*") in ("NAME", "ATTACHER") else "",
            "description": "",
            "priority": 1 if text.startswith("*") else 0,
        }
        for text in printer.columns
    ]


def _type(column: str, printer: Printer) -> str:
    if column == "CREATED AT":
        return "date"
    if column in _BOOLEANS:
        return "boolean"
    is_count = column in _COUNTS or (column in _INTEGERS and _ready_is_number(printer))
    return "integer" if is_count and "SERVICE" not in printer.columns else "string"


def _ready_is_number(printer: Printer) -> bool:
    """READY is a number if there is a column DESIRED (ReplicaSet), else "1/1" (Pod, Deployment)."""
    return "DESIRED" in printer.columns or "READY" not in printer.columns


@cache
def _cell_types(printer: Printer) -> list[Callable[[str], Any]]:
    """Returns for each column the function that turns a printed cell into the value that a Table has."""

    def of(column: str) -> Callable[[str], Any]:
        if column in _NUMBERS_IN_TEXT_COLUMNS or _type(column, printer) == "integer":
            return _cell
        return _flag if column in _BOOLEANS or column == "ALLOWVOLUMEEXPANSION" else str

    return [of(column.lstrip("*")) for column in printer.columns]


def _flag(text: str) -> str | bool:
    return {"true": True, "false": False}.get(text, text)


def _cell(text: str) -> str | int:
    return int(text) if text.isdecimal() else text


def _title(text: str) -> str:
    """ "CLUSTER-IP" becomes "Cluster-IP", "NAME" "Name": clients print headers in capitals."""
    if text == "UP-TO-DATE":
        return text.capitalize()
    return re.sub(r"[^ -]+", lambda word: _SPELLINGS.get(word[0], word[0].capitalize()), text)


# ── events ───────────────────────────────────────────────────────────────────────────────────────────────────


def watch_codec(kind: Kind, form: MediaTypeOptions, include: str, now: Now) -> Codec:
    """The encoding of a watch's events. As tables, each event has one row, a bookmark none."""
    version = f"/{kind.api_version}" if kind.custom or kind.form is not None else ""
    if form.transform == TABLE:

        def row(type: str, obj: Object) -> bytes:
            if type == "ERROR":
                return json_event(type, obj)
            meta = {"resourceVersion": obj["metadata"].get("resourceVersion", "")}
            return json_event(
                type, table(kind, [] if type == "BOOKMARK" else [obj], meta, now(), (form.version, include))
            )

        return Codec(f"table/{form.version}/{include}{version}", row, json_bytes)
    if form.transform:

        def part(type: str, obj: Object) -> bytes:
            return json_event(type, obj if type == "ERROR" else partial_object_metadata(obj, form.version))

        return Codec(f"partial/{form.version}{version}", part, json_bytes)
    return json_codec(kind)
