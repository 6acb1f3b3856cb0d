"""The definitions of the Work, which holds an object for one member, and of the policies that change it on its way."""

from __future__ import annotations

from cluster._kubernetes.api.apiextensions.built_in import condition_column
from cluster._kubernetes.api.apiextensions.schema_parts import (
    _CONDITIONS,
    _STRING,
    _list,
    _number,
    _object,
    _one_of,
    _ruled,
    _text,
    _texts,
)
from cluster._kubernetes.api.federation import names
from cluster._kubernetes.api.federation.definition import definition
from cluster._kubernetes.api.federation.placement import CLUSTER_AFFINITY, RESOURCE_SELECTOR
from cluster._kubernetes.api.meta import Object

_MOST = 64
_OPEN = {"x-kubernetes-preserve-unknown-fields": True}
_OPERATOR, _PATH = _one_of("add remove replace"), _text(1024, "/.*")
_WORDS = _list(
    _object(
        "containerName operator", containerName=_text(63), operator=_one_of("add remove"), value=_list(_STRING, 256)
    ),
    _MOST,
)
_ENTRIES = _list(_object("operator value", operator=_OPERATOR, value=_texts(_STRING, 256)), _MOST)
_IMAGE = _ruled(
    _object(
        "component operator",
        predicate=_object("path", path=_PATH),
        component=_one_of("Registry Repository Tag"),
        operator=_OPERATOR,
        value=_text(512, r"\S*", least=0),
    ),
    {"add and replace need a value": "self.operator == 'remove' || has(self.value)"},
)
_STEPS = _list(_object("subPath operator", subPath=_PATH, operator=_OPERATOR, value=_OPEN), _MOST)
_FIELD = _ruled(
    _object("fieldPath", fieldPath=_PATH, json=_STEPS, yaml=_STEPS),
    {"give json or yaml, not both": "has(self.json) != has(self.yaml)"},
)
_RULE = {
    "targetCluster": CLUSTER_AFFINITY,
    "overriders": _object(
        plaintext=_list(_object("path operator", path=_PATH, operator=_OPERATOR, value=_OPEN), _MOST),
        imageOverrider=_list(_IMAGE, _MOST),
        commandOverrider=_WORDS,
        argsOverrider=_WORDS,
        labelsOverrider=_ENTRIES,
        annotationsOverrider=_ENTRIES,
        fieldOverrider=_list(_FIELD, _MOST),
    ),
}
_POLICY = _ruled(
    _object(
        resourceSelectors=_list(RESOURCE_SELECTOR, 256),
        overrideRules=_list(_object("overriders", **_RULE), _MOST),
        **_RULE,
    ),
    {
        "with overrideRules, give targetCluster and overriders in each rule only": (
            "!has(self.overrideRules) || !has(self.targetCluster) && !has(self.overriders)"
        )
    },
)

_METADATA = _object(
    "name", name=_text(253), namespace=_text(63), labels=_texts(_STRING, 4096), annotations=_texts(_STRING, 4096)
)
_TYPE = {field: RESOURCE_SELECTOR["properties"][field] for field in ("apiVersion", "kind")}
_MANIFEST = _object("apiVersion kind metadata", **_TYPE, metadata=_METADATA | _OPEN) | _OPEN
_SAME_OBJECT = " && ".join(
    f"self.manifests[0].{path} == oldSelf.manifests[0].{path}"
    for path in ("kind", "metadata.name", "metadata.?namespace.orValue('')")
)
_WORKLOAD = _ruled(
    _object("manifests", manifests=_list(_MANIFEST, 1, minItems=1)),
    {"the manifest's kind, namespace and name cannot change; create another Work": _SAME_OBJECT},
)
_IDENTIFIER = _object(
    "ordinal version kind name",
    ordinal=_number(0),
    **dict.fromkeys(("group", "version", "kind", "resource", "namespace", "name"), _STRING),
)
_REPORT = _object(
    "identifier", identifier=_IDENTIFIER, status=_object() | _OPEN, health=_one_of("Healthy Unhealthy Unknown")
)
_FLAG = {"type": "boolean"}
_WORK = _object(
    "spec",
    spec=_object("workload", workload=_WORKLOAD, suspendDispatching=_FLAG, preserveResourcesOnDeletion=_FLAG),
    status=_object(conditions=_CONDITIONS, manifestStatuses=_list(_REPORT, 1)),
)


def definitions() -> list[Object]:
    policy = _object("spec", spec=_POLICY)
    of_work = {"Workload-Kind": ".spec.workload.manifests[*].kind", "Applied": condition_column("Applied")}
    return [
        definition(names.OVERRIDE_POLICY, policy, short="op"),
        definition(names.CLUSTER_OVERRIDE_POLICY, policy, short="cop"),
        definition(names.WORK, _WORK, of_work, "wk"),
    ]
