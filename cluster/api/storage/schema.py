"""The fields of the group storage.k8s.io."""

FIELDS = """
StorageClass                     A type of storage that claims can ask for, and how to create it.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  provisioner!                   ruled                 The driver that creates the volumes. Cannot be changed.
  parameters                     {text}                Settings for the driver. Cannot be changed.
  reclaimPolicy                  Delete|Retain| = Delete
                                                       What happens to a volume when its claim is deleted. Cannot be
                                                       changed.
  volumeBindingMode              Immediate|WaitForFirstConsumer = Immediate
                                                       Whether a volume is created at once, or when a pod needs it and
                                                       its node is known. Cannot be changed.
  allowVolumeExpansion           bool                  Whether claims can be enlarged.
  mountOptions                   [text]                Options for mounting the volumes.
  allowedTopologies              [TopologySelectorTerm]  Where volumes can be created, such as in certain zones.
TopologySelectorTerm atomic
  matchLabelExpressions          [TopologySelectorLabelRequirement]  Conditions on labels of nodes. All must hold.
TopologySelectorLabelRequirement
  key!0                          qualified-name        The key of the label.
  values!                        [ruled]               The label must have one of these values.

VolumeAttachment                 Asks a CSI driver to attach a volume to a node.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec!                          VolumeAttachmentSpec = {}
  status                         VolumeAttachmentStatus
VolumeAttachmentSpec
  attacher!                      ruled                 The name of the CSI driver.
  nodeName!0                     dns-subdomain         The node.
  source!                        VolumeAttachmentSource = {}  The volume.
VolumeAttachmentSource
  persistentVolumeName*          dns-subdomain         The name of a PersistentVolume.
  inlineVolumeSpec               PersistentVolumeSpec unchecked
                                                       The description of a volume that has no PersistentVolume.
VolumeAttachmentStatus
  attached                       bool = false          Whether the volume is attached.
  attachmentMetadata             {text}                Data of the driver that is needed to mount the volume.
  attachError                    VolumeError           The last error while attaching.
  detachError                    VolumeError           The last error while detaching.
VolumeError
  time                           time                  When the error happened.
  message                        text(..1024)          What went wrong.
  errorCode                      int32(0..)            The gRPC status with which the driver answered.

CSIDriver                        What a CSI storage driver supports.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec!                          CSIDriverSpec = {}
CSIDriverSpec
  attachRequired                 bool = true           Volumes must be attached to a node before they are mounted.
                                                       Cannot be changed.
  podInfoOnMount                 bool = false          The driver gets the name, namespace and uid of the pod.
  volumeLifecycleModes?          [Ephemeral|Persistent at ..] set repeats = ["Persistent"]
                                                       Persistent for volumes with a claim, Ephemeral for volumes that
                                                       live as long as their pod. Cannot be changed.
  storageCapacity                bool = false          The scheduler considers how much storage the driver has left.
  fsGroupPolicy                  File|None|ReadWriteOnceWithFSType = ReadWriteOnceWithFSType
                                                       Whether the pod's fsGroup becomes the owner of the files.
  tokenRequests                  [CSITokenRequest]     API tokens of the pod that the driver gets.
  requiresRepublish              bool = false          The driver wants to be called regularly for mounted volumes, for
                                                       example to renew credentials.
  seLinuxMount                   bool = false          The driver supports mounting with an SELinux label.
  nodeAllocatableUpdatePeriodSeconds  int64(10..)      Seconds between two counts of the volumes that a node can take.
  serviceAccountTokenInSecrets   bool                  The driver gets tokens among its secrets, not among the
                                                       attributes.
  preventPodSchedulingIfMissing  bool                  Keep pods away from nodes without the driver. Has no effect in
                                                       this cluster.
CSITokenRequest
  audience                       text                  The audience of the token; the API server if it is empty.
  expirationSeconds              int64(600..4294967296)  How long the token is valid.

CSINode                          The CSI storage drivers of a node.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec!                          CSINodeSpec = {}
  status                         CSINodeStatus
CSINodeStatus
  storageHealth                  [object]              What each driver reports about its storage on the node.
CSINodeSpec
  drivers                        [CSINodeDriver] by name  The drivers.
CSINodeDriver
  name!                          ruled                 The name of the driver.
  nodeID!                        ruled                 Identifies the node for the driver.
  topologyKeys                   [ruled]               Labels of the node, such as its zone, that matter for its
                                                       volumes.
  allocatable                    VolumeNodeResources   How much the driver can take.
VolumeNodeResources
  count                          int32(0..)            The number of volumes that can be attached to the node.

CSIStorageCapacity               The free storage of one class in one part of the cluster.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  storageClassName!0             dns-subdomain         The StorageClass.
  nodeTopology                   LabelSelector         The nodes that can reach the storage.
  capacity                       quantity              How much is free.
  maximumVolumeSize              signed-quantity       The largest volume that can be created.

VolumeAttributesClass            Settings of volumes, such as their speed, that a claim can change later.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  driverName!                    ruled                 The name of the CSI driver.
  parameters!                    {text}                Settings for the driver.
"""
