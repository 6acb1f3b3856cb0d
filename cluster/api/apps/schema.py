"""The fields of the group apps."""

FIELDS = """
Deployment                       Keeps a number of identical pods running and rolls out changes of their template step
                                 by step.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec!                          DeploymentSpec
  status                         DeploymentStatus
DeploymentSpec
  replicas                       int(0..) = 1          The number of pods wanted.
  selector!                      LabelSelector         Finds the pods of the Deployment. Must match the labels of the
                                                       template. Cannot be changed.
  template!                      PodTemplateSpec       Describes the pods to create. A change of it starts a rollout.
  strategy                       DeploymentStrategy retain = {}  How a rollout replaces old pods.
  minReadySeconds                int(0..)              Seconds that a new pod must be ready before it counts as
                                                       available.
  revisionHistoryLimit           int(0..) = 10         The number of old ReplicaSets to keep for a rollback.
  progressDeadlineSeconds        int(0..) = 600        Seconds without progress after which the rollout is reported as
                                                       failed.
  paused                         bool                  While true, changes of the template are not rolled out.
DeploymentStrategy
  type?                          Recreate|RollingUpdate = RollingUpdate
                                                       RollingUpdate replaces the pods step by step; Recreate stops all
                                                       old pods before it creates new ones.
  rollingUpdate                  RollingUpdateDeployment  The size of the steps.
RollingUpdateDeployment
  maxSurge                       int-or-percent = 25%  How many pods more than `replicas` there may be during a rollout,
                                                       as a number or a percentage.
  maxUnavailable                 int-or-percent = 25%  How many pods fewer than `replicas` may be available during a
                                                       rollout, as a number or a percentage.
DeploymentStatus
  observedGeneration             int                   The metadata.generation that this status is about.
  replicas                       int(0..)              The number of its pods.
  updatedReplicas                int(0..)              Pods that were created from the current template.
  readyReplicas                  int(0..)              Pods that are ready.
  availableReplicas              int(0..)              Pods that have been ready for minReadySeconds.
  unavailableReplicas            int(0..)              Pods that are missing or not yet available.
  terminatingReplicas            int(0..)              Pods that are being deleted.
  collisionCount                 int(0..)              How many times the name of a new ReplicaSet was taken.
  conditions                     [Condition] by type   Whether enough pods are available, and whether the rollout makes
                                                       progress.

ReplicaSet                       Keeps a number of identical pods running. Usually managed by a Deployment.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec!                          ReplicaSetSpec
  status                         ReplicaSetStatus
ReplicaSetSpec
  replicas                       int(0..) = 1          The number of pods wanted.
  selector!                      LabelSelector         Finds the pods of the ReplicaSet. Must match the labels of the
                                                       template. Cannot be changed.
  template                       PodTemplateSpec       Describes the pods to create.
  minReadySeconds                int(0..)              Seconds that a new pod must be ready before it counts as
                                                       available.
ReplicaSetStatus
  replicas                       int(0..) = 0          The number of its pods.
  fullyLabeledReplicas           int(0..)              Pods that have all labels of the template.
  readyReplicas                  int(0..)              Pods that are ready.
  availableReplicas              int(0..)              Pods that have been ready for minReadySeconds.
  terminatingReplicas            int(0..)              Pods that are being deleted.
  observedGeneration             int                   The metadata.generation that this status is about.
  conditions                     [Condition] by type   Whether pods could not be created or deleted.

StatefulSet                      Runs pods with stable names and with storage of their own.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec!                          StatefulSetSpec
  status                         StatefulSetStatus
StatefulSetSpec
  replicas                       int(0..) = 1          The number of pods wanted. They are named NAME-0, NAME-1 and so
                                                       on.
  selector!                      LabelSelector         Finds the pods of the StatefulSet. Must match the labels of the
                                                       template. Cannot be changed.
  template!                      PodTemplateSpec       Describes the pods to create.
  serviceName                    string                The headless Service under which each pod has a DNS name. Cannot
                                                       be changed.
  volumeClaimTemplates           [PersistentVolumeClaim]
                                                       Every pod gets a PersistentVolumeClaim of its own from each of
                                                       these. Cannot be changed.
  podManagementPolicy?           OrderedReady|Parallel = OrderedReady
                                                       OrderedReady starts and stops the pods one after the other,
                                                       Parallel all at once.
  updateStrategy                 StatefulSetUpdateStrategy = {}  How changes of the template reach the pods.
  minReadySeconds                int(0..)              Seconds that a new pod must be ready before it counts as
                                                       available.
  revisionHistoryLimit           int(0..) = 10         The number of old ControllerRevisions to keep for a rollback.
  persistentVolumeClaimRetentionPolicy  StatefulSetPersistentVolumeClaimRetentionPolicy = {}
                                                       What happens to the claims when pods are removed for good.
  ordinals                       StatefulSetOrdinals   The numbers of the pods.
StatefulSetUpdateStrategy
  type?                          OnDelete|RollingUpdate = RollingUpdate
                                                       RollingUpdate replaces the pods from the highest number down;
                                                       OnDelete waits until each pod is deleted.
  rollingUpdate                  RollingUpdateStatefulSetStrategy  Settings of RollingUpdate.
RollingUpdateStatefulSetStrategy
  partition                      int(0..) = 0          Update only pods with this number or a higher one.
  maxUnavailable                 int-or-percent        How many pods may be unavailable during the update, as a number
                                                       or a percentage.
StatefulSetPersistentVolumeClaimRetentionPolicy
  whenDeleted?                   Delete|Retain = Retain  When the StatefulSet is deleted: keep or delete the claims.
  whenScaled?                    Delete|Retain = Retain
                                                       When the number of replicas is reduced: keep or delete the claims
                                                       of the removed pods.
StatefulSetOrdinals
  start                          int(0..)              The number of the first pod.
StatefulSetStatus
  observedGeneration             int                   The metadata.generation that this status is about.
  replicas                       int(0..) = 0          The number of its pods.
  readyReplicas                  int(0..)              Pods that are ready.
  currentReplicas                int(0..)              Pods of the revision `currentRevision`.
  updatedReplicas                int(0..)              Pods of the revision `updateRevision`.
  availableReplicas              int(0..) = 0          Pods that have been ready for minReadySeconds.
  currentRevision                string                The ControllerRevision that pods had before the update.
  updateRevision                 string                The ControllerRevision of the current template.
  collisionCount                 int(0..)              How many times the name of a new ControllerRevision was taken.
  conditions                     [Condition] by type   The latest observations of the controller.

DaemonSet                        Runs one pod on every node, or on every node that matches.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec!                          DaemonSetSpec
  status                         DaemonSetStatus
DaemonSetSpec
  selector!                      LabelSelector         Finds the pods of the DaemonSet. Must match the labels of the
                                                       template. Cannot be changed.
  template!                      PodTemplateSpec       Describes the pods to create. Its nodeSelector and affinity
                                                       choose the nodes.
  updateStrategy                 DaemonSetUpdateStrategy = {}  How changes of the template reach the pods.
  minReadySeconds                int(0..)              Seconds that a new pod must be ready before it counts as
                                                       available.
  revisionHistoryLimit           int(0..) = 10         The number of old ControllerRevisions to keep for a rollback.
DaemonSetUpdateStrategy
  type?                          OnDelete|RollingUpdate = RollingUpdate
                                                       RollingUpdate replaces the pods step by step; OnDelete waits
                                                       until each pod is deleted.
  rollingUpdate                  RollingUpdateDaemonSet  The size of the steps.
RollingUpdateDaemonSet
  maxUnavailable                 int-or-percent = 1    On how many nodes the pod may be unavailable during the update,
                                                       as a number or a percentage.
  maxSurge                       int-or-percent = 0    On how many nodes the new pod may run beside the old one during
                                                       the update, as a number or a percentage.
DaemonSetStatus
  currentNumberScheduled         int(0..) = 0          Nodes that should run a pod and do.
  desiredNumberScheduled         int(0..) = 0          Nodes that should run a pod.
  numberMisscheduled             int(0..) = 0          Nodes that run a pod and should not.
  numberReady                    int(0..) = 0          Nodes with a ready pod.
  numberAvailable                int(0..)              Nodes whose pod has been ready for minReadySeconds.
  numberUnavailable              int(0..)              Nodes that should have an available pod and do not.
  updatedNumberScheduled         int(0..)              Nodes whose pod was created from the current template.
  observedGeneration             int                   The metadata.generation that this status is about.
  collisionCount                 int(0..)              How many times the name of a new ControllerRevision was taken.
  conditions                     [Condition] by type   The latest observations of the controller.

ControllerRevision               One revision of the template of a StatefulSet or DaemonSet, for rollbacks.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  data                           object                The template. Cannot be changed.
  revision                       int(0..)              The number of the revision.
"""
