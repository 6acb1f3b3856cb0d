"""The CustomResourceDefinitions of the Gateway API that come with the controller in nodes/ingress."""

from __future__ import annotations

from typing import Any

from cluster.api.apiextensions.custom_kinds import kinds_of
from cluster.api.kind import Kind
from cluster.api.networking import _gateway_schemas as schemas

Object = dict[str, Any]
GROUP = schemas.GROUP
_SHORT_NAMES = {"GatewayClass": "gc", "Gateway": "gtw", "ReferenceGrant": "refgrant"}


def definitions() -> list[Object]:
    accepted, programmed = (f'.status.conditions[?(@.type=="{each}")].status' for each in ("Accepted", "Programmed"))
    gateway_class = {"Controller": ".spec.controllerName", "Accepted": accepted}
    gateway = {"Class": ".spec.gatewayClassName", "Address": ".status.addresses[*].value", "Programmed": programmed}
    return [
        _definition("GatewayClass", "gatewayclasses", schemas.GATEWAY_CLASS, **gateway_class),
        _definition("Gateway", "gateways", schemas.GATEWAY, **gateway),
        _definition("HTTPRoute", "httproutes", schemas.HTTP_ROUTE, Hostnames=".spec.hostnames"),
        _definition("ReferenceGrant", "referencegrants", schemas.REFERENCE_GRANT),
    ]


def find_kind(api_version: object, name: object) -> Kind | None:
    kinds = (kind for each in definitions() if each["spec"]["names"]["kind"] == name for kind in kinds_of(each))
    return next((kind for kind in kinds if kind.api_version == api_version), None)


def _definition(kind: str, plural: str, schema: Object, **columns: str) -> Object:
    age = {"name": "Age", "type": "date", "jsonPath": ".metadata.creationTimestamp"}
    version = {
        "served": True,
        "schema": {"openAPIV3Schema": schema},
        **({"subresources": {"status": {}}} if "status" in schema["properties"] else {}),
        "additionalPrinterColumns": [*({"name": n, "type": "string", "jsonPath": p} for n, p in columns.items()), age],
    }
    names = {"kind": kind, "listKind": f"{kind}List", "plural": plural, "singular": kind.lower()}
    short = {"shortNames": [_SHORT_NAMES[kind]]} if kind in _SHORT_NAMES else {}
    # Without an entry, the first server-side apply would find all fields owned by `before-first-apply`, and upstream's
    # definitions would conflict with these. The one field that is claimed here has the same value there.
    owner = {"manager": "capstan", "operation": "Update", "apiVersion": "apiextensions.k8s.io/v1"}
    return {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {
            "name": f"{plural}.{GROUP}",
            "annotations": {"api-approved.kubernetes.io": "unapproved, a part of the Gateway API"},
            "managedFields": [{**owner, "fieldsType": "FieldsV1", "fieldsV1": {"f:spec": {"f:group": {}}}}],
        },
        "spec": {
            "group": GROUP,
            "scope": "Cluster" if kind == "GatewayClass" else "Namespaced",
            "names": {**names, **short, "categories": ["gateway-api"]},
            "versions": [{**version, "name": name, "storage": name == "v1"} for name in ("v1", "v1beta1")],
        },
    }
