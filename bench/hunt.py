"""CPU seconds until a planted bug is found: by a hunt, and by a campaign that repeats one plan of mixed faults.

Both get the same fresh seeds, clients and checks, and take turns bug by bug. A search ends at its first violation, or
after `--seconds` of CPU. Such a capped search counts with the seconds that it has spent, although it needs more.

`--only` takes `store` (the default), `cluster` or `federation`; and `kept-out` (the default), `tuning` or the names of
bugs. Every third bug is kept out while the hunt is tuned, and the bar applies to those of the store.
"""

from __future__ import annotations

import gc
import importlib
import statistics
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import count
from random import Random, SystemRandom
from typing import Any

from bench.rows import Options, Row, against, row
from cluster import compiled
from cluster._hunt.drawing import catalogue_of, draw_in_theme, draw_move, end_of, stage_of
from cluster._hunt.plan import Move
from cluster._hunt.realizing import for_seed, realize
from cluster.campaign.scenario_job import simulate_and_judge
from cluster.errors import UsageError
from cluster.scenario import files
from cluster.scenario.model import Scenario
from cluster.scenario.yaml_source import suggest

CAPS = {"store": 30.0, "cluster": 120.0, "federation": 120.0}
"""The CPU seconds after which a search gives up, for each shipped scenario of `capstan hunt`."""
KEPT_OUT, TUNING = "kept-out", "tuning"
MIXED = "mixed"

Method = Callable[[Scenario, int], Iterator[Scenario]]
"""Yields the scenarios that a search plays, each with its seed, from a first seed on."""


@dataclass(frozen=True, slots=True)
class Search:
    """One search for one bug. `seed` is that of the finding, or None if the search was capped."""

    seconds: float
    runs: int
    seed: int | None
    false_alarms: int = 0
    """Violations that also occur without the bug, and so do not end the search."""


# ── the methods ──────────────────────────────────────────────────────────────────────────────────────────────


def hunt(scenario: Scenario, first: int) -> Iterator[Scenario]:
    return (for_seed(scenario, seed) for seed in count(first))


def fixed_plan(scenario: Scenario, first: int) -> Iterator[Scenario]:
    """Repeats one timeline, which has each fault of the theme `mixed` once, except the ambushes.

    The first seed draws its order and its settings, so that the baseline does not depend on one lucky or poor plan."""
    assert scenario._nemesis is not None
    fields = {**scenario._nemesis.fields, "without": ["ambush"]}
    scenario = replace(scenario, _nemesis=replace(scenario._nemesis, fields=fields))
    plan = draw_in_theme(scenario, MIXED, first)
    assert plan is not None
    catalogue, stage, rng = catalogue_of(scenario), stage_of(scenario, plan), Random(f"{first}/fixed")
    faults = list(catalogue.themes[MIXED].faults)
    rng.shuffle(faults)
    lanes: list[list[Move]] = [[] for _ in plan.lanes]
    ends = [0.0 for _ in lanes]
    for fault in faults:
        lane = ends.index(min(ends))
        at = ends[lane] + rng.uniform(0, stage.seconds("nemesis.calm"))
        if move := draw_move(catalogue, stage, {fault: 1.0}, at, rng):
            lanes[lane].append(move)
            ends[lane] = end_of(catalogue, stage, move)
    fixed = realize(scenario, replace(plan, lanes=tuple(map(tuple, lanes)), first=None, start=0.0))
    return (replace(fixed, seed=seed) for seed in count(first))


# ── searching ────────────────────────────────────────────────────────────────────────────────────────────────


def search(method: Method, scenario: Scenario, bug: Any, first: int, cap: float) -> Search:
    """Counts the CPU of drawing, simulating and judging, but not that of confirming a finding."""
    monkeypatch = importlib.import_module("pytest").MonkeyPatch
    played, seconds, runs, false_alarms = method(scenario, first), 0.0, 0, 0
    while seconds < cap:
        with monkeypatch.context() as patch:
            bug.install(patch)
            began = time.process_time()
            fixed = next(played)
            is_violated = _is_violated(fixed)
            seconds, runs = seconds + time.process_time() - began, runs + 1
        if is_violated and not _is_violated(fixed):
            return Search(seconds, runs, fixed.seed, false_alarms)
        false_alarms += is_violated
    return Search(seconds, runs, None, false_alarms)


def _is_violated(scenario: Scenario) -> bool:
    return simulate_and_judge(scenario, scenario.seed)[1].outcome == "violated"


def kept_out(names: Sequence[str]) -> list[str]:
    return sorted(names)[2::3]


def choose_bugs(system: str, only: Sequence[str]) -> dict[str, Any]:
    """Returns the planted bugs that `--only` names. Raises UsageError for a word that it does not know."""
    if system == "store":
        known: Mapping[str, Any] = importlib.import_module("tests.store.bugs").ALL
        withheld = kept_out(list(known))
    else:
        zoo = importlib.import_module("tests.zoo.bugs").ALL
        others = {name: bug for name, bug in zoo.items() if bug.component != "store"}
        known = {name: bug for name, bug in others.items() if (bug.component == "federation") == (system != "cluster")}
        withheld = kept_out(list(others))
    words = [word for word in only if word != system] or [KEPT_OUT]
    for word in words:
        if word not in (KEPT_OUT, TUNING, *known):
            text = f"{word!r} is no planted bug of a {system}"
            raise UsageError(text, place="--only", remedy=suggest(word, [KEPT_OUT, TUNING, *known]))
    return {name: known[name] for name in sorted(known) if {name, KEPT_OUT if name in withheld else TUNING} & {*words}}


def run(options: Options) -> list[Row]:
    compiled.require_plain()  # a planted bug patches the cores
    system = next((word for word in options.only if word in CAPS), "store")
    bugs, cap = choose_bugs(system, options.only), options.seconds or CAPS[system]
    scenario = files.load(f"hunt/{system}")
    _is_violated(for_seed(scenario, 0))  # imports and caches would count against the first search
    gc.collect()
    gc.freeze()
    pairs: dict[str, list[tuple[Search, Search]]] = {name: [] for name in bugs}
    try:
        for _ in range(options.times(1)):
            for name, bug in bugs.items():
                first = SystemRandom().randrange(10**6, 10**9)
                hunted, fixed = (search(method, scenario, bug, first, cap) for method in (hunt, fixed_plan))
                pairs[name].append((hunted, fixed))
    finally:
        gc.unfreeze()
    has_bar = system == "store" and set(options.only) <= {system, KEPT_OUT}
    return rows_of(pairs, "the bugs kept out" if has_bar else "these bugs", cap)


# ── the rows ─────────────────────────────────────────────────────────────────────────────────────────────────


def rows_of(pairs: Mapping[str, Sequence[tuple[Search, Search]]], which: str, cap: float) -> list[Row]:
    """`pairs` has for each bug and round the hunt's search and the fixed plan's. A bug counts with its mean."""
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
