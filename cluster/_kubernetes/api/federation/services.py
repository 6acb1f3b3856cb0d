"""The definitions of ServiceExport and ServiceImport, which the hub and every member have."""

from __future__ import annotations

from cluster._kubernetes.api.apiextensions.built_in import condition_column
from cluster._kubernetes.api.apiextensions.schema_parts import (
    _CONDITIONS,
    _PORT,
    _STRING,
    _list,
    _number,
    _object,
    _one_of,
    _texts,
)
from cluster._kubernetes.api.federation import names
from cluster._kubernetes.api.federation.definition import definition
from cluster._kubernetes.api.meta import Object

_EXPORT = _object(
    spec=_object(exportedLabels=_texts(_STRING, 64), exportedAnnotations=_texts(_STRING, 64)),
    status=_object(conditions=_CONDITIONS),
)
_IMPORT = _object(
    spec=_object(
        "ports type",
        ports={
            "type": "array",
            "items": _object("port", name=_STRING, protocol=_STRING, appProtocol=_STRING, port=_PORT),
        },
        ips=_list(_STRING, 2),
        ipFamilies=_list(_STRING, 2),
        type=_one_of("ClusterSetIP Headless"),
        sessionAffinity=_STRING,
        sessionAffinityConfig=_object(clientIP=_object(timeoutSeconds=_number(0))),
        internalTrafficPolicy=_STRING,
        trafficDistribution=_STRING,
    ),
    status=_object(clusters=_list(_object("cluster", cluster=_STRING), 64, by="cluster"), conditions=_CONDITIONS),
)


def definitions() -> list[Object]:
    of_export = {type: condition_column(type) for type in ("Valid", "Ready", "Conflict")}
    of_import = {"Type": ".spec.type", "IP": ".spec.ips[*]", "Ready": condition_column("Ready")}
    return [
        definition(names.SERVICE_EXPORT, _EXPORT, of_export, "svcex", ("v1alpha1",)),
        definition(names.SERVICE_IMPORT, _IMPORT, of_import, "svcim", ("v1alpha1",)),
    ]
