"""The group autoscaling. Objects are stored in version v2; `conversion.py` shows them in v1."""

from cluster.api.autoscaling import defaults, printers, schema, validation
from cluster.api.core.validation import container_resource
from cluster.api.kind import Kind
from cluster.api.schemas.schema import REGISTRY
from cluster.api.schemas.strategy import init_status

REGISTRY.declare(
    schema.FIELDS, defaults.DEFAULTS, formats={"container-metric": container_resource}, rules=validation.RULES
)
KINDS = (
    Kind("HorizontalPodAutoscaler", "autoscaling", "v2", "horizontalpodautoscalers", "horizontalpodautoscaler",
         ("hpa",), status=True, generation=False, validate=validation.autoscaler, prepare=init_status,
         categories=("all",), printer=printers.AUTOSCALER),
)  # fmt: skip
