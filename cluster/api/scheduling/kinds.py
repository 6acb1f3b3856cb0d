"""The group scheduling.k8s.io."""

from cluster.api.kind import Kind
from cluster.api.scheduling import printers, schema, validation
from cluster.api.schemas.schema import REGISTRY

REGISTRY.declare(schema.FIELDS)
KINDS = (
    Kind("PriorityClass", "scheduling.k8s.io", "v1", "priorityclasses", "priorityclass", ("pc",), namespaced=False,
         validate=validation.priority_class, validate_update=validation.priority_class_update,
         printer=printers.PRIORITY_CLASS),
)  # fmt: skip
