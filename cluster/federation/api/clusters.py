"""The definitions of Cluster, which stands for a member in the hub, and of ClusterTaintPolicy."""

from cluster.api.apiextensions.built_in import condition_column
from cluster.api.apiextensions.schema_parts import (
    CONDITIONS,
    STRING,
    list_of,
    number,
    object_of,
    one_of,
    ruled,
    string,
    strings,
)
from cluster.api.meta import Object
from cluster.federation.api import names
from cluster.federation.api.definition import definition, not_acted_on
from cluster.federation.api.placement import CLUSTER_AFFINITY

_MOST = 64
_WORD = "[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?"
_LABEL_VALUE = string(63, f"({_WORD})?", least=0)
_TAINT = {
    "key": string(317, f"([a-z0-9]([-a-z0-9.]*[a-z0-9])?/)?{_WORD}"),
    "value": _LABEL_VALUE,
    "effect": one_of("NoSchedule NoExecute"),
}
_AMOUNTS = strings({"x-kubernetes-int-or-string": True}, 256)
_BY_NAME = "the hub reaches a member by its name, over the bus, so leave it out"


def _taints(**more: Object) -> Object:
    unique = {"x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["key", "effect"]}
    return list_of(object_of("key effect", **_TAINT, **more), _MOST) | unique


_CLUSTER = ruled(
    object_of(
        "spec",
        spec=object_of(
            "syncMode",
            syncMode=one_of("Push Pull"),
            apiEndpoint=STRING,
            provider=_LABEL_VALUE,
            region=_LABEL_VALUE,
            zones=list_of(_LABEL_VALUE, _MOST),
            taints=_taints(timeAdded={"type": "string", "format": "date-time"}),
            zone=not_acted_on("string", "use zones"),
            id=not_acted_on("string", _BY_NAME),
            secretRef=not_acted_on("object", _BY_NAME),
            impersonatorSecretRef=not_acted_on("object", _BY_NAME),
            insecureSkipTLSVerification=not_acted_on("boolean", _BY_NAME),
            proxyURL=not_acted_on("string", _BY_NAME),
            proxyHeader=not_acted_on("object", _BY_NAME),
            resourceModels=not_acted_on("array", "the scheduler uses status.resourceSummary"),
        ),
        status=object_of(
            kubernetesVersion=STRING,
            conditions=CONDITIONS,
            apiEnablements={
                "type": "array",
                "items": object_of(
                    "groupVersion",
                    groupVersion=STRING,
                    resources={"type": "array", "items": object_of("name kind", name=STRING, kind=STRING)},
                ),
            },
            nodeSummary=object_of(totalNum=number(0), readyNum=number(0)),
            resourceSummary=object_of(allocatable=_AMOUNTS, allocated=_AMOUNTS, allocating=_AMOUNTS),
        ),
    ),
    {
        "a member's name has up to 48 lower-case letters, digits and inner dashes, and is not hub": (
            "self.metadata.name != 'hub' && self.metadata.name.matches('^[a-z0-9]([-a-z0-9]{0,46}[a-z0-9])?$')"
        )
    },
)

_MATCHES = list_of(
    object_of(
        "conditionType operator statusValues",
        conditionType=string(316),
        operator=one_of("In NotIn"),
        statusValues=list_of(one_of("True False Unknown"), 3, minItems=1),
    ),
    _MOST,
)
_TAINT_POLICY = object_of(
    "spec",
    spec=object_of(
        "taints",
        targetClusters=CLUSTER_AFFINITY,
        addOnConditions=_MATCHES,
        removeOnConditions=_MATCHES,
        taints=_taints() | {"minItems": 1},
    ),
)


def definitions() -> list[Object]:
    columns = {"Version": ".status.kubernetesVersion", "Mode": ".spec.syncMode", "Ready": condition_column("Ready")}
    wide = {
        "Zones": ".spec.zones[*]",
        "Region": ".spec.region",
        "Provider": ".spec.provider",
        "API-Endpoint": ".spec.apiEndpoint",
    }
    return [definition(names.CLUSTER, _CLUSTER, columns, wide=wide), definition(names.TAINT_POLICY, _TAINT_POLICY)]
