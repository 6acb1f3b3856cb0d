"""A seed determines the whole run: the digest is the same in another process and with another PYTHONHASHSEED."""

import os
import subprocess  # noqa: TID251  # another interpreter is another process
import sys
from functools import cache
from pathlib import Path

import pytest

from capstan.execution.runner import simulate
from tests.capstan.execution.scenarios import make_scenario, simulated, step, with_nginx

pytestmark = pytest.mark.slow

ROOT = Path(__file__).resolve().parents[3]
SCENARIO = make_scenario(
    step("poweroff", {"targets": "one of nodes-of:app=nginx"}, after=0.5, lasting=3.0),
    step("partition", {"shape": "random", "of": "masters"}, after=0.5, lasting=1.5),
    step("api", {"way": "error", "probability": 0.3}, lasting=1.0),
    step("kill", {"targets": "one of members"}, every=1.0, repeat=2, lasting=0.5),
    shape=with_nginx(),
    workload="objects",
    seconds=5.0,
)
PROGRAM = (
    "from tests.capstan.execution.test_determinism import SCENARIO; "
    "from capstan.execution.runner import simulate; print(simulate(SCENARIO, 11).meta.digest)"
)


@cache
def first_run():
    return simulate(SCENARIO, 11)


def test_the_same_seed_gives_the_same_run_and_another_seed_another_one() -> None:
    one, again, other = first_run(), simulate(SCENARIO, 11), simulate(SCENARIO, 12)
    assert one == again
    assert one.meta.digest != other.meta.digest
    assert one.meta.complete, one.meta.problem


@pytest.mark.soak(hash_seed="0")
@pytest.mark.parametrize("hash_seed", ["4711", "0"])
def test_the_hash_seed_changes_nothing(hash_seed: str) -> None:
    expected = first_run().meta.digest
    environment = {**os.environ, "PYTHONHASHSEED": hash_seed, "PYTHONPATH": str(ROOT)}
    done = subprocess.run(
        [sys.executable, "-c", PROGRAM], env=environment, cwd=ROOT, capture_output=True, text=True, check=True
    )
    assert done.stdout.strip() == expected


def test_the_seed_determines_the_targets() -> None:
    victims = {
        simulated(make_scenario(step("kill", {"targets": "one of members"})), seed).strikes[0].targets
        for seed in range(12)
    }
    assert len(victims) == 3
