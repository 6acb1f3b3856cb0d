"""The fields of the group autoscaling: version v2, which is stored, version v1, and Scale."""

FIELDS = """
HorizontalPodAutoscaler          Adapts the number of pods of a workload to its load.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec!                          HorizontalPodAutoscalerSpec = {}
  status                         HorizontalPodAutoscalerStatus
HorizontalPodAutoscalerSpec
  scaleTargetRef!                CrossVersionObjectReference = {}  The workload to scale.
  minReplicas                    int32(0..) = 1        The smallest number of pods. May be 0 if there is a metric of
                                                       type Object or External.
  maxReplicas!0                  int32(1..)            The largest number of pods.
  metrics                        [MetricSpec]          What the load is measured by. The metric that needs the most pods
                                                       decides. Defaults to 80 % of the requested cpu.
  behavior                       HorizontalPodAutoscalerBehavior  How fast the number of pods may change.
CrossVersionObjectReference
  kind!                          path-segment          The kind of the object.
  name!                          path-segment          The name of the object.
  apiVersion                     ruled                 The API version of the object.
MetricSpec
  type!                          ContainerResource|External|Object|Pods|Resource  Which of the other fields is set.
  resource                       ResourceMetricSource  The cpu or memory of all containers of a pod.
  containerResource              ContainerResourceMetricSource  The cpu or memory of one container of each pod.
  pods                           PodsMetricSource      A metric of each pod, such as requests per second.
  object                         ObjectMetricSource    A metric of another object, such as the requests of an Ingress.
  external                       ExternalMetricSource  A metric from outside the cluster, such as the length of a queue.
ResourceMetricSource
  name!                          text                  Either cpu or memory.
  target!                        MetricTarget = {}     The value to aim at.
ContainerResourceMetricSource
  name!                          container-metric      Either cpu or memory.
  container!                     dns-label             The name of the container.
  target!                        MetricTarget = {}     The value to aim at.
PodsMetricSource
  metric!                        MetricIdentifier = {}  The metric.
  target!                        MetricTarget = {}     The value to aim at.
ObjectMetricSource
  describedObject!               CrossVersionObjectReference = {}  The object with the metric.
  metric!                        MetricIdentifier = {}  The metric.
  target!                        MetricTarget = {}     The value to aim at.
ExternalMetricSource
  metric!                        MetricIdentifier = {}  The metric.
  target!                        MetricTarget = {}     The value to aim at.
MetricIdentifier
  name!                          path-segment          The name of the metric.
  selector                       LabelSelector unchecked  Labels of the metric.
MetricTarget
  type!                          ruled                 Which of the other fields is set: Utilization, Value or
                                                       AverageValue.
  value                          quantity              The value of the metric.
  averageValue                   quantity              The value of the metric divided by the number of pods.
  averageUtilization             int32(1..)            The average use in percent of what the pods request.
HorizontalPodAutoscalerBehavior
  scaleUp                        HPAScalingRules       Limits for adding pods.
  scaleDown                      HPAScalingRules       Limits for removing pods.
HPAScalingRules
  stabilizationWindowSeconds     int32(0..3600)        Consider the results of so many seconds and take the one that
                                                       changes least.
  selectPolicy                   Disabled|Max|Min      Which policy decides: the one that allows the largest change
                                                       (Max) or the smallest (Min). Disabled allows none.
  policies                       [HPAScalingPolicy]    Limits for a period of time.
  tolerance                      quantity              How far the usage may be from the target before the number of
                                                       pods changes. Defaults to 0.1, which is 10 %.
HPAScalingPolicy
  type!0                         Percent|Pods          Whether `value` is a number of pods or a percentage of them.
  value!0                        int32(1..)            The largest change allowed within the period.
  periodSeconds!0                int32(1..1800)        The length of the period.
HorizontalPodAutoscalerStatus
  observedGeneration             int64                 The metadata.generation that this status is about.
  lastScaleTime                  time                  When the number of pods was last changed.
  currentReplicas                int32(0..)            The number of pods.
  desiredReplicas                int32(0..) = 0        The number of pods that was last calculated.
  currentMetrics                 [MetricStatus] unchecked  The last measurements.
  conditions                     [Condition] by type repeats
                                                       Whether the workload can be scaled, and whether a limit was
                                                       reached.
MetricStatus
  type!                          ContainerResource|External|Object|Pods|Resource  Which of the other fields is set.
  resource                       ResourceMetricStatus  The cpu or memory of all containers of a pod.
  containerResource              ContainerResourceMetricStatus  The cpu or memory of one container of each pod.
  pods                           PodsMetricStatus      A metric of each pod.
  object                         ObjectMetricStatus    A metric of another object.
  external                       ExternalMetricStatus  A metric from outside the cluster.
ResourceMetricStatus
  name!                          text                  Either cpu or memory.
  current!                       MetricValueStatus     The last measurement.
ContainerResourceMetricStatus
  name!                          text                  Either cpu or memory.
  container!                     text                  The name of the container.
  current!                       MetricValueStatus     The last measurement.
PodsMetricStatus
  metric!                        MetricIdentifier      The metric.
  current!                       MetricValueStatus     The last measurement.
ObjectMetricStatus
  describedObject!               CrossVersionObjectReference  The object with the metric.
  metric!                        MetricIdentifier      The metric.
  current!                       MetricValueStatus     The last measurement.
ExternalMetricStatus
  metric!                        MetricIdentifier      The metric.
  current!                       MetricValueStatus     The last measurement.
MetricValueStatus
  value                          quantity              The value of the metric.
  averageValue                   quantity              The value of the metric divided by the number of pods.
  averageUtilization             int32                 The average use in percent of what the pods request.

HorizontalPodAutoscalerV1        Adapts the number of pods of a workload to its use of cpu.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec!                          HorizontalPodAutoscalerSpecV1
  status                         HorizontalPodAutoscalerStatusV1
HorizontalPodAutoscalerSpecV1
  scaleTargetRef!                CrossVersionObjectReference atomic  The workload to scale.
  minReplicas                    int32 = 1             The smallest number of pods.
  maxReplicas!                   int32                 The largest number of pods.
  targetCPUUtilizationPercentage  int32(1..)           The average use of cpu to aim at, in percent of what the pods
                                                       request.
HorizontalPodAutoscalerStatusV1
  observedGeneration             int64                 The metadata.generation that this status is about.
  lastScaleTime                  time                  When the number of pods was last changed.
  currentReplicas                int32(0..)            The number of pods.
  desiredReplicas                int32(0..) = 0        The number of pods that was last calculated.
  currentCPUUtilizationPercentage  int32               The average use of cpu, in percent of what the pods request.

Scale                            The size of a workload, for `kubectl scale` and autoscalers.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec                           ScaleSpec
  status                         ScaleStatus
ScaleSpec
  replicas                       int32(0..)            The number of pods wanted.
ScaleStatus
  replicas                       int32(0..)            The number of pods.
  selector                       text                  Finds the pods, as text.
"""
