"""The fields of the group scheduling.k8s.io."""

FIELDS = """
PriorityClass                    A named priority for pods.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  value                          int32 = 0             The priority. Pods with a higher one are scheduled first. Cannot
                                                       be changed.
  globalDefault                  bool                  Use this class for pods that name none. Only one class can be the
                                                       default.
  preemptionPolicy!              PreemptLowerPriority|Never = PreemptLowerPriority
                                                       Whether pods of lower priority may be evicted to make room for
                                                       pods of this class. Cannot be changed.
  description                    text                  When to use the class.
"""
