"""Validation of CustomResourceDefinitions (Kubernetes: pkg/apis/apiextensions/validation).

Whether the names are free depends on other definitions and is decided later, in `naming.py`.
"""

from collections.abc import Iterator
from contextlib import suppress
from typing import Any

from cluster.api import jsonpath
from cluster.api.admissionregistration.validation import client_config, review_versions
from cluster.api.meta import Object
from cluster.api.validation import formats
from cluster.api.validation.field_errors import ROOT, Errors, MapKey, Path, at
from cluster.api.validation.field_validation import immutable

COLUMN_TYPES = ("integer", "number", "string", "boolean", "date")
COLUMN_FORMATS = ("int32", "int64", "float", "double", "byte", "date", "date-time", "password")
MAX_SELECTABLE_FIELDS = 8
PROTECTED = (".k8s.io", ".kubernetes.io")
_SPEC = at(ROOT, "spec")
_STORED = at(ROOT, "status", "storedVersions")
_APPROVAL = "api-approved.kubernetes.io"
_BESIDE_STATUS = frozenset(
    """description type format title maximum exclusiveMaximum minimum exclusiveMinimum maxLength minLength pattern
    maxItems minItems uniqueItems multipleOf required items properties externalDocs example
    x-kubernetes-preserve-unknown-fields x-kubernetes-validations""".split()
)
"""The keywords that the root of a schema may have if the status is written separately."""


def kind_name(text: str) -> str | None:
    wrong = formats.dns_1035(text.lower())
    return wrong and f"may have mixed case, but should otherwise match: {wrong}"


def definition(obj: Object, errors: Errors) -> None:
    spec = obj["spec"]
    names, group = spec["names"], spec["group"]
    if group and (wrong := formats.dns_subdomain(group)):
        errors.invalid(at(_SPEC, "group"), group, wrong)
    elif group and "." not in group:
        errors.invalid(at(_SPEC, "group"), group, "should be a domain with at least one dot")
    _approved(obj, group, errors)
    if names["kind"] and names["kind"] == names["listKind"]:
        errors.invalid(at(_SPEC, "names", "listKind"), names["listKind"], "kind and listKind may not be the same")
    if spec.get("preserveUnknownFields"):
        text = "cannot set to true, set x-kubernetes-preserve-unknown-fields to true in spec.versions[*].schema instead"
        errors.invalid(at(_SPEC, "preserveUnknownFields"), True, text)
    _conversion(spec["conversion"], at(_SPEC, "conversion"), errors)
    _versions(spec.get("versions") or [], errors)


def _conversion(conversion: Object, path: Path, errors: Errors) -> None:
    """Kubernetes reports these errors at the paths that the fields had in v1beta1."""
    webhook = conversion.get("webhook") or {}
    config, versions = webhook.get("clientConfig"), webhook.get("conversionReviewVersions") or None
    at_config, at_versions = at(path, "webhookClientConfig"), at(path, "conversionReviewVersions")
    if conversion["strategy"] != "Webhook":
        for place, value in ((at_config, config), (at_versions, versions)):
            if value is not None:
                errors.forbidden(place, "should not be set when strategy is not set to Webhook")
        return
    if config is None:
        errors.required(at_config, "required when strategy is set to Webhook")
    else:
        client_config(config, at_config, errors)
        if config.get("url") is None and (service := config.get("service")) is not None:
            for name in ("name", "namespace"):
                if not service.get(name):
                    errors.required(at(at_config, "service", name))
            if not 0 < service["port"] < 65536:
                why = "port is not valid: must be between 1 and 65535, inclusive"
                errors.invalid(at(at_config, "service", "port"), service["port"], why)
    review_versions(versions or (), at_versions, errors)


def _approved(obj: Object, group: str, errors: Errors) -> None:
    """Groups of Kubernetes itself need an annotation (KEP-1111)."""
    if not f".{group}".endswith(PROTECTED):
        return
    value = (obj["metadata"].get("annotations") or {}).get(_APPROVAL, "")
    where = at(ROOT, "metadata", "annotations", MapKey(_APPROVAL))
    text = f'protected groups must have approval annotation "{_APPROVAL}"'
    if not value:
        errors.required(where, f"{text}, see https://github.com/kubernetes/enhancements/pull/1111")
    elif not value.startswith("unapproved") and not value.partition("://")[2]:
        errors.invalid(where, value, f'{text} with either a URL or a reason starting with "unapproved"')


def distinct(versions: list[Object], field: str) -> Iterator[tuple[Path, Any, list[Object]]]:
    """Yields the path, the value and the versions of each use of a field. Where all versions agree in it, Kubernetes
    reports its errors once, directly below spec."""
    values = [version.get(field) for version in versions]
    if values and values[0] is not None and all(value == values[0] for value in values):
        yield at(_SPEC, "validation" if field == "schema" else field), values[0], versions
    else:
        for index, version in enumerate(versions):
            if field in version:
                yield at(_SPEC, "versions", index, field), version[field], [version]


def _versions(versions: list[Object], errors: Errors) -> None:
    path, names = at(_SPEC, "versions"), [version["name"] for version in versions]
    if sum(bool(version["storage"]) for version in versions) != 1:
        errors.invalid(path, names, "must have exactly one version marked as storage version")
    if len(set(names)) != len(names):
        errors.invalid(path, names, "must contain unique version names")
    if names and names[0] and (wrong := formats.dns_1035(names[0])):
        errors.invalid(at(_SPEC, "version"), names[0], wrong)
    for index, version in enumerate(versions):
        if _schema_of(version) is None:
            errors.required(at(path, index, "schema", "openAPIV3Schema"), "schemas are required")
        if "deprecationWarning" in version and (wrong := _deprecation(version)):
            errors.invalid(at(path, index, "deprecationWarning"), version["deprecationWarning"], wrong)
    for place, holder, users in distinct(versions, "schema"):
        if holder.get("openAPIV3Schema") is not None:
            _schema(holder["openAPIV3Schema"], at(place, "openAPIV3Schema"), users, errors)
    for place, subresources, _ in distinct(versions, "subresources"):
        if "scale" in subresources:
            _scale(subresources["scale"], at(place, "scale"), errors)
    for place, columns, _ in distinct(versions, "additionalPrinterColumns"):
        for index, column in enumerate(columns):
            _column(column, at(place, index), errors)
    for place, fields, users in distinct(versions, "selectableFields"):
        for version in users:
            _selectable(fields, _schema_of(version), place, errors)


def definition_create(obj: Object, errors: Errors) -> None:
    if obj["metadata"].get("name") not in (None, f"{obj['spec']['names']['plural']}.{obj['spec']['group']}"):
        errors.invalid(
            at(ROOT, "metadata", "name"), obj["metadata"]["name"], 'must be spec.names.plural+"."+spec.group'
        )
    stored = [version["name"] for version in obj["spec"].get("versions") or () if version["storage"]]
    if len(stored) != 1:
        errors.invalid(_STORED, stored, "must have exactly one stored version")


def _schema_of(version: Object) -> Any:
    return (version.get("schema") or {}).get("openAPIV3Schema")


def _deprecation(version: Object) -> str | None:
    text = version["deprecationWarning"]
    if not version.get("deprecated"):
        return "can only be set for deprecated versions"
    return None if 0 < len(text.encode()) <= 256 and text.isprintable() else "must be 1 to 256 printable characters"


def _schema(schema: Any, path: Path, versions: list[Object], errors: Errors) -> None:
    from cluster.api.apiextensions.schema_validation import (
        check_schema,  # slow to import, and rarely needed
    )

    check_schema(schema, path, errors)
    if isinstance(schema, dict) and any("status" in (version.get("subresources") or {}) for version in versions):
        where = "at the root of the schema if the status subresource is enabled"
        if schema.get("type") not in (None, "", "object"):
            errors.invalid(at(path, "type"), schema["type"], f'only "object" is allowed as the type {where}')
        elif others := [word for word in schema if word not in _BESIDE_STATUS]:
            errors.invalid(path, others, f"these keywords are not allowed {where}")


def _scale(scale: Object, path: Path, errors: Errors) -> None:
    for field, tops in (
        ("specReplicasPath", (".spec.",)),
        ("statusReplicasPath", (".status.",)),
        ("labelSelectorPath", (".spec.", ".status.")),
    ):
        text = scale.get(field)
        if not text and field != "labelSelectorPath":
            errors.required(at(path, field))
        elif text and not text.startswith(tops):
            errors.invalid(at(path, field), text, f"should be a json path under {' or '.join(t[:-1] for t in tops)}")
        elif text:
            _readable(text, at(path, field), errors)


def _column(column: Object, path: Path, errors: Errors) -> None:
    if not column.get("name"):
        errors.required(at(path, "name"))
    if not column.get("type"):
        errors.required(at(path, "type"), f"must be one of {','.join(sorted(COLUMN_TYPES))}")
    for field, words in (("type", COLUMN_TYPES), ("format", COLUMN_FORMATS)):
        if column.get(field) and column[field] not in words:
            errors.invalid(at(path, field), column[field], f"must be one of {','.join(sorted(words))}")
    if not column.get("jsonPath"):
        errors.required(at(path, "JSONPath"))
    elif not column["jsonPath"].startswith("."):
        errors.invalid(at(path, "JSONPath"), column["jsonPath"], "must be a simple json path starting with .")
    else:
        _readable(column["jsonPath"], at(path, "JSONPath"), errors)


def _readable(path: str, where: Path, errors: Errors) -> None:
    try:
        jsonpath.parse(path)
    except ValueError as error:
        errors.invalid(where, path, f"is an invalid path: {error}")


def _selectable(fields: list[Object], schema: Any, path: Path, errors: Errors) -> None:
    from cluster.api.apiextensions.schema_validation import field_path
    from cluster.api.apiextensions.structural_schema import parse_schema

    root = None
    with suppress(ValueError, LookupError, TypeError, AttributeError, RecursionError):  # reported with the schema
        root = parse_schema(schema)
    if root is None:
        if schema is None:
            errors.invalid(path, "", "may only be set beside a schema")
        return
    seen: set[str] = set()
    for index, field in enumerate(fields):
        where, name = at(path, index, "jsonPath"), field.get("jsonPath")
        if not name:
            errors.required(where)
            continue
        parts, found = field_path(root, name)
        if found is None or "[" in name:
            errors.invalid(where, name, "is an invalid path: does not refer to a valid field")
            continue
        if parts[0] == "metadata":
            errors.invalid(where, name, "must not point to fields in metadata")
        if found.type not in ("string", "integer", "boolean"):
            errors.invalid(where, name, "must point to a field of type string, boolean or integer")
        if name in seen:
            errors.duplicate(where, name)
        seen.add(name)
    if len(seen) > MAX_SELECTABLE_FIELDS:
        errors.too_many(path, len(seen), MAX_SELECTABLE_FIELDS)


def definition_update(new: Object, old: Object, errors: Errors) -> None:
    """Group, scope and names are fixed once objects can exist, and versions stay while objects are stored in them."""
    fixed = ("spec.group", "spec.names.plural", *(("spec.scope", "spec.names.kind") if established(old) else ()))
    immutable(*fixed)(new, old, errors)
    known = [version["name"] for version in new["spec"].get("versions") or ()]
    for index, name in enumerate((old.get("status") or {}).get("storedVersions") or ()):
        if name not in known:
            errors.invalid(
                at(_STORED, index),
                name,
                f"missing from spec.versions; {name} was previously a storage version, and must remain in spec.versions"
                f" until a storage migration ensures no data remains persisted in {name} and removes {name} from "
                "status.storedVersions",
            )


def established(definition: Object) -> bool:
    """Whether objects of the kind are served."""
    return condition(definition, "Established")


def condition(definition: Object, type: str) -> bool:
    conditions = (definition.get("status") or {}).get("conditions") or ()
    return any(each["type"] == type and each["status"] == "True" for each in conditions)
