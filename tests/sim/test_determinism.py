"""The same seed gives the same journal in two interpreters with different hash seeds, plain and compiled."""

import os
import subprocess  # noqa: TID251  # another interpreter is another process
import sys
from itertools import zip_longest
from pathlib import Path

import pytest

from cluster.sim import SimWorld
from tests.scenarios.clusters import Cluster
from tests.sim.faulty_cluster import SPEC

pytestmark = pytest.mark.slow

ROOT = Path(__file__).resolve().parents[2]


def start(seed: int, what: str, hash_seed: str) -> subprocess.Popen[str]:
    command = [sys.executable, "-m", "tests.sim.faulty_cluster", str(seed), what]
    environment = {
        **os.environ,
        "PYTHONHASHSEED": hash_seed,
        "CAPSTAN_CORES": "plain" if hash_seed == "1" else "compiled",
    }
    return subprocess.Popen(command, cwd=ROOT, env=environment, text=True, stdout=subprocess.PIPE)


def both(seed: int, what: str) -> list[str]:
    """The output of two interpreters that run at the same time."""
    running = [start(seed, what, hash_seed) for hash_seed in ("1", "20241")]
    printed = [process.communicate()[0] for process in running]
    assert [process.returncode for process in running] == [0, 0]
    return printed


def first_difference(seed: int) -> str:
    one, other = (text.splitlines() for text in both(seed, "records"))
    for number, (left, right) in enumerate(zip_longest(one, other, fillvalue="(the journal ends)")):
        if left != right:
            return f"record {number} differs:\n{left}\n{right}\nafter\n" + "\n".join(one[max(0, number - 5) : number])
    return "the records print alike"


@pytest.mark.costly
def test_two_interpreters_write_the_same_journal(seed: int) -> None:
    one, other = both(seed, "digest")
    assert int(one.split()[1]) > 5000, "too little happened"
    if one != other:
        pytest.fail(f"seed {seed}: {one.strip()} and {other.strip()}; {first_difference(seed)}")


def test_another_seed_gives_another_journal() -> None:
    """The journals differ from the boot on, before the seed has chosen any fault."""

    def after_boot(seed: int) -> str:
        with SimWorld(seed) as world:
            world.run(Cluster(world, SPEC).boot())
            return world.digest()

    assert after_boot(0) == after_boot(0) != after_boot(1)
