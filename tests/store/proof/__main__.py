"""Run the random tests of the store under many seeds, or search for planted bugs.

    python -m tests.store.proof --seeds 0:10000 --jobs 2
    python -m tests.store.proof --bugs [NAME ...] --seeds 0:1000

The first prints every violation with its seed; the second runs each planted bug until a check finds it, and prints a
table. Exit status 1 for a violation, or for a bug that was not found.
"""

import argparse
import multiprocessing
import sys
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor
from dataclasses import dataclass, field

from tests.store.bugs import ALL
from tests.store.proof.random_run import Violation, run_seed
from tests.store.proof.search import Found, find_bug

CHUNK = 25


@dataclass(slots=True)
class Report:
    """Of a run of seeds: counts by name, (seed, message) of each violation, and themes."""

    runs: int = 0
    seconds: float = 0.0
    counts: Counter[str] = field(default_factory=Counter)
    themes: Counter[str] = field(default_factory=Counter)
    violations: list[tuple[int, str]] = field(default_factory=list)

    def add(self, other: Report) -> None:
        self.runs += other.runs
        self.seconds += other.seconds
        self.counts.update(other.counts)
        self.themes.update(other.themes)
        self.violations.extend(other.violations)


def run_some(seeds: range) -> Report:
    report = Report()
    for seed in seeds:
        report.runs += 1
        try:
            outcome = run_seed(seed)
        except Violation as violation:
            report.violations.append((seed, str(violation)))
        except Exception as error:
            report.violations.append((seed, f"{type(error).__name__}: {error}"))
        else:
            report.seconds += outcome.run.meta.seconds
            report.counts.update(outcome.counts)
            report.themes[outcome.plan.theme] += 1
            report.counts[f"verdict {outcome.verdict.outcome}"] += 1
    return report


def run_all(seeds: range, jobs: int) -> Report:
    total = Report()
    with ProcessPoolExecutor(jobs, multiprocessing.get_context("fork")) as pool:
        for report in pool.map(run_some, _chunks(seeds)):
            for seed, message in report.violations:
                print(f"seed {seed}: {message}", flush=True)
            total.add(report)
            if total.runs % 500 < CHUNK:
                print(f"{total.runs} runs, {len(total.violations)} violations", flush=True)
    return total


def _chunks(seeds: range) -> Iterator[range]:
    for start in range(seeds.start, seeds.stop, CHUNK):
        yield range(start, min(start + CHUNK, seeds.stop))


def table(results: list[tuple[str, Found | None]]) -> str:
    rows = ["| rule that was taken out | planted bug | found by the check | seed | runs |", "|---|---|---|---|---|"]
    for name, found_bug in results:
        bug = ALL[name]
        found = (found_bug.check, str(found_bug.seed), str(found_bug.runs)) if found_bug else ("not found", "", "")
        rows.append(f"| {bug.rule} ({bug.section}) | `{name}` | {found[0]} | {found[1]} | {found[2]} |")
    return "\n".join(rows)


def seeds_of(parser: argparse.ArgumentParser, text: str) -> range:
    """Exits with status 2 for none: without a run there is no proof."""
    low, _, high = text.rpartition(":")
    if not (high.isdecimal() and (low or "0").isdecimal()):
        parser.error(f"--seeds: {text!r} is not FROM:TO, such as 0:1000, or a number")
    seeds = range(int(low or 0), int(high))
    if not seeds:
        parser.error(f"--seeds: {text!r} has no seed in it")
    return seeds


def main() -> int:
    parser = argparse.ArgumentParser(
        prog="python -m tests.store.proof",
        description=__doc__,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument("--seeds", default="0:1000", help="FROM:TO, or a number of seeds")
    parser.add_argument("--jobs", type=int, default=2)
    parser.add_argument("--bugs", nargs="*", choices=[*ALL, []], metavar="NAME", help="search for these, or for all")
    options = parser.parse_args()
    seeds = seeds_of(parser, options.seeds)
    if options.bugs is not None:
        names = options.bugs or list(ALL)
        with ProcessPoolExecutor(options.jobs, multiprocessing.get_context("fork")) as pool:
            results = []
            for name, found_bug in zip(names, pool.map(find_bug, names, [seeds] * len(names)), strict=True):
                print(f"{name}: {found_bug or 'NOT FOUND'}", flush=True)
                results.append((name, found_bug))
        print(table(results))
        return int(any(found_bug is None for _, found_bug in results))
    report = run_all(seeds, options.jobs)
    print(f"{report.runs} runs, {report.seconds:.0f} s of virtual time, {len(report.violations)} violations")
    for name, count in (*sorted(report.themes.items()), *sorted(report.counts.items())):
        print(f"{count:12,} {name}")
    if report.violations:
        print(f"first: seed {min(report.violations)[0]}: {min(report.violations)[1]}")
    return int(bool(report.violations))


if __name__ == "__main__":
    sys.exit(main())
