"""`up --only store`, on processes and simulated."""

import asyncio
import json

import pytest

from capstan.checkers.registry import CHECKS
from capstan.connection.running_cluster import RunningCluster
from capstan.execution.runner import simulate
from capstan.scenario.reader import read
from tests.proc.harness import Shell
from tests.subnets import free_subnet

pytestmark = [pytest.mark.proc, pytest.mark.slow]
SECONDS = 6


def among_members(records):
    sends = (record for record in records if record[4] == "send" and record[0] < SECONDS)
    return sorted((r[0], r[2], r[6], r[5], r[9]) for r in sends if r[2][:6] == r[6][:6] == "store-")


async def journal_of(home):
    async with RunningCluster.at(home, time="looks") as running:
        return list(await running.world.journal())


@pytest.mark.parametrize(
    ("cluster", "options"),
    [
        ({}, {}),
        ({"masters": 5, "profile": "kubernetes"}, {"paper": True}),
        ({"engine": "eventual"}, {}),
        ({}, {"logs": "1 2:x=1 / 1 / 1 1", "term": 4}),
    ],
)
def test_the_members_talk_as_in_a_scenario_with_the_same_seed(tmp_path, cluster, options):
    shape = {"only": "store", **cluster, "options": {"show": True, **options}}
    document = {"capstan": 1, "cluster": {"profile": "fast", **shape}, "duration": SECONDS, "checks": ["converged"]}
    expected = among_members(simulate(read(json.dumps(document), "test.yaml", None, CHECKS), 7).records)
    words = [f"--{'store' if name == 'engine' else name}={value}" for name, value in cluster.items()]
    words += [f"--store-option={name}={value}" for name, value in options.items()]
    shell = Shell(tmp_path)
    with free_subnet() as subnet:
        shell.run("up", "--world", "sim", "--seed", "7", "--only", "store", "--subnet", subnet, *words)
        try:
            shell.run("time", "stop")
            for command in ("status", "doctor", "time step 1s", "store status", f"time step {SECONDS}s"):
                shell.run(*command.split())
            found = among_members(asyncio.run(journal_of(shell.home)))
        finally:
            shell.run("down")
    assert len(expected) > 20
    assert found == expected


def test_processes_of_the_store_alone(tmp_path):
    timeline = [{"kill": "shown:role=leader", "for": "0.5s"}]
    document = {
        "capstan": 1,
        "cluster": {"profile": "fast", "only": "store"},
        "timeline": timeline,
        "duration": 1,
        "settle": 0.2,
    }
    (tmp_path / "whole.yaml").write_text(
        json.dumps({"capstan": 1, "cluster": {"profile": "fast"}, "checks": ["converged"]})
    )
    document["cluster"]["options"] = {"show": True}
    (tmp_path / "alone.yaml").write_text(json.dumps({**document, "checks": ["converged", "faults-hit"]}))
    shell = Shell(tmp_path)
    with free_subnet() as subnet:
        shell.run("up", "--only", "store", "--subnet", subnet, "--store-option", "logs=1 2:x=1 / 1 / 1")
        try:
            hosts = json.loads(shell.run("status", "-o", "json"))["hosts"]
            assert [host["name"] for host in hosts] == ["store-0", "store-1", "store-2"]
            shell.run("run", "alone.yaml", "--cluster", "dev")
            assert "needs apiservers" in shell.run("run", "whole.yaml", "--cluster", "dev", status=2)
            assert "the store alone, and has no API" in shell.run("get", "pods", status=2)
            assert "has no workers" in shell.run("node", "add", status=2)
            shell.run("down")
            assert "has no meaning in a cluster of the store alone" in shell.run("up", "--workers", "1", status=2)
            assert "have their logs already" in shell.run("up", "--store-option", "logs=1 / 1 / 1", status=2)
            assert "3 members of the store raft" in shell.run("up")
            assert "no problems" in shell.run("doctor")
        finally:
            shell.run("down", "--wipe")
