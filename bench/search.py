"""Measures how soon `capstan hunt` finds the mistakes that are planted in the algorithms of tests/algorithms.

Each mistake gets a hunt on one core with the defaults, and then one of drawn plans alone, which is the peer. A hunt
gives up after `--seconds`, and then counts with that time. The times include the start of the command.

`--only` takes names of algorithms or of mistakes, `tuning` or `kept-aside`. With `correct` it hunts in the correct
algorithms instead, for ten minutes each. With `alone` it leaves out the peer.
"""

import json
import shutil
import statistics
import subprocess
import sys
import time
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, NamedTuple

import yaml

from bench.boot import LAUNCH
from bench.rows import Options, Row, row
from cluster.base.errors import UsageError

_ALGORITHMS = LAUNCH.parent / "tests" / "algorithms"
_KEPT_ASIDE = ("chain_replication", "membership", "multi_paxos")
"""The search was not tuned on these."""
_CAP, _LONG_CAP = 60.0, 600.0
_DEEPEST = "figure-8"
"""This mistake gets the long cap."""
_DRAWN_ALONE = ("--seeds", "0:1000000", "--shrink-for", "0")


class _Case(NamedTuple):
    algorithm: str
    name: str
    edits: Sequence[Mapping[str, str]] = ()


class _Hunt(NamedTuple):
    """Holds the result of one hunt. `steps` is None if nothing was found, or nothing was shrunk."""

    seconds: float
    runs: int
    has_found: bool
    steps: int | None


def run(options: Options) -> list[Row]:
    words = set(options.only) - {"correct", "alone"}
    if "correct" in options.only:
        cases = [_Case(name, "correct") for name in dict.fromkeys(case.algorithm for case in _chosen(words))]
        return [_row_of_correct(case, options.seconds or _LONG_CAP) for case in cases]
    cap, rows = options.seconds or _CAP, []
    aimed: list[tuple[_Case, _Hunt]] = []
    drawn: list[_Hunt] = []
    for case in _chosen(words):
        for seed in range(options.times(1)):
            seconds = _LONG_CAP if case.name == _DEEPEST and not options.seconds else cap
            aimed.append((case, _hunt(case, seconds, "--seed", str(seed * 1_000_000))))
            if "alone" not in options.only:
                drawn.append(_hunt(case, cap, *_DRAWN_ALONE))
            rows.append(_row_of(case, aimed[-1][1], drawn[-1] if drawn else None))
            print(*filter(None, rows[-1].cells()), file=sys.stderr, flush=True)
    return [*rows, *_summary(aimed, drawn, cap)]


def _cases() -> Iterator[_Case]:
    for file in sorted(_ALGORITHMS.glob("*/mistakes.yaml")):
        for mistake in yaml.safe_load(file.read_text()):
            yield _Case(file.parent.name, mistake["name"], mistake["replace"])


def _chosen(words: set[str]) -> list[_Case]:
    def names(case: _Case) -> set[str]:
        return {case.algorithm, case.name, "kept-aside" if case.algorithm in _KEPT_ASIDE else "tuning"}

    cases = list(_cases())
    if not cases:
        raise UsageError("the algorithms are in the tests", place="bench search", remedy="run it in a checkout")
    if unknown := words.difference(*map(names, cases)):
        remedy = "tuning, kept-aside, or a folder of tests/algorithms"
        raise UsageError(f"there is no algorithm or mistake {min(unknown)!r}", place="--only", remedy=remedy)
    return [case for case in cases if not words or words & names(case)]


def _hunt(case: _Case, seconds: float, *options: str) -> _Hunt:
    with TemporaryDirectory() as place:
        folder = Path(shutil.copytree(_ALGORITHMS / case.algorithm, Path(place, case.algorithm)))
        text = (folder / "hosts.py").read_text()
        for edit in case.edits:
            text = text.replace(edit["old"], edit["new"])
        (folder / "hosts.py").write_text(text)
        words = ["hunt", "hunt.yaml", "--jobs", "1", "--first", "--for", f"{seconds}s", "-o", "json", *options]
        start = _seconds_to_start(folder)
        done = subprocess.run([sys.executable, LAUNCH, *words], cwd=folder, capture_output=True, text=True, check=False)
    if not done.stdout:
        raise UsageError(f"the hunt has failed: {done.stderr.strip()}", place=f"{case.algorithm}/{case.name}")
    answer: dict[str, Any] = json.loads(done.stdout)
    shrunk = next((each["shrunk"] for each in answer["findings"]), None) or {}
    steps = len(shrunk["steps"]) if "steps" in shrunk else None
    return _Hunt(start + answer["seconds"]["real"], answer["runs"], bool(answer["findings"]), steps)


def _seconds_to_start(folder: Path) -> float:
    """A hunt counts its time only from the start of its workers. Listing its faults does all that comes before."""
    began = time.monotonic()
    subprocess.run(
        [sys.executable, LAUNCH, "hunt", "hunt.yaml", "--list"], cwd=folder, capture_output=True, check=False
    )
    return time.monotonic() - began


def _in_words(hunt: _Hunt) -> str:
    if not hunt.has_found:
        return f"not found in {hunt.runs} runs"
    return f"{hunt.runs} runs" + ("" if hunt.steps is None else f", {hunt.steps} steps")


def _row_of(case: _Case, aimed: _Hunt, drawn: _Hunt | None) -> Row:
    name = f"{case.algorithm}/{case.name}"
    if drawn is None:
        return Row(name, aimed.seconds, "s", detail=_in_words(aimed))
    detail = f"{_in_words(aimed)}; drawn plans: {_in_words(drawn)}"
    return Row(name, aimed.seconds, "s", peer=drawn.seconds, ratio=aimed.seconds / drawn.seconds, detail=detail)


def _row_of_correct(case: _Case, seconds: float) -> Row:
    hunt = _hunt(case, seconds)
    return row("search", "findings in a correct algorithm", [hunt.has_found], "", f"{case.algorithm}: {hunt.runs} runs")


def _share(what: str, hunts: Sequence[_Hunt], cap: float) -> Row:
    found = sum(hunt.has_found and hunt.seconds <= cap for hunt in hunts)
    return row("search", what, [100 * found / len(hunts)], "%", f"{found} of {len(hunts)} within {cap:g} s")


def _summary(aimed: Sequence[tuple[_Case, _Hunt]], drawn: Sequence[_Hunt], cap: float) -> Iterator[Row]:
    hunts = [hunt for _, hunt in aimed]
    yield _share("mistakes found", hunts, cap)
    if aside := [hunt for case, hunt in aimed if case.algorithm in _KEPT_ASIDE]:
        yield _share("mistakes found, of those kept aside", aside, cap)
    yield row("search", "time to a finding", [hunt.seconds for hunt in hunts], "s")
    if deepest := [hunt for case, hunt in aimed if case.name == _DEEPEST and hunt.has_found]:
        yield row("search", "time to find Figure 8", [hunt.seconds for hunt in deepest], "s")
    if steps := [hunt.steps for hunt in hunts if hunt.steps is not None]:
        yield row("search", "steps of a shrunk finding", steps, "steps")
    if drawn:
        yield _share("mistakes found by drawn plans", drawn, cap)
        yield Row("time to a finding of drawn plans", statistics.median(hunt.seconds for hunt in drawn), "s")
