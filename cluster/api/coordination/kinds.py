"""The group coordination.k8s.io."""

from cluster.api.coordination import printers, schema
from cluster.api.kind import Kind
from cluster.api.schemas.schema import REGISTRY

REGISTRY.declare(schema.FIELDS)
KINDS = (
    Kind("Lease", "coordination.k8s.io", "v1", "leases", "lease", generation=False, printer=printers.LEASE),
)  # fmt: skip
