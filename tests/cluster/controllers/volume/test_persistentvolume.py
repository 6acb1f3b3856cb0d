"""Binding, provisioning, reclaiming, enlarging and protection of volumes and claims."""

import asyncio
from random import Random
from typing import Any

import pytest

from cluster.api import meta
from cluster.api.core.volume_views import DISCARD, IS_DEFAULT
from cluster.controllers.plan import Emit
from cluster.controllers.volume import persistentvolume
from tests.cluster.controllers.fake_apiserver import FakeApiserver
from tests.cluster.controllers.objects import ctx, make, of, view
from tests.cluster.controllers.test_convergence import Leader
from tests.cluster.controllers.volumes import CLAIM, VOLUME, Stand, claim, consumer, volume

Object = dict[str, Any]


def said(*objects: Object) -> list[tuple[str, str]]:
    """Events of one look at the claim `data`."""
    plan = persistentvolume.reconcile(view(*objects), "default/data", ctx())
    return [(emit.reason, emit.message) for emit in of(plan, Emit)]


def storage_class(name: str, provisioner: str = "example.com/disk", **fields: Any) -> Object:
    return {**make("StorageClass", name), "provisioner": provisioner, **fields}


# ── choosing a volume ────────────────────────────────────────────────────────────────────────────────────────


def test_the_smallest_volume_that_fits_is_bound() -> None:
    stand = Stand(claim(size="2Gi"), volume("a", "1Gi"), volume("b", "10Gi"), volume("c", "5Gi"))
    stand.settle()
    bound = stand.get(CLAIM, "data")
    assert bound["spec"]["volumeName"] == "c"
    assert bound["status"] == {"phase": "Bound", "accessModes": ["ReadWriteOnce"], "capacity": {"storage": "5Gi"}}
    assert stand.get(VOLUME, "c")["spec"]["claimRef"]["uid"] == meta.uid_of(bound)
    assert {name: stand.phase(VOLUME, name) for name in "abc"} == {"a": "Available", "b": "Available", "c": "Bound"}


@pytest.mark.parametrize(
    "wrong",
    [
        {"accessModes": ["ReadOnlyMany"]},
        {"storageClassName": "slow"},
        {"volumeMode": "Block"},
        {"capacity": {"storage": "500Mi"}},
        {"claimRef": {"namespace": "default", "name": "other"}},
    ],
)
def test_a_volume_that_does_not_fit_is_left_alone(wrong: Object) -> None:
    stand = Stand(claim(), volume("a", **wrong))
    stand.settle()
    assert stand.phase(CLAIM, "data") == "Pending"
    assert persistentvolume.NO_CLASS in stand.said("FailedBinding")


def test_a_selector_chooses_by_labels() -> None:
    fast = volume("b", "9Gi")
    fast["metadata"]["labels"] = {"disk": "fast"}
    stand = Stand(claim(selector={"matchLabels": {"disk": "fast"}}), volume("a"), fast)
    stand.settle()
    assert stand.get(CLAIM, "data")["spec"]["volumeName"] == "b"


def test_a_reserved_volume_comes_before_smaller_ones() -> None:
    mine = volume("big", "9Gi", claimRef={"namespace": "default", "name": "data"})
    stand = Stand(claim(), volume("a"), mine)
    stand.settle()
    assert stand.get(CLAIM, "data")["spec"]["volumeName"] == "big"


def test_two_claims_never_share_a_volume() -> None:
    stand = Stand(claim(), claim("more"), volume("a"))
    stand.settle()
    assert sorted(stand.phase(CLAIM, name) for name in ("data", "more")) == ["Bound", "Pending"]
    stand.server.add(volume("b"))
    stand.settle()
    assert {stand.get(CLAIM, name)["spec"]["volumeName"] for name in ("data", "more")} == {"a", "b"}


# ── what a claim says while it waits ─────────────────────────────────────────────────────────────────────────


def test_a_requested_volume_that_does_not_fit_is_named() -> None:
    wanted = claim(size="2Gi", volumeName="a")
    text = 'Cannot bind to requested volume "a": requested PV is too small'
    assert said(wanted, volume("a")) == [("VolumeMismatch", text)]
    taken = volume("a", "5Gi", claimRef={"namespace": "default", "name": "x", "uid": "u"})
    assert said(wanted, taken) == [("FailedBinding", 'volume "a" already bound to a different claim.')]
    assert said(wanted) == []


def test_a_class_that_does_not_exist_is_named_and_the_claim_mends_itself() -> None:
    stand = Stand(claim(storageClassName="later"))
    stand.settle()
    assert stand.said("ProvisioningFailed") == ['storageclass.storage.k8s.io "later" not found']
    stand.server.add(storage_class("later", "network.disk.capstan"))
    stand.settle()
    assert stand.phase(CLAIM, "data") == "Bound"


def test_other_provisioners_are_waited_for() -> None:
    stand = Stand(claim(storageClassName="far"), storage_class("far"))
    stand.settle()
    assert "external provisioner 'example.com/disk' or manually" in stand.said("ExternalProvisioning")[0]
    marks = meta.annotations_of(stand.get(CLAIM, "data"))
    assert marks["volume.kubernetes.io/storage-provisioner"] == "example.com/disk"


def test_a_claim_waits_for_its_first_pod() -> None:
    lazy = storage_class("lazy", volumeBindingMode="WaitForFirstConsumer")
    objects = (claim(storageClassName="lazy"), lazy, volume("a", storageClassName="lazy"))
    first = "waiting for first consumer to be created before binding"
    assert said(*objects) == [("WaitForFirstConsumer", first)]
    assert said(*objects, consumer("p")) == [("WaitForPodScheduled", "waiting for pod p to be scheduled")]
    both = "waiting for pods p,q to be scheduled"
    assert said(*objects, consumer("p"), consumer("q")) == [("WaitForPodScheduled", both)]


def test_claims_without_a_class_get_a_default_that_comes_later() -> None:
    wanted = claim()
    del wanted["spec"]["storageClassName"]
    stand = Stand()
    stand.remove("StorageClass", "standard")
    stand.server.add(wanted)
    stand.server.add(claim("never"))
    stand.settle()
    assert stand.phase(CLAIM, "data") == "Pending"
    default = storage_class("new", "network.disk.capstan")
    default["metadata"]["annotations"] = {IS_DEFAULT[0]: "true"}
    stand.server.add(default)
    stand.settle()
    assert stand.get(CLAIM, "data")["spec"]["storageClassName"] == "new"
    assert stand.phase(CLAIM, "data") == "Bound"
    assert stand.phase(CLAIM, "never") == "Pending"


# ── provisioning ─────────────────────────────────────────────────────────────────────────────────────────────


def test_a_disk_that_travels_is_made_at_once() -> None:
    stand = Stand(claim(storageClassName="network", accessModes=["ReadWriteMany"]))
    stand.settle()
    name = f"pvc-{meta.uid_of(stand.get(CLAIM, 'data'))}"
    made = stand.get(VOLUME, name)
    assert made["spec"]["csi"] == {"driver": "network.disk.capstan", "volumeHandle": name}
    assert made["spec"]["persistentVolumeReclaimPolicy"] == "Delete"
    assert stand.phase(CLAIM, "data") == stand.phase(VOLUME, name) == "Bound"
    assert stand.said("ProvisioningSucceeded") == [f"Successfully provisioned volume {name}"]


def test_a_disk_of_a_machine_is_made_where_the_scheduler_says() -> None:
    stand = Stand(claim(storageClassName="standard"), consumer("p"))
    stand.settle()
    assert stand.names(VOLUME) == []
    stand.select_node("data", "n1")
    stand.settle()
    (made,) = stand.server.all(VOLUME)
    terms = made["spec"]["nodeAffinity"]["required"]["nodeSelectorTerms"]
    assert terms == [{"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": ["n1"]}]}]
    assert stand.phase(CLAIM, "data") == "Bound"


def test_a_static_volume_is_chosen_on_the_selected_node() -> None:
    def on(name: str, where: str) -> Object:
        term = {"matchFields": [{"key": "metadata.name", "operator": "In", "values": [where]}]}
        affinity = {"required": {"nodeSelectorTerms": [term]}}
        return volume(name, storageClassName="disks", nodeAffinity=affinity)

    lazy = storage_class("disks", "kubernetes.io/no-provisioner", volumeBindingMode="WaitForFirstConsumer")
    stand = Stand(lazy, claim(storageClassName="disks"), on("a", "n0"), on("b", "n1"))
    stand.select_node("data", "n1")
    stand.settle()
    assert stand.get(CLAIM, "data")["spec"]["volumeName"] == "b"


def test_a_selected_node_that_is_gone_is_taken_back() -> None:
    stand = Stand(claim(storageClassName="standard"))
    stand.select_node("data", "gone")
    stand.settle()
    why = 'failed to provision volume with StorageClass "standard": node "gone" not found'
    assert stand.said("ProvisioningFailed") == [why]
    assert "volume.kubernetes.io/selected-node" not in meta.annotations_of(stand.get(CLAIM, "data"))


@pytest.mark.parametrize(
    ("wrong", "why"),
    [
        ({"accessModes": ["ReadWriteMany"]}, "the disk of a machine only supports ReadWriteOnce and ReadWriteOncePod"),
        ({"selector": {"matchLabels": {"a": "b"}}}, "claim Selector is not supported"),
        ({"volumeMode": "Block"}, "block devices are not supported"),
    ],
)
def test_what_no_disk_can_be_is_refused(wrong: Object, why: str) -> None:
    stand = Stand(claim(storageClassName="standard", **wrong))
    stand.select_node("data", "n0")
    stand.settle()
    assert stand.said("ProvisioningFailed") == [f'failed to provision volume with StorageClass "standard": {why}']
    assert stand.names(VOLUME) == []


def test_an_enlarged_claim_gets_a_larger_volume() -> None:
    stand = Stand(claim(storageClassName="network"))
    stand.settle()
    stand.server.merge((CLAIM, "default", "data"), {"spec": {"resources": {"requests": {"storage": "3Gi"}}}})
    stand.settle()
    (made,) = stand.server.all(VOLUME)
    status = stand.get(CLAIM, "data")["status"]
    assert (made["spec"]["capacity"], status["capacity"]) == ({"storage": "3Gi"}, {"storage": "1Gi"})
    assert [c["type"] for c in status["conditions"]] == ["FileSystemResizePending"], "the rest is up to a kubelet"


# ── the end of a claim ───────────────────────────────────────────────────────────────────────────────────────


def test_a_claim_in_use_stays_until_its_pod_is_gone() -> None:
    stand = Stand(claim(storageClassName="network"), consumer("p", "n0", phase="Succeeded"))
    stand.settle()
    stand.remove(CLAIM, "data")
    stand.settle()
    assert meta.deleting(stand.get(CLAIM, "data"))
    stand.remove("Pod", "p")
    stand.settle()
    assert stand.names(CLAIM) == stand.names(VOLUME) == []
    discards = [meta.annotations_of(n).get(DISCARD, "") for n in stand.server.all("Node")]
    assert [d for d in discards if d] == ["pvc-persistentvolumeclaim-data"]


def test_a_retained_volume_waits_for_its_administrator() -> None:
    stand = Stand(claim(), volume("a", persistentVolumeReclaimPolicy="Retain"))
    stand.settle()
    stand.remove(VOLUME, "a")
    stand.settle()
    assert meta.deleting(stand.get(VOLUME, "a")), "a bound volume waits for its claim"
    del stand.server.objects[VOLUME, "", "a"]["metadata"]["deletionTimestamp"]
    stand.remove(CLAIM, "data")
    stand.restart()
    stand.settle()
    assert stand.phase(VOLUME, "a") == "Released"
    fresh = claim()
    fresh["metadata"]["uid"] = "another"
    stand.server.add(fresh)
    stand.settle()
    assert stand.phase(CLAIM, "data") == "Pending", "a new claim of the old name is another one"
    stand.server.merge((VOLUME, "", "a"), {"spec": {"claimRef": None}})
    stand.settle()
    assert stand.phase(CLAIM, "data") == "Bound"


def test_a_static_volume_cannot_be_deleted_by_a_provisioner() -> None:
    stand = Stand(claim(), volume("a", persistentVolumeReclaimPolicy="Delete"))
    stand.settle()
    stand.remove(CLAIM, "data")
    stand.settle()
    assert stand.phase(VOLUME, "a") == "Failed"
    assert "no deletable volume plugin matched" in stand.said("VolumeFailedDelete")[0]


def test_a_claim_whose_volume_vanished_is_lost_for_good() -> None:
    stand = Stand(claim(), volume("a"))
    stand.settle()
    stand.server.merge((VOLUME, "", "a"), {"metadata": {"finalizers": []}})
    stand.remove(VOLUME, "a")
    stand.settle()
    assert stand.phase(CLAIM, "data") == "Lost"
    assert stand.said("ClaimLost") == [persistentvolume.LOST_VOLUME]


# ── crashes ──────────────────────────────────────────────────────────────────────────────────────────────────


@pytest.mark.slow
@pytest.mark.parametrize("number", range(40))
def test_one_claim_gets_one_volume_whenever_managers_stop(number: int) -> None:
    """Caches lag, plans end after any write, leaders change: no volume serves two claims, and none is left over."""
    rng, server = Random(number), FakeApiserver()
    for obj in Stand().server.objects.values():
        server.add(obj)
    for i in range(3):
        server.add(claim(f"c{i}", storageClassName=rng.choice(("", "network", "standard"))))
        server.add(volume(f"v{i}", rng.choice(("1Gi", "2Gi"))))

    async def run() -> None:
        leader = Leader(server, rng, {})
        for turn in range(400):
            leader.hear(rng.choice((CLAIM, VOLUME, "StorageClass", "Node", "Pod")), rng.randint(1, 5))
            await leader.look(cut=rng.choice((None, None, 0, 1, 2, 3)))
            if rng.random() < 0.03:
                leader = Leader(server, rng, {kind: rng.randint(0, n) for kind, n in leader.positions.items()})
            if turn == 100:
                for i in range(3):
                    marks = {"volume.kubernetes.io/selected-node": f"n{i % 2}"}
                    server.merge((CLAIM, "default", f"c{i}"), {"metadata": {"annotations": marks}})
            if turn == 250:
                server.remove((CLAIM, "default", "c0"))
        for _ in range(2):
            leader = Leader(server, rng, {})
            leader.hear_all()
            while leader.busy:
                await leader.look()
                leader.hear_all()

    asyncio.run(run())
    claims = server.all(CLAIM)
    assert [(meta.name_of(c), c["status"]["phase"]) for c in claims] == [("c1", "Bound"), ("c2", "Bound")]
    bound = {meta.uid_of(c): c["spec"]["volumeName"] for c in claims}
    assert len(set(bound.values())) == 2
    for each in server.all(VOLUME):
        ref = each["spec"].get("claimRef") or {}
        if each["status"]["phase"] == "Bound":
            assert bound[ref["uid"]] == meta.name_of(each)
        else:
            assert meta.name_of(each).startswith("v"), f"{each} is left over"
