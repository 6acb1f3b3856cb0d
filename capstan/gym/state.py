"""Keeps the gym's round in its cluster's folder, and begins the incident when it is due.

Run as a program, it waits for that moment in the background. Should it be gone by then, the next command strikes.
"""

import asyncio
import fcntl
import json
import os
import subprocess
import sys
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import asdict
from pathlib import Path

from capstan.connection.cluster_folder import suggest
from capstan.connection.context import LiveContext
from capstan.connection.running_cluster import RunningCluster
from capstan.gym.catalogue import catalogue
from capstan.gym.round import Round
from capstan.gym.strike import draw_places, strike
from cluster.base.errors import UsageError
from cluster.base.files.durable import replace_file
from cluster.base.files.formats import FIELD, check_format
from cluster.base.installation import python_path
from cluster.base.program import command_line
from cluster.config.spec import parse

FORMAT = 1
OPEN, CLOSED, LOCK = "gym.json", "gym-closed.json", "gym.lock"
"""While OPEN exists, other commands and the live page hide faults. LOCK also marks a cluster as the gym's."""


def gym_words(where: Path, words: str) -> str:
    name = () if where.name == "gym" else ("--cluster", where.name)
    return command_line("gym", *words.split(), *name, folder=where.parent.parent)


def context_of(running: RunningCluster, seed: int) -> LiveContext:
    return LiveContext(running, seed)


def load(where: Path) -> Round:
    for file in (where / OPEN, where / CLOSED):
        try:
            data = json.loads(file.read_bytes())
        except FileNotFoundError:
            continue
        except ValueError as error:
            raise _damaged(file, error) from None
        check_format("the round", data.pop(FIELD, None) if isinstance(data, dict) else None, FORMAT, str(file))
        try:
            return parse(Round, data)
        except (ValueError, UsageError) as error:
            raise _damaged(file, error) from None
    raise UsageError(f"there is no round in {where.name!r}", remedy=f"`{gym_words(where, 'start')}`")


def _damaged(file: Path, error: Exception) -> UsageError:
    return UsageError(f"damaged: {error}", place=str(file), remedy=suggest(file.parent, "down --wipe"))


def save(where: Path, played: Round) -> None:
    is_open = played.outcome == "open"
    text = json.dumps({FIELD: FORMAT, **asdict(played)})
    replace_file(where / (OPEN if is_open else CLOSED), text.encode(), sync=False)
    if not is_open:
        (where / OPEN).unlink(missing_ok=True)


@asynccontextmanager
async def locked(where: Path) -> AsyncIterator[Round]:
    """The round, for one command at a time. What that changes is saved, unless it fails."""
    load(where)
    with (where / LOCK).open("w") as lock:
        await asyncio.to_thread(fcntl.flock, lock, fcntl.LOCK_EX)
        played = load(where)
        yield played
        save(where, played)


async def catch_up(running: RunningCluster) -> Round:
    """Strike if it is time, and end a round whose fault was taken away wholesale."""
    async with locked(running.folder) as played:
        if played.outcome != "open":
            return played
        status = await running.world.status()
        if status["started"] != played.boot:
            played.ended = "the cluster was stopped and started again"
        elif played.struck is not None:
            played.saw_rules([rule["id"] for rule in status["rules"]])
        elif running.world.time() >= played.due:
            context, incident = context_of(running, played.seed), catalogue().incidents[played.name]
            played.drawn = played.drawn or await draw_places(context, incident)
            save(running.folder, played)  # a second attempt strikes the same places
            played.struck = running.world.time()
            played.rules = await strike(context, incident, played.drawn)
        return played


def strike_later(where: Path) -> None:
    path = python_path()
    process = subprocess.Popen(
        [sys.executable, "-P", "-m", __name__, where.name],
        stdin=subprocess.DEVNULL,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
        env={**os.environ, "PYTHONPATH": path},
        start_new_session=True,
    )
    process.returncode = 0  # it outlives this process: no warning when the object is deleted


async def _wait_and_strike(name: str) -> None:
    async with RunningCluster.named(name, observer=True, time="follows") as running:
        while (played := load(running.folder)).outcome == "open" and (left := played.due - running.world.time()) > 0:
            await asyncio.sleep(min(left, 0.5))
            await running.world.call("ping")  # raises once the cluster is down
        await catch_up(running)


if __name__ == "__main__":
    asyncio.run(_wait_and_strike(sys.argv[1]))
