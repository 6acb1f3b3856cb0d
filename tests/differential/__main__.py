"""Compares Capstan with Kubernetes. The exit status is 1 if the agreement misses a bar."""

import argparse
import re
import sys
from collections import Counter
from itertools import chain
from pathlib import Path

from bench._harness.kubernetes import missing
from tests.differential.generated import load_bases
from tests.differential.manifests import manifests
from tests.differential.report import Report
from tests.differential.suite import SECTIONS, Suite


def parse_arguments():
    parser = argparse.ArgumentParser(prog="python -m tests.differential", description=__doc__)
    add = parser.add_argument
    add("--seed", type=int, default=0)
    add("--size", type=float, default=1.0, help="scales the number of generated cases (default: 1)")
    add("--only", nargs="+", choices=(*SECTIONS, "manifest"), help="the sections to run (default: all)")
    add(
        "--manifests",
        nargs="+",
        type=Path,
        default=(),
        metavar="FOLDER",
        help="also creates the objects there, in a dry run",
    )
    add("--kinds", nargs="+", default=(), metavar="KIND", help="the kinds to run, such as Pod")
    add("--match", type=re.compile, default="", metavar="REGEX", help="runs only the cases whose title matches")
    add("--cache", type=Path, metavar="FOLDER", help="keeps Kubernetes' answers there, and uses those it finds")
    add("--causes", type=int, default=50, metavar="N", help="the number of causes to print (default: 50)")
    add("--requests", action="store_true", help="prints the whole request of each example")
    options = parser.parse_args()
    if unknown := set(options.kinds) - (kinds := {base["kind"] for base in load_bases()}):
        parser.error(f"there is no base object of {', '.join(sorted(unknown))}; choose from {', '.join(sorted(kinds))}")
    if not 0 < options.size <= 10:
        parser.error("--size must be above 0 and at most 10")
    for folder in options.manifests:
        if not folder.is_dir():
            parser.error(f"--manifests: {folder} is not a folder")
    if reason := missing():
        parser.error(reason)
    return options


def main():
    options = parse_arguments()
    with Suite(options.cache) as suite:
        report = Report(suite.known)
        generated = suite.cases(options.seed, options.size, options.only or SECTIONS, options.kinds)
        skipped = Counter()
        for case in chain(generated, *(manifests(suite.schemas, folder, skipped) for folder in options.manifests)):
            if options.match.search(str(case)) and (not options.kinds or case.kind in options.kinds):
                report.add(suite.judge(case))
    print(report.differences(options.causes, with_requests=options.requests))
    print(f"\nCapstan against {suite.version}, seed {options.seed}\n\n{report.figures()}")
    for reason, count in skipped.items():
        print(f"Of the manifests, {count} {reason} were left out.")
    failures = report.failures()
    if options.size >= 1 and not (options.only or options.kinds or options.match.pattern):
        failures += report.missed_bars()
        for what in report.idle_entries():
            print(f"This entry of known.yaml excused nothing: {what}")
    for failure in failures:
        print(f"A bar is missed: {failure}")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
