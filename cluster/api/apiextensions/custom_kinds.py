"""The kinds that a CustomResourceDefinition defines, one for each version."""

import json
import re
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from cluster.api import jsonpath
from cluster.api.apiextensions.structural_schema import StructuralSchema, field_type, parse_schema
from cluster.api.kind import DefinedVersions, Kind
from cluster.api.meta import Object, deleting, name_of
from cluster.api.printers import Printer, creation_timestamp, format_age
from cluster.api.schemas.custom_model import CustomResourceSchema, ScalePaths
from cluster.api.schemas.schema import REGISTRY, Field, Struct

AGE_COLUMN = {"name": "Age", "type": "date", "jsonPath": ".metadata.creationTimestamp"}
"""The column of versions that define none."""


def kinds_of(definition: Object) -> list[Kind]:
    """The kinds of the served versions, the preferred version first (Kubernetes: version priority)."""
    return _parse(definition)[1]


def storage_kind(definition: Object) -> Kind:
    """The kind of the version in which objects are stored, even if it is not served."""
    return _parse(definition)[0]


def _parse(definition: Object) -> tuple[Kind, list[Kind]]:
    """Returns the kind of the storage version and those of the served versions, which all know each other."""
    spec = definition["spec"]
    conversion = spec.get("conversion") or {}
    versions = DefinedVersions(conversion["webhook"] if conversion.get("strategy") == "Webhook" else None)
    pairs = [(version, kind_of(definition, version, versions)) for version in spec["versions"]]
    versions.kinds.update({kind.api_version: kind for _, kind in pairs})
    served = sorted(
        (kind for version, kind in pairs if version["served"]), key=lambda kind: version_order(kind.version)
    )
    return next(kind for version, kind in pairs if version["storage"]), served


def key_of_kind(definition: Object) -> str:
    """`Kind.key`, without the cost of parsing a schema."""
    spec, accepted = definition["spec"], (definition.get("status") or {}).get("acceptedNames") or {}
    return f"{accepted.get('kind') or spec['names']['kind']}.{spec['group']}"


class ParsedDefinitions:
    """Keeps the kinds of definitions until these change: a large schema takes a tenth of a second to parse."""

    def __init__(self) -> None:
        self._parsed: dict[str, tuple[object, Kind, list[Kind]]] = {}

    def kinds(self, definition: Object) -> tuple[Kind, list[Kind]]:
        """(`storage_kind`, `kinds_of`)."""
        source = _source(definition)
        known = self._parsed.get(name_of(definition))
        if known is not None and known[0] == source:
            _, stored, served = known
        else:
            stored, served = _parse(definition)
        self._parsed[name_of(definition)] = (source, stored, served)
        return stored, served

    def has(self, definition: Object) -> bool:
        known = self._parsed.get(name_of(definition))
        return known is not None and known[0] == _source(definition)

    def keep_only(self, names: Iterable[str]) -> None:
        self._parsed = {name: self._parsed[name] for name in names if name in self._parsed}


def _source(definition: Object) -> object:
    return definition["spec"], (definition.get("status") or {}).get("acceptedNames"), deleting(definition)


def kind_of(definition: Object, version: Mapping[str, Any], versions: DefinedVersions | None = None) -> Kind:
    spec = definition["spec"]
    names = (definition.get("status") or {}).get("acceptedNames") or spec["names"]
    parts = version.get("subresources") or {}
    columns = version.get("additionalPrinterColumns") or [AGE_COLUMN]
    return Kind(
        kind=names.get("kind") or spec["names"]["kind"],
        group=spec["group"],
        version=version["name"],
        plural=spec["names"]["plural"],
        singular=names.get("singular") or spec["names"]["singular"],
        short_names=tuple(names.get("shortNames") or ()),
        namespaced=spec["scope"] == "Namespaced",
        status=parts.get("status") is not None,
        scale=parts.get("scale") is not None,
        fields=tuple(field["jsonPath"].removeprefix(".") for field in version.get("selectableFields") or ()),
        categories=tuple(names.get("categories") or ()),
        printer=_printer(columns),
        custom=True,
        model=_model(definition, version, columns),
        versions=versions or DefinedVersions(),
    )


def _model(
    definition: Object, version: Mapping[str, Any], columns: Sequence[Mapping[str, Any]]
) -> CustomResourceSchema:
    spec = definition["spec"]
    schema = (version.get("schema") or {}).get("openAPIV3Schema") or {}
    scale = (version.get("subresources") or {}).get("scale")
    paths = None
    if scale is not None:
        paths = ScalePaths(scale["specReplicasPath"], scale["statusReplicasPath"], scale.get("labelSelectorPath") or "")
    node = parse_schema(schema)
    return CustomResourceSchema(
        node=node,
        struct=_struct(node),
        schema=schema,
        storage=next(each["name"] for each in spec["versions"] if each["storage"]),
        scale=paths,
        warning=_warning(definition, version),
        terminating=deleting(definition),
        columns=(("Name", "string", "name", NAME_DOC, 0), *(_column(column) for column in columns)),
        list_kind=spec["names"].get("listKind") or "",
    )


NAME_DOC = "Name must be unique within a namespace."


def _warning(definition: Object, version: Mapping[str, Any]) -> str:
    if not version.get("deprecated"):
        return ""
    spec = definition["spec"]
    mine = f"{spec['group']}/{version['name']} {spec['names']['kind']} is deprecated"
    return version.get("deprecationWarning") or mine


def _struct(node: StructuralSchema) -> Struct:
    """The whole object: metadata as in all kinds, and the fields of the schema."""
    inner = field_type(node)
    fields = dict(inner.fields or {}) if isinstance(inner, Struct) else {}
    string = REGISTRY.struct("ObjectMeta").field("name")
    assert string is not None
    for name in ("apiVersion", "kind"):
        fields[name] = Field(name, string.type, False, None, "")
    fields["metadata"] = Field("metadata", REGISTRY.struct("ObjectMeta"), False, None, "")
    return Struct("", accept_any, None, fields)


def accept_any(value: Any, path: Any, errors: Any) -> None:
    """`value_validation.py` checks values by their schema."""


# ── columns ──────────────────────────────────────────────────────────────────────────────────────────────────


def _column(column: Mapping[str, Any]) -> tuple[str, str, str, str, int]:
    doc = column.get("description") or f"Custom resource definition column (in JSONPath format): {column['jsonPath']}"
    return column["name"], column["type"], column.get("format") or "", doc, column.get("priority") or 0


def _printer(columns: Sequence[Mapping[str, Any]]) -> Printer:
    heads = tuple(("*" if column.get("priority") else "") + column["name"].upper() for column in columns)

    def row(obj: Object, now: float) -> list[str]:
        return [name_of(obj), *(_text(column, obj, now) for column in columns)]

    return Printer(("NAME", *heads), row)


def _text(column: Mapping[str, Any], obj: Object, now: float) -> str:
    """A cell as kubectl prints it: "" for a missing value, an age for a date."""
    if column["jsonPath"] == AGE_COLUMN["jsonPath"]:
        return format_age(creation_timestamp(obj), now)
    values = [value for value in jsonpath.find(column["jsonPath"], obj) if value is not None]
    if not values:
        return ""
    if column["type"] == "date":
        return format_age(str(values[0]), now)
    if column["type"] == "string":
        return ",".join(_shown(value) for value in values)
    return jsonpath.format_value(values[0])


def _shown(value: Any) -> str:
    if isinstance(value, dict | list):
        return json.dumps(value, separators=(",", ":"))
    return jsonpath.format_value(value)


# ── versions ─────────────────────────────────────────────────────────────────────────────────────────────────


def version_order(name: str) -> tuple[int, int, int, str]:
    """A sort key: v2, v1, v1beta2, v1alpha1, then other names in alphabetical order (Kubernetes:
    CompareKubeAwareVersionStrings)."""
    match = re.fullmatch(r"v(\d+)(?:(alpha|beta)(\d+))?", name)
    if match is None:
        return (9, 0, 0, name)
    stage = {None: 0, "beta": 1, "alpha": 2}[match[2]]
    return (stage, -int(match[1]), -int(match[3] or 0), "")
