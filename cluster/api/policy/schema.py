"""The fields of the group policy."""

FIELDS = """
PodDisruptionBudget              Limits how many pods of an application are evicted at the same time, for example by
                                 `kubectl drain`.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec                           PodDisruptionBudgetSpec
  status                         PodDisruptionBudgetStatus
PodDisruptionBudgetSpec
  minAvailable                   int-or-percent        How many pods must stay available, as a number or a percentage.
  maxUnavailable                 int-or-percent        How many pods may be unavailable, as a number or a percentage.
                                                       Cannot be combined with minAvailable.
  selector                       LabelSelector         The pods of the application; {} selects all pods of the
                                                       namespace.
  unhealthyPodEvictionPolicy     AlwaysAllow|IfHealthyBudget
                                                       AlwaysAllow permits the eviction of pods that are not ready at
                                                       any time, IfHealthyBudget only while enough others are.
PodDisruptionBudgetStatus
  observedGeneration             int64                 The metadata.generation that this status is about.
  disruptionsAllowed             int32(0..) = 0        The number of pods that can be evicted now.
  currentHealthy                 int32(0..) = 0        The number of pods that are ready.
  desiredHealthy                 int32(0..) = 0        The number of pods that must be ready.
  expectedPods                   int32(0..) = 0        The number of pods that the budget counts.
  disruptedPods                  {time}                Pods that were evicted but are not deleted yet, with the time of
                                                       the eviction.
  conditions                     [MetaCondition] by type  Whether a disruption is allowed.

Eviction                         Deletes a pod if its PodDisruptionBudget allows it.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  deleteOptions                  object                Options for the deletion.
"""
