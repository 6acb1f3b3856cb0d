"""The text logs of real processes, read while they run."""

import subprocess
import sys
from pathlib import Path

import pytest

import launch as program
from cluster.faults.rules import Partition
from cluster.proc.launch import down, launch
from cluster.proc.world import ProcWorld
from cluster.world.interface import Spec
from tests.proc.harness import PATIENCE, until
from tests.proc.trees import play
from tests.subnets import SUBNET

pytestmark = pytest.mark.proc

PROBE = Spec("tests.conformance.probe:run")


def test_following_a_log_until_the_cluster_is_down(tmp_path):
    where = tmp_path / ".capstan" / "dev"
    launch(where, {"subnet": SUBNET})
    command = [sys.executable, str(Path(program.__file__).absolute()), "logs", "--component", "supervisor", "-f"]
    reader = subprocess.Popen(command, cwd=tmp_path, text=True, stdout=subprocess.PIPE)

    async def scenario(world: ProcWorld) -> None:
        await world.start("p", "m", PROBE)
        await world.fault(Partition(("p",), ("q",)))
        await world.heal()
        await world.restart("p")

    try:
        play(where, scenario)
    finally:
        down(where)
        out, _ = reader.communicate(timeout=PATIENCE)
    words = [line.split(" ", 2)[2].strip() for line in out.splitlines()]
    assert reader.returncode == 0
    assert [word.partition(" (")[0] for word in words][:5] == [
        "supervisor p: started",
        "supervisor fault f1 in force: partition",
        "supervisor fault f1 healed",
        "supervisor p: killed",
        "supervisor p: started",
    ]


@pytest.mark.parametrize(("level", "lines"), [("debug", 2), ("info", 1), ("warning", 0)])
def test_levels(tmp_path, level, lines):
    world = launch(tmp_path, {"subnet": SUBNET, "log_level": level})
    try:
        play(tmp_path, lambda world: world.start("p", "m", PROBE))
        until(lambda: world.layout.log("p").read_text().count("\n") >= lines)
        assert len(world.layout.log("p").read_text().splitlines()) == lines
    finally:
        down(tmp_path, wipe=True)
