"""The group flowcontrol.apiserver.k8s.io."""

from cluster.api.flowcontrol import printers, schema, validation
from cluster.api.kind import Kind
from cluster.api.schemas.schema import REGISTRY

GROUP = "flowcontrol.apiserver.k8s.io"

REGISTRY.declare(
    schema.FIELDS, rules=dict.fromkeys(("FlowSchemaStatus", "PriorityLevelConfigurationStatus"), validation.status)
)
KINDS = (
    Kind("FlowSchema", GROUP, "v1", "flowschemas", "flowschema", namespaced=False, status=True,
         validate=validation.flow_schema, printer=printers.FLOW_SCHEMA),
    Kind("PriorityLevelConfiguration", GROUP, "v1", "prioritylevelconfigurations", "prioritylevelconfiguration",
         namespaced=False, status=True, validate=validation.priority_level, printer=printers.PRIORITY_LEVEL),
)  # fmt: skip
