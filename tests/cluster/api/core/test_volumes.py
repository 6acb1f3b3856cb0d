"""PersistentVolumes and PersistentVolumeClaims: defaults, validation and columns."""

from typing import Any

import pytest

from cluster.api.schemas.defaults import default
from tests.cluster.api.samples import Object, cells, create, errors_of

ONCE = ["ReadWriteOnce"]
AFFINITY: Object = {
    "required": {"nodeSelectorTerms": [{"matchExpressions": [{"key": "a", "operator": "In", "values": ["b"]}]}]}
}


def pv(**spec: Any) -> Object:
    base = {"capacity": {"storage": "5Gi"}, "accessModes": ONCE}
    source = {} if {"nfs", "csi", "local", "hostPath"} & spec.keys() else {"hostPath": {"path": "/data"}}
    return create("PersistentVolume", spec={**base, **source, **spec})


def pvc(status: Object | None = None, **spec: Any) -> Object:
    base = {"accessModes": ONCE, "resources": {"requests": {"storage": "2Gi"}}}
    obj = create("PersistentVolumeClaim", spec={**base, **spec})
    return {**obj, "status": status} if status else obj


def storage(size: str) -> Object:
    return {"requests": {"storage": size}}


VALID = [
    pv(),
    pv(nfs={"server": "s", "path": "/x"}),
    pv(local={"path": "/x"}, nodeAffinity=AFFINITY),
    pv(csi={"driver": "csi.example.org", "volumeHandle": "1"}, volumeMode="Block"),
    pvc(),
    pvc(storageClassName="", selector={"matchLabels": {"a": "b"}}),
]  # fmt: skip


@pytest.mark.parametrize("obj", VALID, ids=lambda obj: obj["kind"])
def test_valid_objects_have_no_errors_and_keep_their_defaults(obj: Object) -> None:
    assert errors_of(obj) == []
    assert default(obj) == obj


INVALID: list[tuple[Object, str]] = [
    (create("PersistentVolume", spec={"capacity": {"storage": "1"}, "accessModes": ONCE}),
     "spec: Required value: must specify a volume type"),
    (pv(nfs={"server": "s", "path": "/x"}, hostPath={"path": "/x"}),
     "spec.nfs: Forbidden: may not specify more than 1 volume type"),
    (pv(accessModes=[]), "spec.accessModes: Required value"),
    (pv(accessModes=["ReadWriteSometimes"]), 'spec.accessModes: Unsupported value: "ReadWriteSometimes"'),
    (pv(accessModes=["ReadWriteOnce", "ReadWriteOncePod"]),
     "spec.accessModes: Forbidden: may not use ReadWriteOncePod with other access modes"),
    (pv(capacity={}), "spec.capacity: Required value"),
    (pv(capacity={"cpu": "1"}), 'spec.capacity: Unsupported value: {"cpu": "1"}: supported values: "storage"'),
    (pv(capacity={"storage": "0"}), 'spec.capacity[storage]: Invalid value: "0": must be greater than zero'),
    (pv(hostPath={"path": "/a/../b"}), "spec.hostPath.path: Invalid value: \"/a/../b\": must not contain '..'"),
    (pv(hostPath={"path": "/"}, persistentVolumeReclaimPolicy="Recycle"),
     "spec.persistentVolumeReclaimPolicy: Forbidden: may not be 'recycle' for a hostPath mount of '/'"),
    (pv(local={"path": "/x"}), "spec.nodeAffinity: Required value: Local volume requires node affinity"),
    (pv(nodeAffinity={}), "spec.nodeAffinity.required: Required value"),
    (pv(nfs={"server": "s", "path": "x"}), 'spec.nfs.path: Invalid value: "x": must be an absolute path'),
    (pv(csi={"driver": "a_b", "volumeHandle": "1"}), 'spec.csi.driver: Invalid value: "a_b"'),
    (pvc(accessModes=[]), "spec.accessModes: Required value: at least 1 access mode is required"),
    (pvc(resources={}), "spec.resources[storage]: Required value"),
    (pvc(resources=storage("0")), 'spec.resources[storage]: Invalid value: "0": must be greater than zero'),
    (pvc(storageClassName="Not Ok"), 'spec.storageClassName: Invalid value: "Not Ok"'),
    (pvc(dataSourceRef={"kind": "Pod", "name": "a"}), "must be 'PersistentVolumeClaim' when referencing the default"),
]  # fmt: skip


@pytest.mark.parametrize(("obj", "text"), INVALID, ids=[text for _, text in INVALID])
def test_invalid_objects_are_refused_with_the_path_of_the_field(obj: Object, text: str) -> None:
    found = errors_of(obj)
    assert any(text in error for error in found), found


BOUND = {"phase": "Bound", "capacity": {"storage": "2Gi"}, "accessModes": ONCE}
GROWN = {"phase": "Bound", "capacity": {"storage": "1Gi"}}
FIXED = "spec: Forbidden: spec is immutable after creation except resources.requests and volumeAttributesClassName for"


UPDATES: list[tuple[Object, Object, str]] = [
    (pv(hostPath={"path": "/other"}), pv(), "spec.persistentvolumesource is immutable after creation"),
    (pv(volumeMode="Block"), pv(), 'volumeMode: Invalid value: "Block": field is immutable'),
    (pv(nodeAffinity=AFFINITY), pv(), ""),
    (pv(), pv(nodeAffinity=AFFINITY), "nodeAffinity: Invalid value: null: field is immutable"),
    (pv(persistentVolumeReclaimPolicy="Delete", capacity={"storage": "6Gi"}), pv(), ""),
    (pvc(volumeName="vol"), pvc(), ""),
    (pvc(volumeName="other"), pvc(volumeName="vol"), FIXED),
    (pvc(storageClassName="slow"), pvc(), ""),
    (pvc(storageClassName="fast"), pvc(storageClassName="slow"), FIXED),
    (pvc(resources=storage("3Gi")), pvc(), FIXED),
    (pvc(BOUND, resources=storage("3Gi")), pvc(BOUND), ""),
    (pvc(BOUND, resources=storage("1Gi")), pvc(BOUND), "spec.resources.requests.storage: Forbidden: field can not be"),
    (pvc(GROWN, resources=storage("1500Mi")), pvc(GROWN), ""),
]  # fmt: skip


@pytest.mark.parametrize(("new", "old", "text"), UPDATES)
def test_which_fields_an_update_may_change(new: Object, old: Object, text: str) -> None:
    found = errors_of(new, old)
    assert found == [] if not text else any(text in error for error in found), found


def test_defaults() -> None:
    assert pv()["spec"]["persistentVolumeReclaimPolicy"] == "Retain"
    assert (pv()["status"]["phase"], pv()["status"]["lastPhaseTransitionTime"]) == ("Pending", "2026-01-01T00:00:00Z")
    assert (pvc()["spec"]["volumeMode"], pvc()["status"]) == ("Filesystem", {"phase": "Pending"})


def test_columns() -> None:
    bound = {"claimRef": {"namespace": "default", "name": "c"}, "accessModes": ["ReadWriteMany", "ReadWriteOnce"]}
    assert cells({**pv(**bound, storageClassName="slow"), "status": {"phase": "Bound"}}, wide=True) == {
        "NAME": "thing", "CAPACITY": "5Gi", "ACCESS MODES": "RWO,RWX", "RECLAIM POLICY": "Retain", "STATUS": "Bound",
        "CLAIM": "default/c", "STORAGECLASS": "slow", "VOLUMEATTRIBUTESCLASS": "<unset>", "REASON": "", "AGE": "60m",
        "VOLUMEMODE": "Filesystem",
    }  # fmt: skip
    assert cells(pvc(storageClassName="slow"), wide=True) == {
        "NAME": "thing", "STATUS": "Pending", "VOLUME": "", "CAPACITY": "", "ACCESS MODES": "", "STORAGECLASS": "slow",
        "VOLUMEATTRIBUTESCLASS": "<unset>", "AGE": "60m", "VOLUMEMODE": "Filesystem",
    }  # fmt: skip
    found = cells(pvc(BOUND, volumeName="vol"))
    assert [found[c] for c in ("STATUS", "VOLUME", "CAPACITY", "ACCESS MODES")] == ["Bound", "vol", "2Gi", "RWO"]
    leaving = pvc()
    leaving["metadata"]["deletionTimestamp"] = "2026-01-01T00:00:00Z"
    assert cells(leaving)["STATUS"] == "Terminating"
