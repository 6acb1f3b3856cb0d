"""Faults on simulated containers: what the pod's status shows, what the evidence says, and what is refused."""

import pytest

from capstan import Cluster
from cluster.base.errors import UsageError
from cluster.faults.container_rules import VolumeFault

pytestmark = pytest.mark.slow

PROBE = {"httpGet": {"port": 80}, "periodSeconds": 1, "failureThreshold": 2}
APP = {"name": "app", "image": "nginx", "readinessProbe": PROBE, "resources": {"limits": {"memory": "64Mi"}}}


def pod(name, *containers, **spec):
    spec = {"containers": list(containers), "nodeName": "worker-0", **spec}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, "labels": {"app": name}}, "spec": spec}


@pytest.fixture
def cluster():
    with Cluster.simulated(masters=1, workers=1, profile="kubernetes") as cluster:
        cluster.apply(pod("web", APP, {"name": "side", "image": "nginx"}))
        cluster.wait("pods app=web ready = 1")
        yield cluster


def status(cluster, container="app", name="web"):
    return next(s for s in cluster.get("pod", name)["status"]["containerStatuses"] if s["name"] == container)


def test_a_killed_container_stays_down_until_the_fault_ends(cluster):
    with cluster.kill("pod:web", containers="app"):
        cluster.sleep(200)
        assert status(cluster)["state"]["waiting"]["reason"] == "KeptDown"
        assert status(cluster)["lastState"]["terminated"]["exitCode"] == 137
        assert (status(cluster, "side")["ready"], status(cluster, "side")["restartCount"]) == (True, 0)
    cluster.wait("pods app=web ready = 1", 15)
    assert status(cluster)["restartCount"] == 1


@pytest.mark.fast
def test_restart_kills_once_and_ends_a_kill(cluster):
    cluster.kill("pod:web", containers="app")
    [fault] = cluster.strike("restart: pods-on:worker-0")
    assert fault.effect == "container side of default/web killed, pod/default/web may start again"
    cluster.wait(lambda: [status(cluster, name)["restartCount"] for name in ("app", "side")] == [1, 1])
    assert cluster.status().rules == ()


def test_a_pause_fails_probes_and_outlasts_the_kubelet(cluster):
    cluster.pause("pod:web")
    cluster.wait("pods app=web ready = 0")
    cluster.strike("restart: kubelet-0")
    cluster.sleep(20)
    assert not status(cluster)["ready"]
    with pytest.raises(UsageError, match="on other containers"):
        cluster.strike("{resume: 'pod:web', containers: app}")
    cluster.strike("resume: pod:web")
    cluster.wait("pods app=web ready = 1")
    assert status(cluster)["restartCount"] == 0


def test_a_liveness_probe_cures_a_pause(cluster):
    cluster.apply(pod("live", {**APP, "livenessProbe": PROBE}, terminationGracePeriodSeconds=2))
    cluster.wait("pods app=live ready = 1")
    cluster.pause("pod:live")
    cluster.sleep(60)
    assert (status(cluster, name="live")["restartCount"], status(cluster, name="live")["ready"]) == (1, True)


def test_a_pause_puts_off_the_end_of_a_program(cluster):
    cluster.apply(pod("job", {"name": "app", "image": "busybox", "command": ["sleep", "10"]}, restartPolicy="Never"))
    cluster.wait("pods app=job ready = 1")
    cluster.strike("pause: pod:job", "100s")
    cluster.sleep(5)
    assert "running" in status(cluster, name="job")["state"]
    cluster.sleep(10)
    assert status(cluster, name="job")["state"]["terminated"]["reason"] == "Completed"
    [fault] = cluster.strike("{stress: 'pod:job', cpu: 1}", "1s")
    assert (fault.proof, fault.effect) == ("nothing to hit", "no container was running")


def test_stress_counts_as_usage_and_kills_above_the_limit(cluster):
    async def ask():
        return await (await cluster._async._running.context.connect("asker", "asker")).call(
            "kubelet-0", "kubelet.usage", {}, timeout=5
        )

    def used():
        return cluster._caller.call(ask())["pods"][0]["containers"][0]

    with cluster.fault("stress", "pod:web", cpu="499m", memory="32Mi"):
        used()
        cluster.sleep(2)
        assert used() == {"name": "app", "cpu": pytest.approx(0.5, abs=0.01), "memory": 10_000_000 + 32 * 2**20}
    assert status(cluster)["restartCount"] == 0
    with cluster.fault("stress", "pod:web", memory="64Mi"):
        cluster.sleep(100)
        ended = status(cluster)["lastState"]["terminated"]
        assert (ended["reason"], ended["exitCode"], status(cluster)["restartCount"]) == ("OOMKilled", 137, 1)


@pytest.mark.parametrize("action", ["clockJump: '{}', by: 2h", "clockStrobe: '{}', by: 2h", "disk: '{}', way: slow"])
@pytest.mark.parametrize("target", ["pod:db", "nodes-of:app=web", "machine of pod:web"])
def test_a_clock_or_a_disk_that_a_program_does_not_see_is_out_of_reach(cluster, action, target):
    mounting = {**APP, "volumeMounts": [{"name": "v", "mountPath": "/data"}]}
    cluster.apply(pod("db", mounting, volumes=[{"name": "v", "emptyDir": {}}]))
    cluster.wait("pods app=db ready = 1")
    [fault] = cluster.strike(f"{{{action.format(target)}}}", "30s")
    assert fault.proof == "out of reach"
    assert ("runs no program" if target == "pod:db" else "use real processes") in fault.effect


@pytest.mark.parametrize(
    ("entry", "why"),
    [
        ("kill: 'pod:web', containers: nope", "there is no container 'nope' in pod/default/web"),
        ("kill: [pod:web, store-0]", "pods and hosts in one entry"),
        ("kill: store-0, containers: app", "containers is for pods"),
        ("stress: master-0, cpu: 1", "this action is for pods"),
        ("stress: 'pod:web'", "neither cpu nor memory"),
        ("stress: 'pod:web', memory: 10", "10 bytes of memory are too few to matter; at least 1MB, such as"),
        ("stress: 'pod:web', cpu: 1m", "0.001 cores are too few to matter; at least 10m"),
        ("disk: 'pod:web', way: full, by: 1s", "`by` has no effect with way: full; leave it out, or write way: slow"),
        ("disk: store-0, way: full, files: /wal", "/wal is on no host's disk"),
        ("kill: web", "name pods by a label, as in pods:app=web,"),
        ("cordon: 'pod:web'", "this action is not for pods"),
        ("disk: store-0, way: wipe", "way: wipe is for pods"),
        ("disk: 'pod:web', way: full, volume: /data", "no volume at /data in pod/default/web; name a container that"),
        ("disk: 'pod:web', way: full", "there is no volume in pod/default/web; name a container that has"),
        ("disk: store-0, way: error", "way: error is for pods"),
    ],
)
def test_what_cannot_be_meant_is_refused(cluster, entry, why):
    with pytest.raises(UsageError, match=why):
        cluster.strike(f"{{{entry}}}", "1s")
    assert cluster.status().rules == ()


@pytest.mark.fast
def test_the_mount_of_the_service_account_counts_as_a_volume_only_if_it_is_named(cluster):
    path = "/var/run/secrets/kubernetes.io/serviceaccount"
    app = {"name": "app", "image": "nginx", "volumeMounts": [{"name": "token", "mountPath": path}]}
    cluster.apply(pod("db", app, volumes=[{"name": "token", "emptyDir": {}}]))
    cluster.wait("pods app=db ready = 1")
    with pytest.raises(UsageError, match="there is no volume in pod/default/db; name a container that has"):
        cluster.fault("disk", "pod:db", way="full")
    cluster.fault("disk", "pod:db", way="error", volume=path)
    assert len(cluster.status().rules) == 1
    rule = VolumeFault(spared=path)
    assert (rule.covers(path, "token"), rule.covers("/data", "token")) == (False, True)
    assert VolumeFault(volume=path, spared=path).covers(path, "token")


@pytest.mark.fast
def test_a_volume_that_the_container_does_not_mount_is_refused_with_those_that_it_does(cluster):
    app, side = ({"name": n, "image": "nginx", "volumeMounts": [{"name": "v", "mountPath": f"/{n}/"}]} for n in "ab")
    cluster.apply(pod("db", app, side, volumes=[{"name": "v", "emptyDir": {}}]))
    cluster.wait("pods app=db ready = 1")
    with pytest.raises(UsageError, match=r"no volume at /data in pod/default/db; one of /a, /b$"):
        cluster.fault("disk", "pod:db", way="full", volume="/data")
    with pytest.raises(UsageError, match=r"no volume at /b in pod/default/db \[a\]; one of /a$"):
        cluster.fault("disk", "pod:db", way="slow", volume="/b", containers="a")
    for files in ("/ab/*", "/b/../c", "../a", "/wal"):
        with pytest.raises(UsageError, match="is in no volume that the fault is for; a path below /a or /b, or"):
            cluster.fault("disk", "pod:db", way="full", files=files)
    assert cluster.status().rules == ()
    cluster.fault("disk", "pod:db", way="full", volume="/b", files=["/b", "/b/wal/*", "/*/wal", "wal"])
    assert len(cluster.status().rules) == 1


@pytest.mark.fast
@pytest.mark.parametrize("pattern", ["wal", "wal/", "./wal", "wal/*", "w*l", "/data/wal", "/data/wal/*", "*.log"])
def test_files_are_named_from_the_mount_or_from_the_root_and_a_folder_has_its_contents(pattern):
    rule = VolumeFault(files=(pattern,))
    files = ("wal/1.log", "wal/old/2.log", "wal2/1", "base/wal/1", "")
    assert [rule.covers("/data/", file) for file in files] == [True, True, False, False, False]


def test_a_folder_of_a_hosts_disk_has_its_contents(cluster):
    with cluster.fault("disk", "store-0", way="slow", by="1ms", files="wal") as fault:
        cluster.apply(pod("db", APP))
        assert fault.hits


def test_a_finished_init_container_is_said_to_have_ended(cluster):
    cluster.apply(pod("db", APP, initContainers=[{"name": "init", "image": "busybox", "command": ["true"]}]))
    cluster.wait("pods app=db ready = 1")
    [fault] = cluster.strike("{kill: 'pod:db', containers: init}", "1s")
    assert (fault.proof, fault.effect) == ("nothing to hit", "container init of default/db has already ended")
