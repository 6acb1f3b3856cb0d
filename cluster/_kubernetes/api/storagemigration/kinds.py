"""The group storagemigration.k8s.io."""

from cluster._kubernetes.api.field_validation import immutable
from cluster._kubernetes.api.kind import Kind
from cluster._kubernetes.api.meta import Object, name_of
from cluster._kubernetes.api.printers import Printer
from cluster._kubernetes.api.schema import REGISTRY
from cluster._kubernetes.api.storagemigration import schema


def _row(obj: Object, now: float) -> list[str]:
    found = (obj.get("spec") or {}).get("resource") or {}
    return [name_of(obj), f"{found.get('resource', '')}.{found.get('group', '')}".rstrip(".")]


REGISTRY.declare(schema.FIELDS)
KINDS = (
    Kind("StorageVersionMigration", "storagemigration.k8s.io", "v1", "storageversionmigrations",
         "storageversionmigration", namespaced=False, status=True, generation=False, validate_update=immutable("spec"),
         printer=Printer(("NAME", "RESOURCE"), _row)),
)  # fmt: skip
