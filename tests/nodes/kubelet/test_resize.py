"""pods/resize on a node with 4 cores."""

import asyncio

import pytest

from cluster.api import meta, views
from nodes.runtime.interface import RuntimeFailure
from nodes.runtime.simulated.runtime import SimulatedRuntime
from tests.nodes.kubelet.test_component import play


def sized(cpu="1", memory="1Gi"):
    return {"requests": {"cpu": cpu}, "limits": {"memory": memory}}


def main(**more):
    return {"name": "main", "image": "nginx", "resources": sized(), **more}


async def resize(bench, name="main", **size):
    await asyncio.sleep(1)
    pod = bench.api.of("Pod", "default/a")
    bench.api.put(views.with_resources(pod, {**views.desired_resources(pod), name: sized(**size)}))
    await asyncio.sleep(1)


def shown(bench):
    """(reasons of the resize conditions, actual resources, restarts)."""
    reasons = [c.get("reason") for c in bench.status("a")["conditions"] if "Resize" in c["type"]]
    return reasons, bench.state("a")["resources"], bench.state("a")["restartCount"]


@pytest.mark.parametrize("policy", ["Always", "OnFailure"])
def test_a_container_restarts_only_as_its_resize_policy_says(policy):
    async def scenario(bench):
        await bench.boot()
        restart = [{"resourceName": "memory", "restartPolicy": "RestartContainer"}]
        bench.pod("a", main(resizePolicy=restart), restartPolicy=policy)
        await resize(bench, cpu="2")
        assert shown(bench) == ([], sized("2"), 0)
        await resize(bench, memory="2Gi")
        assert shown(bench) == ([], sized(memory="2Gi"), 1)
        assert bench.ready("a")

    play(scenario)


def test_a_resize_waits_for_room_also_over_a_restart_of_the_kubelet():
    async def scenario(bench):
        await bench.boot()
        bench.pod("a", main())
        bench.pod("b", main())
        for cpu, reason, reserved in (("5", "Infeasible", 1000), ("4", "Deferred", 4000)):
            await resize(bench, cpu=cpu)
            assert shown(bench) == ([reason], sized(), 0)
            assert views.reserved_requests(bench.api.of("Pod", "default/a"))["cpu"] == reserved
        await bench.world.restart("kubelet-0")
        await asyncio.sleep(1)
        assert shown(bench) == (["Deferred"], sized(), 0)
        bench.api.delete_pod("default/b")
        await asyncio.sleep(1)
        assert shown(bench) == ([], sized("4"), 0)
        bench.pod("c", main())
        await resize(bench, cpu="5")
        assert bench.status("c")["reason"] == "OutOfcpu"
        await resize(bench, cpu="4")
        assert shown(bench) == ([], sized("4"), 0), "taken back"

    play(scenario)


def test_the_pod_as_a_whole_is_resized():
    async def scenario(bench):
        await bench.boot()
        bench.pod("a", resources=sized())
        await resize(bench, views.WHOLE_POD, cpu="3")
        await resize(bench, views.WHOLE_POD, cpu="5")
        assert bench.status("a")["resources"] == sized("3")
        assert shown(bench)[0] == ["Infeasible"]

    play(scenario)


def test_a_failure_of_the_runtime_is_shown_and_tried_again(monkeypatch):
    async def fail(runtime, key, limits):
        raise RuntimeFailure("Error", f"not {limits['memory']}")

    async def scenario(bench):
        await bench.boot()
        bench.pod("a", main())
        monkeypatch.setattr(SimulatedRuntime, "update", fail)
        await resize(bench, cpu="2", memory="1Ki")
        assert shown(bench) == (["Error"], sized(), 0)
        assert meta.condition({"status": bench.status("a")}, "PodResizeInProgress")["message"] == "not 1024"
        assert bench.state("a")["allocatedResources"] == {"cpu": "2"}
        monkeypatch.undo()
        await asyncio.sleep(1)
        assert shown(bench) == ([], sized("2", "1Ki"), 0)

    play(scenario)
