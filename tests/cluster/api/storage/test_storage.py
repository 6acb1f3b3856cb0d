"""StorageClasses, VolumeAttachments, CSIDrivers and CSINodes: defaults, validation and columns."""

from typing import Any

import pytest

from cluster.api.schemas.defaults import default
from tests.cluster.api.samples import Object, cells, create, errors_of


def sc(**fields: Any) -> Object:
    return create("StorageClass", **{"provisioner": "example.org/slow", **fields})


def attachment(**source: Any) -> Object:
    return create("VolumeAttachment", spec={"attacher": "csi.example.org", "nodeName": "worker-0", "source": source})


def csi_node(*drivers: Object) -> Object:
    return create("CSINode", spec={"drivers": list(drivers)})


VALID = [
    sc(),
    sc(parameters={"kind": "ssd"}, reclaimPolicy="Retain"),
    attachment(persistentVolumeName="vol"),
    create("CSIDriver", "csi.example.org", spec={"tokenRequests": [{"audience": "a", "expirationSeconds": 600}]}),
    csi_node({"name": "csi.example.org", "nodeID": "w0"}),
]  # fmt: skip


@pytest.mark.parametrize("obj", VALID, ids=lambda obj: obj["kind"])
def test_valid_objects_have_no_errors_and_keep_their_defaults(obj: Object) -> None:
    assert errors_of(obj) == []
    assert default(obj) == obj


INVALID: list[tuple[Object, str]] = [
    (sc(provisioner="a b"), 'provisioner: Invalid value: "a b": name part must consist of'),
    (sc(reclaimPolicy="Recycle"), 'reclaimPolicy: Unsupported value: "Recycle": supported values: '),
    (sc(parameters={"": "x"}), "parameters: Invalid value: 0: field can not be empty."),
    (sc(parameters={"a": "x" * 262144}), "parameters: Too long"),
    (attachment(), "spec.source: Required value: must specify exactly one of inlineVolumeSpec and"),
    (attachment(inlineVolumeSpec={"hostPath": {"path": "/"}}), "inlineVolumeSpec.csi: Required value"),
    (create("CSIDriver", "csi.example.org", spec={"tokenRequests": [{"audience": "a"}, {"audience": "a"}]}),
     'spec.tokenRequests[1].audience: Duplicate value: "a"'),
    (csi_node({"name": "a", "nodeID": "x" * 257}), "must be 256 characters or less"),
    (csi_node({"name": "a", "nodeID": "x"}, {"name": "a", "nodeID": "y"}),
     'spec.drivers[1].name: Duplicate value: "a"'),
]  # fmt: skip


@pytest.mark.parametrize(("obj", "text"), INVALID, ids=[text for _, text in INVALID])
def test_invalid_objects_are_refused_with_the_path_of_the_field(obj: Object, text: str) -> None:
    found = errors_of(obj)
    assert any(text in error for error in found), found


UPDATES: list[tuple[Object, Object, str]] = [
    (sc(provisioner="other"), sc(), "provisioner: Forbidden: updates to provisioner are forbidden."),
    (sc(parameters={"a": "b"}), sc(), "parameters: Forbidden: updates to parameters are forbidden."),
    (sc(reclaimPolicy="Retain"), sc(), "reclaimPolicy: Forbidden: updates to reclaimPolicy are forbidden."),
    (sc(volumeBindingMode="WaitForFirstConsumer"), sc(), "volumeBindingMode: Invalid value"),
    (sc(allowVolumeExpansion=True), sc(), ""),
    (attachment(persistentVolumeName="b"), attachment(persistentVolumeName="a"), "spec: Invalid value"),
    (csi_node({"name": "a", "nodeID": "y"}), csi_node({"name": "a", "nodeID": "x"}), "spec.drivers: Invalid value"),
    (csi_node({"name": "b", "nodeID": "y"}), csi_node({"name": "a", "nodeID": "x"}), ""),
]  # fmt: skip


@pytest.mark.parametrize(("new", "old", "text"), UPDATES)
def test_which_fields_an_update_may_change(new: Object, old: Object, text: str) -> None:
    found = errors_of(new, old)
    assert found == [] if not text else any(text in error for error in found), found


def test_defaults() -> None:
    assert (sc()["reclaimPolicy"], sc()["volumeBindingMode"]) == ("Delete", "Immediate")
    assert create("CSIDriver", spec={})["spec"] == {
        "attachRequired": True,
        "podInfoOnMount": False,
        "volumeLifecycleModes": ["Persistent"],
        "storageCapacity": False,
        "fsGroupPolicy": "ReadWriteOnceWithFSType",
        "requiresRepublish": False,
        "seLinuxMount": False,
    }


def test_columns() -> None:
    marked = {"annotations": {"storageclass.kubernetes.io/is-default-class": "true"}}
    assert cells(sc(metadata=marked)) == {
        "NAME": "thing (default)", "PROVISIONER": "example.org/slow", "RECLAIMPOLICY": "Delete",
        "VOLUMEBINDINGMODE": "Immediate", "ALLOWVOLUMEEXPANSION": "false", "AGE": "60m",
    }  # fmt: skip
    assert cells(attachment(persistentVolumeName="vol")) == {
        "NAME": "thing", "ATTACHER": "csi.example.org", "PV": "vol", "NODE": "worker-0", "ATTACHED": "false",
        "AGE": "60m",
    }  # fmt: skip
    driver = create("CSIDriver", spec={"tokenRequests": [{"audience": "a"}, {"audience": "b"}]})
    assert list(cells(driver).values()) == ["thing", "true", "false", "false", "a,b", "false", "Persistent", "60m"]
    assert cells(csi_node({"name": "a", "nodeID": "x"}))["DRIVERS"] == "1"
