"""Counts the agreement of the simulator with all kept real runs, under each of the simulator's seeds 0 to 4.

It prints the table of docs/reference/evidence.md, and the ranges that the README states."""

import argparse
import multiprocessing
from collections.abc import Mapping, Sequence
from concurrent.futures import ProcessPoolExecutor
from itertools import product
from typing import NamedTuple

from tests.fidelity.cells import RELEASE
from tests.fidelity.stories import section
from tests.fidelity.stories.changes import recording_of
from tests.fidelity.stories.drawn import draw
from tests.fidelity.stories.on_capstan import in_the_simulator
from tests.fidelity.stories.run import Story
from tests.fidelity.stories.written import WRITTEN

SEEDS = range(5)
WRITTEN_SET = "written"


class Count(NamedTuple):
    agreeing: int
    total: int
    grave: int

    @property
    def percent(self) -> float:
        return 100 * self.agreeing / self.total


def kept_sets() -> list[str]:
    """Returns the seed from which each kept set of stories was drawn, and then the name of the written ones."""
    files = section.file_of(RELEASE).parent.glob(f"{RELEASE}-stories-seed-*.jsonl")
    return [*sorted((file.stem.rpartition("-")[2] for file in files), key=int), WRITTEN_SET]


def stories_of(name: str) -> list[tuple[Story, list]]:
    """Returns the stories of a set, each with its real runs."""
    seed = None if name == WRITTEN_SET else int(name)
    kept = section.load(section.file_of(RELEASE, seed))
    stories = WRITTEN if seed is None else draw(seed, 1 + max(int(story.rpartition("-")[2]) for story in kept))
    by_name = {story.name: story for story in stories}
    return [(by_name[story], reals) for story, reals in kept.items()]


def count(name: str, seed: int) -> Count:
    runs = ((story.name, recording_of(in_the_simulator(story, seed)), reals) for story, reals in stories_of(name))
    return Count(*section.totals([section.judged(*run) for run in runs]))


def of_all(counts: Mapping[str, Sequence[Count]]) -> list[Count]:
    """Adds up the sets for each seed."""
    return [Count(*map(sum, zip(*of_seed, strict=True))) for of_seed in zip(*counts.values(), strict=True)]


def range_of(counts: Sequence[Count]) -> str:
    percents = [each.percent for each in counts]
    return f"{min(percents):.1f} to {max(percents):.1f} %"


def row(name: str, stories: int, counts: Sequence[Count]) -> str:
    graves = [each.grave for each in counts]
    cells = [f"{each.agreeing} of {each.total}" for each in counts]
    return f"| {' | '.join([name, str(stories), *cells, range_of(counts), f'{min(graves)} to {max(graves)}'])} |"


def table(counts: Mapping[str, Sequence[Count]]) -> str:
    sizes = {name: len(stories_of(name)) for name in counts}
    heads = ["set", "sequences", *(f"seed {seed}" for seed in SEEDS), "range", "grave differences"]
    lines = [f"| {' | '.join(heads)} |", "| --- " * len(heads) + "|"]
    lines += [row(name, sizes[name], of_set) for name, of_set in counts.items()]
    return "\n".join([*lines, row("**all**", sum(sizes.values()), of_all(counts))])


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m tests.fidelity.ranges", description=__doc__)
    parser.add_argument("--sets", nargs="+", choices=kept_sets(), default=kept_sets(), help="(default: all)")
    parser.add_argument("--jobs", type=int, default=1, metavar="N", help="processes side by side (default: 1)")
    options = parser.parse_args()
    with ProcessPoolExecutor(options.jobs, multiprocessing.get_context("spawn")) as processes:
        jobs = {pair: processes.submit(count, *pair) for pair in product(options.sets, SEEDS)}
        counts = {name: [jobs[name, seed].result() for seed in SEEDS] for name in options.sets}
    print(table(counts))
    single = [each for of_set in counts.values() for each in of_set]
    print(f"\nAll sets together agree in {range_of(of_all(counts))}, and a single set in {range_of(single)}.")


if __name__ == "__main__":
    main()
