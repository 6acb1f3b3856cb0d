"""The group apiregistration.k8s.io."""

from cluster.api.apiregistration import printers, schema, strategy, validation
from cluster.api.kind import Kind
from cluster.api.schemas.schema import REGISTRY
from cluster.api.validation import formats

REGISTRY.declare(schema.FIELDS, rules={"APIServiceStatus": validation.status})
KINDS = (
    Kind("APIService", "apiregistration.k8s.io", "v1", "apiservices", "apiservice", namespaced=False, status=True,
         generation=False, categories=("api-extensions",), validate_name=formats.path_segment,
         prepare=strategy.prepare, validate=validation.api_service, printer=printers.API_SERVICE),
)  # fmt: skip
