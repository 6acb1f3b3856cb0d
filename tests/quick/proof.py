"""Measures `make quick`. Run it in an installed clone that you do not work in, since it changes files for a while.

`mistakes` plants mechanical mistakes one by one, and runs the choice for each. Only a failed test counts, and not the
linter. `together` finds out which of the mistakes that were not caught any test can catch. `commits` takes each of the
last commits to the source as the change, and adds up the recorded times.
"""

import argparse
import json
import signal
import statistics
import subprocess  # noqa: TID251  # for `make quick`
import sys
import time  # noqa: TID251  # it measures tests and decides none
from collections import Counter
from collections.abc import Callable, Sequence
from functools import partial
from itertools import islice
from operator import eq
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.lanes import ROOT
from tests.quick import mutants
from tests.quick.__main__ import LAST_RUN, usual_limit
from tests.quick.choice import Chooser
from tests.quick.jobs import cpu_of
from tests.usage import checkout, record
from tests.usage.record import Record

CAUGHT, SURVIVED, UNUSED, UNDECIDED = "caught", "all chosen tests pass", "no test runs it", "undecided"
UNRELATED = "a test has failed, which passes with the mistake when it runs alone"
Mistakes = dict[int, mutants.Mutant]
"""Each has its number in the draw."""


def drawn(seed: int, numbers: Sequence[int]) -> Mistakes:
    if checkout.git(ROOT, "status", "--porcelain"):
        sys.exit("This clone has changes of its own; commit them, or use another clone.")
    draw = list(islice(mutants.draw(ROOT, list(checkout.versions_at(ROOT, "HEAD")), seed), max(numbers) + 1))
    return {number: draw[number] for number in numbers}


def try_mistake(mutant: mutants.Mutant, patience: float | None) -> tuple[str, dict]:
    LAST_RUN.unlink(missing_ok=True)
    command = [sys.executable, "-m", "tests.quick"]
    with mutants.planted(ROOT, [mutant]), subprocess.Popen(command, cwd=ROOT, stdout=subprocess.DEVNULL) as run:
        try:
            run.wait(patience)
        except subprocess.TimeoutExpired:
            run.send_signal(signal.SIGINT)
    facts = json.loads(LAST_RUN.read_text())
    if facts["failures"]:
        return (CAUGHT if fails(facts["failures"][0], {0: mutant}) else UNRELATED), facts
    if facts["unused"]:
        return UNUSED, facts
    return (UNDECIDED if facts["left_rows"] else SURVIVED), facts


def one_by_one(mistakes: Mistakes, patience: float | None) -> None:
    verdicts, seconds, others = Counter(), [], []
    for number, mutant in mistakes.items():
        began = time.monotonic()
        verdict, facts = try_mistake(mutant, patience)
        verdicts[verdict] += 1
        if verdict == CAUGHT:
            seconds.append(facts["first_failure_after"])
        else:
            others.append(number)
        took = seconds[-1] if verdict == CAUGHT else time.monotonic() - began
        print(
            f"{number:3} {took:4.0f} s  {verdict}: {mutant}", *facts["failures"][:1], sep="\n            ", flush=True
        )
    print(", ".join(f"{verdict}: {number}" for verdict, number in verdicts.most_common()))
    if seconds:
        print(f"The median time to the first failure is {statistics.median(seconds):.0f} s.")
    if others:
        print("Give `together` the numbers of those that were not caught:", *others)


def together(mistakes: Mistakes) -> None:
    """Runs the whole suite once on all the mistakes, and traces each failed test to one of them.

    One run for each mistake would take a day. This one assumes that no mistake hides another."""
    with mutants.planted(ROOT, list(mistakes.values())), TemporaryDirectory() as folder:
        options = f"MORE=-p tests.record_durations --tier fast --tier slow -o cache_dir={folder}/$@"
        subprocess.run(["make", "--no-print-directory", "cores", "bytecode", "lanes", options], cwd=ROOT)
        failed = {test for file in Path(folder).glob("*/v/cache/lastfailed") for test in json.loads(file.read_text())}
    left = dict(mistakes)
    for test in sorted(failed):
        print(f"{test} has failed.", flush=True)
        while (number := culprit(left, partial(fails, test))) is not None:
            print(f"{number:3} is caught by it: {left.pop(number)}", flush=True)
    print(f"No test catches {len(left)} of these {len(mistakes)} mistakes:", *left)


def fails(test: str, mistakes: Mistakes) -> bool:
    with mutants.planted(ROOT, list(mistakes.values())):
        command = [sys.executable, "-m", "pytest", "-p", "no:cacheprovider", test]
        return subprocess.run(command, cwd=ROOT, stdout=subprocess.DEVNULL).returncode != 0


def culprit(mistakes: Mistakes, fails_with: Callable[[Mistakes], bool]) -> int | None:
    """Bisects for a mistake that makes a test fail by itself, if that test passes without mistakes."""
    if not fails_with(mistakes) or fails_with({}):
        return None
    while len(mistakes) > 1:
        half = dict(islice(mistakes.items(), len(mistakes) // 2))
        mistakes = half if fails_with(half) else {key: mistakes[key] for key in mistakes if key not in half}
    return next(iter(mistakes)) if fails_with(mistakes) else None


def commits(count: int, cores: int) -> None:
    chooser = Chooser(ROOT, Record.read(ROOT / record.PATH))
    whole, limited = [], []
    for commit in checkout.git(ROOT, "log", f"-{count}", "--no-merges", "--format=%h", "--", *mutants.SOURCE).split():
        before, after = (checkout.versions_at(ROOT, each) for each in (f"{commit}~", commit))
        choice = chooser.choose(chooser.change_between(before, after))
        whole.append(cpu_of(choice.rows) / cores)
        limited.append(min(whole[-1], usual_limit(choice)))
        print(f"{whole[-1]:6.0f} s  {checkout.git(ROOT, 'log', '-1', '--format=%h %s', commit)}", flush=True)
    for what, seconds in {"All chosen tests take": whole, "With its limit, the run takes": limited}.items():
        median, ninetieth = statistics.median(seconds), statistics.quantiles(seconds, n=10, method="inclusive")[-1]
        print(f"{what} a median of {median:.0f} s, and the 90th percentile is {ninetieth:.0f} s.")
    print(
        f"For {sum(map(eq, whole, limited, strict=False))} of {len(whole)} commits all chosen tests fit into the limit."
    )


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m tests.quick.proof", description=__doc__)
    kinds = parser.add_subparsers(dest="kind", required=True)
    drawing = argparse.ArgumentParser(add_help=False)
    drawing.add_argument("--seed", type=int, default=0)
    drawing.add_argument("--count", type=int, default=60)
    drawing.add_argument("numbers", nargs="*", type=int, metavar="NUMBER", help="take only these of the draw")
    planting = kinds.add_parser("mistakes", parents=[drawing])
    planting.add_argument("--patience", type=float, metavar="SECONDS", help="interrupt each run after this time")
    kinds.add_parser("together", parents=[drawing])
    replaying = kinds.add_parser("commits")
    replaying.add_argument("--count", type=int, default=50)
    replaying.add_argument("--cores", type=int, default=2)
    options = parser.parse_args()
    if options.kind == "commits":
        commits(options.count, options.cores)
        return
    mistakes = drawn(options.seed, options.numbers or range(options.count))
    if options.kind == "together":
        together(mistakes)
    else:
        one_by_one(mistakes, options.patience)


if __name__ == "__main__":
    main()
