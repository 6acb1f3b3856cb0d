"""The CustomResourceDefinitions of the Gateway API that come with the controller in nodes/addons/ingress."""

from cluster.api.apiextensions import built_in
from cluster.api.apiextensions.custom_kinds import kinds_of
from cluster.api.kind import Kind
from cluster.api.meta import Object
from cluster.api.networking import gateway_schemas as schemas

GROUP = schemas.GROUP
_SHORT_NAMES = {"GatewayClass": "gc", "Gateway": "gtw", "ReferenceGrant": "refgrant"}


def definitions() -> list[Object]:
    accepted, programmed = map(built_in.condition_column, ("Accepted", "Programmed"))
    gateway_class = {"Controller": ".spec.controllerName", "Accepted": accepted}
    gateway = {"Class": ".spec.gatewayClassName", "Address": ".status.addresses[*].value", "Programmed": programmed}
    return [
        _definition("GatewayClass", schemas.GATEWAY_CLASS, **gateway_class),
        _definition("Gateway", schemas.GATEWAY, **gateway),
        _definition("HTTPRoute", schemas.HTTP_ROUTE, Hostnames=".spec.hostnames"),
        _definition("ReferenceGrant", schemas.REFERENCE_GRANT),
    ]


def find_kind(api_version: object, name: object) -> Kind | None:
    kinds = (kind for each in definitions() if each["spec"]["names"]["kind"] == name for kind in kinds_of(each))
    return next((kind for kind in kinds if kind.api_version == api_version), None)


def _definition(kind: str, schema: Object, **columns: str) -> Object:
    # Without an entry, the first server-side apply would find all fields owned by `before-first-apply`, and upstream's
    # definitions would conflict with these. The one field that is claimed here has the same value there.
    owner = {"manager": "capstan", "operation": "Update", "apiVersion": "apiextensions.k8s.io/v1"}
    metadata = {
        "annotations": {"api-approved.kubernetes.io": "unapproved, a part of the Gateway API"},
        "managedFields": [{**owner, "fieldsType": "FieldsV1", "fieldsV1": {"f:spec": {"f:group": {}}}}],
    }
    return built_in.definition(
        kind,
        GROUP,
        ("v1", "v1beta1"),
        schema,
        namespaced=kind != "GatewayClass",
        metadata=metadata,
        columns=columns,
        short=_SHORT_NAMES.get(kind, ""),
        category="gateway-api",
    )
