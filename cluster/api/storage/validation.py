"""Validation of StorageClass, VolumeAttachment, CSIDriver and CSINode (Kubernetes: pkg/apis/storage/validation)."""

from cluster.api.core.volume_rules import driver_name
from cluster.api.core.volume_validation import volume_spec
from cluster.api.meta import Object
from cluster.api.schemas.schema import REGISTRY, as_decoded
from cluster.api.validation import formats
from cluster.api.validation.field_errors import ROOT, Errors, Path, at
from cluster.api.validation.field_validation import check_immutable, unique_items, unique_names

_SPEC = at(ROOT, "spec")
_INLINE = {"persistentVolumeReclaimPolicy": "Retain", "volumeMode": "Filesystem"}
MAX_PARAMETERS, MAX_PARAMETERS_BYTES = 512, 256 * 1024
"""Parameters of a StorageClass: their number, and the characters of all keys and values."""


def storage_class(obj: Object, errors: Errors) -> None:
    provisioner = obj["provisioner"]
    if provisioner and (wrong := formats.qualified_name(provisioner.lower())):
        errors.invalid(at(ROOT, "provisioner"), provisioner, wrong)
    _parameters(obj.get("parameters") or {}, errors)
    seen = []
    for index, term in enumerate(obj.get("allowedTopologies") or ()):
        expressions, path = term.get("matchLabelExpressions") or (), at(ROOT, "allowedTopologies", index)
        path = at(path, "matchLabelExpressions")
        unique_names(expressions, path, errors, "key")
        for number, each in enumerate(expressions):
            unique_items(each["values"], at(path, number, "values"), errors)
        meaning = {each["key"]: set(each["values"]) for each in expressions}
        if meaning in seen or not meaning:
            errors.duplicate(path, "")
        seen.append(meaning)


def _parameters(parameters: Object, errors: Errors) -> None:
    path = at(ROOT, "parameters")
    if len(parameters) > MAX_PARAMETERS:
        errors.too_long(path, f"may not have more than {MAX_PARAMETERS} entries")
    if "" in parameters:
        errors.invalid(path, 0, "field can not be empty.")
    if sum(len(key) + len(value) for key, value in parameters.items()) > MAX_PARAMETERS_BYTES:
        errors.too_long(path, f"may not be more than {MAX_PARAMETERS_BYTES} bytes")


def attributes_class(obj: Object, errors: Errors) -> None:
    if obj["driverName"] and (wrong := formats.qualified_name(obj["driverName"].lower())):
        errors.invalid(at(ROOT, "driverName"), obj["driverName"], wrong)
    _parameters(obj["parameters"], errors)


def attributes_class_update(new: Object, old: Object, errors: Errors) -> None:
    _refuse_changes(new, old, ("driverName", "parameters"), errors)


def _refuse_changes(new: Object, old: Object, names: tuple[str, ...], errors: Errors) -> None:
    for name in names:
        if (new.get(name) or None) != (old.get(name) or None):
            errors.forbidden(at(ROOT, name), f"updates to {name} are forbidden.")


def storage_class_update(new: Object, old: Object, errors: Errors) -> None:
    _refuse_changes(new, old, ("parameters", "provisioner", "reclaimPolicy"), errors)
    check_immutable(new.get("volumeBindingMode"), old.get("volumeBindingMode"), at(ROOT, "volumeBindingMode"), errors)


def attachment(obj: Object, errors: Errors) -> None:
    spec = obj["spec"]
    driver_name(spec["attacher"], at(_SPEC, "attacher"), errors)
    source, path = spec["source"], at(_SPEC, "source")
    name, inline = source.get("persistentVolumeName"), source.get("inlineVolumeSpec")
    if inline is not None and name is not None:
        errors.forbidden(path, "must specify exactly one of inlineVolumeSpec and persistentVolumeName")
    elif inline is None and name is None:
        errors.required(path, "must specify exactly one of inlineVolumeSpec and persistentVolumeName")
    elif inline is None and not name:
        errors.required(at(path, "persistentVolumeName"), "must specify non empty persistentVolumeName")
    elif inline is not None:
        _inline_volume(inline, at(path, "inlineVolumeSpec"), errors)


def source_defaults(source: Object) -> None:
    """The defaults of a PersistentVolume say what an inline volume always is, so Kubernetes does not store them."""
    spec = source.get("inlineVolumeSpec")
    for name, only in _INLINE.items() if isinstance(spec, dict) else ():
        if spec and spec.get(name) == only:
            del spec[name]


def _inline_volume(spec: Object, path: Path, errors: Errors) -> None:
    """Checks an inline volume as the spec of a PersistentVolume that has neither a claim nor a capacity."""
    whole, struct = {**spec, "capacity": {"storage": "1"}}, REGISTRY.struct("PersistentVolumeSpec")
    struct.check(whole, path, errors)
    volume_spec(as_decoded(struct, whole), path, errors)
    for name in ("claimRef", "capacity", "nodeAffinity", "storageClassName"):
        if spec.get(name) or (name in spec and name in ("claimRef", "nodeAffinity")):
            errors.discard(at(path, name))
            errors.forbidden(at(path, name), "may not be specified in the context of inline volumes")
    for name, only in _INLINE.items():
        if spec.get(name, only) != only:
            errors.forbidden(at(path, name), f"may only be {only} in the context of inline volumes")
    if "csi" not in spec:
        errors.required(at(path, "csi"), "has to be specified in the context of inline volumes")


def attachment_update(new: Object, old: Object, errors: Errors) -> None:
    check_immutable(new["spec"], old["spec"], _SPEC, errors)


def driver(obj: Object, errors: Errors) -> None:
    unique_names(obj["spec"].get("tokenRequests") or (), at(_SPEC, "tokenRequests"), errors, "audience")


def driver_update(new: Object, old: Object, errors: Errors) -> None:
    for name, shown in (("attachRequired", "attachedRequired"), ("volumeLifecycleModes", "volumeLifecycleModes")):
        check_immutable(new["spec"].get(name), old["spec"].get(name), at(_SPEC, shown), errors)


def csi_node(obj: Object, errors: Errors) -> None:
    for index, each in enumerate(obj["spec"].get("drivers") or ()):
        driver_name(each["name"], at(_SPEC, "drivers", index, "name"), errors)
        path, keys = at(_SPEC, "drivers", index), each.get("topologyKeys") or []
        if len(each["nodeID"]) > 256:
            errors.invalid(at(path, "nodeID"), each["nodeID"], "must be 256 characters or less")
        for number, key in enumerate(keys):
            if not key:
                errors.required(path, "a topology key may not be empty")
            if key in keys[:number]:
                errors.duplicate(path, key)
            if wrong := formats.qualified_name(key):
                errors.invalid(path, key, wrong)


def csi_node_update(new: Object, old: Object, errors: Errors) -> None:
    """Checks an update of a CSINode. Drivers can be added and removed. Of those that stay, only `allocatable` can
    change."""
    known = {each["name"]: {**each, "allocatable": None} for each in old["spec"].get("drivers") or ()}
    for each in new["spec"].get("drivers") or ():
        if each["name"] in known and {**each, "allocatable": None} != known[each["name"]]:
            errors.invalid(at(_SPEC, "drivers"), each, "field is immutable")
