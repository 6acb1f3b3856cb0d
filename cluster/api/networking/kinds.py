"""The group networking.k8s.io."""

from cluster.api.kind import Kind
from cluster.api.networking import defaults, printers, schema, validation
from cluster.api.schemas.schema import REGISTRY
from cluster.api.validation import addresses
from cluster.api.validation.field_validation import immutable

_GROUP = "networking.k8s.io"

REGISTRY.declare(schema.FIELDS, defaults.DEFAULTS, formats=validation.FORMATS, rules=validation.RULES)
KINDS = (
    Kind("Ingress", _GROUP, "v1", "ingresses", "ingress", ("ing",), status=True, validate=validation.ingress,
         validate_create=validation.ingress_create, printer=printers.INGRESS),
    Kind("IngressClass", _GROUP, "v1", "ingressclasses", "ingressclass", namespaced=False,
         validate=validation.ingress_class, validate_update=validation.ingress_class_update,
         printer=printers.INGRESS_CLASS),
    Kind("NetworkPolicy", _GROUP, "v1", "networkpolicies", "networkpolicy", ("netpol",),
         validate=validation.network_policy, printer=printers.NETWORK_POLICY),
    Kind("ServiceCIDR", _GROUP, "v1", "servicecidrs", "servicecidr", namespaced=False, status=True, generation=False,
         validate=validation.service_cidr, validate_update=validation.service_cidr_update,
         printer=printers.SERVICE_CIDR),
    Kind("IPAddress", _GROUP, "v1", "ipaddresses", "ipaddress", ("ip",), namespaced=False, generation=False,
         validate_name=addresses.canonical_ip,
         validate_update=immutable("spec.parentRef"), printer=printers.IP_ADDRESS),
)  # fmt: skip
