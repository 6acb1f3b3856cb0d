"""The fields of PersistentVolumes and PersistentVolumeClaims."""

FIELDS = """
PersistentVolume                 Storage of the cluster that a PersistentVolumeClaim can use.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec!                          PersistentVolumeSpec
  status                         PersistentVolumeStatus
PersistentVolumeSpec
  capacity                       resources             The size of the volume, under the key `storage`.
  accessModes                    [ReadOnlyMany|ReadWriteMany|ReadWriteOnce|ReadWriteOncePod]
                                                       How the volume can be mounted: by one node or many, for reading
                                                       only or also for writing, or by a single pod.
  persistentVolumeReclaimPolicy?  Delete|Recycle|Retain = Retain
                                                       What happens to the volume when its claim is deleted: Retain
                                                       keeps it with its data, Delete removes it, Recycle (deprecated)
                                                       empties it.
  storageClassName               dns-subdomain         The storage class of the volume. Only claims of the same class
                                                       can use it.
  volumeMode                     Block|Filesystem = Filesystem  Filesystem, or Block for a raw block device.
  mountOptions                   [string]              Options for mounting the volume.
  claimRef                       ObjectReference       The claim that uses the volume.
  nodeAffinity                   VolumeNodeAffinity    The nodes that can reach the volume.
  volumeAttributesClassName      string                The VolumeAttributesClass of the volume.
  hostPath                       HostPathVolumeSource  A directory of a node.
  local                          LocalVolumeSource     A disk or directory of a node, chosen by nodeAffinity.
  nfs                            NFSVolumeSource       An NFS share.
  csi                            CSIPersistentVolumeSource  A volume of a CSI driver.
  iscsi                          object                An iSCSI disk.
  fc                             object                A Fibre Channel disk.
  rbd                            object                A Ceph block device.
  cephfs                         object                A Ceph file system.
  glusterfs                      object                A Gluster volume.
  flexVolume                     object                A volume of a FlexVolume driver.
  flocker                        object                A Flocker volume.
  awsElasticBlockStore           object                An AWS disk.
  azureDisk                      object                An Azure disk.
  azureFile                      object                An Azure file share.
  cinder                         object                An OpenStack disk.
  gcePersistentDisk              object                A Google Cloud disk.
  photonPersistentDisk           object                A Photon disk.
  portworxVolume                 object                A Portworx volume.
  quobyte                        object                A Quobyte volume.
  scaleIO                        object                A ScaleIO volume.
  storageos                      object                A StorageOS volume.
  vsphereVolume                  object                A vSphere disk.
LocalVolumeSource
  path!                          string                The path on the node.
  fsType                         string                The file system to create on an empty disk.
NFSVolumeSource
  server!                        string                The host name or address of the server.
  path!                          string                The exported path.
  readOnly                       bool                  Mount the share for reading only.
CSIPersistentVolumeSource
  driver!                        string                The name of the CSI driver.
  volumeHandle!                  string                Identifies the volume for the driver.
  readOnly                       bool                  Mount the volume for reading only.
  fsType                         string                The type of the file system.
  volumeAttributes               {string}              Settings for the driver.
  controllerPublishSecretRef     SecretReference       The Secret for attaching the volume to a node.
  nodeStageSecretRef             SecretReference       The Secret for preparing the volume on a node.
  nodePublishSecretRef           SecretReference       The Secret for mounting the volume into a pod.
  controllerExpandSecretRef      SecretReference       The Secret for enlarging the volume.
  nodeExpandSecretRef            SecretReference       The Secret for enlarging the file system on a node.
SecretReference
  name                           string                The name of the Secret.
  namespace                      string                The namespace of the Secret.
VolumeNodeAffinity
  required                       NodeSelector          Conditions that a node must meet.
PersistentVolumeStatus
  phase?                         Available|Bound|Failed|Pending|Released
                                                       Available for claims, Bound to a claim, or Released after its
                                                       claim was deleted; Failed if cleaning up did not work.
  message                        string                Why the volume is in this phase, for people.
  reason                         string                Why the volume is in this phase, as one word.
  lastPhaseTransitionTime        time                  When the phase last changed.

PersistentVolumeClaim            A request for storage. Pods mount it by name.
  apiVersion                     string
  kind                           string
  metadata                       ObjectMeta
  spec                           PersistentVolumeClaimSpec
  status                         PersistentVolumeClaimStatus
PersistentVolumeClaimSpec
  accessModes                    [ReadOnlyMany|ReadWriteMany|ReadWriteOnce|ReadWriteOncePod]
                                                       How the volume must be mountable.
  resources                      VolumeResourceRequirements = {}  The size needed, under requests.storage.
  storageClassName               dns-subdomain         The class of the storage. If it is missing the default class is
                                                       used; "" asks for a volume without a class.
  volumeName                     string                The PersistentVolume that the claim is bound to.
  volumeMode                     Block|Filesystem = Filesystem  Filesystem, or Block for a raw block device.
  selector                       LabelSelector         Labels that a PersistentVolume must have.
  dataSource                     TypedLocalObjectReference  A claim or a snapshot with which to fill the new volume.
  dataSourceRef                  TypedObjectReference  The same, and objects of other kinds.
  volumeAttributesClassName      string                The VolumeAttributesClass for the volume.
VolumeResourceRequirements
  requests                       resources             The smallest size that is sufficient, under `storage`.
  limits                         resources             The largest size allowed, under `storage`.
TypedObjectReference
  apiGroup                       string                The API group of the object; empty for the core group.
  kind!                          string                The kind of the object.
  name!                          string                The name of the object.
  namespace                      string                The namespace of the object.
PersistentVolumeClaimStatus
  phase?                         Bound|Lost|Pending = Pending
                                                       Pending until a volume is found, then Bound; Lost if the volume
                                                       no longer exists.
  accessModes                    [ReadOnlyMany|ReadWriteMany|ReadWriteOnce|ReadWriteOncePod]
                                                       How the volume can be mounted.
  capacity                       resources             The size of the volume.
  conditions                     [Condition] by type   The progress of a change of size.
  allocatedResources             resources             The size that was requested last.
  allocatedResourceStatuses      {string}              The state of a change of size.
  currentVolumeAttributesClassName  string             The VolumeAttributesClass in use.
  modifyVolumeStatus             object                The state of a change of the VolumeAttributesClass.
  healthStatus                   object                What the driver reports about the volume.
PersistentVolumeClaimTemplate
  metadata                       ObjectMeta            Labels and annotations for the claim.
  spec!                          PersistentVolumeClaimSpec  The claim to create.
"""
