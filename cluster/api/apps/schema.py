"""The fields of the group apps."""

FIELDS = """
Deployment                       Keeps a number of identical pods running and rolls out changes of their template step
                                 by step.
  apiVersion                     text
  kind                           text
  metadata                       ObjectMeta
  spec!                          DeploymentSpec = {}
  status                         DeploymentStatus
DeploymentSpec
  replicas                       int32(0..) = 1        The number of pods wanted.
  selector!*                     LabelSelector         Finds the pods of the Deployment. Must match the labels of the
                                                       template. Cannot be changed.
  template!                      PodTemplateSpec cached = {}
                                                       Describes the pods to create. A change of it starts a rollout.
  strategy                       DeploymentStrategy retain = {}  How a rollout replaces old pods.
  minReadySeconds                int32(0..)            Seconds that a new pod must be ready before it counts as
                                                       available.
  revisionHistoryLimit           int32(0..) = 10       The number of old ReplicaSets to keep for a rollback.
  progressDeadlineSeconds        int32(0..) = 600      Seconds without progress after which the rollout is reported as
                                                       failed.
  paused                         bool                  While true, changes of the template are not rolled out.
DeploymentStrategy
  type?                          Recreate|RollingUpdate at .. = RollingUpdate
                                                       RollingUpdate replaces the pods step by step; Recreate stops all
                                                       old pods before it creates new ones.
  rollingUpdate                  RollingUpdateDeployment  The size of the steps.
RollingUpdateDeployment
  maxSurge                       int-or-percent = 25%  How many pods more than `replicas` there may be during a rollout,
                                                       as a number or a percentage.
  maxUnavailable                 int-or-percent = 25%  How many pods fewer than `replicas` may be available during a
                                                       rollout, as a number or a percentage.
DeploymentStatus
  observedGeneration             int64(0..)            The metadata.generation that this status is about.
  replicas                       int32(0..)            The number of its pods.
  updatedReplicas                int32(0..)            Pods that were created from the current template.
  readyReplicas                  int32(0..)            Pods that are ready.
  availableReplicas              int32(0..)            Pods that have been ready for minReadySeconds.
  unavailableReplicas            int32(0..)            Pods that are missing or not yet available.
  terminatingReplicas            int32(0..)            Pods that are being deleted.
  collisionCount                 int32(0..)            How many times the name of a new ReplicaSet was taken.
  conditions                     [Condition] by type repeats
                                                       Whether enough pods are available, and whether the rollout makes
                                                       progress.

ReplicaSet                       Keeps a number of identical pods running. Usually managed by a Deployment.
  apiVersion                     text
  kind                           text
  metadata                       ObjectMeta
  spec!                          ReplicaSetSpec = {}
  status                         ReplicaSetStatus
ReplicaSetSpec
  replicas                       int32(0..) = 1        The number of pods wanted.
  selector!*                     LabelSelector         Finds the pods of the ReplicaSet. Must match the labels of the
                                                       template. Cannot be changed.
  template                       PodTemplateSpec cached = {}  Describes the pods to create.
  minReadySeconds                int32(0..)            Seconds that a new pod must be ready before it counts as
                                                       available.
ReplicaSetStatus
  replicas                       int32(0..) = 0        The number of its pods.
  fullyLabeledReplicas           int32(0..)            Pods that have all labels of the template.
  readyReplicas                  int32(0..)            Pods that are ready.
  availableReplicas              int32(0..)            Pods that have been ready for minReadySeconds.
  terminatingReplicas            int32(0..)            Pods that are being deleted.
  observedGeneration             int64(0..)            The metadata.generation that this status is about.
  conditions                     [Condition] by type repeats  Whether pods could not be created or deleted.

StatefulSet                      Runs pods with stable names and with storage of their own.
  apiVersion                     text
  kind                           text
  metadata                       ObjectMeta
  spec!                          StatefulSetSpec = {}
  status                         StatefulSetStatus
StatefulSetSpec
  replicas                       int32(0..) = 1        The number of pods wanted. They are named NAME-0, NAME-1 and so
                                                       on.
  selector!*                     LabelSelector         Finds the pods of the StatefulSet. Must match the labels of the
                                                       template. Cannot be changed.
  template!                      PodTemplateSpec cached = {}  Describes the pods to create.
  serviceName                    dns-label             The headless Service under which each pod has a DNS name. Cannot
                                                       be changed.
  volumeClaimTemplates           [StatefulSetClaimTemplate]
                                                       Every pod gets a PersistentVolumeClaim of its own from each of
                                                       these. Cannot be changed.
  podManagementPolicy?           OrderedReady|Parallel invalid = OrderedReady
                                                       OrderedReady starts and stops the pods one after the other,
                                                       Parallel all at once.
  updateStrategy                 StatefulSetUpdateStrategy = {}  How changes of the template reach the pods.
  minReadySeconds                int32(0..)            Seconds that a new pod must be ready before it counts as
                                                       available.
  revisionHistoryLimit           int32 = 10            The number of old ControllerRevisions to keep for a rollback. A
                                                       negative number keeps all.
  persistentVolumeClaimRetentionPolicy  StatefulSetPersistentVolumeClaimRetentionPolicy = {}
                                                       What happens to the claims when pods are removed for good.
  ordinals                       StatefulSetOrdinals   The numbers of the pods.
StatefulSetClaimTemplate
  apiVersion                     text                  Always v1.
  kind                           text                  Always PersistentVolumeClaim.
  metadata                       ObjectMeta unchecked  The name of the volume in the pods, and labels and annotations
                                                       for the claims.
  spec                           PersistentVolumeClaimSpec = {}  The claims to create.
  status                         PersistentVolumeClaimStatus unchecked = {}  Not used.
StatefulSetUpdateStrategy
  type?                          OnDelete|RollingUpdate invalid at ..
                                                       RollingUpdate, the default, replaces the pods from the highest
                                                       number down; OnDelete waits until each pod is deleted.
  rollingUpdate                  RollingUpdateStatefulSetStrategy  Settings of RollingUpdate.
RollingUpdateStatefulSetStrategy
  partition                      int32(0..) = 0        Update only pods with this number or a higher one.
  maxUnavailable                 int-or-percent = 1    How many pods may be unavailable during the update, as a number
                                                       or a percentage.
StatefulSetPersistentVolumeClaimRetentionPolicy
  whenDeleted?                   Delete|Retain = Retain  When the StatefulSet is deleted: keep or delete the claims.
  whenScaled?                    Delete|Retain = Retain
                                                       When the number of replicas is reduced: keep or delete the claims
                                                       of the removed pods.
StatefulSetOrdinals
  start                          int32(0..)            The number of the first pod.
StatefulSetStatus
  observedGeneration             int64(0..)            The metadata.generation that this status is about.
  replicas                       int32(0..) = 0        The number of its pods.
  readyReplicas                  int32(0..)            Pods that are ready.
  currentReplicas                int32(0..)            Pods of the revision `currentRevision`.
  updatedReplicas                int32(0..)            Pods of the revision `updateRevision`.
  availableReplicas              int32(0..) = 0        Pods that have been ready for minReadySeconds.
  currentRevision                text                  The ControllerRevision that pods had before the update.
  updateRevision                 text                  The ControllerRevision of the current template.
  collisionCount                 int32(0..)            How many times the name of a new ControllerRevision was taken.
  conditions                     [Condition] by type repeats  The latest observations of the controller.

DaemonSet                        Runs one pod on every node, or on every node that matches.
  apiVersion                     text
  kind                           text
  metadata                       ObjectMeta
  spec!                          DaemonSetSpec = {}
  status                         DaemonSetStatus
DaemonSetSpec
  selector                       LabelSelector         Finds the pods of the DaemonSet. Must match the labels of the
                                                       template. Cannot be changed.
  template!                      PodTemplateSpec cached = {}
                                                       Describes the pods to create. Its nodeSelector and affinity
                                                       choose the nodes.
  updateStrategy                 DaemonSetUpdateStrategy = {}  How changes of the template reach the pods.
  minReadySeconds                int32(0..)            Seconds that a new pod must be ready before it counts as
                                                       available.
  revisionHistoryLimit           int32(0..) = 10       The number of old ControllerRevisions to keep for a rollback.
DaemonSetUpdateStrategy
  type?                          OnDelete|RollingUpdate at .. = RollingUpdate
                                                       RollingUpdate replaces the pods step by step; OnDelete waits
                                                       until each pod is deleted.
  rollingUpdate                  RollingUpdateDaemonSet  The size of the steps.
RollingUpdateDaemonSet
  maxUnavailable                 int-or-percent        On how many nodes the pod may be unavailable during the update,
                                                       as a number or a percentage. The default is 1.
  maxSurge                       int-or-percent        On how many nodes the new pod may run beside the old one during
                                                       the update, as a number or a percentage. The default is 0.
DaemonSetStatus
  currentNumberScheduled         int32(0..) = 0        Nodes that should run a pod and do.
  desiredNumberScheduled         int32(0..) = 0        Nodes that should run a pod.
  numberMisscheduled             int32(0..) = 0        Nodes that run a pod and should not.
  numberReady                    int32(0..) = 0        Nodes with a ready pod.
  numberAvailable                int32(0..)            Nodes whose pod has been ready for minReadySeconds.
  numberUnavailable              int32(0..)            Nodes that should have an available pod and do not.
  updatedNumberScheduled         int32(0..)            Nodes whose pod was created from the current template.
  observedGeneration             int64(0..)            The metadata.generation that this status is about.
  collisionCount                 int32(0..)            How many times the name of a new ControllerRevision was taken.
  conditions                     [Condition] by type repeats  The latest observations of the controller.

ControllerRevision               One revision of the template of a StatefulSet or DaemonSet, for rollbacks.
  apiVersion                     text
  kind                           text
  metadata                       ObjectMeta
  data                           any atomic            The template. Cannot be changed.
  revision                       int64(0..)            The number of the revision.
"""
