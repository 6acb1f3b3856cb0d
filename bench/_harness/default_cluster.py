"""Measures what a user's simulations of a whole cluster cost in plain Python, each in a new interpreter."""

import json
import os
import subprocess
import sys
from pathlib import Path

from bench._harness.checkouts import checkouts
from bench.rows import Row, against, row
from cluster.base import compiled
from cluster.base.errors import UsageError

IDLE_SECONDS, FAULT_SECONDS = 30.0, 20.0
HUNT_RUNS = 8
_PROGRAM = Path(__file__).with_name("default_cluster_program.py")


def failover_rows(rounds: int) -> list[Row]:
    samples = _in_turns(rounds, "failover", IDLE_SECONDS, FAULT_SECONDS)
    seconds = IDLE_SECONDS + 2 * FAULT_SECONDS
    speeds = [seconds / each["failover"] for each in samples[0]]
    detail = f"{IDLE_SECONDS:g} s idle, and {FAULT_SECONDS:g} s each of a lost worker and a cut-off leader of the store"
    return [
        row("sim", "default cluster through a failover, plain Python", speeds, "x real time", detail),
        _compared("of it: CPU", samples, "failover"),
        _compared("CPU from the start of Python until its nodes are Ready", samples, "start"),
    ]


def hunt_rows(rounds: int) -> list[Row]:
    return [_compared("CPU of a run of `hunt cluster`, plain Python", _in_turns(rounds, "hunt", HUNT_RUNS), "run")]


def _compared(what: str, samples: list[list[dict[str, float]]], figure: str) -> Row:
    ours = [each[figure] for each in samples[0]]
    peers = [each[figure] for side in samples[1:] for each in side]
    return against("sim", what, ours, peers, "s")


def _in_turns(rounds: int, *words: object) -> list[list[dict[str, float]]]:
    folders = checkouts()
    sides: list[list[dict[str, float]]] = [[] for _ in folders]
    for _ in range(rounds):
        for checkout, samples in zip(folders, sides, strict=True):
            samples.append(_sample(checkout, words))
    return sides


def _sample(checkout: Path, words: tuple[object, ...]) -> dict[str, float]:
    # Without -P, the program's own folder would hide packages of the same names.
    command = [sys.executable, "-P", str(_PROGRAM), *map(str, words)]
    environment = os.environ | {"PYTHONPATH": str(checkout), compiled.VARIABLE: compiled.PLAIN}
    done = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
    if done.returncode:
        raise UsageError(done.stderr.strip().rpartition("\n")[2], place=str(checkout))
    seconds: dict[str, float] = json.loads(done.stdout)
    return seconds
