"""Measures the CPU until a planted bug is found, by a hunt and by a campaign that repeats one plan of mixed faults.

Both get the same fresh seeds, clients and checks, and take turns bug by bug. A search ends at its first violation, or
after `--seconds` of CPU. Such a capped search counts with the seconds that it has spent, although it needs more.

`--only` takes `store` (the default), `cluster` or `federation`; and `kept-out` (the default), `tuning` or the names of
bugs. Every third bug is kept out while the hunt is tuned, and the bar applies to those of the store.
"""

import json
import os
import statistics
import subprocess
import sys
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from bench.rows import Options, Row, against, row
from cluster.base import compiled
from cluster.base.errors import UsageError
from cluster.base.installation import ROOT
from cluster.base.libraries import install_command

SYSTEMS = ("store", "cluster", "federation")
KEPT_OUT, TUNING = "kept-out", "tuning"
CAP = 120.0
"""The CPU seconds after which a search gives up. A lower cap saves time, but hides how slow the slow searches are."""


@dataclass(frozen=True, slots=True)
class Search:
    """One search for one bug. `seed` is that of the finding, or None if the search was capped."""

    seconds: float
    runs: int
    seed: int | None
    false_alarms: int = 0
    """Violations that also occur without the bug, and so do not end the search."""


def run(options: Options) -> list[Row]:
    system = next((word for word in options.only if word in SYSTEMS), "store")
    words, cap = [word for word in options.only if word != system] or [KEPT_OUT], options.seconds or CAP
    pairs = _measure(system, words, options.times(1), cap)
    return rows_of(pairs, "the bugs kept out" if (system, words) == ("store", [KEPT_OUT]) else "these bugs", cap)


def _measure(system: str, words: Sequence[str], rounds: int, cap: float) -> dict[str, list[tuple[Search, Search]]]:
    """The searches run in a process of the tests, which own the bugs, and on plain Python, which they can patch."""
    command = [sys.executable, "-m", "tests.zoo.timed_search", json.dumps([system, words, rounds, cap])]
    environment = os.environ | {compiled.VARIABLE: compiled.PLAIN}
    done = subprocess.run(command, cwd=ROOT, env=environment, stdout=subprocess.PIPE, text=True, check=False)
    if done.returncode:
        raise UsageError("the searches failed", place="bench hunt", remedy=f"they need `{install_command(['test'])}`")
    answer = json.loads(done.stdout.splitlines()[-1])
    if "refused" in answer:
        raise UsageError(answer["refused"], place="--only", remedy=answer["remedy"])
    return {name: [(Search(*a), Search(*b)) for a, b in each] for name, each in answer["searches"].items()}


def rows_of(pairs: Mapping[str, Sequence[tuple[Search, Search]]], which: str, cap: float) -> list[Row]:
    """Returns the rows for the searches of the hunt and of the fixed plan. A bug counts with its mean over rounds."""
    rows = [_row_of_bug(name, rounds) for name, rounds in pairs.items()]
    hunts, fixed = zip(*(pair for rounds in pairs.values() for pair in rounds), strict=True)
    capped = f"{_capped(hunts)} of {len(hunts)} hunts and {_capped(fixed)} fixed plans gave up after {cap:g} s"
    if alarms := sum(each.false_alarms for each in (*hunts, *fixed)):
        capped += f"; {alarms} runs were also violated without the bug"
    total, peer = sum(each.value for each in rows), sum(each.peer or 0.0 for each in rows)
    median = statistics.median(each.ratio or 0.0 for each in rows)
    return [
        *rows,
        against("hunt", f"CPU to find {which}, sum", [total], [peer], "s", capped),
        row("hunt", f"CPU to find {which}, median of the ratios", [median], "x peer"),
    ]


def _row_of_bug(name: str, rounds: Sequence[tuple[Search, Search]]) -> Row:
    hunts, fixed = zip(*rounds, strict=True)
    ours, theirs = (statistics.fmean(each.seconds for each in side) for side in (hunts, fixed))
    return Row(name, ours, "s", peer=theirs, ratio=ours / theirs, detail=f"{_runs(hunts)}; fixed plan: {_runs(fixed)}")


def _runs(searches: Sequence[Search]) -> str:
    return "runs " + ", ".join(f"{each.runs}" if each.seed is not None else f"over {each.runs}" for each in searches)


def _capped(searches: Sequence[Search]) -> int:
    return sum(each.seed is None for each in searches)
