"""The group node.k8s.io. (The kind Node is in the core group.)"""

from cluster._kubernetes.api.kind import Kind
from cluster._kubernetes.api.node import printers, schema, validation
from cluster._kubernetes.api.schema import REGISTRY

REGISTRY.declare(schema.FIELDS)
KINDS = (
    Kind("RuntimeClass", "node.k8s.io", "v1", "runtimeclasses", "runtimeclass", namespaced=False, generation=False,
         validate=validation.runtime_class, validate_update=validation.runtime_class_update,
         printer=printers.RUNTIME_CLASS),
)  # fmt: skip
