"""The fields of PersistentVolumes and PersistentVolumeClaims."""

FIELDS = """
PersistentVolume                 Storage of the cluster that a PersistentVolumeClaim can use.
  apiVersion                     text
  kind                           text
  metadata                       ObjectMeta
  spec!                          PersistentVolumeSpec = {}
  status                         PersistentVolumeStatus
PersistentVolumeSpec
  capacity                       resources             The size of the volume, under the key `storage`.
  accessModes                    [ReadOnlyMany|ReadWriteMany|ReadWriteOnce|ReadWriteOncePod at ..]
                                                       How the volume can be mounted: by one node or many, for reading
                                                       only or also for writing, or by a single pod.
  persistentVolumeReclaimPolicy?  Delete|Recycle|Retain = Retain
                                                       What happens to the volume when its claim is deleted: Retain
                                                       keeps it with its data, Delete removes it, Recycle (deprecated)
                                                       empties it.
  storageClassName               dns-subdomain         The storage class of the volume. Only claims of the same class
                                                       can use it.
  volumeMode                     Block|Filesystem = Filesystem  Filesystem, or Block for a raw block device.
  mountOptions                   [text]                Options for mounting the volume.
  claimRef                       ObjectReference granular  The claim that uses the volume.
  nodeAffinity                   VolumeNodeAffinity    The nodes that can reach the volume.
  volumeAttributesClassName      dns-subdomain         The VolumeAttributesClass of the volume.
  hostPath                       HostPathVolumeSource  A directory of a node.
  local                          LocalVolumeSource     A disk or directory of a node, chosen by nodeAffinity.
  nfs                            NFSVolumeSource       An NFS share.
  csi                            CSIPersistentVolumeSource  A volume of a CSI driver.
  iscsi                          ISCSIPersistentVolumeSource  An iSCSI disk.
  fc                             FCVolumeSource        A Fibre Channel disk.
  rbd                            RBDPersistentVolumeSource  A Ceph block device.
  cephfs                         CephFSPersistentVolumeSource  A Ceph file system.
  glusterfs                      GlusterfsPersistentVolumeSource  A Gluster volume.
  flexVolume                     FlexPersistentVolumeSource  A volume of a FlexVolume driver.
  flocker                        FlockerVolumeSource   A Flocker volume.
  awsElasticBlockStore           AWSElasticBlockStoreVolumeSource  An AWS disk.
  azureDisk                      AzureDiskVolumeSource  An Azure disk.
  azureFile                      AzureFilePersistentVolumeSource  An Azure file share.
  cinder                         CinderPersistentVolumeSource  An OpenStack disk.
  gcePersistentDisk              GCEPersistentDiskVolumeSource at ../persistentDisk  A Google Cloud disk.
  photonPersistentDisk           PhotonPersistentDiskVolumeSource  A Photon disk.
  portworxVolume                 PortworxVolumeSource  A Portworx volume.
  quobyte                        QuobyteVolumeSource   A Quobyte volume.
  scaleIO                        ScaleIOPersistentVolumeSource  A ScaleIO volume.
  storageos                      StorageOSPersistentVolumeSource  A StorageOS volume.
  vsphereVolume                  VsphereVirtualDiskVolumeSource  A vSphere disk.
LocalVolumeSource
  path!                          path-without-backsteps  The path on the node.
  fsType                         text                  The file system to create on an empty disk.
NFSVolumeSource
  server!                        text                  The host name or address of the server.
  path!!                         absolute-path         The exported path.
  readOnly                       bool                  Mount the share for reading only.
CSIPersistentVolumeSource
  driver!                        ruled                 The name of the CSI driver.
  volumeHandle!                  text                  Identifies the volume for the driver.
  readOnly                       bool                  Mount the volume for reading only.
  fsType                         text                  The type of the file system.
  volumeAttributes               {text}                Settings for the driver.
  controllerPublishSecretRef     SecretReference       The Secret for attaching the volume to a node.
  nodeStageSecretRef             SecretReference unchecked  The Secret for preparing the volume on a node.
  nodePublishSecretRef           SecretReference       The Secret for mounting the volume into a pod.
  controllerExpandSecretRef      SecretReference       The Secret for enlarging the volume.
  nodeExpandSecretRef            SecretReference       The Secret for enlarging the file system on a node.
SecretReference atomic
  name!                          dns-subdomain         The name of the Secret.
  namespace!                     dns-label             The namespace of the Secret.
VolumeNodeAffinity
  required!*                     NodeSelector          Conditions that a node must meet.
PersistentVolumeStatus
  phase?                         text = Pending        Available for claims, Bound to a claim, or Released after its
                                                       claim was deleted; Failed if cleaning up did not work.
  message                        text                  Why the volume is in this phase, for people.
  reason                         text                  Why the volume is in this phase, as one word.
  lastPhaseTransitionTime        time                  When the phase last changed.

PersistentVolumeClaim            A request for storage. Pods mount it by name.
  apiVersion                     text
  kind                           text
  metadata                       ObjectMeta
  spec                           PersistentVolumeClaimSpec = {}
  status                         PersistentVolumeClaimStatus
PersistentVolumeClaimSpec
  accessModes                    [ReadOnlyMany|ReadWriteMany|ReadWriteOnce|ReadWriteOncePod at ..]
                                                       How the volume must be mountable.
  resources                      VolumeResourceRequirements unchecked = {}  The size needed, under requests.storage.
  storageClassName               dns-subdomain         The class of the storage. If it is missing the default class is
                                                       used; "" asks for a volume without a class.
  volumeName                     text                  The PersistentVolume that the claim is bound to.
  volumeMode                     Block|Filesystem = Filesystem  Filesystem, or Block for a raw block device.
  selector                       LabelSelector         Labels that a PersistentVolume must have.
  dataSource                     TypedLocalObjectReference  A claim or a snapshot with which to fill the new volume.
  dataSourceRef                  TypedObjectReference  The same, and objects of other kinds.
  volumeAttributesClassName      dns-subdomain         The VolumeAttributesClass for the volume.
VolumeResourceRequirements
  requests                       resources             The smallest size that is sufficient, under `storage`.
  limits                         resources             The largest size allowed, under `storage`.
TypedObjectReference
  apiGroup                       dns-subdomain         The API group of the object; empty for the core group.
  kind!                          text                  The kind of the object.
  name!                          text                  The name of the object.
  namespace                      dns-label             The namespace of the object.
PersistentVolumeClaimStatus
  phase?                         text = Pending        Pending until a volume is found, then Bound; Lost if the volume
                                                       no longer exists.
  accessModes                    [text]                How the volume can be mounted.
  capacity                       resources             The size of the volume.
  conditions                     [Condition] by type repeats  The progress of a change of size.
  allocatedResources             resources             The size that was requested last.
  allocatedResourceStatuses      {ruled}               The state of a change of size.
  currentVolumeAttributesClassName  text               The VolumeAttributesClass in use.
  modifyVolumeStatus             ModifyVolumeStatus    The state of a change of the VolumeAttributesClass.
  healthStatus                   object                What the driver reports about the volume.
PersistentVolumeClaimTemplate
  metadata                       ObjectMeta            Labels and annotations for the claim.
  spec!                          PersistentVolumeClaimSpec = {}  The claim to create.
ModifyVolumeStatus
  targetVolumeAttributesClassName  text                The class that the volume is to get.
  status                         text                  Pending, InProgress or Infeasible.
"""
