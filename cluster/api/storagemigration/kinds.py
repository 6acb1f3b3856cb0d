"""The group storagemigration.k8s.io."""

from cluster.api.kind import Kind
from cluster.api.meta import Object, name_of
from cluster.api.printers import Printer
from cluster.api.schemas.schema import REGISTRY
from cluster.api.storagemigration import schema
from cluster.api.validation.field_validation import immutable


def _row(obj: Object, now: float) -> list[str]:
    found = (obj.get("spec") or {}).get("resource") or {}
    return [name_of(obj), f"{found.get('resource', '')}.{found.get('group', '')}".rstrip(".")]


REGISTRY.declare(schema.FIELDS)
KINDS = (
    Kind("StorageVersionMigration", "storagemigration.k8s.io", "v1", "storageversionmigrations",
         "storageversionmigration", namespaced=False, status=True, generation=False, validate_update=immutable("spec"),
         printer=Printer(("NAME", "RESOURCE"), _row)),
)  # fmt: skip
