"""The definitions of the Work, which holds an object for one member, and of the policies that change it on its way."""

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
from cluster.federation.api.definition import definition
from cluster.federation.api.placement import CLUSTER_AFFINITY, RESOURCE_SELECTOR

_MOST = 64
_OPEN = {"x-kubernetes-preserve-unknown-fields": True}
_OPERATOR, _PATH = one_of("add remove replace"), string(1024, "/.*")
_WORDS = list_of(
    object_of(
        "containerName operator", containerName=string(63), operator=one_of("add remove"), value=list_of(STRING, 256)
    ),
    _MOST,
)
_ENTRIES = list_of(object_of("operator value", operator=_OPERATOR, value=strings(STRING, 256)), _MOST)
_IMAGE = ruled(
    object_of(
        "component operator",
        predicate=object_of("path", path=_PATH),
        component=one_of("Registry Repository Tag"),
        operator=_OPERATOR,
        value=string(512, r"\S*", least=0),
    ),
    {"add and replace need a value": "self.operator == 'remove' || has(self.value)"},
)
_STEPS = list_of(object_of("subPath operator", subPath=_PATH, operator=_OPERATOR, value=_OPEN), _MOST)
_FIELD = ruled(
    object_of("fieldPath", fieldPath=_PATH, json=_STEPS, yaml=_STEPS),
    {"give json or yaml, not both": "has(self.json) != has(self.yaml)"},
)
_RULE = {
    "targetCluster": CLUSTER_AFFINITY,
    "overriders": object_of(
        plaintext=list_of(object_of("path operator", path=_PATH, operator=_OPERATOR, value=_OPEN), _MOST),
        imageOverrider=list_of(_IMAGE, _MOST),
        commandOverrider=_WORDS,
        argsOverrider=_WORDS,
        labelsOverrider=_ENTRIES,
        annotationsOverrider=_ENTRIES,
        fieldOverrider=list_of(_FIELD, _MOST),
    ),
}
_POLICY = ruled(
    object_of(
        resourceSelectors=list_of(RESOURCE_SELECTOR, 256),
        overrideRules=list_of(object_of("overriders", **_RULE), _MOST),
        **_RULE,
    ),
    {
        "with overrideRules, give targetCluster and overriders in each rule only": (
            "!has(self.overrideRules) || !has(self.targetCluster) && !has(self.overriders)"
        )
    },
)

_METADATA = object_of(
    "name", name=string(253), namespace=string(63), labels=strings(STRING, 4096), annotations=strings(STRING, 4096)
)
_TYPE = {field: RESOURCE_SELECTOR["properties"][field] for field in ("apiVersion", "kind")}
_MANIFEST = object_of("apiVersion kind metadata", **_TYPE, metadata=_METADATA | _OPEN) | _OPEN
_SAME_OBJECT = " && ".join(
    f"self.manifests[0].{path} == oldSelf.manifests[0].{path}"
    for path in ("kind", "metadata.name", "metadata.?namespace.orValue('')")
)
_WORKLOAD = ruled(
    object_of("manifests", manifests=list_of(_MANIFEST, 1, minItems=1)),
    {"the manifest's kind, namespace and name cannot change; create another Work": _SAME_OBJECT},
)
_IDENTIFIER = object_of(
    "ordinal version kind name",
    ordinal=number(0),
    **dict.fromkeys(("group", "version", "kind", "resource", "namespace", "name"), STRING),
)
_REPORT = object_of(
    "identifier", identifier=_IDENTIFIER, status=object_of() | _OPEN, health=one_of("Healthy Unhealthy Unknown")
)
_FLAG = {"type": "boolean"}
_WORK = object_of(
    "spec",
    spec=object_of("workload", workload=_WORKLOAD, suspendDispatching=_FLAG, preserveResourcesOnDeletion=_FLAG),
    status=object_of(conditions=CONDITIONS, manifestStatuses=list_of(_REPORT, 1)),
)


def definitions() -> list[Object]:
    policy = object_of("spec", spec=_POLICY)
    of_work = {"Workload-Kind": ".spec.workload.manifests[*].kind", "Applied": condition_column("Applied")}
    return [
        definition(names.OVERRIDE_POLICY, policy, short="op"),
        definition(names.CLUSTER_OVERRIDE_POLICY, policy, short="cop"),
        definition(names.WORK, _WORK, of_work, "wk"),
    ]
