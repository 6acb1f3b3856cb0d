"""The file of steps: what a user does to an operator's objects, one document each."""

from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from cluster.api.meta import Object
from cluster.base.documents import reader
from cluster.base.errors import UsageError

MAX_STEPS = 50
FORMS = "an object with apiVersion, kind and metadata.name; `delete: OBJECT`; or, after an object, `expect: FIELDS`"


@dataclass(frozen=True, slots=True)
class Step:
    """`expect`: fields that the object has when the operator is done with it."""

    place: str
    object: Object
    delete: bool = False
    expect: Object | None = None


def read_steps(file: Path) -> list[Step]:
    steps: list[Step] = []
    for node in reader.parse_manifest(reader.read_text(file), str(file)).documents:
        place = f"{file}:{node.start_mark.line + 1}"
        match value := reader.value_of(node, str(file)):
            case {"expect": dict(fields), **rest} if not rest and steps and not steps[-1].delete:
                if steps[-1].expect is not None:
                    raise UsageError("a second `expect` for one object", place=place, remedy="put all fields into one")
                steps[-1] = replace(steps[-1], expect=fields)
            case {"delete": {"apiVersion": str(), "kind": str(), "metadata": {"name": str()}}, **rest} if not rest:
                steps.append(Step(place, value["delete"], delete=True))
            case {"apiVersion": str(), "kind": str(), "metadata": {"name": str()}} if "expect" not in value:
                steps.append(Step(place, dict(value)))
            case _:
                raise UsageError("this is no step", place=place, remedy=FORMS)
    if not 0 < len(steps) <= MAX_STEPS:
        raise UsageError(f"it has {len(steps)} steps", place=str(file), remedy=f"1 to {MAX_STEPS}, each {FORMS}")
    return steps


def contains(value: Any, part: Any) -> bool:
    if isinstance(part, dict):
        return isinstance(value, dict) and all(contains(value.get(name), item) for name, item in part.items())
    if isinstance(part, list):
        return isinstance(value, list) and all(any(contains(one, item) for one in value) for item in part)
    return bool(value == part)
