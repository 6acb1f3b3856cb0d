"""The CustomResourceDefinitions of the Gateway API, with the fields that nodes/ingress acts on."""

from __future__ import annotations

from typing import Any

from cluster.api.apiextensions.custom_kinds import kinds_of
from cluster.api.kind import Kind

Object = dict[str, Any]
GROUP = "gateway.networking.k8s.io"


def _map(required: str = "", /, **fields: Object) -> Object:
    return {"type": "object", "properties": fields, **({"required": required.split()} if required else {})}


def _list(item: Object, most: int = 64, **more: Any) -> Object:
    return {"type": "array", "items": item, "maxItems": most, **more}


def _text(**more: Any) -> Object:
    return {"type": "string", "maxLength": 4096, **more}


def _choice(words: str) -> Object:
    """The first is the default."""
    return _text(enum=words.split(), default=words.split()[0])


def _number(low: int, high: int, **more: Any) -> Object:
    return {"type": "integer", "minimum": low, "maximum": high, **more}


def _reference(group: str, kind: str, **more: Object) -> Object:
    return _map("name", group=_text(default=group), kind=_text(default=kind), name=_TEXT, namespace=_TEXT, **more)


_TEXT, _PORT = _text(), _number(1, 65535)
_OPEN = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
_HOST = _text(pattern=r"^(\*\.)?[a-z0-9-]+(\.[a-z0-9-]+)*$")
_LINE = _text(pattern=r"^[ -~]*$")
_HEADER = _text(pattern=r"^[A-Za-z0-9_.-]+$")
_DURATION = _text(pattern=r"^([0-9]{1,5}(h|m|s|ms)){1,4}$")
_PAIRS = _list(_map("name value", name=_HEADER, value=_LINE))
_HEADERS = _map(set=_PAIRS, add=_PAIRS, remove=_list(_HEADER))
_NEW_PATH = _map(type=_choice("ReplaceFullPath ReplacePrefixMatch"), replaceFullPath=_LINE, replacePrefixMatch=_LINE)
_REDIRECT = _map(
    scheme=_text(enum=["http", "https"]),
    hostname=_HOST,
    port=_PORT,
    path=_NEW_PATH,
    statusCode=_number(301, 308, enum=[301, 302, 303, 307, 308], default=302),
)
_FILTER = _map(
    "type",
    type=_text(enum=["RequestHeaderModifier", "ResponseHeaderModifier", "RequestRedirect", "URLRewrite"]),
    requestHeaderModifier=_HEADERS,
    responseHeaderModifier=_HEADERS,
    requestRedirect=_REDIRECT,
    urlRewrite=_map(hostname=_HOST, path=_NEW_PATH),
)
_VALUES = _list(_map("name value", type=_choice("Exact RegularExpression"), name=_HEADER, value=_TEXT))
_PATH = _map(type=_choice("PathPrefix Exact RegularExpression"), value=_text(default="/"))
_RULE = _map(
    name=_TEXT,
    matches=_list(_map(path=_PATH, headers=_VALUES, queryParams=_VALUES, method=_TEXT)),
    filters=_list(_FILTER, 16),
    backendRefs=_list(_reference("", "Service", port=_PORT, weight=_number(0, 1_000_000, default=1)), 16),
    timeouts=_map(request=_DURATION, backendRequest=_DURATION),
    retry=_map(attempts=_number(0, 10), backoff=_DURATION, codes=_list(_number(400, 599))),
)
_ROUTE = _map(
    parentRefs=_list(_reference(GROUP, "Gateway", sectionName=_TEXT, port=_PORT), 32),
    hostnames=_list(_HOST, 16),
    rules=_list(_RULE, 16),
)
_SELECTOR = _map(
    matchLabels={"type": "object", "additionalProperties": _TEXT},
    matchExpressions=_list(
        _map("key", key=_TEXT, operator=_choice("In NotIn Exists DoesNotExist"), values=_list(_TEXT))
    ),
)
_LISTENER = _map(
    "name port protocol",
    name=_TEXT,
    hostname=_HOST,
    port=_PORT,
    protocol=_TEXT,
    tls=_map(mode=_choice("Terminate"), certificateRefs=_list(_reference("", "Secret"))),
    allowedRoutes=_map(
        namespaces=_map(selector=_SELECTOR, **{"from": _choice("Same All Selector")}),
        kinds=_list(_map("kind", group=_TEXT, kind=_TEXT)),
    ),
)
_GATEWAY = _map("gatewayClassName listeners", gatewayClassName=_TEXT, listeners=_list(_LISTENER))
_CLASS = _map("controllerName", controllerName=_TEXT, description=_TEXT, parametersRef=_OPEN)
_GRANT = _map(
    "from to",
    to=_list(_map("group kind", group=_TEXT, kind=_TEXT, name=_TEXT)),
    **{"from": _list(_map("group kind namespace", group=_TEXT, kind=_TEXT, namespace=_TEXT))},
)


def definitions() -> list[Object]:
    accepted, programmed = (f'.status.conditions[?(@.type=="{each}")].status' for each in ("Accepted", "Programmed"))
    gateway = {"Class": ".spec.gatewayClassName", "Address": ".status.addresses[*].value", "Programmed": programmed}
    return [
        _definition("GatewayClass", "gatewayclasses", _CLASS, Controller=".spec.controllerName", Accepted=accepted),
        _definition("Gateway", "gateways", _GATEWAY, **gateway),
        _definition("HTTPRoute", "httproutes", _ROUTE, Hostnames=".spec.hostnames"),
        _definition("ReferenceGrant", "referencegrants", _GRANT),
    ]


def find_kind(api_version: object, name: object) -> Kind | None:
    kinds = (kind for each in definitions() if each["spec"]["names"]["kind"] == name for kind in kinds_of(each))
    return next((kind for kind in kinds if kind.api_version == api_version), None)


def _definition(kind: str, plural: str, spec: Object, **columns: str) -> Object:
    age = {"name": "Age", "type": "date", "jsonPath": ".metadata.creationTimestamp"}
    version = {
        "served": True,
        "schema": {"openAPIV3Schema": _map("spec", spec=spec, status=_OPEN)},
        "subresources": {"status": {}},
        "additionalPrinterColumns": [*({"name": n, "type": "string", "jsonPath": p} for n, p in columns.items()), age],
    }
    approval = {"api-approved.kubernetes.io": "unapproved, a part of the Gateway API"}
    return {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": f"{plural}.{GROUP}", "annotations": approval},
        "spec": {
            "group": GROUP,
            "scope": "Cluster" if kind == "GatewayClass" else "Namespaced",
            "names": {"kind": kind, "listKind": f"{kind}List", "plural": plural, "singular": kind.lower()},
            "versions": [{**version, "name": name, "storage": name == "v1"} for name in ("v1", "v1beta1")],
        },
    }
