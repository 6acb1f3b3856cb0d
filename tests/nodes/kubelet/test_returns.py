"""What a kubelet does when it returns from a restart, a reboot, a pause or a cut, as Kubernetes' own does."""

import asyncio

import pytest

from cluster.api import meta
from cluster.faults.rules import Partition
from cluster.world.interface import eventually
from tests.nodes.kubelet.test_component import STUBBORN, play
from tests.nodes.kubelet.test_pod_timers import KUBERNETES, probe, seconds_until

NO_PRESSURE = ["NodeHasSufficientMemory", "NodeHasNoDiskPressure", "NodeHasSufficientPID"]
LEASE = "Lease", "kube-node-lease/worker-0"


def node(bench):
    return bench.api.of("Node", "worker-0")


def node_events(bench):
    """Returns the reasons since the last call."""
    events = [event for event in bench.api.list("Event") if event["involvedObject"]["kind"] == "Node"]
    return [bench.api.drop("Event", meta.key_of(event))["reason"] for event in events]


def change(bench, obj, part, **fields):
    bench.api.put({**obj, part: {**obj[part], **fields}})


def set_condition(bench, obj, type, status):
    change(bench, obj, "status", conditions=meta.set_condition(obj["status"]["conditions"], type, status, "", "", "t"))


async def reboot(bench):
    await bench.world.poweroff("worker-0")
    await bench.world.poweron("worker-0")


def test_the_nodes_events_tell_a_restart_from_a_reboot():
    async def scenario(bench):
        await bench.boot()
        await asyncio.sleep(1)
        assert node_events(bench) == ["Starting", *NO_PRESSURE, "NodeReady"]
        await bench.world.restart("kubelet-0")
        await asyncio.sleep(1)
        assert node_events(bench) == ["Starting", *NO_PRESSURE]
        await reboot(bench)
        await asyncio.sleep(1)
        assert node_events(bench) == ["Starting", *NO_PRESSURE, "Rebooted"]
        for is_cordoned in (True, False):
            change(bench, node(bench), "spec", unschedulable=is_cordoned)
            await asyncio.sleep(2)
        assert node_events(bench) == ["NodeNotSchedulable", "NodeSchedulable"]

    play(scenario)


def test_a_reboot_ends_containers_with_255_and_gives_the_next_addresses():
    async def scenario(bench):
        await bench.boot(timing=KUBERNETES)
        bench.pod("web", {"name": "main", "image": "nginx", "readinessProbe": probe()})
        bench.pod("once", restartPolicy="Never")
        bench.pod("gone")
        await asyncio.sleep(3)
        bench.api.delete_pod("default/gone")
        await asyncio.sleep(3)
        await reboot(bench)
        await asyncio.sleep(1.5)  # it gets its pods a second after its Node
        for name in ("web", "once"):
            ended = bench.state(name)["state"]["terminated"]
            assert (ended["exitCode"], ended["reason"], bench.status(name).get("podIP")) == (255, "Unknown", None)
        assert await seconds_until(lambda: bench.ready("web")) == pytest.approx(4.5, abs=0.3)
        before = bench.status("web")
        assert (before["podIP"], bench.status("once")["phase"]) == ("127.77.16.4", "Failed")
        await bench.world.restart("kubelet-0")
        await asyncio.sleep(3)
        assert bench.status("web") == before
        assert [event["involvedObject"]["name"] for event in bench.events("SandboxChanged")] == ["web"]

    play(scenario)


def test_node_and_pods_are_ready_again_at_the_next_periodic_pass():
    async def scenario(bench):
        await bench.boot(timing=KUBERNETES)
        bench.pod("web")
        await asyncio.sleep(3)
        node_events(bench)
        set_condition(bench, node(bench), "Ready", "Unknown")
        set_condition(bench, bench.api.of("Pod", "default/web"), "Ready", "False")
        await asyncio.sleep(6.5)
        assert (bench.ready("web"), node_events(bench)) == (False, [])
        await asyncio.sleep(1.5)
        assert (bench.ready("web"), node_events(bench)) == (True, ["NodeReady"])

    play(scenario)


@pytest.mark.parametrize("is_evicted", [True, False])
def test_a_condition_that_was_added_during_a_cut_is_in_every_later_version(is_evicted):
    async def scenario(bench):
        await bench.boot(stages={"nginx": {"runs": [{"seconds": 2, "exit_code": 1}, {}]}})
        bench.pod("web")
        await eventually(lambda: bench.ready("web"), within=1)
        rule = await bench.world.fault(Partition(src=("worker-0",), dst=("master-0",)))
        set_condition(bench, bench.api.of("Pod", "default/web"), "DisruptionTarget", "True")
        if is_evicted:
            bench.api.delete_pod("default/web")
        await asyncio.sleep(10)
        since = bench.api.revision
        await bench.world.heal(rule)
        await asyncio.sleep(10)
        versions = bench.api.versions("Pod", since)
        assert {meta.condition(pod, "DisruptionTarget") is not None for pod in versions} == {True}

    play(scenario)


def test_a_deleted_node_and_its_lease_come_back_only_with_a_restart():
    async def scenario(bench):
        await bench.boot()
        await asyncio.sleep(1)
        bench.api.drop("Node", "worker-0")
        bench.api.drop(*LEASE)
        await asyncio.sleep(30)
        assert bench.api.list("Node") == bench.api.list("Lease") == []
        await bench.world.restart("kubelet-0")
        await asyncio.sleep(1)
        assert bench.api.of(*LEASE)["metadata"]["ownerReferences"][0]["uid"] == meta.uid_of(node(bench))

    play(scenario)


def test_the_lease_is_renewed_once_at_the_end_of_a_pause():
    async def scenario(bench):
        await bench.boot(timing=KUBERNETES)
        await asyncio.sleep(1)
        await bench.world.pause("kubelet-0")
        await asyncio.sleep(45)
        since = bench.api.revision
        await bench.world.resume("kubelet-0")
        for seconds, renewals in ((0.5, 1), (9, 1), (1.5, 2)):
            await asyncio.sleep(seconds)
            assert len(bench.api.versions("Lease", since)) == renewals

    play(scenario)


@pytest.mark.parametrize(("code", "phase", "reason"), [(0, "Succeeded", None), (137, "Failed", "NodeAffinity")])
def test_a_restarted_kubelet_ends_only_the_pod_whose_selector_no_longer_fits(code, phase, reason):
    """The kubelet of 1.34.3 did so, and killed a container after 2 s whose pod had a grace period of 10 s."""

    async def scenario(bench):
        await bench.boot(stages=STUBBORN)
        await asyncio.sleep(1)
        change(bench, node(bench), "metadata", labels={"stays": "yes", "goes": "yes"})
        await asyncio.sleep(1)
        container = {"name": "main", "image": "stubborn" if code else "nginx"}
        for name in ("stays", "goes"):
            bench.pod(name, container, nodeSelector={name: "yes"}, terminationGracePeriodSeconds=10)
        await asyncio.sleep(1)
        change(bench, node(bench), "metadata", labels={"stays": "yes"})
        await asyncio.sleep(1)
        assert bench.ready("goes")
        await bench.world.restart("kubelet-0")
        await eventually(lambda: bench.status("goes")["phase"] == phase, within=3)
        assert bench.state("goes")["state"]["terminated"]["exitCode"] == code
        assert bench.status("goes").get("reason") == reason
        assert not reason or bench.status("goes")["message"].startswith("Pod was rejected: Predicate NodeAffinity")
        assert (bench.ready("stays"), len(bench.events("NodeAffinity"))) == (True, 1)

    play(scenario)


def test_a_newcomer_does_not_take_the_room_of_a_running_pod_at_a_restart():
    async def scenario(bench):
        await bench.boot(capacity={"pods": "1"})
        bench.pod("old")
        await asyncio.sleep(1)
        await bench.world.crash("kubelet-0")
        bench.pod("new")
        await bench.world.restart("kubelet-0")
        await asyncio.sleep(1)
        assert (bench.ready("old"), bench.status("new")["reason"]) == (True, "OutOfpods")

    play(scenario)


@pytest.mark.parametrize(("effect", "reason"), [("NoExecute", "TaintToleration"), ("NoSchedule", None)])
def test_admission_heeds_only_no_execute_taints(effect, reason):
    async def scenario(bench):
        await bench.boot(taints=[{"key": "repair", "effect": effect}])
        bench.pod("plain")
        bench.pod("tolerant", tolerations=[{"operator": "Exists"}])
        await asyncio.sleep(1)
        assert (bench.ready("tolerant"), bench.status("plain").get("reason")) == (True, reason)

    play(scenario)


def test_containers_of_pods_that_were_removed_meanwhile_get_sigterm_and_two_seconds():
    async def scenario(bench):
        await bench.boot(stages=STUBBORN)
        for image in ("nginx", "stubborn"):
            bench.pod(image, {"name": "main", "image": image})
        await asyncio.sleep(1)
        await bench.world.crash("kubelet-0")
        for image in ("nginx", "stubborn"):
            bench.api.drop("Pod", f"default/{image}")
        await bench.world.restart("kubelet-0")
        assert await seconds_until(lambda: bool(bench.world.notes("orphan-removed"))) == pytest.approx(2, abs=0.3)
        assert [record[-1]["code"] for record in bench.world.notes("container") if "code" in record[-1]] == [0]

    play(scenario)


def test_a_pod_that_was_deleted_before_its_kubelet_saw_it_fails_with_an_unknown_status():
    async def scenario(bench):
        bench.pod("web")
        bench.api.delete_pod("default/web")
        await bench.boot()
        await eventually(lambda: bench.gone("web"), within=1)
        status = bench.api.versions("Pod", 0)[-1]["status"]
        ended = status["containerStatuses"][0]["state"]["terminated"]
        assert (status["phase"], ended["exitCode"], ended["reason"]) == ("Failed", 137, "ContainerStatusUnknown")

    play(scenario)
