"""The rules of volume sources, in pods and in PersistentVolumes, and of references to a pod's own fields."""

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from cluster.api import quantity
from cluster.api.schemas.scalars import Check
from cluster.api.validation import formats
from cluster.api.validation.field_errors import Errors, Path, at

Map = Mapping[str, Any]
POD_SOURCES = tuple(
    """emptyDir hostPath gitRepo gcePersistentDisk awsElasticBlockStore secret nfs iscsi glusterfs flocker
    persistentVolumeClaim rbd cinder cephfs quobyte downwardAPI fc flexVolume configMap azureFile vsphereVolume
    photonPersistentDisk portworxVolume azureDisk storageos projected scaleIO csi ephemeral image""".split()
)
PERSISTENT_SOURCES = tuple(
    """hostPath gcePersistentDisk awsElasticBlockStore glusterfs flocker nfs rbd quobyte cephfs iscsi cinder fc
    flexVolume azureFile vsphereVolume photonPersistentDisk portworxVolume azureDisk scaleIO local storageos
    csi""".split()
)
"""The order decides which of two sources is reported as the one too many."""
_MISSPELT = {"cephfs": "cephFS", "downwardAPI": "downwarAPI"}
"""The names under which Kubernetes reports these fields when they are one too many."""

_METADATA = ("metadata.name", "metadata.namespace", "metadata.uid")
_MAPS = ("metadata.labels", "metadata.annotations")
VOLUME_FIELDS = (*_METADATA, *_MAPS)
ENV_FIELDS = (
    *_METADATA,
    *("spec.nodeName", "spec.serviceAccountName"),
    *("status.hostIP", "status.hostIPs", "status.podIP", "status.podIPs"),
)
_KNOWN_FIELDS = (*ENV_FIELDS, *_MAPS, "spec.host", "spec.restartPolicy", "spec.schedulerName", "status.phase")
ISCSI_LIMIT = "the volume's name and iscsi.targetPortal must have under 64 characters together if initiatorName is set"
_SUBSCRIPT = re.compile(r"(.+?)\['(.*)']", re.DOTALL)
_RESOURCES = tuple(f"{a}.{b}" for a in ("limits", "requests") for b in ("cpu", "memory", "ephemeral-storage"))
_HUGE_PAGES = ("limits.hugepages-", "requests.hugepages-")
_BYTE_UNITS = ("1", "1k", "1M", "1G", "1T", "1P", "1E", "1Ki", "1Mi", "1Gi", "1Ti", "1Pi", "1Ei")


def one_of(value: Map, names: Sequence[str], path: Path, what: str, errors: Errors) -> None:
    """Demands exactly one of these fields. The content of a further one is not looked at."""
    found = [name for name in names if name in value]
    if not found:
        errors.required(path, f"must specify a {what}")
    for extra in found[1:]:
        errors.discard(at(path, "persistentDisk" if extra == "gcePersistentDisk" else extra))
        errors.forbidden(at(path, _MISSPELT.get(extra, extra)), f"may not specify more than 1 {what}")


def field_reference(reference: Map, allowed: tuple[str, ...], path: Path, errors: Errors) -> None:
    """Checks the path of a field of the pod that becomes a variable or a file."""
    text, version = reference["fieldPath"], reference.get("apiVersion", "v1")
    if not text or (text in allowed and version == "v1"):
        return
    match = _SUBSCRIPT.fullmatch(text)
    if version != "v1":
        errors.invalid((path, "fieldPath"), text, f"error converting fieldPath: unsupported pod version: {version}")
    elif match and match[1] in _MAPS:
        if wrong := formats.qualified_name(match[2] if match[1] == "metadata.labels" else match[2].lower()):
            errors.invalid(path, match[2], wrong)
    elif match:
        errors.invalid((path, "fieldPath"), text, f"error converting fieldPath: {match[1]} does not support subscript")
    elif text not in _KNOWN_FIELDS:
        why = f"error converting fieldPath: field label not supported; supported are {', '.join(allowed)}"
        errors.invalid((path, "fieldPath"), text, why)
    elif text != "spec.host" or "spec.nodeName" not in allowed:  # spec.host is the old name of spec.nodeName
        errors.unsupported((path, "fieldPath"), text, allowed)


def _resource_reference(reference: Map, path: Path, errors: Errors) -> None:
    name, divisor = reference["resource"], reference.get("divisor", "0")
    if name not in _RESOURCES and not name.startswith(_HUGE_PAGES):
        if name:
            errors.unsupported((path, "resource"), name, _RESOURCES)
        return
    units = ("1m", "1") if name.endswith(".cpu") else _BYTE_UNITS
    if quantity.parse(divisor) and divisor not in units:
        errors.invalid((path, "divisor"), divisor, f"only the divisors {', '.join(units)} are supported with {name}")


def _downward_file(file: Map, path: Path, errors: Errors) -> None:
    if "fieldRef" in file:
        field_reference(file["fieldRef"], VOLUME_FIELDS, (path, "fieldRef"), errors)
        if "resourceFieldRef" in file:
            errors.discard((path, "resourceFieldRef"))
            errors.invalid(path, file["path"], "fieldRef and resourceFieldRef can not be specified simultaneously")
    elif "resourceFieldRef" not in file:
        errors.required(path, "one of fieldRef and resourceFieldRef is required")
    elif not file["resourceFieldRef"].get("containerName"):
        errors.discard(at(path, "resourceFieldRef", "resource"))
        errors.required(at(path, "resourceFieldRef", "containerName"))


def _volume(volume: Map, path: Path, errors: Errors) -> None:
    if len(volume) != 2:
        one_of(volume, POD_SOURCES, path, "volume type", errors)
    if "iscsi" in volume and too_long_for_iscsi(volume["name"], volume["iscsi"]):
        errors.invalid((path, "name"), volume["name"], ISCSI_LIMIT)


def too_long_for_iscsi(name: str, source: Map) -> bool:
    return "initiatorName" in source and len(name) + len(source["targetPortal"]) >= 64


def _empty_dir(source: Map, path: Path, errors: Errors) -> None:
    if "sizeLimit" in source and quantity.parse(source["sizeLimit"]) < 0:
        errors.forbidden((path, "sizeLimit"), "may not be negative")


def _projected(volume: Map, path: Path, errors: Errors) -> None:
    taken = set()
    for index, source in enumerate(volume.get("sources") or ()):
        if len(source) > 1:
            errors.forbidden(at(path, "sources", index), "may not specify more than 1 volume type per source")
        for name in _projected_paths(source):
            if name and name in taken:
                errors.invalid(path, name, "conflicting duplicate paths")
            taken.add(name)


_CERTIFICATE_PATHS = ("credentialBundlePath", "keyPath", "certificateChainPath")


def _projected_paths(source: Map) -> Iterator[str]:
    for kind, found in source.items():
        if kind == "clusterTrustBundle":
            yield found["path"]
        elif kind == "podCertificate":
            yield from (found[name] for name in _CERTIFICATE_PATHS if name in found)
        elif "items" in found:
            for item in found["items"]:
                yield item["path"]


def _trust_bundle(source: Map, path: Path, errors: Errors) -> None:
    for name in ("name", "signerName"):
        if source.get(name) == "" and not ("name" in source and "signerName" in source):
            errors.discard((path, name))
            errors.required((path, name))
    if "name" in source and "signerName" in source:
        errors.invalid(path, source, "only one of name and signerName may be used")
    elif "name" in source and "labelSelector" in source:
        errors.invalid((path, "labelSelector"), source["labelSelector"], "must be unset if name is specified")
    elif "name" not in source and "signerName" not in source:
        errors.required(path, "either name or signerName must be specified")
    elif "name" in source and (wrong := formats.dns_subdomain(source["name"].rpartition(":")[2])):
        errors.invalid((path, "name"), source["name"], wrong)


def _pod_certificate(source: Map, path: Path, errors: Errors) -> None:
    if not any(source.get(name) for name in _CERTIFICATE_PATHS):
        errors.required(path, f"specify at least one of {', '.join(_CERTIFICATE_PATHS)}")


def driver_name(name: str, path: Path, errors: Errors) -> None:
    if len(name) > 63:
        errors.too_long(path, "may not be more than 63 bytes")
    if wrong := formats.dns_subdomain(name.lower()):
        errors.invalid(path, name, wrong)


def _csi(source: Map, path: Path, errors: Errors) -> None:
    driver_name(source["driver"], (path, "driver"), errors)


def _inline_csi(source: Map, path: Path, errors: Errors) -> None:
    _csi(source, path, errors)
    if (secret := source.get("nodePublishSecretRef")) is None:
        return
    if not secret.get("name"):
        errors.required(at(path, "nodePublishSecretRef", "name"))
    elif wrong := formats.dns_subdomain(secret["name"]):
        errors.invalid((path, "name"), secret["name"], wrong)


def _secret_with(*names: str) -> Check:
    """Returns the rule that a source's secretRef, if it has one, has these fields."""

    def check(source: Map, path: Path, errors: Errors) -> None:
        for name in names if "secretRef" in source else ():
            if not source["secretRef"].get(name):
                errors.required(at(path, "secretRef", name))

    return check


def _iscsi(source: Map, path: Path, errors: Errors) -> None:
    if (source.get("chapAuthDiscovery") or source.get("chapAuthSession")) and "secretRef" not in source:
        errors.required((path, "secretRef"))


def _persistent_iscsi(source: Map, path: Path, errors: Errors) -> None:
    _iscsi(source, path, errors)
    _secret_with("name")(source, path, errors)


def _fibre_channel(source: Map, path: Path, errors: Errors) -> None:
    targets = source.get("targetWWNs")
    if not targets and not source.get("wwids"):
        errors.required((path, "targetWWNs"), "must specify either targetWWNs or wwids, but not both")
    elif targets and source.get("wwids"):
        errors.invalid((path, "targetWWNs"), targets, "targetWWNs and wwids can not be specified simultaneously")
    if targets and "lun" not in source:
        errors.required((path, "lun"), "lun is required if targetWWNs is specified")
    elif targets and not 0 <= source["lun"] <= 255:
        errors.invalid((path, "lun"), source["lun"], "must be between 0 and 255, inclusive")


def _flocker(source: Map, path: Path, errors: Errors) -> None:
    name, uuid = source.get("datasetName", ""), source.get("datasetUUID")
    if not name and not uuid:
        errors.required(path, "one of datasetName and datasetUUID is required")
    elif name and uuid:
        errors.invalid(path, name, "datasetName and datasetUUID can not be specified simultaneously")
    if "/" in name:
        errors.invalid((path, "datasetName"), name, "must not contain '/'")


def _azure_disk(source: Map, path: Path, errors: Errors) -> None:
    start = "/subscriptions/" if source.get("kind") == "Managed" else "https://"
    if not source["diskURI"].startswith(start):
        errors.unsupported((path, "diskURI"), source["diskURI"], [f"{start}..."])


def _azure_file(source: Map, path: Path, errors: Errors) -> None:
    if source.get("secretNamespace") == "":
        errors.required((path, "secretNamespace"))


def _claim_template(template: Map, path: Path, errors: Errors) -> None:
    for name, value in (template.get("metadata") or {}).items():
        if name not in ("labels", "annotations") and value not in ("", 0):
            errors.forbidden(at(path, "metadata", "uID" if name == "uid" else name), "cannot be set")


RULES: Mapping[str, Check] = {
    "Volume": _volume,
    "EmptyDirVolumeSource": _empty_dir,
    "DownwardAPIVolumeFile": _downward_file,
    "ResourceFieldSelector": _resource_reference,
    "ProjectedVolumeSource": _projected,
    "ClusterTrustBundleProjection": _trust_bundle,
    "PodCertificateProjection": _pod_certificate,
    "CSIVolumeSource": _inline_csi,
    "CSIPersistentVolumeSource": _csi,
    "CinderVolumeSource": _secret_with("name"),
    "CinderPersistentVolumeSource": _secret_with("name", "namespace"),
    "StorageOSVolumeSource": _secret_with("name"),
    "StorageOSPersistentVolumeSource": _secret_with("name", "namespace"),
    "ISCSIVolumeSource": _iscsi,
    "ISCSIPersistentVolumeSource": _persistent_iscsi,
    "FCVolumeSource": _fibre_channel,
    "FlockerVolumeSource": _flocker,
    "AzureDiskVolumeSource": _azure_disk,
    "AzureFilePersistentVolumeSource": _azure_file,
    "PersistentVolumeClaimTemplate": _claim_template,
}
