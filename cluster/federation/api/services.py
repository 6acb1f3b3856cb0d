"""The definitions of ServiceExport and ServiceImport, which the hub and every member have."""

from cluster.api.apiextensions.built_in import condition_column
from cluster.api.apiextensions.schema_parts import (
    CONDITIONS,
    PORT,
    STRING,
    list_of,
    number,
    object_of,
    one_of,
    strings,
)
from cluster.api.meta import Object
from cluster.federation.api import names
from cluster.federation.api.definition import definition

_EXPORT = object_of(
    spec=object_of(exportedLabels=strings(STRING, 64), exportedAnnotations=strings(STRING, 64)),
    status=object_of(conditions=CONDITIONS),
)
_IMPORT = object_of(
    spec=object_of(
        "ports type",
        ports={
            "type": "array",
            "items": object_of("port", name=STRING, protocol=STRING, appProtocol=STRING, port=PORT),
        },
        ips=list_of(STRING, 2),
        ipFamilies=list_of(STRING, 2),
        type=one_of("ClusterSetIP Headless"),
        sessionAffinity=STRING,
        sessionAffinityConfig=object_of(clientIP=object_of(timeoutSeconds=number(0))),
        internalTrafficPolicy=STRING,
        trafficDistribution=STRING,
    ),
    status=object_of(clusters=list_of(object_of("cluster", cluster=STRING), 64, by="cluster"), conditions=CONDITIONS),
)


def definitions() -> list[Object]:
    of_export = {type: condition_column(type) for type in ("Valid", "Ready", "Conflict")}
    of_import = {"Type": ".spec.type", "IP": ".spec.ips[*]", "Ready": condition_column("Ready")}
    return [
        definition(names.SERVICE_EXPORT, _EXPORT, of_export, "svcex", ("v1alpha1",)),
        definition(names.SERVICE_IMPORT, _IMPORT, of_import, "svcim", ("v1alpha1",)),
    ]
