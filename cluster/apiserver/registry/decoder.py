"""Objects that come with requests: their shape is checked, unknown fields are treated as the request's fieldValidation
says, and the result is in the version that is stored."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from cluster.api.kinds import Kind
from cluster.api.meta import Object
from cluster.api.schemas import conversion
from cluster.api.validation import strict_fields
from cluster.api.validation.field_errors import MAX_REPORTED, UNDECODABLE, FieldError, format_value
from cluster.apiserver.call import Call
from cluster.apiserver.errors import bad_request, invalid
from cluster.base.errors import StatusError


def decode_request_object(kind: Kind, call: Call) -> Object:
    """The object in the request's argument `object`."""
    obj = call.args.any("object")
    if call.request is not None:  # on the bus the object names its version, over HTTPS the URL does
        kind = conversion.served_version_of(kind, obj)
    return decode(kind, obj, call)


def decode(kind: Kind, obj: Any, call: Call, patch: Any = None) -> Object:
    """`obj`, which is in the version of `kind`, as it is stored. `patch`: what has produced it, if it did."""
    known = strip_unknown_fields(kind, require_well_formed(kind, obj), call, patch)
    return conversion.to_storage(kind, _without_repeated_owners(known, call))


def _without_repeated_owners(obj: Object, call: Call) -> Object:
    owners = obj["metadata"].get("ownerReferences")
    if type(owners) is not list or len(owners) < 2 or any(type(owner) is not dict for owner in owners):
        return obj
    distinct = list({frozenset(map(repr, owner.items())): owner for owner in owners}.values())
    if len(distinct) < len(owners):
        call.warn([".metadata.ownerReferences contains duplicate entries; each is kept once"])
    return {**obj, "metadata": {**obj["metadata"], "ownerReferences": distinct}}


def require_well_formed(kind: Kind, obj: Any, *, typed: bool = True) -> Object:
    """A map with a metadata map of the right types, and (if `typed`) of that kind; else BadRequest."""
    if type(obj) is not dict:
        raise bad_request("object is required, and is a map")
    meta = obj.get("metadata", {})
    if type(meta) is not dict:
        raise bad_request("metadata is a map")
    for field in ("name", "namespace", "generateName", "resourceVersion", "uid"):
        value = meta.get(field)
        if value is not None and type(value) is not str:
            raise bad_request(f"metadata.{field} is a string")
        if value and "/" in value and field in ("name", "namespace"):  # it would lead to the key of another object
            why = f"Invalid value: {format_value(value)}: may not contain '/'"
            raise invalid(
                kind, str(meta.get("name") or ""), [FieldError(f"metadata.{field}", "FieldValueInvalid", why)]
            )
    finalizers = meta.get("finalizers") or []
    if type(finalizers) is not list or any(type(finalizer) is not str for finalizer in finalizers):
        raise bad_request("metadata.finalizers is a list of strings")
    if typed and (obj.get("kind"), obj.get("apiVersion")) != (kind.kind, kind.api_version):
        given = f"{obj.get('apiVersion')!s}, Kind={obj.get('kind')!s}"[:128]
        raise bad_request(f"the object is {given}; this is for {kind.api_version}, Kind={kind.kind}")
    return {**obj, "metadata": meta}


def strip_unknown_fields(kind: Kind, obj: Object, call: Call, patch: Any = None) -> Object:
    """The object without fields that its kind does not have: fieldValidation Strict refuses them, Warn warns, Ignore
    does neither; "" leaves them to validation."""
    mode = call.args.text("fieldValidation")
    if not mode:
        return obj
    model = kind.model
    unknown = strict_fields.unknown_fields(obj) if model is None else model.unknown_fields(obj)
    duplicates = call.args.texts("duplicates")
    if not (unknown or duplicates):
        return obj
    is_read_in_order = model is None and patch is None  # Go reads anything else into maps first, and sorts their keys
    if not is_read_in_order:
        unknown.sort(key=lambda path: (model is not None and not path.startswith("metadata."), path))
    messages = {path: f'unknown field "{path}"' for path in unknown[:MAX_REPORTED]}
    problems = [*duplicates, *messages.values()]
    if is_read_in_order and len(problems) > 1 and duplicates:
        repeated: dict[str, list[str]] = {}
        for message, after in zip(duplicates, call.args.texts("duplicatesAfter"), strict=False):
            repeated.setdefault(after, []).append(message)
        places = {message: place for place, message in enumerate(_in_order(obj, "", messages, repeated))}
        problems.sort(key=lambda message: places.get(message, -1))
    if len(unknown) > MAX_REPORTED:
        problems.append(f"and {len(unknown) - MAX_REPORTED} more unknown fields")
    if mode == "Strict":
        raise _strict_decoding_error(kind, ", ".join(problems), patch)
    if mode == "Warn":
        call.warn(problems)
    if model is not None or not unknown:
        return obj  # what the schema of a custom kind does not name is pruned with its defaults
    return strict_fields.drop_unknown_fields(obj)


def _in_order(
    value: Any, path: str, unknown: Mapping[str, str], repeated: Mapping[str, Sequence[str]]
) -> Iterator[str]:
    """Yields the messages in the order of the body. Those in `repeated` come after the field at their path."""
    if type(value) is list:
        for index, item in enumerate(value):
            yield from _in_order(item, f"{path}[{index}]", unknown, repeated)
    elif type(value) is dict:
        for name, item in value.items():
            here = f"{path}.{name}" if path else name
            yield from [unknown[here]] if here in unknown else _in_order(item, here, unknown, repeated)
            yield from repeated.get(here, ())


def check_applied_duplicates(call: Call) -> None:
    """Refuses the repeated keys of an applied configuration, or warns of them, as its fieldValidation says."""
    duplicates = call.args.texts("duplicates")
    if duplicates and call.args.text("fieldValidation") == "Strict":
        raise bad_request(f"error strict decoding YAML: {', '.join(duplicates)}")
    call.warn(duplicates)


def _strict_decoding_error(kind: Kind, problems: str, patch: Any) -> StatusError:
    return _decoding_error(kind, f"strict decoding error: {problems}", patch)


def as_decoding_error(kind: Kind, error: StatusError, patch: Any) -> StatusError:
    """Returns the error that Kubernetes has instead if a value has the wrong type, and else `error` itself. Go fails to
    decode such a body, and never validates it. Of a custom resource it decodes only the metadata."""
    wrong = [
        f"{cause['field']}: {cause['message']}"
        for cause in error.details.get("causes", ())
        if cause.get("reason") == UNDECODABLE and (not kind.custom or cause["field"].startswith("metadata."))
        if " in body must be of type " not in cause["message"]  # a default that does not fit its schema
    ]
    return _decoding_error(kind, ", ".join(wrong), patch) if wrong else error


def _decoding_error(kind: Kind, text: str, patch: Any) -> StatusError:
    if patch is not None:
        text = f"patch: Invalid value: {format_value(patch)}: {text}"
        cause = {"field": "patch", "reason": "FieldValueInvalid", "message": text.removeprefix("patch: ")}
        return StatusError("Invalid", f' "" is invalid: {text}', {"causes": [cause]})
    version = kind.api_version.rpartition("/")[2]
    return bad_request(f'{kind.kind} in version "{version}" cannot be handled as a {kind.kind}: {text}')
