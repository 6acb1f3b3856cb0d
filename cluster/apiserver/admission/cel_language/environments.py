"""The variables that expressions may use, with their types, in each place where the API takes an expression."""

from collections.abc import Mapping

from cluster.apiserver.admission.cel_language.signatures import (
    BOOL,
    DYN,
    INT,
    STRING,
    Type,
    list_of,
    map_of,
    object_of,
)

_TIME = Type("timestamp")
_LABELS = map_of(STRING, STRING)
_KIND = object_of("kubernetes.GroupVersionKind", group=STRING, version=STRING, kind=STRING)
_RESOURCE = object_of("kubernetes.GroupVersionResource", group=STRING, version=STRING, resource=STRING)
_USER = object_of(
    "kubernetes.UserInfo", username=STRING, uid=STRING, groups=list_of(STRING), extra=map_of(STRING, list_of(STRING))
)
_REQUEST = object_of(
    "kubernetes.AdmissionRequest",
    **dict.fromkeys(("subResource", "requestSubResource", "name", "namespace", "operation"), STRING),
    **{"kind": _KIND, "requestKind": _KIND, "resource": _RESOURCE, "requestResource": _RESOURCE},
    **{"userInfo": _USER, "dryRun": BOOL, "options": DYN},
)
_CONDITION = object_of(
    "kubernetes.NamespaceCondition", status=STRING, type=STRING, lastTransitionTime=_TIME, message=STRING, reason=STRING
)
_NAMESPACE = object_of(
    "kubernetes.Namespace",
    metadata=object_of(
        "kubernetes.NamespaceMetadata",
        **dict.fromkeys(("name", "generateName", "namespace", "UID", "resourceVersion"), STRING),
        **{"labels": _LABELS, "annotations": _LABELS, "creationTimestamp": _TIME, "deletionTimestamp": _TIME},
        **{"deletionGracePeriodSeconds": INT, "generation": INT, "finalizers": list_of(STRING)},
    ),
    spec=object_of("kubernetes.NamespaceSpec", finalizers=list_of(STRING)),
    status=object_of("kubernetes.NamespaceStatus", conditions=list_of(_CONDITION), phase=STRING),
)

ADMISSION: Mapping[str, Type] = {"object": DYN, "oldObject": DYN, "request": _REQUEST, "namespaceObject": _NAMESPACE}
AUTHORIZER = Type("Authorizer", fields={"requestResource": Type("ResourceCheck")})
PATCH_STRUCTS: Mapping[str, Type] = {
    "Object": Type("Object"),
    "JSONPatch": object_of("JSONPatch", op=STRING, path=STRING, value=DYN, **{"from": STRING}),
}
DEVICE = object_of(
    "kubernetes.DRADevice",
    driver=Type("string", size=63),
    allowMultipleAllocations=BOOL,
    attributes=map_of(STRING, map_of(STRING, Type("dyn", size=64), 32), 32),
    capacity=map_of(STRING, map_of(STRING, Type("Quantity"), 32), 32),
)
