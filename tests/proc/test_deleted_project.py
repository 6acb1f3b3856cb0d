"""A process of a cluster that writes after the cluster's folder was deleted does not bring the folder back."""

import asyncio
import os
import shutil
import signal
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

import pytest

from cluster.world.interface import Spec, eventually
from tests.proc.harness import PATIENCE
from tests.proc.trees import pids, play, survivors, tree

pytestmark = pytest.mark.proc


@dataclass
class Config:
    folder: str
    tried: str


async def late_writer(host, config):
    await eventually(lambda: not os.path.exists(config.folder), within=PATIENCE)
    with suppress(FileNotFoundError):
        await host.disk.replace("pod/token", b"secret")
    await asyncio.to_thread(Path(config.tried).touch)


def test_a_host_that_writes_late_leaves_nothing(tmp_path):
    tried = tmp_path / "tried"
    with tree() as directory:
        found = pids(directory)

        async def scenario(world):
            spec = Spec(f"{__name__}:late_writer", {"folder": str(directory), "tried": str(tried)})
            await world.start("writer", "worker-0", spec)
            os.kill(found["supervisor"], signal.SIGSTOP)  # or it might end the host before that has written
            try:
                directory.rename(tmp_path / "moved")  # in one step, since the host still writes its journal
                await eventually(tried.exists, within=PATIENCE)
            finally:
                os.kill(found["supervisor"], signal.SIGCONT)

        play(directory, scenario)
        assert survivors(found, within=PATIENCE) == []
        assert not directory.exists()


def test_a_cluster_ends_if_its_files_are_deleted_and_the_folder_stays():
    with tree(retention=True) as directory:
        found = pids(directory)
        for entry in list(directory.iterdir()):
            if entry.is_dir():
                shutil.rmtree(entry, ignore_errors=True)
            else:
                entry.unlink()
        assert survivors(found, within=PATIENCE) == []
