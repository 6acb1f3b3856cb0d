"""The definitions of the policies that place a hub's objects, and of the bindings that say where each one goes."""

from __future__ import annotations

from cluster._kubernetes.api.apiextensions.built_in import condition_column
from cluster._kubernetes.api.apiextensions.schema_parts import (
    _CONDITIONS,
    _STRING,
    _choice,
    _default,
    _list,
    _number,
    _object,
    _one_of,
    _ruled,
    _text,
    _texts,
)
from cluster._kubernetes.api.federation import names
from cluster._kubernetes.api.federation.definition import definition, not_acted_on
from cluster._kubernetes.api.meta import Object

_MOST = 256
_FLAG, _TIME = {"type": "boolean"}, {"type": "string", "format": "date-time"}
_ANY = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
_NAMES = _list(_STRING, _MOST)
_COUNT, _LONG = _number(0), {"type": "integer", "minimum": 0}

_EXPRESSION = _ruled(
    _object("key operator", key=_STRING, operator=_one_of("In NotIn Exists DoesNotExist"), values=_NAMES),
    {
        "In and NotIn need values, and Exists and DoesNotExist take none": (
            "(self.operator in ['In', 'NotIn']) == (has(self.values) && size(self.values) > 0)"
        )
    },
)
_LABELS = _object(matchLabels=_texts(_STRING, _MOST), matchExpressions=_list(_EXPRESSION, 32))
_FIELD = _object("key operator", key=_one_of("provider region zone"), operator=_one_of("In NotIn"), values=_NAMES)

RESOURCE_SELECTOR = _object(
    "apiVersion kind",
    apiVersion=_text(317, "([a-z0-9.-]+/)?[a-z0-9]+"),
    kind=_text(63, "[A-Z][A-Za-z0-9]*"),
    namespace=_STRING,
    name=_STRING,
    labelSelector=_LABELS,
)
CLUSTER_AFFINITY = _object(
    labelSelector=_LABELS,
    fieldSelector=_object(matchExpressions=_list(_FIELD, _MOST)),
    clusterNames=_NAMES,
    exclude=_NAMES,
)

_NAMED_AFFINITY = {"affinityName": _text(32), **CLUSTER_AFFINITY["properties"]}
_GROUP = _object(
    "affinityName",
    **_NAMED_AFFINITY,
    overflowAffinities=_list(_object("affinityName", **_NAMED_AFFINITY), 16, by="affinityName"),
)
_TOLERATION = _object(
    key=_STRING,
    operator=_one_of("Exists Equal"),
    value=_STRING,
    effect=_one_of("NoSchedule PreferNoSchedule NoExecute"),
    tolerationSeconds={"type": "integer"},
)
_SPREAD = _ruled(
    _object(
        spreadByField=_choice("cluster region zone provider"),
        spreadByLabel=not_acted_on("string", "use spreadByField, or a labelSelector in clusterAffinity"),
        minGroups=_default(_COUNT, 1),
        maxGroups=_COUNT,
    ),
    {
        "maxGroups is less than minGroups": (
            "!has(self.maxGroups) || self.maxGroups == 0 || self.maxGroups >= self.minGroups"
        )
    },
)
_DIVISION = _object(
    replicaSchedulingType=_choice("Divided Duplicated"),
    replicaDivisionPreference=_one_of("Weighted Aggregated"),
    weightPreference=_object(
        staticWeightList=_list(_object("targetCluster weight", targetCluster=CLUSTER_AFFINITY, weight=_LONG), _MOST),
        dynamicWeight=_one_of("AvailableReplicas"),
    ),
)
_BY_LABEL = _object("groupByLabelKey", groupByLabelKey=_STRING)
_PLACEMENT = _object(
    clusterAffinity=CLUSTER_AFFINITY,
    clusterAffinities=_list(_GROUP, 16, by="affinityName"),
    clusterTolerations=_list(_TOLERATION, _MOST),
    spreadConstraints=_ruled(
        _list(_SPREAD, 4, by="spreadByField"),
        {
            "add a constraint with spreadByField: cluster": (
                "size(self) == 0 || self.exists(c, c.spreadByField == 'cluster')"
            )
        },
    ),
    replicaScheduling=_DIVISION,
    workloadAffinity=_object(affinity=_BY_LABEL, antiAffinity=_BY_LABEL),
)
_PLACEMENT_RULES = {
    "give clusterAffinity or clusterAffinities, not both": "!has(self.clusterAffinity) || !has(self.clusterAffinities)",
    "overflowAffinities need Divided replicas, with Aggregated or a dynamicWeight": (
        "!has(self.clusterAffinities) || self.clusterAffinities.all(g, !has(g.overflowAffinities))"
        " || has(self.replicaScheduling) && self.replicaScheduling.replicaSchedulingType == 'Divided'"
        " && (has(self.replicaScheduling.replicaDivisionPreference)"
        " && self.replicaScheduling.replicaDivisionPreference == 'Aggregated'"
        " || has(self.replicaScheduling.weightPreference)"
        " && has(self.replicaScheduling.weightPreference.dynamicWeight))"
    ),
}
_STATE = _object(
    "rules", rules=_list(_object("aliasLabelName jsonPath", aliasLabelName=_STRING, jsonPath=_STRING), _MOST)
)
_FAILOVER = _object(
    cluster=_object(purgeMode=_choice("Gracefully Directly"), statePreservation=_STATE),
    application=_ruled(
        _object(
            "decisionConditions",
            decisionConditions=_object(tolerationSeconds=_default(_COUNT, 300)),
            purgeMode=_choice("Gracefully Directly Never"),
            gracePeriodSeconds=_number(1),
            statePreservation=_STATE,
        ),
        {
            "gracePeriodSeconds needs purgeMode: Gracefully": (
                "!has(self.gracePeriodSeconds) || self.purgeMode == 'Gracefully'"
            )
        },
    ),
)
_SUSPENSION = {"dispatching": _FLAG, "dispatchingOnClusters": _object(clusterNames=_NAMES)}
_SHARED = {
    "propagateDeps": _FLAG,
    "failover": _FAILOVER,
    "conflictResolution": _choice("Abort Overwrite"),
    "preserveResourcesOnDeletion": _FLAG,
    "schedulerName": _default(_STRING, "default-scheduler"),
}

_POLICY = _ruled(
    _object(
        "resourceSelectors",
        resourceSelectors=_list(RESOURCE_SELECTOR, _MOST, minItems=1),
        placement=_ruled(_PLACEMENT, _PLACEMENT_RULES),
        priority=_default(_number(-(2**31)), 0),
        preemption=_choice("Never Always"),
        dependentOverrides=_NAMES,
        suspension=_ruled(
            _object(**_SUSPENSION),
            {
                "suspend dispatching to all clusters or to some, not both": (
                    "!has(self.dispatching) || !self.dispatching || !has(self.dispatchingOnClusters)"
                )
            },
        ),
        schedulePriority=_object(priorityClassSource=_one_of("KubePriorityClass"), priorityClassName=_STRING),
        association=not_acted_on("boolean", "use propagateDeps"),
        activationPreference=_one_of("Lazy"),
        **_SHARED,
    ),
    {
        "with preemption: Always, each resource selector needs a name": (
            "self.preemption != 'Always' || self.resourceSelectors.all(s, has(s.name) && s.name != '')"
        ),
        "failover.application needs propagateDeps: true": (
            "!has(self.failover) || !has(self.failover.application) || has(self.propagateDeps) && self.propagateDeps"
        ),
    },
)

_TARGETS = _list(_object("name", name=_STRING, replicas=_COUNT), _MOST)
_TASK = _object(
    "fromCluster producer reason",
    fromCluster=_STRING,
    purgeMode=_one_of("Gracefully Directly Never"),
    replicas=_COUNT,
    reason=_text(32),
    message=_text(1024, least=0),
    producer=_STRING,
    gracePeriodSeconds=_COUNT,
    suppressDeletion=_FLAG,
    creationTimestamp=_TIME,
    clustersBeforeFailover=_NAMES,
)
_COPY = _object(
    "clusterName",
    clusterName=_STRING,
    status=_ANY,
    applied=_FLAG,
    appliedMessage=_STRING,
    health=_one_of("Healthy Unhealthy Unknown"),
)
_BINDING = _object(
    "spec",
    spec=_object(
        "resource",
        resource=_object(
            "apiVersion kind name",
            **{field: RESOURCE_SELECTOR["properties"][field] for field in ("apiVersion", "kind", "namespace", "name")},
            uid=_STRING,
            resourceVersion=_STRING,
        ),
        replicas=_COUNT,
        replicaRequirements=_object(resourceRequest=_texts({"x-kubernetes-int-or-string": True}, _MOST)),
        placement=_PLACEMENT,
        clusters=_TARGETS,
        gracefulEvictionTasks=_list(_TASK, _MOST),
        requiredBy={"type": "array", "items": _object("name", namespace=_STRING, name=_STRING, clusters=_TARGETS)},
        rescheduleTriggeredAt=_TIME,
        suspension=_object(**_SUSPENSION, scheduling=_FLAG),
        **_SHARED,
    ),
    status=_object(
        schedulerObservedGeneration=_LONG,
        schedulerObservingAffinityName=_STRING,
        lastScheduledTime=_TIME,
        conditions=_CONDITIONS,
        aggregatedStatus=_list(_COPY, _MOST),
    ),
)


def definitions() -> list[Object]:
    policy = _object("spec", spec=_POLICY)
    of_policy = {"Conflict-Resolution": ".spec.conflictResolution", "Priority": ".spec.priority"}
    of_binding = {type: condition_column(type) for type in ("Scheduled", "FullyApplied")}
    return [
        definition(names.PROPAGATION_POLICY, policy, of_policy, "pp"),
        definition(names.CLUSTER_PROPAGATION_POLICY, policy, of_policy, "cpp"),
        definition(names.BINDING, _BINDING, of_binding, "rb"),
        definition(names.CLUSTER_BINDING, _BINDING, of_binding, "crb"),
    ]
