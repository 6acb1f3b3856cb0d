"""A tree of processes whose files are deleted, whose supervisor is stopped or slow, or whose hosts fail to start."""

import asyncio
import os
import shutil
import signal

import pytest

from cluster.base.errors import UsageError
from cluster.proc.launch import down, launch
from cluster.proc.layout import Layout
from cluster.proc.world import ProcWorld
from cluster.supervisor.standstill import LOOK_EVERY, LOOKS
from cluster.world.interface import Spec, eventually
from tests.proc.harness import PATIENCE
from tests.proc.trees import pids, play, survivors, tree
from tests.subnets import SUBNET

pytestmark = pytest.mark.proc
PROBE = Spec("tests.conformance.probe:run")


def test_a_tree_without_its_socket_and_its_lock_is_found_by_its_processes():
    with tree() as directory:
        found, layout = pids(directory), Layout.of(directory)
        layout.control.unlink()
        layout.lock.unlink()
        with pytest.raises(UsageError, match="its control socket is missing.*`down`, then `up`"):
            asyncio.run(ProcWorld.connect(directory))
        with pytest.raises(UsageError, match="is up already"):
            launch(directory, {"subnet": SUBNET})
        down(directory)
        assert survivors(found, within=0) == []


def test_a_tree_whose_folder_is_deleted_or_moved_ends_and_leaves_the_next_alone(tmp_path):
    with tree() as directory:
        first = pids(directory)
        os.kill(first["supervisor"], signal.SIGSTOP)
        shutil.rmtree(directory)
        launch(directory, {"subnet": SUBNET})
        assert survivors(first, within=0) == []
        second = pids(directory)
        os.kill(second["supervisor"], signal.SIGSTOP)
        try:
            directory.rename(tmp_path / "moved")
            launch(directory, {"subnet": SUBNET})
        finally:
            os.kill(second["supervisor"], signal.SIGCONT)
        assert survivors(second, within=PATIENCE) == []
        assert len(pids(directory)) == 2


def test_a_stopped_supervisor_is_named_and_a_slow_answer_is_waited_for():
    with tree() as directory:
        found = pids(directory)

        async def scenario(world):
            assert await world.events(timeout=2 * LOOKS * LOOK_EVERY) == ([], 0)
            os.kill(found["supervisor"], signal.SIGSTOP)
            for request in (world.status(), world.join("c", "client")):
                with pytest.raises(UsageError, match=f"is stopped.*`kill -CONT {found['supervisor']}`"):
                    await request

        play(directory, scenario)
        down(directory)
        assert survivors(found, within=0) == []


@pytest.fixture(scope="module")
def directory():
    with tree(retention=True) as directory:
        yield directory


@pytest.mark.fast
def test_a_host_that_fails_to_start_keeps_its_disk(directory):
    async def scenario(world):
        world.layout.data("kept").mkdir()
        with pytest.raises(UsageError, match="ModuleNotFoundError"):
            await world.start("kept", "m", Spec("no.such:run"))
        assert world.layout.data("kept").exists()

    play(directory, scenario)


def test_old_journals_are_removed_but_not_during_a_run(directory):
    async def scenario(world):
        await world.call("leash", end="heal")
        await world.start("p", "m", PROBE)
        for boot in range(1, 5):
            await eventually(world.layout.journal("p", boot).exists, within=PATIENCE)
            await world.restart("p")
        await world.call("clear", limits={})
        assert world.layout.journal("p", 1).exists()
        await world.call("leash", end="")
        await eventually(lambda: not world.layout.journal("p", 1).exists(), within=PATIENCE)

    play(directory, scenario)


@pytest.mark.fast
def test_a_journal_that_cannot_be_written_ends_no_process_and_is_not_judged(directory):
    async def scenario(world):
        async def reported():
            return (await world.status())["journal_error"] is not None

        world.layout.journal("q", 1).symlink_to("/dev/full")
        await world.start("q", "m", PROBE)
        await eventually(reported, within=PATIENCE)
        world.layout.journal("q", 1).unlink()
        assert world.running("q")
        with pytest.raises(UsageError, match="the journal is incomplete: .*q.1: the disk is full"):
            await world.journal()

    play(directory, scenario)
