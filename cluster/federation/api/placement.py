"""The definitions of the policies that place a hub's objects, and of the bindings that say where each one goes."""

from cluster.api.apiextensions.built_in import condition_column
from cluster.api.apiextensions.schema_parts import (
    CONDITIONS,
    STRING,
    choice,
    default,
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

_MOST = 256
_FLAG, _TIME = {"type": "boolean"}, {"type": "string", "format": "date-time"}
_ANY = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
_NAMES = list_of(STRING, _MOST)
_COUNT, _LONG = number(0), {"type": "integer", "minimum": 0}

_EXPRESSION = ruled(
    object_of("key operator", key=STRING, operator=one_of("In NotIn Exists DoesNotExist"), values=_NAMES),
    {
        "In and NotIn need values, and Exists and DoesNotExist take none": (
            "(self.operator in ['In', 'NotIn']) == (has(self.values) && size(self.values) > 0)"
        )
    },
)
_LABELS = object_of(matchLabels=strings(STRING, _MOST), matchExpressions=list_of(_EXPRESSION, 32))
_FIELD = object_of("key operator", key=one_of("provider region zone"), operator=one_of("In NotIn"), values=_NAMES)

RESOURCE_SELECTOR = object_of(
    "apiVersion kind",
    apiVersion=string(317, "([a-z0-9.-]+/)?[a-z0-9]+"),
    kind=string(63, "[A-Z][A-Za-z0-9]*"),
    namespace=STRING,
    name=STRING,
    labelSelector=_LABELS,
)
CLUSTER_AFFINITY = object_of(
    labelSelector=_LABELS,
    fieldSelector=object_of(matchExpressions=list_of(_FIELD, _MOST)),
    clusterNames=_NAMES,
    exclude=_NAMES,
)

_NAMED_AFFINITY = {"affinityName": string(32), **CLUSTER_AFFINITY["properties"]}
_GROUP = object_of(
    "affinityName",
    **_NAMED_AFFINITY,
    overflowAffinities=list_of(object_of("affinityName", **_NAMED_AFFINITY), 16, by="affinityName"),
)
_TOLERATION = object_of(
    key=STRING,
    operator=one_of("Exists Equal"),
    value=STRING,
    effect=one_of("NoSchedule PreferNoSchedule NoExecute"),
    tolerationSeconds={"type": "integer"},
)
_SPREAD = ruled(
    object_of(
        spreadByField=choice("cluster region zone provider"),
        spreadByLabel=not_acted_on("string", "use spreadByField, or a labelSelector in clusterAffinity"),
        minGroups=default(_COUNT, 1),
        maxGroups=_COUNT,
    ),
    {
        "maxGroups is less than minGroups": (
            "!has(self.maxGroups) || self.maxGroups == 0 || self.maxGroups >= self.minGroups"
        )
    },
)
_DIVISION = object_of(
    replicaSchedulingType=choice("Divided Duplicated"),
    replicaDivisionPreference=one_of("Weighted Aggregated"),
    weightPreference=object_of(
        staticWeightList=list_of(
            object_of("targetCluster weight", targetCluster=CLUSTER_AFFINITY, weight=_LONG), _MOST
        ),
        dynamicWeight=one_of("AvailableReplicas"),
    ),
)
_BY_LABEL = object_of("groupByLabelKey", groupByLabelKey=STRING)
_PLACEMENT = object_of(
    clusterAffinity=CLUSTER_AFFINITY,
    clusterAffinities=list_of(_GROUP, 16, by="affinityName"),
    clusterTolerations=list_of(_TOLERATION, _MOST),
    spreadConstraints=ruled(
        list_of(_SPREAD, 4, by="spreadByField"),
        {
            "add a constraint with spreadByField: cluster": (
                "size(self) == 0 || self.exists(c, c.spreadByField == 'cluster')"
            )
        },
    ),
    replicaScheduling=_DIVISION,
    workloadAffinity=object_of(affinity=_BY_LABEL, antiAffinity=_BY_LABEL),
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
_STATE = object_of(
    "rules", rules=list_of(object_of("aliasLabelName jsonPath", aliasLabelName=STRING, jsonPath=STRING), _MOST)
)
_FAILOVER = object_of(
    cluster=object_of(purgeMode=choice("Gracefully Directly"), statePreservation=_STATE),
    application=ruled(
        object_of(
            "decisionConditions",
            decisionConditions=object_of(tolerationSeconds=default(_COUNT, 300)),
            purgeMode=choice("Gracefully Directly Never"),
            gracePeriodSeconds=number(1),
            statePreservation=_STATE,
        ),
        {
            "gracePeriodSeconds needs purgeMode: Gracefully": (
                "!has(self.gracePeriodSeconds) || self.purgeMode == 'Gracefully'"
            )
        },
    ),
)
_SUSPENSION = {"dispatching": _FLAG, "dispatchingOnClusters": object_of(clusterNames=_NAMES)}
_SHARED = {
    "propagateDeps": _FLAG,
    "failover": _FAILOVER,
    "conflictResolution": choice("Abort Overwrite"),
    "preserveResourcesOnDeletion": _FLAG,
    "schedulerName": default(STRING, "default-scheduler"),
}

_POLICY = ruled(
    object_of(
        "resourceSelectors",
        resourceSelectors=list_of(RESOURCE_SELECTOR, _MOST, minItems=1),
        placement=ruled(_PLACEMENT, _PLACEMENT_RULES),
        priority=default(number(-(2**31)), 0),
        preemption=choice("Never Always"),
        dependentOverrides=_NAMES,
        suspension=ruled(
            object_of(**_SUSPENSION),
            {
                "suspend dispatching to all clusters or to some, not both": (
                    "!has(self.dispatching) || !self.dispatching || !has(self.dispatchingOnClusters)"
                )
            },
        ),
        schedulePriority=object_of(priorityClassSource=one_of("KubePriorityClass"), priorityClassName=STRING),
        association=not_acted_on("boolean", "use propagateDeps"),
        activationPreference=one_of("Lazy"),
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

_TARGETS = list_of(object_of("name", name=STRING, replicas=_COUNT), _MOST)
_TASK = object_of(
    "fromCluster producer reason",
    fromCluster=STRING,
    purgeMode=one_of("Gracefully Directly Never"),
    replicas=_COUNT,
    reason=string(32),
    message=string(1024, least=0),
    producer=STRING,
    gracePeriodSeconds=_COUNT,
    suppressDeletion=_FLAG,
    creationTimestamp=_TIME,
    clustersBeforeFailover=_NAMES,
)
_COPY = object_of(
    "clusterName",
    clusterName=STRING,
    status=_ANY,
    applied=_FLAG,
    appliedMessage=STRING,
    health=one_of("Healthy Unhealthy Unknown"),
)
_BINDING = object_of(
    "spec",
    spec=object_of(
        "resource",
        resource=object_of(
            "apiVersion kind name",
            **{field: RESOURCE_SELECTOR["properties"][field] for field in ("apiVersion", "kind", "namespace", "name")},
            uid=STRING,
            resourceVersion=STRING,
        ),
        replicas=_COUNT,
        replicaRequirements=object_of(resourceRequest=strings({"x-kubernetes-int-or-string": True}, _MOST)),
        placement=_PLACEMENT,
        clusters=_TARGETS,
        gracefulEvictionTasks=list_of(_TASK, _MOST),
        requiredBy={"type": "array", "items": object_of("name", namespace=STRING, name=STRING, clusters=_TARGETS)},
        rescheduleTriggeredAt=_TIME,
        suspension=object_of(**_SUSPENSION, scheduling=_FLAG),
        **_SHARED,
    ),
    status=object_of(
        schedulerObservedGeneration=_LONG,
        schedulerObservingAffinityName=STRING,
        lastScheduledTime=_TIME,
        conditions=CONDITIONS,
        aggregatedStatus=list_of(_COPY, _MOST),
    ),
)


def definitions() -> list[Object]:
    policy = object_of("spec", spec=_POLICY)
    of_policy = {"Conflict-Resolution": ".spec.conflictResolution", "Priority": ".spec.priority"}
    of_binding = {type: condition_column(type) for type in ("Scheduled", "FullyApplied")}
    return [
        definition(names.PROPAGATION_POLICY, policy, of_policy, "pp"),
        definition(names.CLUSTER_PROPAGATION_POLICY, policy, of_policy, "cpp"),
        definition(names.BINDING, _BINDING, of_binding, "rb"),
        definition(names.CLUSTER_BINDING, _BINDING, of_binding, "crb"),
    ]
