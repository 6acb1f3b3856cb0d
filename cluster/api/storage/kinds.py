"""The group storage.k8s.io. (PersistentVolumes and their claims are in the core group.)"""

from cluster.api.kind import Kind
from cluster.api.schemas.schema import REGISTRY
from cluster.api.schemas.strategy import init_status
from cluster.api.storage import printers, schema, validation
from cluster.api.validation.field_validation import immutable

_GROUP = "storage.k8s.io"

REGISTRY.declare(schema.FIELDS, {"VolumeAttachmentSource": validation.source_defaults})
KINDS = (
    Kind("StorageClass", _GROUP, "v1", "storageclasses", "storageclass", ("sc",), namespaced=False, generation=False,
         validate=validation.storage_class, validate_update=validation.storage_class_update,
         printer=printers.STORAGE_CLASS),
    Kind("VolumeAttachment", _GROUP, "v1", "volumeattachments", "volumeattachment", namespaced=False, status=True,
         generation=False, validate=validation.attachment, validate_update=validation.attachment_update,
         prepare=init_status, printer=printers.ATTACHMENT),
    Kind("CSIDriver", _GROUP, "v1", "csidrivers", "csidriver", namespaced=False, generation=False,
         validate=validation.driver, validate_update=validation.driver_update, printer=printers.DRIVER),
    Kind("CSINode", _GROUP, "v1", "csinodes", "csinode", namespaced=False, status=True, generation=False,
         validate=validation.csi_node, validate_update=validation.csi_node_update, printer=printers.CSI_NODE),
    Kind("CSIStorageCapacity", _GROUP, "v1", "csistoragecapacities", "csistoragecapacity", generation=False,
         validate_update=immutable("storageClassName", "nodeTopology"), printer=printers.CAPACITY),
    Kind("VolumeAttributesClass", _GROUP, "v1", "volumeattributesclasses", "volumeattributesclass", ("vac",),
         namespaced=False, generation=False, validate=validation.attributes_class,
         validate_update=validation.attributes_class_update, printer=printers.ATTRIBUTES_CLASS),
)  # fmt: skip
