"""Describes an input as a value, and makes those that are one call of the Python API."""

import json
from collections.abc import Callable
from copy import deepcopy
from dataclasses import dataclass
from typing import Any

import capstan
from tests.capstan.why.drawn.application import Application, Path, value_at
from tests.capstan.why.planted.application import Ref


@dataclass(frozen=True)
class Input:
    """`carry_out` raises what the cluster refuses. It returns the input that would end or correct this one, if any."""

    text: str
    carry_out: Callable[[], Input | None]


Draw = Callable[[Application], Input | None]
"""Draws an input without carrying it out. It returns None if the cluster or the application lacks what that needs."""


def as_text(value: Any) -> str:
    return json.dumps(value).replace('"', "")


def strike(app: Application, action: str, fields: dict[str, Any], then: Input | None = None, **entry: Any) -> Input:
    seed = app.random.randrange(1000)  # with the default, `one of` would always choose the same

    def carry_out() -> Input | None:
        try:
            app.cluster.strike({action: fields, **entry}, seed=seed)
        except AssertionError as error:  # `strike` reports a write that has failed in this way
            raise capstan.UsageError(str(error)) from error
        return then

    return Input(f"{action} {as_text(fields)}", carry_out)


def patch(app: Application, ref: Ref, fields: dict[str, Any], then: Input | None = None) -> Input:
    arguments = {"object": f"{ref.kind.lower()}/{ref.name}", "namespace": app.namespace, "patch": fields}
    return strike(app, "patch", arguments, then)


def set_field(manifest: dict[str, Any], path: Path, value: Any) -> Any:
    """Sets a field, or removes it if the value is None. It returns the earlier value in the same form."""
    parent = value_at(manifest, path[:-1])
    earlier = parent.pop(path[-1], None)
    if value is not None:
        parent[path[-1]] = value
    return earlier


def field_text(path: Path, value: Any) -> str:
    name = "".join(f"[{key}]" if isinstance(key, int) else f".{key}" for key in path).removeprefix(".")
    return f"without {name}" if value is None else f"with {name} = {as_text(value)}"


def apply_field(app: Application, ref: Ref, path: Path, value: Any) -> Input:
    """Returns the input that applies a manifest with one field changed. The manifest stays as it was if that fails."""

    def carry_out() -> None:
        changed = deepcopy(app.manifests[ref])
        set_field(changed, path, value)
        app.cluster.apply(changed, app.namespace)
        app.manifests[ref] = changed

    return Input(f"apply {ref} {field_text(path, value)}", carry_out)
