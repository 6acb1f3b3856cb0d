"""A container's own restartPolicy and restartPolicyRules."""

import asyncio

import pytest

from cluster.api import meta
from tests.nodes.kubelet.test_component import play


def exits(*codes):
    return {"runs": [{"seconds": 1, "exit_code": code} for code in codes]}


def ruled(policy, action="", operator="In", *values, name="main"):
    rules = [{"action": action, "exitCodes": {"operator": operator, "values": list(values)}}] if action else []
    return {"name": name, "image": name, "restartPolicy": policy, "restartPolicyRules": rules}


@pytest.mark.parametrize("init", [False, True])
@pytest.mark.parametrize(
    ("policy", "container", "codes", "phase"),
    [
        ("Always", ruled("Never"), (1,), "Failed"),
        ("Never", ruled("OnFailure"), (1, 0), "Succeeded"),
        ("Never", ruled("Never", "Restart", "In", 42), (42, 42, 1), "Failed"),
        ("Never", ruled("Never", "Restart", "NotIn", 3), (0, 7, 3), "Failed"),
        ("Never", ruled("Never", "RestartAllContainers", "In", 88), (88, 88, 0), "Succeeded"),
    ],
)
def test_rules_come_before_policies(policy, container, codes, phase, init):
    async def scenario(bench):
        await bench.boot(stages={"main": exits(*codes)})
        main = {"name": "other", "image": "busybox"} if init else container
        bench.pod("a", main, restartPolicy=policy, initContainers=[container] if init else [])
        await asyncio.sleep(8)
        (state,) = bench.status("a")["initContainerStatuses" if init else "containerStatuses"]
        assert (bench.status("a")["phase"], state["restartCount"]) == (phase, len(codes) - 1)

    play(scenario)


@pytest.mark.parametrize("kubelet_restarts", [False, True])
def test_a_sidecar_restarts_all_in_order_but_not_when_the_work_is_done(kubelet_restarts):
    async def scenario(bench):
        watcher = {"runs": [{"seconds": 1, "exit_code": 88}, {"stop_code": 143}]}
        main = {"runs": [{"seconds": 3, "stop_seconds": None}]}
        await bench.boot(stages={"setup": exits(0), "watcher": watcher, "main": main})
        init = [
            {"name": "setup", "image": "setup"},
            ruled("Always", "RestartAllContainers", "NotIn", 0, name="watcher"),
        ]
        bench.pod("a", ruled("Never"), restartPolicy="Never", initContainers=init)
        await asyncio.sleep(2.7)
        assert (bench.waits("a"), bench.status("a")["phase"]) == ("RestartingAllContainers", "Running")
        if kubelet_restarts:
            await bench.world.restart("kubelet-0")
        await asyncio.sleep(8)
        notes = [note[5] for note in bench.world.notes("container") if note[5]["state"] == "running"]
        assert [note["id"].split("/")[1] for note in notes] == ["setup", "watcher", "main"] * 2
        assert len({note["ip"] for note in notes}) == 1
        assert bench.status("a")["phase"] == "Succeeded"
        assert meta.condition({"status": bench.status("a")}, "AllContainersRestarting")["status"] == "False"

    play(scenario)
