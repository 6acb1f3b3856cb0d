"""Makes values from the mappings in a lab's files."""

from dataclasses import MISSING, fields
from typing import Any, get_type_hints

from capstan.course.labs.process import values
from cluster.base.documents import reader
from cluster.base.errors import UsageError


def parse_mapping(text: str, place: str) -> dict[str, Any]:
    data = reader.load(text, place)
    if not isinstance(data, dict | None):
        raise UsageError("not a mapping", place=place, remedy="write lines of `name: value`")
    return data or {}


def build[T](kind: type[T], data: Any, place: str, **given: Any) -> T:
    """A dataclass from a mapping of a file; UsageError for a field that is unknown, missing or of another type."""
    known = {f.name: f for f in fields(kind) if f.name not in given}  # type: ignore[arg-type]
    remedy = f"the fields are {', '.join(known)}"
    if not isinstance(data, dict):
        raise UsageError("not a mapping", place=place, remedy=remedy)
    for name in sorted(data.keys() - known):
        raise UsageError(f"unknown field {name!r}", place=place, remedy=remedy)
    for name, declared in known.items():
        if name not in data and declared.default is MISSING and declared.default_factory is MISSING:
            raise UsageError(f"{name!r} is missing", place=place)
    hints = get_type_hints(kind)
    try:
        return kind(**{name: values.reader(hints[name], name)(value) for name, value in data.items()}, **given)
    except values.NonsenseError as error:
        raise UsageError(str(error), place=place) from None
