"""The group node.k8s.io. (The kind Node is in the core group.)"""

from cluster.api.kind import Kind
from cluster.api.node import printers, schema, validation
from cluster.api.schemas.schema import REGISTRY

REGISTRY.declare(schema.FIELDS)
KINDS = (
    Kind("RuntimeClass", "node.k8s.io", "v1", "runtimeclasses", "runtimeclass", namespaced=False, generation=False,
         validate=validation.runtime_class, validate_update=validation.runtime_class_update,
         printer=printers.RUNTIME_CLASS),
)  # fmt: skip
