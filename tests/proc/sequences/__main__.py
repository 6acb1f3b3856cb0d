"""Plays a range of seeds, prints each sequence that fails, and counts them."""

import argparse
import sys
import tempfile
from pathlib import Path

from tests.proc.sequences.playing import clusters_in, play
from tests.proc.sequences.recipes import all_recipes


def main():
    parser = argparse.ArgumentParser(prog="python -m tests.proc.sequences", description=__doc__)
    parser.add_argument("--seeds", default="0:200", help="such as 0:200, or 3,17,40:50")
    parser.add_argument("--verbose", action="store_true", help="print the sequences that pass too")
    options = parser.parse_args()
    seeds = []
    for part in options.seeds.split(","):
        first, _, end = part.partition(":")
        seeds += range(int(first), int(end or int(first) + 1))
    results = []
    with tempfile.TemporaryDirectory() as folder, clusters_in(Path(folder)) as with_masters:
        for seed in seeds:
            results.append(result := play(seed, with_masters))
            is_shown = options.verbose or result.of_undo or result.of_saving
            print(result if is_shown else f"seed {seed} passes", flush=True)
    undone = sum(not result.of_undo for result in results)
    saved = sum(not result.of_saving for result in results)
    leaving = sum(bool(result.left_out) for result in results)
    print(f"{undone} of {len(results)} sequences equal the ones without their undone commands")
    print(f"{saved} of {len(results)} saved scenarios end the same; {leaving} name something as left out")
    whole = [result for result in results if not result.left_out]
    placed = sum(result.is_placed_alike for result in whole)
    print(f"{placed} of the {len(whole)} that leave nothing out also have their pods on the same nodes")
    changed = {name for result in results for name in result.changed}
    if idle := sorted({name for name, _ in all_recipes(with_kubectl=True)} - changed):
        print(f"these have never changed the cluster: {', '.join(idle)}")
    return 0 if undone == saved == len(results) else 1


sys.exit(main())
