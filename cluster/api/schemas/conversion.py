"""Built-in kinds that are served in several versions, and the conversion of their objects.

Objects are stored in the version of their kind and converted when they are read and written in another one. Custom
resources are converted by `apiserver/apiextensions/converter.py`.
"""

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Protocol

from cluster.api.autoscaling import conversion as autoscaling
from cluster.api.events import conversion as events
from cluster.api.events import schema as events_schema
from cluster.api.events import validation as event_rules
from cluster.api.kind import Kind, VersionConversion
from cluster.api.kinds import KINDS
from cluster.api.meta import Object
from cluster.api.schemas.schema import REGISTRY, Struct
from cluster.base.errors import StatusError

REGISTRY.declare(events_schema.FIELDS)

_AUTOSCALER, _EVENT = KINDS["HorizontalPodAutoscaler"], KINDS["Event"]
VERSIONS: tuple[Kind, ...] = (
    replace(_AUTOSCALER, version="v1", form=VersionConversion(
        _AUTOSCALER, "HorizontalPodAutoscalerV1", autoscaling.to_v1, autoscaling.from_v1)),
    replace(_EVENT, group="events.k8s.io", version="v1", validate_create=event_rules.create,
            validate_update=event_rules.update, form=VersionConversion(
        _EVENT, "EventV1", events.to_events_v1, events.from_events_v1, events.SELECTORS)),
)  # fmt: skip
"""The versions besides those of `KINDS`."""

_VIEWS = {(view.kind, view.api_version): view for view in VERSIONS}


class Versions(Protocol):
    """The versions of one kind, for field managers and admission rules that name another one than a request."""

    kinds: Mapping[str, Kind]
    """The kind in each version, by apiVersion."""

    def struct(self, api_version: str) -> Struct | None:
        """Returns the fields of a version, or None if the kind does not have it."""

    def convert(self, objects: Sequence[Object], api_version: str) -> list[Object]:
        """Returns objects of any versions in that one. Raises StatusError."""


class _BuiltInVersions:
    def __init__(self, view: Kind) -> None:
        self._kind = view.kind
        self.kinds: Mapping[str, Kind] = {kind.api_version: kind for kind in (KINDS[view.key], view)}

    def struct(self, api_version: str) -> Struct | None:
        return struct_of(self._kind, api_version)

    def convert(self, objects: Sequence[Object], api_version: str) -> list[Object]:
        try:
            return [
                obj
                if obj["apiVersion"] == api_version
                else convert_to(convert_from(self._kind, obj, obj["apiVersion"]), api_version)
                for obj in objects
            ]
        except TypeError, ValueError, AttributeError, KeyError:  # mutating admission comes before validation
            raise StatusError(
                "BadRequest", f"the {self._kind} is malformed, and cannot be shown as {api_version}"
            ) from None


BUILT_IN_VERSIONS: Mapping[str, Versions] = {view.key: _BuiltInVersions(view) for view in VERSIONS}


def served_versions(kinds: Iterable[Kind] = KINDS.values()) -> tuple[Kind, ...]:
    """Every version of these kinds."""
    entries = tuple(kinds)
    known = {entry.key for entry in entries if not entry.custom}
    return (*entries, *(view for view in VERSIONS if view.key in known))


def storage_version(kind: Kind) -> Kind:
    """The kind in the version in which its objects are stored."""
    return kind if kind.form is None else kind.form.hub


def served_version_of(kind: Kind, obj: object) -> Kind:
    """The served version of `kind` that the object's apiVersion names; `kind` itself if there is none."""
    if isinstance(obj, Mapping) and obj.get("apiVersion") != kind.api_version:
        found = _VIEWS.get((kind.kind, str(obj.get("apiVersion"))))
        if found is not None and found.key == kind.key:
            return found
    return kind


def from_storage(kind: Kind, obj: Object) -> Object:
    """A stored object in the version of `kind`."""
    return obj if kind.form is None else kind.form.from_storage(obj)


def to_storage(kind: Kind, obj: Object) -> Object:
    """An object in the version of `kind` as it is stored."""
    return obj if kind.form is None else kind.form.to_storage(obj)


def convert_to(obj: Object, api_version: str) -> Object:
    """A stored object of a built-in kind in `api_version`; unchanged if that is not another version of its kind."""
    view = _VIEWS.get((str(obj.get("kind")), api_version))
    return obj if view is None or view.form is None else view.form.from_storage(obj)


def convert_from(kind: str, obj: Object, api_version: str) -> Object:
    """Back from `convert_to`."""
    view = _VIEWS.get((kind, api_version))
    return obj if view is None or view.form is None else view.form.to_storage(obj)


def has_conversion(kind: str, api_version: str) -> bool:
    """Whether `api_version` is another version of `kind` than the stored one."""
    return (kind, api_version) in _VIEWS


def struct_of(kind: str, api_version: str) -> Struct | None:
    """The fields of a built-in kind in one of its versions; None for an unknown kind."""
    view = _VIEWS.get((kind, api_version))
    if view is not None and view.form is not None:
        return REGISTRY.struct(view.form.struct)
    return REGISTRY.struct(kind) if kind in REGISTRY else None


def convert_field_selector(kind: Kind, text: str) -> str:
    """A field selector with the field names of the stored version of `kind`."""
    if kind.form is None or not text:
        return text
    for here, there in kind.form.field_labels.items():
        text = re.sub(rf"(^|,)(\s*){re.escape(here)}(?=\s*[=!])", rf"\g<1>\g<2>{there}", text)
    return text
