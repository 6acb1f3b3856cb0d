"""The kinds of storage, and changes to ConfigMaps and Secrets."""

from tests.conformance.newer.catalog import subject
from tests.conformance.newer.expectations import expect, refused
from tests.conformance.newer.objects import encoded, labelled, mounting, pod, shell
from tests.conformance.newer.routines import CONDITIONS, check_operations, check_writes, untainted_nodes

storage = subject("[sig-storage]")
node = subject("[sig-node]")

DRIVER = "absent.example.com"
LIFECYCLE = "should run through the lifecycle of a"


@storage(f"CSIInlineVolumes {LIFECYCLE} CSIDriver", "CSIDriver", {"spec": {"volumeLifecycleModes": ["Ephemeral"]}})
@storage(f"CSINodes CSI Conformance {LIFECYCLE} csinode", "CSINode", {})
@storage(f"StorageClasses CSI Conformance {LIFECYCLE} StorageClass", "StorageClass", {"provisioner": DRIVER})
@storage(
    "CSIStorageCapacity should support CSIStorageCapacities API operations",
    "CSIStorageCapacity",
    {"storageClassName": "absent", "capacity": "1Gi"},
)
@storage(
    f"VolumeAttributesClass [FeatureGate:VolumeAttributesClass] {LIFECYCLE} VolumeAttributesClass",
    "VolumeAttributesClass",
    {"driverName": DRIVER, "parameters": {"speed": "high"}},
)
@storage(
    "CSIInlineVolumes should support CSIVolumeSource in Pod API",
    "Pod",
    pod(shell(volumeMounts=mounting("/data")), volumes=[{"name": "data", "csi": {"driver": DRIVER}}]),
)
def operations(api, kind, fields):
    check_operations(api, kind, fields)


def volume_and_claim(api):
    shared, size = {"accessModes": ["ReadWriteOnce"], "storageClassName": api.namespace}, {"storage": "1Gi"}
    return {
        "PersistentVolume": {"spec": {**shared, "capacity": size, "csi": {"driver": DRIVER, "volumeHandle": "it"}}},
        "PersistentVolumeClaim": {"spec": {**shared, "resources": {"requests": size}}},
    }


@storage(f"PersistentVolumes CSI Conformance {LIFECYCLE} PV and a PVC")
def volume_lifecycle(api):
    for kind, fields in volume_and_claim(api).items():
        check_operations(api, kind, fields)


@storage("PersistentVolumes CSI Conformance should apply changes to a pv/pvc status")
def volume_status(api):
    for kind, fields in volume_and_claim(api).items():
        api.of(kind).create(api.namespace, fields)
        expect(api.of(kind).names(), {api.namespace})
    reasons = [{"status": {"reason": word, "message": f"{word} by a test."}} for word in ("Patched", "Updated")]
    for kind, changes in (("PersistentVolumeClaim", CONDITIONS), ("PersistentVolume", reasons)):
        api.of(kind).wait(f"{api.namespace}/status", {"status": {"phase": "Bound"}})
        check_writes(api.of(kind), f"{api.namespace}/status", *changes, lasting=False)


def attachment(api):
    node_name = next(iter(untainted_nodes(api)), "absent")
    return {"spec": {"attacher": DRIVER, "nodeName": node_name, "source": {"persistentVolumeName": api.namespace}}}


@storage(f"VolumeAttachment Conformance {LIFECYCLE} VolumeAttachment")
def attachment_lifecycle(api):
    check_operations(api, "VolumeAttachment", attachment(api))


@storage("VolumeAttachment Conformance should apply changes to a volumeattachment status")
def attachment_status(api):
    attachments, name = api.of("VolumeAttachment"), api.namespace
    attached, detached = ({"status": {"attached": value}} for value in (True, False))
    attachments.create(name, attachment(api))
    expect(attachments.patch(name, labelled(patched="yes")), labelled(patched="yes"))
    expect(attachments.get(f"{name}/status"), detached)
    check_writes(attachments, f"{name}/status", attached, detached)
    attachments.delete(name)
    attachments.wait(name, None)


def data(text):
    return {"data": {"key": encoded(text)}}


@node("ConfigMap should update ConfigMap successfully [NodeConformance]")
def config_maps(api):
    check_operations(api, "ConfigMap", data("first"), [data("second"), data("third")])


@storage("ConfigMap should be immutable if `immutable` field is set", "ConfigMap")
@storage("Secrets should be immutable if `immutable` field is set", "Secret")
def immutable(api, kind):
    objects = api.of(kind)
    objects.create("it", data("first"))
    objects.update("it", data("second"))
    objects.update("it", {"immutable": True})
    for change in (data("third"), {"immutable": False}):
        with refused(422):
            objects.update("it", change)
    expect(objects.update("it", labelled(updated="yes")), labelled(updated="yes") | data("second"))
    objects.delete("it")
    expect(objects.find("it"), None)
