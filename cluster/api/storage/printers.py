"""How `kubectl get` prints StorageClasses, VolumeAttachments, CSIDrivers and CSINodes."""

from cluster.api import meta
from cluster.api.meta import Object, name_of
from cluster.api.printers import UNSET, Printer, age, joined

DEFAULT_CLASS = (
    "storageclass.kubernetes.io/is-default-class",
    "storageclass.beta.kubernetes.io/is-default-class",
)


def is_default_class(found: Object) -> bool:
    """Whether claims without a storage class get this one."""
    return any(meta.annotations_of(found).get(key) == "true" for key in DEFAULT_CLASS)


def _storage_class(found: Object, now: float) -> list[str]:
    return [
        name_of(found) + (" (default)" if is_default_class(found) else ""),
        found.get("provisioner") or "",
        found.get("reclaimPolicy") or "Delete",
        found.get("volumeBindingMode") or "Immediate",
        "true" if found.get("allowVolumeExpansion") else "false",
        age(found, now),
    ]


def _attachment(found: Object, now: float) -> list[str]:
    spec = found.get("spec") or {}
    return [
        name_of(found),
        spec.get("attacher") or "",
        (spec.get("source") or {}).get("persistentVolumeName") or "",
        spec.get("nodeName") or "",
        "true" if (found.get("status") or {}).get("attached") else "false",
        age(found, now),
    ]


def _flag(spec: Object, name: str, usual: bool = False) -> str:
    return "true" if spec.get(name, usual) else "false"


def _driver(found: Object, now: float) -> list[str]:
    spec = found.get("spec") or {}
    requests = [request.get("audience") or "" for request in spec.get("tokenRequests") or ()]
    return [
        name_of(found),
        _flag(spec, "attachRequired", True),
        _flag(spec, "podInfoOnMount"),
        _flag(spec, "storageCapacity"),
        ",".join(requests) if requests else UNSET,
        _flag(spec, "requiresRepublish"),
        joined(spec.get("volumeLifecycleModes") or ()),
        age(found, now),
    ]


def _csi_node(found: Object, now: float) -> list[str]:
    return [name_of(found), str(len((found.get("spec") or {}).get("drivers") or ())), age(found, now)]


STORAGE_CLASS = Printer(
    ("NAME", "PROVISIONER", "RECLAIMPOLICY", "VOLUMEBINDINGMODE", "ALLOWVOLUMEEXPANSION", "AGE"), _storage_class
)
ATTACHMENT = Printer(("NAME", "ATTACHER", "PV", "NODE", "ATTACHED", "AGE"), _attachment)
DRIVER = Printer(
    (
        "NAME",
        "ATTACHREQUIRED",
        "PODINFOONMOUNT",
        "STORAGECAPACITY",
        "TOKENREQUESTS",
        "REQUIRESREPUBLISH",
        "MODES",
        "AGE",
    ),
    _driver,
)
CSI_NODE = Printer(("NAME", "DRIVERS", "AGE"), _csi_node)
CAPACITY = Printer(
    ("NAME", "STORAGECLASSNAME", "CAPACITY"),
    lambda obj, now: [name_of(obj), obj.get("storageClassName", ""), obj.get("capacity", UNSET)],
)
ATTRIBUTES_CLASS = Printer(
    ("NAME", "DRIVERNAME", "AGE"), lambda obj, now: [name_of(obj), obj.get("driverName", ""), age(obj, now)]
)
