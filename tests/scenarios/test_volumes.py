"""Volumes on a whole cluster. Its simulated kubelets keep real folders, in which the tests write for the pods."""

import asyncio

import pytest

from cluster.api import meta
from cluster.api.core.volume_views import (
    DISCARD,
    IS_DEFAULT,
    NETWORK_DRIVER,
    volumes_attached,
    volumes_in_use,
)
from cluster.api.views import pod_node, pod_ready
from cluster.base.errors import StatusError
from cluster.faults.rules import Delay
from nodes.kubelet.context import KubeletContext
from nodes.runtime.volume_folders import VolumeFolders
from tests.scenarios.clusters import manifest, run_steady
from tests.zoo.objects import config_map
from tests.zoo.workloads.volumes import CLAIM, VOLUME, claim, mounting, static_volume

pytestmark = pytest.mark.slow


@pytest.fixture
def run(tmp_path, monkeypatch):
    """A decorator that runs the scenario at once. Machines have their folders in `tmp_path`."""
    right = KubeletContext.__post_init__

    def with_folders(context):
        right(context)
        context.volume_store = context.disks._store = VolumeFolders(str(tmp_path / context.config.node))
        context.runtime.wait_for_use = lambda: asyncio.sleep(0)  # folders can fill without a stated use

    async def in_the_loop(function, *arguments):
        return function(*arguments)

    monkeypatch.setattr(KubeletContext, "__post_init__", with_folders)
    monkeypatch.setattr(asyncio, "to_thread", in_the_loop)

    def run(scenario):
        async def followed(c):
            await c.event_log.follow(CLAIM, VOLUME, "VolumeAttachment")
            await scenario(c)

        run_steady(followed, masters=1, workers=2)

    return run


async def create(c, *objects):
    for obj in objects:
        await c.client.create(obj)


async def runs(c, name, within=5):
    await c.until(lambda: pod_ready(c.event_log.one("Pod", f"default/{name}") or {}), f"{name} runs", within)
    return c.get("Pod", name)


async def says(c, reason, text, within=3):
    await c.until(lambda: any(text in message for message in c.said(reason)), f"{reason}: {text}", within)


async def waits(c, name, why, within=3):
    await says(c, "FailedMount", why, within)
    await asyncio.sleep(0.5)
    status = c.get("Pod", name)["status"]
    assert status["containerStatuses"][0]["state"] == {"waiting": {"reason": "ContainerCreating"}}
    assert "podIP" not in status


def folder(root, pod):
    return root / pod_node(pod) / meta.uid_of(pod) / ".volumes/data"


def disks(root):
    return [*root.glob(".disks/*"), *root.glob("*/.host/var/lib/disks/*")]


def test_a_disk_follows_when_its_pod_has_ended(run):
    @run
    async def scenario(c):
        await create(
            c,
            claim("c"),
            mounting("old", "c", nodeName="worker-0", image="busybox", command=["sleep", "9"], restartPolicy="Never"),
        )
        await runs(c, "old")
        node = c.get("Node", "worker-0", "")
        assert volumes_in_use(node) == volumes_attached(node) != set()
        await create(c, mounting("new", "c", nodeName="worker-1"))
        await says(c, "FailedAttachVolume", "already used by pod(s) old")
        await waits(c, "new", "unmounted volumes=[data], unattached volumes=[data]", within=7)
        await runs(c, "new")
        assert c.get("Pod", "old")["status"]["phase"] == "Succeeded"
        node = c.get("Node", "worker-0", "")
        assert volumes_in_use(node) == volumes_attached(node) == set()


def test_a_restarted_kubelet_reports_its_disks_without_a_gap(run):
    @run
    async def scenario(c):
        await create(c, claim("c"), mounting("p", "c", nodeName="worker-0"))
        await runs(c, "p")
        seen = len(c.event_log.events)
        await c.world.fault(Delay(kinds=("persistentvolumeclaim.get",), seconds=0.5))
        await c.world.crash("kubelet-0")
        await c.world.restart("kubelet-0")
        await asyncio.sleep(2)
        nodes = [e.object for e in c.event_log.events[seen:] if meta.key_of(e.object) == "worker-0"]
        assert {len(volumes_in_use(node)) for node in nodes} == {1}


@pytest.mark.parametrize(
    ("storage_class", "policy", "volume_first"),
    [("standard", "Delete", False), ("network", "Delete", True), ("network", "Retain", True)],
)
def test_data_goes_as_the_policy_says(run, tmp_path, storage_class, policy, volume_first):
    @run
    async def scenario(c):
        await create(c, claim("c", storage_class), mounting("p", "c"))
        node = pod_node(await runs(c, "p"))
        (disk,) = disks(tmp_path)
        assert disk.is_relative_to(tmp_path / node) == (storage_class == "standard")
        (disk / "file").write_text("1")
        await c.client.patch(VOLUME, disk.name, {"spec": {"persistentVolumeReclaimPolicy": policy}})
        if volume_first:
            await c.client.delete(VOLUME, disk.name)
        await c.client.delete(CLAIM, "c", "default")
        await asyncio.sleep(1)
        assert (disk / "file").exists()
        await c.client.delete("Pod", "p", "default")
        await asyncio.sleep(2)
        assert c.event_log.kind(VOLUME) == []
        assert disks(tmp_path) == ([disk] if policy == "Retain" else [])
        assert not any(DISCARD in meta.annotations_of(node) for node in c.event_log.kind("Node"))


@pytest.mark.fast
def test_only_disks_are_erased(run, tmp_path):
    @run
    async def scenario(c):
        await create(c, claim("c", "standard"), mounting("p", "c"))
        node, before = pod_node(await runs(c, "p")), disks(tmp_path)
        await c.client.patch("Node", node, {"metadata": {"annotations": {DISCARD: f".,..,/,{before[0].name}"}}})
        await asyncio.sleep(1)
        assert disks(tmp_path) == before
        assert meta.annotations_of(c.get("Node", node, ""))[DISCARD] == before[0].name, "it is still mounted"


@pytest.mark.fast
def test_a_claim_grows_when_a_kubelet_has_it_mounted(run):
    @run
    async def scenario(c):
        await create(c, claim("c"))
        await asyncio.sleep(1)
        await c.patch(CLAIM, "c", {"spec": {"resources": {"requests": {"storage": "2Gi"}}}})
        await c.until(lambda: meta.condition(c.get(CLAIM, "c"), "FileSystemResizePending"), "it waits for a node", 1)
        assert c.get(CLAIM, "c")["status"]["capacity"] == {"storage": "1Gi"}
        await create(c, mounting("p", "c"))
        await says(c, "FileSystemResizeSuccessful", "NodeExpandVolume succeeded")
        assert c.get(CLAIM, "c")["status"]["capacity"] == {"storage": "2Gi"}
        await c.patch(CLAIM, "c", {"spec": {"resources": {"requests": {"storage": "3Gi"}}}})
        await c.until(lambda: c.get(CLAIM, "c")["status"]["capacity"] == {"storage": "3Gi"}, "grown in use", 4)
        await asyncio.sleep(0.5)
        assert not c.get(CLAIM, "c")["status"].get("conditions")


def test_files_wait_for_their_sources_and_follow_them(run, tmp_path):
    labels = {
        "downwardAPI": {"items": [{"path": "labels", "mode": 0o444, "fieldRef": {"fieldPath": "metadata.labels"}}]}
    }
    sources = [{"secret": {"name": "keys"}}, {"configMap": {"name": "later", "optional": True}}, labels]

    @run
    async def scenario(c):
        await create(c, mounting("p", {"projected": {"defaultMode": 0o400, "sources": sources}}))
        await waits(c, "p", 'MountVolume.SetUp failed for volume "data" : secret "keys" not found')
        await create(c, {**config_map("keys"), "kind": "Secret", "stringData": {"key": "1"}})
        place = folder(tmp_path, await runs(c, "p"))

        def files():
            return {f.name: (f.read_text(), f.stat().st_mode & 0o777) for f in place.glob("[!.]*")}

        assert files() == {"key": ("1", 0o400), "labels": ("", 0o444)}
        await create(c, config_map("later", data={"new": "2"}))
        await c.client.patch("Secret", "keys", {"data": {"key": None}}, namespace="default")
        await c.patch("Pod", "p", {"metadata": {"labels": {"a": "b"}}})
        await asyncio.sleep(4.6)
        assert files() == {"new": ("2", 0o400), "labels": ('a="b"', 0o444)}
        await c.client.delete("Secret", "keys", "default")
        await asyncio.sleep(4.6)
        assert set(files()) == {"new", "labels"}
        assert pod_ready(c.get("Pod", "p"))


@pytest.mark.fast
@pytest.mark.parametrize("field", ["annotations", "labels"])
def test_a_change_of_the_pod_reaches_its_files_at_once(run, tmp_path, field):
    item = {"path": "turn", "fieldRef": {"fieldPath": f"metadata.{field}['turn']"}}

    @run
    async def scenario(c):
        await create(c, mounting("p", {"downwardAPI": {"items": [item]}}))
        file = folder(tmp_path, await runs(c, "p")) / "turn"
        for turn in "123":
            await c.patch("Pod", "p", {"metadata": {field: {"turn": turn}}})
            await asyncio.sleep(0.2)
            assert file.read_text() == turn


@pytest.mark.fast
def test_a_pod_over_its_size_limit_is_evicted(run, tmp_path):
    @run
    async def scenario(c):
        await create(c, mounting("p", {"emptyDir": {"sizeLimit": "1Ki"}}))
        file = folder(tmp_path, await runs(c, "p")) / "file"
        file.write_bytes(b"x" * 1024)
        await asyncio.sleep(1)
        assert pod_ready(c.get("Pod", "p"))
        file.write_bytes(b"x" * 1025)
        await c.until(lambda: c.get("Pod", "p")["status"]["phase"] == "Failed", "evicted", 3)
        status = c.get("Pod", "p")["status"]
        assert (status["reason"], status["message"]) == (
            "Evicted",
            'Usage of EmptyDir volume "data" exceeds the limit "1Ki". ',
        )
        assert not file.exists()


def test_what_is_missing_is_named_and_awaited(run, tmp_path):
    @run
    async def scenario(c):
        await create(
            c,
            mounting("p", "c", nodeName="worker-0"),
            mounting("unplaced", "c", nodeSelector={"kubernetes.io/hostname": "worker-0"}),
        )
        await waits(c, "p", 'persistentvolumeclaims "c" not found')
        await says(c, "FailedScheduling", 'persistentvolumeclaim "c" not found')
        await create(c, claim("c", "fast"))
        await says(c, "ProvisioningFailed", 'storageclass.storage.k8s.io "fast" not found')
        await waits(c, "p", "error processing PVC default/c: PVC is not bound")
        await create(
            c,
            {
                "apiVersion": "storage.k8s.io/v1",
                "kind": "StorageClass",
                "metadata": {"name": "fast"},
                "provisioner": NETWORK_DRIVER,
            },
        )
        await runs(c, "p")
        await runs(c, "unplaced")
        await create(c, mounting("host", {"hostPath": {"path": "/usr", "type": "Directory"}}, nodeName="worker-1"))
        await waits(c, "host", "hostPath type check failed: /usr is not a directory")
        (tmp_path / "worker-1/.host/usr").mkdir()
        await runs(c, "host")
        await create(
            c, static_volume("v", csi={"driver": "other", "volumeHandle": "1"}), claim("d", ""), mounting("q", "d")
        )
        await waits(c, "q", "driver name other not found")
        await c.client.delete("Pod", "q", "default")
        await c.until(lambda: not c.event_log.one("Pod", "default/q"), "a pod that waits can be deleted", 1)


def test_a_class_that_becomes_the_default_serves_waiting_claims(run):
    @run
    async def scenario(c):
        await c.client.delete("StorageClass", "standard")
        await create(
            c, static_volume("odd", hostPath={"path": "/a"}, claimRef={"name": "no-namespace"}), claim("c", None)
        )
        await says(c, "FailedBinding", "no storage class is set")
        await c.client.patch("StorageClass", "network", {"metadata": {"annotations": {IS_DEFAULT[0]: "true"}}})
        await c.until(lambda: c.get(CLAIM, "c")["status"]["phase"] == "Bound", "bound", 1)


@pytest.mark.fast
def test_claims_wait_for_room_in_their_quota(run):
    @run
    async def scenario(c):
        key = "network.storageclass.storage.k8s.io/requests.storage"
        await create(
            c,
            {
                "apiVersion": "v1",
                "kind": "ResourceQuota",
                "metadata": {"name": "q", "namespace": "default"},
                "spec": {"hard": {key: "1Gi"}},
            },
        )
        await asyncio.sleep(0.5)
        await create(c, *manifest("statefulset-notes"))
        await says(c, "FailedCreate", "exceeded quota: q")
        await create(c, mounting("p", {"ephemeral": {"volumeClaimTemplate": {"spec": claim("x")["spec"]}}}))
        await says(c, "FailedBinding", "exceeded quota: q")
        with pytest.raises(StatusError, match="exceeded quota"):
            await c.patch(CLAIM, "data-notes-0", {"spec": {"resources": {"requests": {"storage": "2Gi"}}}})
        await c.client.patch("ResourceQuota", "q", {"spec": {"hard": {key: "3Gi"}}}, namespace="default")
        await runs(c, "notes-1")
        await runs(c, "p")
        await c.client.delete("Pod", "p", "default", propagation="Foreground")
        await c.until(lambda: len(c.event_log.kind(VOLUME)) == len(c.event_log.kind("Pod")) == 2, "both go", 5)


def test_an_attachment_that_is_deleted_by_hand_leaves_the_node(run):
    @run
    async def scenario(c):
        await create(c, claim("c"), mounting("old", "c", nodeName="worker-0"))
        await runs(c, "old")
        await c.world.poweroff("worker-0")
        await c.client.delete("Pod", "old", "default", grace=0)
        await create(c, mounting("new", "c", nodeName="worker-1"))
        await c.client.delete_collection("VolumeAttachment")
        await runs(c, "new")
        assert volumes_attached(c.get("Node", "worker-0", "")) == set()


@pytest.mark.fast
def test_the_data_of_an_earlier_release_is_kept(run, tmp_path):
    """Its claims were never bound, and had a folder on each node."""
    (tmp_path / "worker-0/.claims/default_c").mkdir(parents=True)
    (tmp_path / "worker-0/.claims/default_c/file").write_text("1")

    @run
    async def scenario(c):
        await create(c, claim("c", None), mounting("old", "c", nodeName="worker-0"))
        await runs(c, "old")
        await create(c, mounting("new", "c", nodeSelector={"kubernetes.io/hostname": "worker-0"}))
        await runs(c, "new")
        assert [(disk / "file").read_text() for disk in disks(tmp_path)] == ["1"]
