"""The whole kubelet with the simulated runtime, against a tiny apiserver, in the simulated world."""

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any

import pytest

from cluster.api import meta
from cluster.base.errors import StatusError
from cluster.bus.rpc import Rpc
from cluster.config.spec import Timing
from cluster.faults.rules import Duplicate, Loss, Partition, Reorder
from cluster.sim import SimWorld
from cluster.world.interface import Spec, eventually
from tests.nodes.kubelet.fakeapi import FakeApi, Object

TIMING = Timing().scaled(20)
STUBBORN = {"stubborn": {"runs": [{"stop_seconds": None}]}}


class Bench:
    """One worker and one apiserver."""

    def __init__(self, world: SimWorld, api: FakeApi) -> None:
        self.world = world
        self.api = api

    async def boot(self, **config: Any) -> None:
        data = {
            "apiservers": ["apiserver-0"],
            "timing": TIMING,
            "node": "worker-0",
            "node_ip": "127.77.1.1",
            "pod_cidr": "127.77.16.0/24",
            "runtime": "simulated",
            "zone": "zone-a",
            **config,
        }
        await self.world.start("kubelet-0", "worker-0", Spec("nodes.kubelet.component:run", data))

    def pod(self, name: str, *containers: Object, **spec: Any) -> Object:
        made = list(containers) or [{"name": "main", "image": "nginx"}]
        return self.api.put(
            {
                "apiVersion": "v1",
                "kind": "Pod",
                "metadata": {"name": name, "namespace": "default"},
                "spec": {"nodeName": "worker-0", "containers": made, **spec},
            }
        )

    def status(self, name: str) -> Object:
        status: Object = self.api.of("Pod", f"default/{name}").get("status") or {}
        return status

    def state(self, name: str) -> Object:
        found: Object = (self.status(name).get("containerStatuses") or [{}])[0]
        return found

    def waits(self, name: str) -> str:
        return str((self.state(name).get("state", {}).get("waiting") or {}).get("reason", ""))

    def ready(self, name: str) -> bool:
        return (meta.condition(self.api.of("Pod", f"default/{name}"), "Ready") or {}).get("status") == "True"

    def gone(self, name: str) -> bool:
        return ("Pod", f"default/{name}") not in self.api.objects

    def events(self, reason: str) -> list[Object]:
        return [event for event in self.api.list("Event") if event["reason"] == reason]


def play(scenario: Callable[[Bench], Awaitable[None]], seed: int = 1) -> str:
    """Returns the journal's digest."""
    with SimWorld(seed) as world:

        async def body() -> None:
            bench = Bench(world, FakeApi(await world.join("apiserver-0", "master-0"), TIMING.watch_keepalive))
            await scenario(bench)

        world.run(body())
        return world.digest()


def test_a_node_registers_and_keeps_its_lease() -> None:
    async def scenario(bench: Bench) -> None:
        await bench.boot()
        await eventually(lambda: ("Node", "worker-0") in bench.api.objects, within=0.5)
        await eventually(lambda: "status" in bench.api.of("Node", "worker-0"), within=0.5)
        node = bench.api.of("Node", "worker-0")
        assert (meta.condition(node, "Ready") or {})["status"] == "True"
        assert node["metadata"]["labels"]["topology.kubernetes.io/zone"] == "zone-a"
        assert node["spec"]["podCIDR"] == "127.77.16.0/24"
        assert {"type": "InternalIP", "address": "127.77.1.1"} in node["status"]["addresses"]
        await asyncio.sleep(10)
        renewals = [call for call in bench.api.calls if call[0] == "lease.renew"]
        assert 18 <= len(renewals) <= 21, "every half second"
        assert [call for call in bench.api.calls if call == ("node.patch-status", "worker-0")] != []
        assert len([call for call in bench.api.calls if call[0] == "node.patch-status"]) <= 3, "only changes"

    play(scenario)


def test_a_kubelet_corrects_the_condition_ready_unknown() -> None:
    async def scenario(bench: Bench) -> None:
        await bench.boot()
        await eventually(lambda: "status" in bench.api.objects.get(("Node", "worker-0"), {}), within=1)
        node = bench.api.of("Node", "worker-0")
        conditions = meta.set_condition(node["status"]["conditions"], "Ready", "Unknown", "Lost", "", "t")
        bench.api.put({**node, "status": {**node["status"], "conditions": conditions}})

        def ready() -> bool:
            found = meta.condition(bench.api.of("Node", "worker-0"), "Ready") or {}
            return bool(found["status"] == "True")

        assert not ready()
        await eventually(ready, within=0.5)

    play(scenario)


def test_a_pod_runs_and_is_deleted_gracefully() -> None:
    async def scenario(bench: Bench) -> None:
        await bench.boot()
        pod = bench.pod("web")
        await eventually(lambda: bench.ready("web"), within=1)
        status = bench.status("web")
        assert status["phase"] == "Running"
        assert status["podIP"] == "127.77.16.1"
        assert status["hostIP"] == "127.77.1.1"
        entry = status["containerStatuses"][0]
        assert entry["containerID"] == f"capstan://{meta.uid_of(pod)}/main/0"
        assert entry["started"]
        bench.api.delete_pod("default/web")
        await eventually(lambda: bench.gone("web"), within=1)
        assert [len(bench.events(reason)) for reason in ("Created", "Started", "Killing")] == [1, 1, 1]
        again = bench.pod("web")
        assert meta.uid_of(again) != meta.uid_of(pod)
        await eventually(lambda: bench.ready("web"), within=1)
        assert bench.status("web")["podIP"] == "127.77.16.2", "an address rests before it is used again"

    play(scenario)


def test_a_container_that_ignores_sigterm_is_killed_after_its_grace_period() -> None:
    async def scenario(bench: Bench) -> None:
        await bench.boot(stages={"stubborn": {"runs": [{"stop_seconds": None}]}})
        bench.pod("web", {"name": "main", "image": "stubborn"})
        await eventually(lambda: bench.ready("web"), within=1)
        bench.api.delete_pod("default/web", grace=5)
        await asyncio.sleep(4.8)
        assert not bench.gone("web")
        await eventually(lambda: bench.gone("web"), within=0.5)

    play(scenario)


def test_crashes_are_restarted_with_back_off() -> None:
    """ "this image crashes after 3 s, twice"."""

    async def scenario(bench: Bench) -> None:
        runs = [{"seconds": 3, "exit_code": 7, "times": 2}, {}]
        await bench.boot(stages={"shop": {"runs": runs}})
        bench.pod("web", {"name": "main", "image": "registry:5000/team/shop:1"})
        await asyncio.sleep(6.3)
        entry = bench.state("web")
        assert entry["restartCount"] == 1
        assert entry["state"]["waiting"]["reason"] == "CrashLoopBackOff"
        assert entry["lastState"]["terminated"]["exitCode"] == 7
        await eventually(lambda: bench.ready("web"), within=1)
        assert bench.state("web")["restartCount"] == 2
        assert len(bench.events("BackOff")) == 1
        await asyncio.sleep(30)
        assert bench.state("web")["restartCount"] == 2

    play(scenario)


def test_a_pod_that_ends_by_itself_has_succeeded() -> None:
    async def scenario(bench: Bench) -> None:
        await bench.boot()
        bench.pod("job", {"name": "main", "image": "busybox", "command": ["sleep", "2"]}, restartPolicy="Never")
        bench.pod("bad", {"name": "main", "image": "busybox", "command": ["sh", "-c", "exit 3"]}, restartPolicy="Never")
        await eventually(lambda: bench.status("job").get("phase") == "Succeeded", within=3)
        assert bench.status("bad")["phase"] == "Failed"
        assert bench.state("bad")["state"]["terminated"]["exitCode"] == 3

    play(scenario)


def test_probes_decide_on_readiness_and_restarts() -> None:
    async def scenario(bench: Bench) -> None:
        await bench.boot(stages={"slow": {"runs": [{"ready_after": 3, "healthy_for": 10}, {"ready_after": 0}]}})
        probe = {"httpGet": {"path": "/", "port": 80}, "periodSeconds": 1}
        container = {"name": "main", "image": "slow", "readinessProbe": probe}
        living = {**container, "livenessProbe": {**probe, "initialDelaySeconds": 5, "failureThreshold": 3}}
        bench.pod("web", living)
        await asyncio.sleep(2)
        assert bench.status("web")["phase"] == "Running"
        assert not bench.ready("web")
        await eventually(lambda: bench.ready("web"), within=2.5)
        await eventually(lambda: bench.state("web")["restartCount"] == 1, within=15)
        await eventually(lambda: bench.ready("web"), within=2)
        assert any("Liveness probe failed" in event["message"] for event in bench.events("Unhealthy"))

    play(scenario)


def test_a_pod_waits_for_a_missing_config_map() -> None:
    async def scenario(bench: Bench) -> None:
        await bench.boot()
        env = [{"name": "COLOUR", "valueFrom": {"configMapKeyRef": {"name": "paint", "key": "colour"}}}]
        bench.pod("web", {"name": "main", "image": "nginx", "env": env})
        reason = "CreateContainerConfigError"
        await eventually(lambda: bench.waits("web") == reason, within=1)
        assert bench.state("web")["state"]["waiting"]["message"] == 'configmap "paint" not found'
        metadata = {"name": "paint", "namespace": "default"}
        bench.api.put({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {"colour": "red"}})
        await eventually(lambda: bench.ready("web"), within=2)

    play(scenario)


@pytest.mark.parametrize(
    ("container", "source", "message"),
    [
        ({"env": [{"name": "A", "valueFrom": {"secretKeyRef": {"key": "a"}}}]}, {}, 'secret "" not found'),
        ({"envFrom": [{"configMapRef": {"optional": False}}]}, {}, 'configmap "" not found'),
        ({}, {"configMap": {}}, 'configmap "" not found'),
        ({}, {"secret": {"optional": False}}, 'secret "" not found'),
        ({}, {"configMap": {"name": "paint", "items": [{"path": "a"}]}}, "an item of configMap has no key"),
        ({}, {"configMap": {"name": "paint", "items": [{"key": "a"}]}}, "an item of configMap has no path"),
        ({}, {"downwardAPI": {"items": [{"fieldRef": {"fieldPath": "metadata.name"}}]}}, "has no path"),
    ],
)
def test_an_incomplete_reference_that_an_earlier_release_stored_holds_up_only_its_pod(container, source, message):
    async def scenario(bench: Bench) -> None:
        await bench.boot()
        metadata = {"name": "paint", "namespace": "default"}
        bench.api.put({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {"a": "red"}})
        main = {"name": "main", "image": "nginx", "volumeMounts": [{"name": "all", "mountPath": "/all"}], **container}
        bench.pod("old", main, volumes=[{"name": "all", "projected": {"sources": [source]}}])
        await eventually(lambda: any(message in event["message"] for event in bench.api.list("Event")), within=5)
        bench.pod("web")
        await eventually(lambda: bench.ready("web"), within=5)
        assert not bench.ready("old")

    play(scenario)


def test_an_image_that_is_never_pulled_has_its_own_event() -> None:
    async def scenario(bench: Bench) -> None:
        await bench.boot(images={"strict": True})
        bench.pod("p", {"name": "a", "image": "cart:1", "imagePullPolicy": "Never"})
        await asyncio.sleep(10)
        assert bench.waits("p") == "ErrImageNeverPull"
        [event] = bench.events("ErrImageNeverPull")
        assert event["message"] == 'Container image "cart:1" is not present with pull policy of Never'
        assert [event["message"] for event in bench.events("Failed")] == ["Error: ErrImageNeverPull"]

    play(scenario)


def test_a_pod_that_does_not_fit_is_rejected() -> None:
    async def scenario(bench: Bench) -> None:
        await bench.boot(capacity={"cpu": "1", "memory": "1Gi", "pods": "10"})
        resources = {"resources": {"requests": {"cpu": "600m"}}}
        bench.pod("a", {"name": "main", "image": "nginx", **resources})
        await eventually(lambda: bench.ready("a"), within=1)
        bench.pod("b", {"name": "main", "image": "nginx", **resources})
        await eventually(lambda: bench.status("b").get("phase") == "Failed", within=1)
        assert bench.status("b")["reason"] == "OutOfcpu"
        bench.api.delete_pod("default/a")
        await eventually(lambda: bench.gone("a"), within=1)
        bench.pod("c", {"name": "main", "image": "nginx", **resources})
        await eventually(lambda: bench.ready("c"), within=1)

    play(scenario)


def test_a_kubelet_that_restarts_adopts_its_containers() -> None:
    async def scenario(bench: Bench) -> None:
        await bench.boot()
        bench.pod("web")
        bench.pod("gone")
        await eventually(lambda: bench.ready("web") and bench.ready("gone"), within=1)
        before = bench.status("web")
        await bench.world.crash("kubelet-0")
        bench.api.drop("Pod", "default/gone")
        await asyncio.sleep(5)
        await bench.world.restart("kubelet-0")
        await asyncio.sleep(5)
        assert bench.status("web") == before
        assert len(bench.events("Started")) == 2
        notes = [record[5] for record in bench.world.notes("orphan-removed")]
        assert len(notes) == 1

    play(scenario)


def test_a_kubelet_behind_a_partition_goes_on_and_catches_up() -> None:
    async def scenario(bench: Bench) -> None:
        await bench.boot(stages={"once": {"runs": [{"seconds": 4}]}})
        bench.pod("stays")
        bench.pod("ends", {"name": "main", "image": "once"}, restartPolicy="Never")
        bench.pod("evicted")
        await eventually(lambda: all(bench.ready(n) for n in ("stays", "ends", "evicted")), within=1)
        rule = await bench.world.fault(Partition(src=("worker-0",), dst=("master-0",)))
        stays = bench.api.of("Pod", "default/stays")
        conditions = meta.set_condition(stays["status"]["conditions"], "Ready", "False", "NodeLost", "", "t")
        bench.api.put({**stays, "status": {**stays["status"], "conditions": conditions}})
        bench.api.delete_pod("default/evicted")
        await asyncio.sleep(20)
        assert bench.status("ends")["phase"] == "Running"
        assert not bench.gone("evicted")
        await bench.world.heal(rule)
        await eventually(lambda: bench.status("ends")["phase"] == "Succeeded", within=8)
        await eventually(lambda: bench.gone("evicted"), within=8)
        await eventually(lambda: bench.ready("stays"), within=8)
        assert bench.state("stays")["restartCount"] == 0

    play(scenario)


def test_logs_and_exec_over_the_bus() -> None:
    async def scenario(bench: Bench) -> None:
        await bench.boot(stages={"chatty": {"runs": [{"log": ["one", "two"], "log_every": 1}]}})
        bench.pod("web", {"name": "main", "image": "chatty"})
        await eventually(lambda: bench.ready("web"), within=1)
        rpc = Rpc(await bench.world.join("client", "laptop"), keepalive=TIMING.watch_keepalive)
        where = {"namespace": "default", "pod": "web"}

        async def logs(**options: Any) -> str:
            async with rpc.stream("kubelet-0", "kubelet.logs", {**where, **options}) as items:
                return b"".join([item async for item in items]).decode()

        await asyncio.sleep(2)
        assert (await logs()).startswith("one\ntwo\ntick 1\n")
        assert await logs(tail=1) == "tick 2\n"
        done = await rpc.call("kubelet-0", "kubelet.exec", {**where, "argv": ["echo", "hi"]}, timeout=2)
        assert done == {"stdout": b"hi\n", "stderr": b"", "code": 0}
        follow = asyncio.ensure_future(logs(follow=True, tail=0))
        await asyncio.sleep(2.5)
        bench.api.delete_pod("default/web")
        assert "tick 4\n" in await follow
        for body, reason in (({**where, "pod": "no"}, "NotFound"), ({**where, "container": "no"}, "BadRequest")):
            with pytest.raises(StatusError) as caught:
                await rpc.call("kubelet-0", "kubelet.exec", {**body, "argv": ["x"]}, timeout=2)
            assert caught.value.reason == reason
        stats = await rpc.call("kubelet-0", "kubelet.stats", {}, timeout=2)
        assert stats["node"] == "worker-0"

    play(scenario)


def test_a_bad_network_delays_and_loses_nothing(seed: int) -> None:
    """Messages are lost, repeated and overtaken, and the kubelet crashes in between: every pod starts and ends."""

    async def scenario(bench: Bench) -> None:
        await bench.world.fault(Loss(probability=0.1))
        await bench.world.fault(Duplicate(probability=0.2, spread=0.1))
        await bench.world.fault(Reorder(probability=0.2, window=0.1))
        await bench.boot()
        names = [f"web-{number}" for number in range(6)]
        for name in names:
            bench.pod(name)
        await eventually(lambda: all(bench.ready(name) for name in names), within=60)
        await bench.world.restart("kubelet-0")
        for name in names:
            bench.api.delete_pod(f"default/{name}")
        await eventually(lambda: all(bench.gone(name) for name in names), within=60)
        assert bench.world.disk_state("kubelet-0").files.keys() == {"containers/boot", "last-address"}

    play(scenario, seed)


def test_the_same_seed_gives_the_same_journal() -> None:
    async def scenario(bench: Bench) -> None:
        await bench.boot()
        for number in range(5):
            bench.pod(f"web-{number}")
        await asyncio.sleep(3)
        for number in range(5):
            bench.api.delete_pod(f"default/web-{number}")
        await asyncio.sleep(3)
        assert all(bench.gone(f"web-{number}") for number in range(5))

    assert play(scenario) == play(scenario)


def test_a_token_is_renewed_at_four_fifths_of_its_life(tmp_path) -> None:
    async def scenario(bench: Bench) -> None:
        await bench.boot(root=str(tmp_path), timing=Timing(watch_keepalive=TIMING.watch_keepalive))
        volume = {"name": "v", "projected": {"sources": [{"serviceAccountToken": {"expirationSeconds": 600}}]}}
        bench.pod(
            "p",
            {"name": "main", "image": "nginx", "volumeMounts": [{"name": "v", "mountPath": "/v"}]},
            volumes=[volume],
        )
        await eventually(lambda: bench.ready("p"), within=5)
        (token,) = tmp_path.glob("*/.volumes/v/token")
        first = float(token.read_text())
        await asyncio.sleep(610)
        assert 480 <= float(token.read_text()) - first <= 541

    play(scenario)


def test_a_stop_of_the_machine_is_no_crash() -> None:
    async def scenario(bench: Bench) -> None:
        await bench.boot()
        bench.pod("p")
        for count in range(7):
            await eventually(lambda n=count: bench.ready("p") and bench.state("p")["restartCount"] == n, within=2)
            await bench.world.poweroff("worker-0")
            await bench.world.poweron("worker-0")
        assert bench.events("BackOff") == []

    play(scenario)


@pytest.mark.parametrize(
    ("policy", "code", "phase"), [("OnFailure", 0, "Succeeded"), ("Never", 0, "Succeeded"), ("Never", 3, "Failed")]
)
def test_an_exit_that_has_not_reached_the_apiserver_survives_a_power_off(policy: str, code: int, phase: str) -> None:
    async def scenario(bench: Bench) -> None:
        await bench.boot(stages={"once": {"runs": [{"seconds": 2, "exit_code": code}]}})
        bench.pod("p", {"name": "a", "image": "once"}, restartPolicy=policy)
        await eventually(lambda: bench.ready("p"), within=2)
        rule = await bench.world.fault(Partition(src=("worker-0",), dst=("master-0",)))
        await asyncio.sleep(3)
        await bench.world.poweroff("worker-0")
        assert bench.status("p")["phase"] == "Running"
        await bench.world.heal(rule)
        await bench.world.poweron("worker-0")
        await eventually(lambda: bench.status("p")["phase"] == phase, within=10)
        assert (bench.state("p")["restartCount"], bench.state("p")["state"]["terminated"]["exitCode"]) == (0, code)

    play(scenario)


def test_an_earlier_exit_does_not_hide_the_container_that_a_power_off_has_ended() -> None:
    async def scenario(bench: Bench) -> None:
        await bench.boot(stages={"twice": {"runs": [{"seconds": 1, "exit_code": 3}, {}]}})
        bench.pod("p", {"name": "a", "image": "twice"})
        await eventually(lambda: bench.ready("p") and bench.state("p")["restartCount"] == 1, within=5)
        await bench.world.poweroff("worker-0")
        await bench.world.poweron("worker-0")
        await eventually(lambda: bench.state("p")["restartCount"] == 2, within=5)
        assert bench.state("p")["lastState"]["terminated"]["exitCode"] == 255

    play(scenario)


INIT = [{"name": name, "image": "once"} for name in ("first", "second")]
ONCE = {"once": {"runs": [{"seconds": 2}]}, "failing": {"runs": [{"seconds": 0.1, "exit_code": 1}]}}


def init_restarts(bench: Bench) -> list[int]:
    return [entry["restartCount"] for entry in bench.status("p")["initContainerStatuses"]]


@pytest.mark.parametrize("image", ["nginx", "failing"])
def test_init_containers_run_again_after_a_power_off_and_not_after_a_crash_of_the_kubelet(image: str) -> None:
    async def scenario(bench: Bench) -> None:
        await bench.boot(stages=ONCE)
        bench.pod("p", {"name": "a", "image": image}, initContainers=INIT)
        await asyncio.sleep(10)
        await bench.world.crash("kubelet-0")
        await bench.world.restart("kubelet-0")
        await asyncio.sleep(5)
        assert init_restarts(bench) == [0, 0]
        await bench.world.poweroff("worker-0")
        before = bench.state("p")["restartCount"]
        await bench.world.poweron("worker-0")
        await eventually(lambda: init_restarts(bench) == [1, 0], within=1)
        await bench.world.crash("kubelet-0")
        await bench.world.restart("kubelet-0")
        await eventually(lambda: init_restarts(bench) == [1, 1], within=3)
        assert (bench.waits("p"), bench.state("p")["restartCount"]) == ("PodInitializing", before)
        assert (bench.status("p")["phase"], bench.ready("p")) == ("Running", False)
        await asyncio.sleep(30)
        assert init_restarts(bench) == [1, 1]
        assert bench.state("p")["restartCount"] > before

    play(scenario)


@pytest.mark.parametrize(("policy", "image", "phase"), [("OnFailure", "once", "Succeeded"), ("Never", "x", "Failed")])
def test_a_pod_that_has_ended_is_not_initialized_again(policy: str, image: str, phase: str) -> None:
    async def scenario(bench: Bench) -> None:
        await bench.boot(stages=ONCE)
        bench.pod("p", {"name": "a", "image": image}, initContainers=INIT, restartPolicy=policy)
        await eventually(lambda: bench.ready("p"), within=6)
        rule = await bench.world.fault(Partition(src=("worker-0",), dst=("master-0",)))
        await asyncio.sleep(3)
        await bench.world.poweroff("worker-0")
        await bench.world.heal(rule)
        await bench.world.poweron("worker-0")
        await eventually(lambda: bench.status("p")["phase"] == phase, within=10)
        assert (init_restarts(bench), bench.state("p")["restartCount"]) == ([0, 0], 0)

    play(scenario)


def test_a_long_post_start_hook_holds_up_the_pod() -> None:
    async def scenario(bench: Bench) -> None:
        await bench.boot()
        hooked = {"name": "a", "image": "nginx", "lifecycle": {"postStart": {"sleep": {"seconds": 40}}}}
        bench.pod("p", hooked, {"name": "b", "image": "nginx"})
        await asyncio.sleep(39)
        assert [(c["ready"], *c["state"]) for c in bench.status("p")["containerStatuses"]] == [
            (False, "running"),
            (False, "waiting"),
        ]
        await eventually(lambda: bench.ready("p"), within=3)
        assert bench.state("p")["restartCount"] == 0

    play(scenario)


def test_sigterm_gets_two_seconds_after_a_long_pre_stop_hook() -> None:
    async def scenario(bench: Bench) -> None:
        await bench.boot(stages=STUBBORN)
        bench.pod("p", {"name": "a", "image": "stubborn", "lifecycle": {"preStop": {"sleep": {"seconds": 10}}}})
        await eventually(lambda: bench.ready("p"), within=2)
        bench.api.delete_pod("default/p", grace=3)
        await asyncio.sleep(4.9)
        assert not bench.gone("p")
        await eventually(lambda: bench.gone("p"), within=0.5)

    play(scenario)


def test_a_probe_has_its_own_grace_period() -> None:
    async def scenario(bench: Bench) -> None:
        await bench.boot(stages=STUBBORN)
        probe = {
            "exec": {"command": ["false"]},
            "failureThreshold": 1,
            "periodSeconds": 1,
            "terminationGracePeriodSeconds": 2,
        }
        bench.pod("p", {"name": "a", "image": "stubborn", "livenessProbe": probe}, terminationGracePeriodSeconds=600)
        await eventually(lambda: bench.state("p").get("restartCount") == 1, within=5)

    play(scenario)


def test_a_pod_may_request_ephemeral_storage() -> None:
    async def scenario(bench: Bench) -> None:
        await bench.boot()
        bench.pod("p", {"name": "a", "image": "nginx", "resources": {"requests": {"ephemeral-storage": "50Mi"}}})
        await eventually(lambda: bench.ready("p"), within=2)
        assert "ephemeral-storage" in bench.api.of("Node", "worker-0")["status"]["allocatable"]

    play(scenario)


def test_a_pod_that_was_made_smaller_leaves_room() -> None:
    def asking(cpu: str) -> Object:
        return {"name": "a", "image": "nginx", "resources": {"requests": {"cpu": cpu}}}

    async def scenario(bench: Bench) -> None:
        await bench.boot()
        bench.pod("p", asking("4"))
        await eventually(lambda: bench.ready("p"), within=2)
        pod = bench.api.of("Pod", "default/p")
        bench.api.put({**pod, "spec": {**pod["spec"], "containers": [asking("1")]}})
        bench.pod("q", asking("3"))
        await eventually(lambda: bench.ready("q"), within=2)

    play(scenario)
