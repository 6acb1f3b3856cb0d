"""The group policy."""

from __future__ import annotations

from cluster.api import formats
from cluster.api.kind import Kind
from cluster.api.policy import printers, schema, validation
from cluster.api.schema import REGISTRY
from cluster.api.strategy import init_status

REGISTRY.declare(schema.FIELDS)
KINDS = (
    Kind("PodDisruptionBudget", "policy", "v1", "poddisruptionbudgets", "poddisruptionbudget", ("pdb",), status=True,
         validate_name=formats.path_segment, validate=validation.disruption_budget, prepare=init_status,
         printer=printers.BUDGET),
)  # fmt: skip
