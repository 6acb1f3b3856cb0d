"""The group policy."""

from cluster._kubernetes.api import formats
from cluster._kubernetes.api.kind import Kind
from cluster._kubernetes.api.policy import printers, schema, validation
from cluster._kubernetes.api.schema import REGISTRY
from cluster._kubernetes.api.strategy import init_status

REGISTRY.declare(schema.FIELDS)
KINDS = (
    Kind("PodDisruptionBudget", "policy", "v1", "poddisruptionbudgets", "poddisruptionbudget", ("pdb",), status=True,
         validate_name=formats.path_segment, validate=validation.disruption_budget, prepare=init_status,
         printer=printers.BUDGET),
)  # fmt: skip
