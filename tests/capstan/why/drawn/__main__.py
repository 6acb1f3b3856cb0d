"""Judges the answers of `why` about drawn sequences by replays, and prints the totals."""

import argparse
import multiprocessing
import traceback
from collections import Counter
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from itertools import product

from tests.capstan.why.drawn.episodes import EPISODES
from tests.capstan.why.drawn.judge import Judged, judge

VERDICTS = ("false", "incomplete", "undecided", "outdated", "not rejected", "error")


def judged_or_error(case, replays):
    try:
        return judge(*case, replays=replays)
    except Exception:
        return Judged(Counter(error=1), [("error", traceback.format_exc())])


def main():
    parser = argparse.ArgumentParser(prog=f"python -m {__package__}", description=__doc__)
    parser.add_argument("first", type=int, help="the first seed")
    parser.add_argument("count", type=int, nargs="?", default=1, help="the number of seeds")
    parser.add_argument(
        "--show", nargs="*", choices=VERDICTS, default=("false", "outdated", "error"), help="print these answers"
    )
    parser.add_argument("--episodes", nargs="*", choices=EPISODES, help="play the episodes of these actions, or of all")
    parser.add_argument("--no-replays", action="store_true", help="judge only what the answers say of the present")
    parser.add_argument("--jobs", type=int, default=1)
    given = parser.parse_args()
    seeds, counts = range(given.first, given.first + given.count), Counter()
    cases = list(product(seeds, [""] if given.episodes is None else given.episodes or EPISODES))
    with ProcessPoolExecutor(given.jobs, multiprocessing.get_context("fork")) as pool:
        results = pool.map(partial(judged_or_error, replays=not given.no_replays), cases)
        for (seed, episode), judged in zip(cases, results, strict=True):
            counts += judged.counts
            if shown := [f"  {verdict}: {text}" for verdict, text in judged.findings if verdict in given.show]:
                print(
                    f"seed {seed} {episode}",
                    *(f"{time:9.1f} {text}" for time, text in judged.log),
                    *shown,
                    sep="\n",
                    flush=True,
                )
    print(f"{counts['answers']} answers, with {counts['claims']} claims that could be judged.")
    print(f"outdated: {counts['outdated']}")
    if not given.no_replays:
        print(f"{counts['telling']} answers have or should have a root or a difference.")
        for verdict in VERDICTS[:3]:
            print(f"{verdict}: {counts[verdict]} ({counts[verdict] / max(1, counts['telling']):.1%} of those)")
        print(f"The replays have rejected {counts['rejected']} of {counts['swaps']} harmless roots.")
    print(f"{counts['error']} seeds have raised an error.")


if __name__ == "__main__":
    main()
