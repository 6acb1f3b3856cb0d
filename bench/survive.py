"""Times `survive` on the tutorial's shop of three tiers: simulated, simulated in many copies, and on real containers.

`--only` takes sim, copies and containers.
"""

from __future__ import annotations

import tempfile
import time
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

import yaml

from bench._harness.tutorial import MANIFESTS, build_images
from bench.rows import Options, Row, missing, row
from cluster._base.errors import UsageError
from cluster._entrances.admin.survive.request import survive
from cluster._experiments.survival import wording
from cluster._experiments.survival.result import Survival
from cluster._world.proc.sandbox import support

PARTS = ("sim", "copies", "containers")
COPIES = 10
FAULTS: tuple[str, ...] = ()
"""The faults that are tried, or none for all."""
_REAL = "three tiers on real containers"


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
            rows += _simulated(MANIFESTS, folder, rounds, with_copies="copies" in parts)
        if obstacle:
            rows.append(missing(_REAL, f"namespaces are forbidden ({obstacle}); {support.remedy()}", "s"))
        elif "containers" in parts:
            build_images(folder)
            real = [_measure(MANIFESTS, "proc", folder) for _ in range(rounds)]
            rows += [_row(_REAL, real), row("survive", f"{_REAL}, first result", [each.first for each in real], "s")]
    return rows


def _simulated(shop: Sequence[Path], folder: Path, rounds: int, *, with_copies: bool) -> list[Row]:
    one, many = [], []
    for _ in range(rounds):
        one.append(_measure(shop, "sim", folder))
        if with_copies:
            many.append(_measure([_write_copies(shop, folder)], "sim", folder))
    rows = [_row("three tiers in the simulator", one)]
    if many:
        what, ratios = f"{COPIES} times the Services", [b.whole / a.whole for a, b in zip(one, many, strict=True)]
        rows += [_row(f"{what} in the simulator", many), row("survive", f"{what}, of the time for three", ratios, "x")]
    return rows


def _write_copies(shop: Sequence[Path], folder: Path) -> Path:
    """Writes the shop once for each of many namespaces into one file, and returns that."""
    copies = [
        {**each, "metadata": {**each["metadata"], "namespace": f"shop-{number}"}}
        for number in range(COPIES)
        for file in shop
        for each in yaml.safe_load_all(file.read_text("utf-8"))
    ]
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
        text = f"a run showed nothing: {problems[0]}" if problems else wording.headline(answer)
        raise UsageError(text, place="bench survive", remedy="measure on an idle machine")
    return _Timing(whole, steps[0] - began, answer)


def _row(what: str, timings: Sequence[_Timing]) -> Row:
    answer = timings[-1].answer
    counts = f"Services: {len(answer.services)}, runs: {answer.runs}, flaws found: {len(answer.flaws)}"
    return row("survive", what, [each.whole for each in timings], "s", counts)
