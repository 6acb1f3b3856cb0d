"""The group policy."""

from cluster.api.kind import Kind
from cluster.api.policy import printers, schema, validation
from cluster.api.schemas.schema import REGISTRY
from cluster.api.schemas.strategy import init_status
from cluster.api.validation import formats

REGISTRY.declare(schema.FIELDS)
KINDS = (
    Kind("PodDisruptionBudget", "policy", "v1", "poddisruptionbudgets", "poddisruptionbudget", ("pdb",), status=True,
         validate_name=formats.path_segment, validate=validation.disruption_budget, prepare=init_status,
         printer=printers.BUDGET),
)  # fmt: skip
