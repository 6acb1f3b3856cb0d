"""Run the scenarios without a planted bug, under many seeds.

    python -m tests.zoo --seeds 0:500 [--scenario NAME ...] [--jobs 2]

Prints every violation with its seed; exit status 1 if there is any. `launch.py zoo` searches for planted bugs.
"""

import argparse
import multiprocessing
import sys
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor

from tests.zoo.scenarios import SCENARIOS
from tests.zoo.search import FalseAlarm, run_healthy

CHUNK = 10


def _run_seeds(scenario: str, seeds: range) -> tuple[int, list[FalseAlarm]]:
    results = [run_healthy(scenario, seed) for seed in seeds]
    return len(seeds), [alarm for alarm in results if alarm is not None]


def _chunks(scenarios: list[str], seeds: range) -> Iterator[tuple[str, range]]:
    for start in range(seeds.start, seeds.stop, CHUNK):
        for scenario in scenarios:
            yield scenario, range(start, min(start + CHUNK, seeds.stop))


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.zoo", description=__doc__)
    parser.add_argument("--seeds", default="0:100", help="FROM:TO, or a number of seeds")
    names = {"nargs": "*", "choices": [*SCENARIOS, []], "metavar": "NAME"}
    parser.add_argument("--scenario", dest="scenarios", help="only these scenarios", **names)
    parser.add_argument("--jobs", type=int, default=1)
    options = parser.parse_args()
    low, _, high = options.seeds.rpartition(":")
    runs, violations = 0, 0
    work = list(_chunks(options.scenarios or list(SCENARIOS), range(int(low or 0), int(high))))
    with ProcessPoolExecutor(options.jobs, multiprocessing.get_context("fork")) as pool:
        for count, alarms in pool.map(_run_seeds, *zip(*work, strict=True)):
            runs += count
            violations += len(alarms)
            for alarm in alarms:
                print(f"{alarm.scenario}, seed {alarm.seed}: {alarm.check}: {alarm.message}", flush=True)
    print(f"{runs} runs without a bug, {violations} with a violation", flush=True)
    return int(bool(violations))


if __name__ == "__main__":
    sys.exit(main())
