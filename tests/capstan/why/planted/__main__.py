"""Prints a line for each case, and the totals. The exit status is 1 unless every case is right."""

import argparse
import sys
import traceback
from collections import Counter
from textwrap import indent

from capstan.why.answer import Root
from tests.capstan.why.planted.cause import Cause
from tests.capstan.why.planted.trial import causes_in, play


def _root_text(root: Root) -> str:
    other = f"({root.other})" if root.other else ""
    return " ".join(part for part in (root.kind, root.fault, root.subject, root.field, other) if part)


def _report(cause: Cause, seed: int, verbose: bool) -> str:
    """Plays and prints a case. Returns its verdict, or "error" if the case or the explainer has raised one."""
    try:
        trial = play(cause, seed)
    except Exception as error:
        print(f"error    {cause.name} {seed}: {error!r}", flush=True)
        if verbose:
            traceback.print_exc()
        return "error"
    roots = "; ".join(_root_text(root) for root in trial.answer.roots)
    print(f"{trial.verdict:8} {cause.name} {seed}: {trial.answer.headline} [{roots}]", flush=True)
    if trial.healthy.differences:
        print(f"    It had a difference while it was healthy: {trial.healthy.headline}")
    if verbose:
        lines = [str(trial.answer), *(f"right: {expected}" for expected in trial.right)]
        lines += [f"harmless: {', '.join(trial.harmless)}", f"source: {cause.source}"]
        print(indent("\n".join(lines), "    "))
    return trial.verdict


def _totals(title: str, verdicts: Counter[str]) -> str:
    share = verdicts["right"] / verdicts.total()
    others = f"{verdicts['unknown']} unknown, {verdicts['wrong']} wrong, {verdicts['error']} with an error"
    return f"{title}: {verdicts['right']} of {verdicts.total()} right ({share:.0%}), {others}"


def main() -> int:
    parser = argparse.ArgumentParser(prog=f"python -m {__package__}", description=__doc__)
    parser.add_argument("names", nargs="*", metavar="NAME", help="play only these causes")
    parser.add_argument("--seeds", type=int, default=1, metavar="N", help="play each cause under the seeds 0 to N-1")
    parser.add_argument("--aside", action="store_true", help="play only the part that was kept aside")
    parser.add_argument("-v", "--verbose", action="store_true", help="print whole answers, and what would be right")
    given = parser.parse_args()

    parts = {"kept aside": causes_in("aside")}
    if not given.aside:
        parts = {"open": causes_in("mistakes", "faults"), **parts}
    known = [cause.name for causes in parts.values() for cause in causes]
    if not known or given.seeds < 1:
        parser.error("there is no case to play")
    for name in given.names:
        if name not in known:
            parser.error(f"there is no cause {name}; choose from {', '.join(known)}")

    totals: dict[str, Counter[str]] = {}
    for title, causes in parts.items():
        for cause in causes:
            if given.names and cause.name not in given.names:
                continue
            for seed in range(given.seeds):
                totals.setdefault(title, Counter())[_report(cause, seed, given.verbose)] += 1
    overall = sum(totals.values(), Counter[str]())
    if len(totals) > 1:
        totals["all"] = overall
    for title, verdicts in totals.items():
        print(_totals(title, verdicts))
    return 0 if overall["right"] == overall.total() else 1


if __name__ == "__main__":
    sys.exit(main())
