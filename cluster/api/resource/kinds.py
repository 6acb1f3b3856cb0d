"""The group resource.k8s.io: devices and claims for them."""

from cluster.api.kind import Kind
from cluster.api.resource import defaults, printers, schema, validation
from cluster.api.schemas.schema import REGISTRY
from cluster.api.validation.field_validation import immutable

_GROUP = "resource.k8s.io"
_OF_SLICE = ("spec.driver", "spec.nodeName", "spec.pool.name")

REGISTRY.declare(schema.FIELDS, defaults.DEFAULTS, formats=validation.FORMATS, rules=validation.RULES)
KINDS = (
    Kind("DeviceClass", _GROUP, "v1", "deviceclasses", "deviceclass", namespaced=False),
    Kind("ResourceClaim", _GROUP, "v1", "resourceclaims", "resourceclaim", status=True, generation=False,
         validate=validation.claim, validate_update=immutable("spec"),
         validate_status_update=validation.claim_status_update, printer=printers.CLAIM),
    Kind("ResourceClaimTemplate", _GROUP, "v1", "resourceclaimtemplates", "resourceclaimtemplate", generation=False,
         validate=validation.claim_template, validate_update=immutable("spec")),
    Kind("ResourceSlice", _GROUP, "v1", "resourceslices", "resourceslice", namespaced=False, fields=_OF_SLICE,
         validate=validation.resource_slice, validate_update=immutable(*_OF_SLICE), prepare=defaults.stamp_taints,
         printer=printers.SLICE),
    Kind("DeviceTaintRule", _GROUP, "v1", "devicetaintrules", "devicetaintrule", namespaced=False, status=True,
         prepare=defaults.stamp_taints),
)  # fmt: skip
