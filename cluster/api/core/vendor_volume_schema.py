"""The fields of the volume types that the apiserver validates and stores, but that no node here can mount."""

import re

_SINGLE = """
AWSElasticBlockStoreVolumeSource
  volumeID!                      text                  Identifies the disk.
  partition                      int32(0..255)         The partition to mount; the whole disk if it is missing.
  fsType                         text                  The type of the file system.
  readOnly                       bool                  Mount the volume for reading only.
GCEPersistentDiskVolumeSource
  pdName!                        text                  The name of the disk.
  partition                      int32(0..255)         The partition to mount; the whole disk if it is missing.
  fsType                         text                  The type of the file system.
  readOnly                       bool                  Mount the volume for reading only.
AzureDiskVolumeSource
  diskName!                      text                  The name of the disk.
  diskURI!                       ruled                 The address of the disk.
  cachingMode                    None|ReadOnly|ReadWrite = ReadWrite  What the node caches.
  kind                           Dedicated|Managed|Shared = Shared
                                                       Whether the disk is managed, or a blob in a dedicated or a shared
                                                       account.
  fsType                         text = ext4           The type of the file system.
  readOnly                       bool = false          Mount the volume for reading only.
FCVolumeSource
  targetWWNs                     [text]                The world wide names of the targets. Needs `lun`.
  lun                            int32                 The number of the logical unit, from 0 to 255.
  wwids                          [text]                The world wide identifiers of the volume, instead of targetWWNs.
  fsType                         text                  The type of the file system.
  readOnly                       bool                  Mount the volume for reading only.
FlockerVolumeSource
  datasetName                    ruled                 The name of the dataset.
  datasetUUID                    text                  The identifier of the dataset, instead of its name.
GitRepoVolumeSource
  repository!                    text                  The address of the repository.
  revision                       text                  The commit to check out.
  directory                      relative-path         The directory of the clone within the volume.
ImageVolumeSource
  reference                      ruled                 The image.
  pullPolicy?                    Always|IfNotPresent|Never
                                                       When the image is pulled, with the same default as for
                                                       containers.
PhotonPersistentDiskVolumeSource
  pdID!                          text                  Identifies the disk.
  fsType                         text                  The type of the file system.
PortworxVolumeSource
  volumeID!                      text                  Identifies the volume.
  fsType                         text                  The type of the file system.
  readOnly                       bool                  Mount the volume for reading only.
QuobyteVolumeSource
  registry!                      host-port-list        The registries as HOST:PORT, with commas between them.
  volume!                        text                  The name of the volume.
  tenant                         text(..64)            The tenant that owns the volume.
  user                           text                  The user that accesses the volume.
  group                          text                  The group that accesses the volume.
  readOnly                       bool                  Mount the volume for reading only.
VsphereVirtualDiskVolumeSource
  volumePath!                    text                  The path of the disk.
  storagePolicyName              text                  The name of the storage policy.
  storagePolicyID                text                  The identifier of the storage policy.
  fsType                         text                  The type of the file system.
"""
_TWINS = """
AzureFile
  secretName!                    text                  The Secret with the name and the key of the storage account.
  shareName!                     text                  The name of the share.
  readOnly                       bool                  Mount the volume for reading only.
Glusterfs
  endpoints!                     text                  The Endpoints that list the Gluster servers.
  path!                          text                  The name of the Gluster volume.
  readOnly                       bool                  Mount the volume for reading only.
CephFS
  monitors!                      [text]                The addresses of the Ceph monitors.
  path                           text                  The directory to mount.
  user                           text                  The Ceph user.
  secretFile                     text                  A file on the node with the user's key.
  readOnly                       bool                  Mount the volume for reading only.
RBD
  monitors!                      [text]                The addresses of the Ceph monitors.
  image!                         text                  The name of the image.
  pool?                          text = rbd            The pool of the image.
  user?                          text = admin          The Ceph user.
  keyring?                       text = /etc/ceph/keyring  A file on the node with the user's key.
  fsType                         text                  The type of the file system.
  readOnly                       bool                  Mount the volume for reading only.
Cinder
  volumeID!                      text                  Identifies the volume.
  fsType                         text                  The type of the file system.
  readOnly                       bool                  Mount the volume for reading only.
Flex
  driver!                        text                  The name of the driver.
  options                        {flex-option: text}   Settings for the driver.
  fsType                         text                  The type of the file system.
  readOnly                       bool                  Mount the volume for reading only.
ISCSI
  targetPortal!                  text                  The address of the target, as HOST or HOST:PORT.
  portals                        [text]                Further addresses of the target.
  iqn!                           iscsi-name            The qualified name of the target.
  lun                            int32(0..255)         The number of the logical unit.
  iscsiInterface?                text = default        The interface of the node that reaches the target.
  initiatorName*                 iscsi-name at ../initiatorname  The qualified name under which the node connects.
  chapAuthDiscovery              bool                  Authenticate with CHAP for discovery. Needs secretRef.
  chapAuthSession                bool                  Authenticate with CHAP for sessions. Needs secretRef.
  fsType                         text                  The type of the file system.
  readOnly                       bool                  Mount the volume for reading only.
ScaleIO
  gateway!                       text                  The address of the gateway.
  system!                        text                  The name of the storage system.
  volumeName!                    text                  The name of the volume.
  sslEnabled                     bool                  Use TLS to reach the gateway.
  protectionDomain               text                  The protection domain of the volume.
  storagePool                    text                  The storage pool of the volume.
  storageMode?                   text = ThinProvisioned  Either ThickProvisioned or ThinProvisioned.
  fsType?                        text = xfs            The type of the file system.
  readOnly                       bool                  Mount the volume for reading only.
StorageOS
  volumeName!                    dns-label             The name of the volume.
  volumeNamespace                dns-label             The namespace of the volume within StorageOS.
  fsType                         text                  The type of the file system.
  readOnly                       bool                  Mount the volume for reading only.
"""
"""Each of these types has one struct for pods and one for PersistentVolumes, and both begin with these fields."""
_ONLY_PERSISTENT = {
    "AzureFile": "secretNamespace  ruled  The namespace of the Secret; that of the pod if it is missing.",
    "Glusterfs": "endpointsNamespace*  dns-label  The namespace of the Endpoints; that of the claim if it is missing.",
}
"""These types have no secretRef, and one more field in a PersistentVolume."""


def _twins(table: str) -> str:
    """Returns the tables of both structs of a type. Only a PersistentVolume names the namespace of a Secret."""
    name, fields = table.split("\n", 1)
    if name in _ONLY_PERSISTENT:
        in_pod, persistent = "", _ONLY_PERSISTENT[name]
    else:
        reference = "ObjectReference" if name == "StorageOS" else "SecretReference unchecked"
        in_pod, persistent = (
            f"secretRef  {type}  The Secret with the credentials." for type in ("LocalObjectReference", reference)
        )
    return f"{name}VolumeSource\n{fields}\n  {in_pod}\n{name}PersistentVolumeSource\n{fields}\n  {persistent}\n"


FIELDS = _SINGLE + "".join(map(_twins, re.split(r"\n(?=\S)", _TWINS.strip("\n"))))
