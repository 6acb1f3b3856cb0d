"""A simulated cluster that exists only while it plays a scenario."""

import itertools
import os
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace
from pathlib import Path

from capstan.connection.cluster_folder import folder, own_folder
from capstan.connection.running_cluster import RunningCluster
from capstan.lifecycle.boot import Boot, start_simulator
from capstan.lifecycle.options.subnets import free_subnet
from capstan.simulation import launch as simulator
from capstan.simulation.files import is_simulated
from capstan.simulation.playing import Lesson, begin, spec_of
from cluster.base.errors import UsageError
from cluster.proc.layout import Layout

_NAME = "play"


def free_folder(name: str | None) -> Path:
    """Returns the folder for that name, or else for one that no cluster has, here or above. Raises UsageError."""
    if name is None:
        names = (_NAME if number == 1 else f"{_NAME}-{number}" for number in itertools.count(1))
        return own_folder(next(each for each in names if not os.path.lexists(folder(each))))
    if os.path.lexists(where := own_folder(name)):
        remedy = "take another name, or leave it out"
        raise UsageError(f"{name!r} exists, and a scenario needs a new cluster", place="--cluster", remedy=remedy)
    return where


@asynccontextmanager
async def playing(where: Path, lesson: Lesson) -> AsyncIterator[None]:
    """Starts the cluster, stopped at time 0, and removes it with its folder afterwards."""
    scenario = lesson.scenario()
    spec = replace(spec_of(scenario), subnet=free_subnet(str(where)))
    start_simulator(where, Boot(spec), scenario.seed, plays=True)
    layout = Layout.of(where)
    try:
        async with RunningCluster.at(where) as running:
            await begin(running, lesson)
        yield
    finally:
        if is_simulated(where):  # `down` may have ended it
            simulator.stop(layout)
