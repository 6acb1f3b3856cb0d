"""The group coordination.k8s.io."""

from cluster._kubernetes.api.coordination import printers, schema
from cluster._kubernetes.api.kind import Kind
from cluster._kubernetes.api.schema import REGISTRY

REGISTRY.declare(schema.FIELDS)
KINDS = (
    Kind("Lease", "coordination.k8s.io", "v1", "leases", "lease", generation=False, printer=printers.LEASE),
)  # fmt: skip
