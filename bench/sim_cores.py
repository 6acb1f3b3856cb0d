"""The same store runs on plain and on compiled cores. Two processes take turns seed by seed, so that both meet the same
machine."""

import os
import subprocess
import sys
import time
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from capstan.campaign.worker import settle
from capstan.execution.register import Plan, run_register
from cluster.base import compiled
from cluster.base.installation import ROOT
from cluster.sim import SimWorld


class Played(NamedTuple):
    cpu: float
    digest: str
    is_compiled: bool


def play_on_both(seeds: Iterable[int]) -> Iterator[tuple[Played, Played]]:
    """(plain, compiled)."""
    with _start(compiled.PLAIN) as plain, _start(compiled.COMPILED) as fast:
        for seed in seeds:
            yield _ask(plain, seed), _ask(fast, seed)


def _start(cores: str) -> subprocess.Popen[str]:
    command, pipe = [sys.executable, "-m", "bench.sim_cores"], subprocess.PIPE
    environment = os.environ | {compiled.VARIABLE: cores}
    return subprocess.Popen(command, cwd=ROOT, env=environment, stdin=pipe, stdout=pipe, text=True)


def _ask(process: subprocess.Popen[str], seed: int) -> Played:
    assert process.stdout is not None
    print(seed, file=process.stdin, flush=True)
    cpu, digest, in_use = process.stdout.readline().split()
    return Played(float(cpu), digest, in_use == "True")


def _play(seed: int) -> Played:
    began = time.process_time()
    with SimWorld(seed, keep_records=False) as world:
        world.run(run_register(world, Plan(), seed))
        digest = world.digest()
    return Played(time.process_time() - began, digest, compiled.in_use())


if __name__ == "__main__":
    os.sched_setaffinity(0, {max(os.sched_getaffinity(0))})  # virtual cores differ in speed
    _play(0)
    settle()
    for line in sys.stdin:
        print(*_play(int(line)), flush=True)
