"""Holds the checks against their oracle in drawn runs. It prints each mistake with its seed, and then the counts."""

import argparse
import multiprocessing
import sys
import time  # noqa: TID251  # for the CPU of a seed
import traceback
from collections import Counter, defaultdict
from concurrent.futures import ProcessPoolExecutor

import yaml

from tests.capstan.checkers.oracle import drawing
from tests.capstan.checkers.oracle.judge import DIFFERING, ERROR, FALSE, MISSED, Judged, judge

SORTS = (FALSE, DIFFERING, MISSED, ERROR)
PROGRESS = 100


def timed(seed):
    began = time.process_time()
    try:
        judged = judge(seed)
    except Exception:
        judged = Judged(mistakes=[(ERROR, "", traceback.format_exc(limit=-2))])
    return judged, time.process_time() - began


def seed_range(text):
    first, _, last = text.partition("-")
    if not (seeds := range(int(first), int(last or first) + 1)):
        raise ValueError(text)
    return seeds


def parse():
    parser = argparse.ArgumentParser(prog=f"python -m {__package__}", description=__doc__)
    parser.add_argument("--seeds", type=seed_range, required=True, help="one seed, or FIRST-LAST")
    parser.add_argument("--jobs", type=int, default=1)
    parser.add_argument("--print", action="store_true", help="print the scenarios instead of running them")
    parser.add_argument("--counts", action="store_true", help="print how often each check was compared")
    return parser.parse_args()


def totals(runs, cpu, wrong):
    seeds = {sort: {seed for key, found in wrong.items() if key[0] == sort for seed in found} for sort in SORTS}
    parts = ", ".join(f"{sort}: {len(found)}" for sort, found in seeds.items())
    return f"{runs} seeds, {cpu / runs:.1f} s of CPU each. Seeds by mistake: {parts}."


def main():
    given = parse()
    if given.print:
        yaml.safe_dump_all(map(drawing.draw, given.seeds), sys.stdout, sort_keys=False, default_flow_style=None)
        return 0
    counts, wrong, cpu = Counter(), defaultdict(list), 0.0
    with ProcessPoolExecutor(given.jobs, multiprocessing.get_context("fork")) as pool:
        for runs, (seed, (judged, seconds)) in enumerate(
            zip(given.seeds, pool.map(timed, given.seeds), strict=True), 1
        ):
            counts, cpu = counts + judged.counts, cpu + seconds
            for (sort, check), text in {(sort, check): text for sort, check, text in judged.mistakes[::-1]}.items():
                wrong[sort, check].append(seed)
                print(f"seed {seed}: {sort}: {check} {text}", flush=True)
            if runs % PROGRESS == 0:
                print(totals(runs, cpu, wrong), flush=True)
    sums = Counter()
    for (sort, check), number in sorted(counts.items()):
        sums[sort] += number
        if given.counts:
            print(f"{sort}: {check}: {number}")
    print("Compared:", ", ".join(f"{number} {sort}" for sort, number in sums.items()))
    for (sort, check), seeds in sorted(wrong.items()):
        print(f"{sort}: {check}: seeds {', '.join(map(str, seeds))}")
    print(totals(len(given.seeds), cpu, wrong))
    return bool(wrong)


if __name__ == "__main__":
    sys.exit(main())
