"""The group discovery.k8s.io."""

from cluster.api.discovery import printers, schema, validation
from cluster.api.kind import Kind
from cluster.api.schemas.schema import REGISTRY

REGISTRY.declare(schema.FIELDS, {"Endpoint": validation.without_topology})
KINDS = (
    Kind("EndpointSlice", "discovery.k8s.io", "v1", "endpointslices", "endpointslice",
         validate=validation.endpoint_slice, validate_update=validation.endpoint_slice_update,
         printer=printers.ENDPOINT_SLICE),
)  # fmt: skip
