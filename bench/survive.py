"""Times `survive` on the tutorial's shop of three tiers: simulated, simulated in many copies, and on real containers.

`--only` takes sim, copies, variants and containers. Variants are copies of which no two workloads are set up alike.
The parts cpu-3, cpu-10, cpu-30, cpu-100 and cpu-containers measure the CPU of the whole command instead.
"""

import subprocess
import sys
import tempfile
import time
from collections.abc import Sequence
from dataclasses import dataclass, replace
from pathlib import Path

import yaml

from bench._harness import survive_cpu
from bench._harness.tutorial import MANIFESTS, build_images
from bench.boot import LAUNCH
from bench.rows import Options, Row, missing, row
from capstan.survival.command.request import survive
from capstan.survival.report.formats import json_data
from capstan.survival.report.result import Survival
from capstan.survival.report.sentences import report_of
from capstan.survival.report.sentences.verdict import headline
from cluster.base.errors import UsageError
from cluster.proc.sandbox import support

PARTS = ("sim", "copies", "variants", "containers", *survive_cpu.PARTS)
COPIES = 10
FAULTS: tuple[str, ...] = ()
"""The faults that are tried, or none for all."""
_REAL = "three tiers on real containers"
_MANY, _VARIANTS = "thirty Services in the simulator", "thirty different Services"


@dataclass(frozen=True, slots=True)
class _Timing:
    """The seconds until the answer, and until the result of the first fault."""

    whole: float
    first: float
    answer: Survival


def run(options: Options) -> list[Row]:
    if unknown := set(options.only) - set(PARTS):
        raise UsageError(f"no part {min(unknown)!r}", place="--only", remedy=f"some of {', '.join(PARTS)}")
    parts, rounds, rows = options.only or PARTS, options.times(1), []
    obstacle = support.unavailable() if "containers" in parts else ""
    with tempfile.TemporaryDirectory(prefix="capstan-") as place:
        folder = Path(place)
        if "sim" in parts or "copies" in parts:
            rows.append(row("survive", "first line of progress", [_first_line(folder) for _ in range(rounds)], "s"))
            rows += _simulated(folder, rounds, with_copies="copies" in parts)
        if "variants" in parts:
            first, again = zip(*(_twice(folder, are_alike=False) for _ in range(rounds)), strict=True)
            rows += [_row(_VARIANTS, first), row("survive", f"{_VARIANTS}, again", _ratios(again, first), "x")]
        if obstacle:
            rows.append(missing(_REAL, f"namespaces are forbidden ({obstacle}); {support.remedy()}", "s"))
        elif "containers" in parts:
            build_images(folder)
            real = [_measure(MANIFESTS, "proc", folder) for _ in range(rounds)]
            rows += [_row(_REAL, real), row("survive", f"{_REAL}, first result", [each.first for each in real], "s")]
        if set(parts) & set(survive_cpu.PARTS):
            rows += survive_cpu.rows(parts, rounds, FAULTS, folder)
    return rows


def _first_line(folder: Path) -> float:
    """Returns the seconds from the start of the command until it says what it does."""
    words = [sys.executable, str(LAUNCH), "survive", *map(str, MANIFESTS), "--world", "sim", "--faults", "kill"]
    began = time.monotonic()
    with subprocess.Popen(words, cwd=_empty(folder), stdout=subprocess.DEVNULL, stderr=subprocess.PIPE) as command:
        assert command.stderr is not None
        command.stderr.readline()
        seconds = time.monotonic() - began
        command.communicate()
    return seconds


def _simulated(folder: Path, rounds: int, *, with_copies: bool) -> list[Row]:
    one, many, again = [], [], []
    for _ in range(rounds):
        one.append(_measure(MANIFESTS, "sim", _empty(folder)))
        if with_copies:
            first, second = _twice(folder, are_alike=True)
            many.append(first)
            again.append(second)
    rows = [_row("three tiers in the simulator", one)]
    if many:
        rows += [
            _row(_MANY, many),
            row("survive", f"{COPIES} times the Services, of the time for three", _ratios(many, one), "x"),
            row("survive", "again after one change, of the first time", _ratios(again, many), "x"),
        ]
    return rows


def _twice(folder: Path, *, are_alike: bool) -> tuple[_Timing, _Timing]:
    """Measures the copies, and again after a change. Raises UsageError unless that answer equals a fresh one."""
    home = _empty(folder)
    first = _measure([_write_copies(MANIFESTS, folder, are_alike=are_alike)], "sim", home)
    changed = [_write_copies(MANIFESTS, folder, more_pods=1, are_alike=are_alike)]
    again, fresh = _measure(changed, "sim", home), _measure(changed, "sim", _empty(folder))
    repeated = replace(again.answer, folder=fresh.answer.folder)
    if json_data.to_data(report_of(repeated)) != json_data.to_data(report_of(fresh.answer)):
        raise UsageError("the second answer differs from a fresh one", place="bench survive", remedy="report this")
    return first, again


def _ratios(timings: Sequence[_Timing], bases: Sequence[_Timing]) -> list[float]:
    return [timing.whole / base.whole for timing, base in zip(timings, bases, strict=True)]


def _empty(folder: Path) -> Path:
    """Returns a folder in which nothing has been simulated, since a run would not be made again."""
    return Path(tempfile.mkdtemp(dir=folder))


def _write_copies(shop: Sequence[Path], folder: Path, more_pods: int = 0, *, are_alike: bool = True) -> Path:
    """Writes the shop once for each of many namespaces into one file, and returns that.

    The first Deployment gets `more_pods`."""
    copies = [
        {**each, "metadata": {**each["metadata"], "namespace": f"shop-{number}"}}
        for number in range(COPIES)
        for file in shop
        for each in yaml.safe_load_all(file.read_text("utf-8"))
    ]
    workloads = [each["spec"] for each in copies if each["kind"] != "Service"]
    workloads[0]["replicas"] += more_pods
    for number, spec in enumerate(() if are_alike else workloads):
        spec["template"]["spec"]["terminationGracePeriodSeconds"] = 15 + number
    (folder / "copies.yaml").write_text(yaml.safe_dump_all(copies), "utf-8")
    return folder / "copies.yaml"


def _measure(manifests: Sequence[Path], world: str, folder: Path) -> _Timing:
    """Raises UsageError if a run has shown nothing, since a run that gives up early would flatter the figure."""
    steps: list[float] = []
    began = time.monotonic()
    answer = survive(
        *manifests, world=world, faults=FAULTS, directory=folder, on_progress=lambda _: steps.append(time.monotonic())
    )
    whole = time.monotonic() - began
    problems = [cell.problem for cells in answer.table.values() for cell in cells.values() if cell.problem]
    if problems or not steps:
        text = f"a run showed nothing: {problems[0]}" if problems else headline(answer)
        raise UsageError(text, place="bench survive", remedy="measure on an idle machine")
    return _Timing(whole, steps[0] - began, answer)


def _row(what: str, timings: Sequence[_Timing]) -> Row:
    answer = timings[-1].answer
    counts = f"Services: {len(answer.services)}, runs: {answer.runs}, flaws found: {len(answer.flaws)}"
    return row("survive", what, [each.whole for each in timings], "s", counts)
