"""Measures `make quick`. Run it in an installed clone that you do not work in, since it changes files for a while.

`mistakes` plants mechanical mistakes one by one, and runs the choice for each. Only a failed test counts, and not the
linter. `commits` takes each of the last commits to the source as the change, and adds up the recorded times.
"""

import argparse
import json
import signal
import statistics
import subprocess  # noqa: TID251  # for `make quick`
import sys
import time  # noqa: TID251  # it measures tests and decides none
from collections import Counter
from itertools import islice

from tests.lanes import ROOT
from tests.quick import mutants
from tests.quick.__main__ import LAST_RUN, LIMIT_SECONDS
from tests.quick.choice import Chooser
from tests.quick.jobs import cpu_of
from tests.usage import checkout, record
from tests.usage.record import Record

CAUGHT, SURVIVED, UNUSED, UNDECIDED = "caught", "all chosen tests pass", "no test runs it", "undecided"


def try_mistake(mutant: mutants.Mutant, patience: float | None) -> tuple[str, dict]:
    file = ROOT / mutant.path
    original = file.read_bytes()
    LAST_RUN.unlink(missing_ok=True)
    try:
        file.write_bytes(mutant.source)
        with subprocess.Popen([sys.executable, "-m", "tests.quick"], cwd=ROOT, stdout=subprocess.DEVNULL) as run:
            try:
                run.wait(patience)
            except subprocess.TimeoutExpired:
                run.send_signal(signal.SIGINT)
    finally:
        file.write_bytes(original)
    facts = json.loads(LAST_RUN.read_text())
    if facts["failures"]:
        return CAUGHT, facts
    if facts["unused"]:
        return UNUSED, facts
    return (UNDECIDED if facts["left_rows"] else SURVIVED), facts


def mistakes(seed: int, first: int, count: int, patience: float | None) -> None:
    if checkout.git(ROOT, "status", "--porcelain"):
        sys.exit("This clone has changes of its own; commit them, or use another clone.")
    verdicts, seconds = Counter(), []
    drawn = enumerate(mutants.draw(ROOT, list(checkout.versions_at(ROOT, "HEAD")), seed))
    for number, mutant in islice(drawn, first, first + count):
        began = time.monotonic()
        verdict, facts = try_mistake(mutant, patience)
        verdicts[verdict] += 1
        if verdict == CAUGHT:
            seconds.append(facts["first_failure_after"])
        took = seconds[-1] if verdict == CAUGHT else time.monotonic() - began
        print(
            f"{number:3} {took:4.0f} s  {verdict}: {mutant}", *facts["failures"][:1], sep="\n            ", flush=True
        )
    print(", ".join(f"{verdict}: {number}" for verdict, number in verdicts.most_common()))
    if seconds:
        print(f"The median time to the first failure is {statistics.median(seconds):.0f} s.")


def commits(count: int, cores: int) -> None:
    chooser = Chooser(ROOT, Record.read(ROOT / record.PATH))
    seconds = []
    for commit in checkout.git(ROOT, "log", f"-{count}", "--no-merges", "--format=%h", "--", *mutants.SOURCE).split():
        before, after = (checkout.versions_at(ROOT, each) for each in (f"{commit}~", commit))
        seconds.append(cpu_of(chooser.choose(chooser.change_between(before, after)).rows) / cores)
        print(f"{seconds[-1]:6.0f} s  {checkout.git(ROOT, 'log', '-1', '--format=%h %s', commit)}", flush=True)
    median, ninetieth = statistics.median(seconds), statistics.quantiles(seconds, n=10, method="inclusive")[-1]
    print(f"All chosen tests take a median of {median:.0f} s, and the 90th percentile is {ninetieth:.0f} s.")
    print(f"For {sum(each <= LIMIT_SECONDS for each in seconds)} of {len(seconds)} commits they fit into the limit.")


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m tests.quick.proof", description=__doc__)
    kinds = parser.add_subparsers(dest="kind", required=True)
    planting = kinds.add_parser("mistakes")
    planting.add_argument("--seed", type=int, default=0)
    planting.add_argument("--first", type=int, default=0, help="begin with the mistake of this number")
    planting.add_argument("--count", type=int, default=60)
    planting.add_argument("--patience", type=float, metavar="SECONDS", help="interrupt each run after this time")
    replaying = kinds.add_parser("commits")
    replaying.add_argument("--count", type=int, default=50)
    replaying.add_argument("--cores", type=int, default=2)
    options = parser.parse_args()
    if options.kind == "mistakes":
        mistakes(options.seed, options.first, options.count, options.patience)
    else:
        commits(options.count, options.cores)


if __name__ == "__main__":
    main()
