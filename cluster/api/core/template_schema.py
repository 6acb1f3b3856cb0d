"""The fields of ReplicationControllers and PodTemplates."""

FIELDS = """
ReplicationController            Keeps a number of identical pods running. Deployments replace it.
  apiVersion                     text
  kind                           text
  metadata                       ObjectMeta
  spec!                          ReplicationControllerSpec = {}
  status                         ReplicationControllerStatus
ReplicationControllerSpec
  replicas                       int32(0..) = 1        The number of pods wanted.
  selector                       {ruled} atomic        The labels of its pods; those of the template if it is missing.
  template                       PodTemplateSpec       Describes the pods to create.
  minReadySeconds                int32(0..)            Seconds that a new pod must be ready before it counts as
                                                       available.
ReplicationControllerStatus
  replicas                       int32(0..) = 0        The number of its pods.
  fullyLabeledReplicas           int32(0..)            Pods that have all labels of the template.
  readyReplicas                  int32(0..)            Pods that are ready.
  availableReplicas              int32(0..)            Pods that have been ready for minReadySeconds.
  observedGeneration             int64(0..)            The metadata.generation that this status is about.
  conditions                     [Condition] by type repeats  The latest observations of the controller.

PodTemplate                      A description of pods that stands on its own.
  apiVersion                     text
  kind                           text
  metadata                       ObjectMeta
  template                       PodTemplateSpec = {}  Describes the pods.
"""
