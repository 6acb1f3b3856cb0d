"""Compares Capstan with Kubernetes. The exit status is 1 if there is a difference that known.yaml does not list."""

import argparse
import re
import sys
from pathlib import Path

from tests.differential.generated import load_bases
from tests.differential.report import Report
from tests.differential.suite import SECTIONS, Suite
from tests.kubernetes_binaries import missing


def parse_arguments():
    parser = argparse.ArgumentParser(prog="python -m tests.differential", description=__doc__)
    add = parser.add_argument
    add("--seed", type=int, default=0)
    add("--size", type=float, default=1.0, help="scales the number of generated cases (default: 1)")
    add("--only", nargs="+", choices=SECTIONS, default=SECTIONS, help="the sections to run")
    add("--kinds", nargs="+", default=(), metavar="KIND", help="the kinds to run, such as Pod")
    add("--match", type=re.compile, default="", metavar="REGEX", help="runs only the cases whose title matches")
    add("--cache", type=Path, metavar="FOLDER", help="keeps Kubernetes' answers there, and uses those it finds")
    add("--causes", type=int, default=50, metavar="N", help="the number of causes to print (default: 50)")
    add("--requests", action="store_true", help="prints the whole request of each example")
    options = parser.parse_args()
    if unknown := set(options.kinds) - (kinds := {base["kind"] for base in load_bases()}):
        parser.error(f"there is no base object of {', '.join(sorted(unknown))}; choose from {', '.join(sorted(kinds))}")
    if reason := missing():
        parser.error(reason)
    return options


def main():
    options = parse_arguments()
    with Suite(options.cache) as suite:
        report = Report(suite.known)
        for case in suite.cases(options.seed, options.size, options.only, options.kinds):
            if options.match.search(str(case)):
                report.add(suite.judge(case))
    print(report.differences(options.causes, with_requests=options.requests))
    print(f"\nCapstan against {suite.version}, seed {options.seed}\n\n{report.figures()}")
    return 1 if report.causes else 0


if __name__ == "__main__":
    sys.exit(main())
