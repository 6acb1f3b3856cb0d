"""The schema of one version of a custom kind, as the server uses it. `custom_kinds.py` makes it from a definition."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from cluster.api.apiextensions import structural_schema
from cluster.api.apiextensions.structural_schema import StructuralSchema
from cluster.api.apiextensions.value_validation import check
from cluster.api.meta import Object, dict_or_empty
from cluster.api.schemas.schema import REGISTRY, Struct
from cluster.api.validation.field_errors import ROOT, Errors


@dataclass(frozen=True, slots=True)
class ScalePaths:
    """The fields behind the subresource scale, as dotted paths; `selector` is "" if there is none."""

    spec: str
    status: str
    selector: str = ""


@dataclass(frozen=True, slots=True, eq=False)
class CustomResourceSchema:
    node: StructuralSchema
    struct: Struct
    schema: Mapping[str, Any]
    """As it is in the definition, for OpenAPI documents."""
    storage: str
    """The version in which objects are stored."""
    scale: ScalePaths | None = None
    warning: str = ""
    """For clients that use this version."""
    terminating: bool = False
    """The definition is being deleted: no new objects are accepted."""
    columns: tuple[tuple[str, str, str, str, int], ...] = ()
    """(name, type, format, description, priority) of each column of `kubectl get`."""
    list_kind: str = ""

    def is_normal(self, obj: Object) -> bool:
        """Whether pruning and defaults would leave the object as it is."""
        return structural_schema.is_normal(self.node, obj, root=True)

    def unknown_fields(self, obj: Object) -> list[str]:
        """Paths of fields that the schema does not have."""
        known = REGISTRY.struct("ObjectMeta").fields or {}
        of_metadata = [f"metadata.{name}" for name in dict_or_empty(obj.get("metadata")) if name not in known]
        return [*of_metadata, *structural_schema.unknown_fields(self.node, obj, root=True)]

    def prune(self, obj: Object) -> Object:
        """The object without unknown fields."""
        found: Object = structural_schema.prune(self.node, obj, root=True)
        return found

    def apply_defaults(self, obj: Object) -> Object:
        """The object with defaults."""
        found: Object = structural_schema.apply_defaults(self.node, obj)
        return found

    def validate(self, obj: Object, errors: Errors, old: Object | None = None) -> None:
        """Checks everything except metadata and CEL rules. Values that `old` has too pass."""
        check(self.node, obj, ROOT, errors, old)
