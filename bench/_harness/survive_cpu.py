"""Measures the CPU of the command `survive`, beside that of the checkout in $CAPSTAN_PEER if that is set."""

import json
import sys
import tempfile
from collections.abc import Collection, Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

from bench._harness import differing_services, process_tree
from bench._harness.checkouts import checkouts
from bench._harness.tutorial import MANIFESTS, build_images
from bench.boot import LAUNCH
from bench.rows import Row, against, missing, row
from bench.samples import ratios
from capstan.survival.application.yaml_files import to_yaml
from cluster.base import compiled
from cluster.base.errors import UsageError
from cluster.proc.sandbox import support

_SIZES = {f"cpu-{size}": size for size in (3, 10, 30, 100)}
PARTS = (*_SIZES, "cpu-containers")
_REAL = "CPU, three tiers on real containers"
_MOST_NAMED = 8


class _Sample(NamedTuple):
    """One command. `outcomes` has the class of each cell of its table, by FAULT/SERVICE."""

    seconds: float
    megabytes: float
    runs: int
    outcomes: dict[str, str]


def rows(parts: Collection[str], rounds: int, faults: Sequence[str], folder: Path) -> Iterator[Row]:
    folders, seconds = checkouts(), {}
    options = ["--faults", ",".join(faults)] if faults else []
    sizes = [size for part, size in _SIZES.items() if part in parts]
    for size in sizes:
        file = folder / f"services-{size}.yaml"
        file.write_text(to_yaml(*differing_services.application(size)), "utf-8")
        # The largest is held against our own thirty, and would take an earlier release half an hour.
        sides = _in_turns(folders[:1] if size == 100 else folders, [str(file), *options], "sim", rounds, folder)
        seconds[size] = [sample.seconds for sample in sides[0]]
        yield _row(f"CPU, {size} differing Services", *sides)
        if size == 100:
            yield row("survive", "peak memory, 100 differing Services", [each.megabytes for each in sides[0]], "MB")
    if {30, 100} <= seconds.keys():
        yield row("survive", "CPU of 100 Services, of that of 30", ratios(seconds[100], seconds[30]), "x")
    if "cpu-containers" not in parts:
        return
    if obstacle := support.unavailable():
        yield missing(_REAL, f"namespaces are forbidden ({obstacle}); {support.remedy()}", "s")
    else:
        yield _row(_REAL, *_in_turns(folders, [*map(str, MANIFESTS), *options], "proc", rounds, folder))


def _in_turns(folders: list[Path], words: list[str], world: str, rounds: int, folder: Path) -> list[list[_Sample]]:
    sides: list[list[_Sample]] = [[] for _ in folders]
    for _ in range(rounds):
        for samples, checkout in zip(sides, folders, strict=True):
            samples.append(_sample(checkout, words, world, Path(tempfile.mkdtemp(dir=folder))))
    return sides


def _sample(checkout: Path, words: list[str], world: str, home: Path) -> _Sample:
    if world == "proc":
        build_images(home)
    command = [sys.executable, str(checkout / LAUNCH.name), "survive", *words, "--world", world, "--out", "answer"]
    usage = process_tree.measure(command, home, {"PYTHONPATH": str(checkout), compiled.VARIABLE: compiled.PLAIN})
    try:
        answer = json.loads((home / "answer/survive.json").read_bytes())
    except FileNotFoundError:
        raise UsageError(f"`survive` gave no answer: {usage.stderr[-500:]}", place=str(checkout)) from None
    outcomes: dict[str, str] = {}
    for line in answer["table"]:
        outcomes |= {f"{line['fault']}/{name}": cell["outcome"] for name, cell in line["services"].items()}
    return _Sample(usage.cpu_seconds, usage.megabytes, answer["runs"], outcomes)


def _row(what: str, ours: Sequence[_Sample], peers: Sequence[_Sample] = ()) -> Row:
    # A run that gives up early would flatter the figure.
    unknown = [cell for sample in ours for cell, outcome in sample.outcomes.items() if outcome == "unknown"]
    if unknown:
        return missing(
            what, f"{len(unknown)} cells such as {unknown[0]} are unknown, after {ours[-1].seconds:.1f} s", "s"
        )
    detail = f"runs: {ours[-1].runs}"
    if peers:
        detail += f", the peer's: {peers[-1].runs}; {_agreement(ours[-1].outcomes, peers[-1].outcomes)}"
    return against("survive", what, [each.seconds for each in ours], [each.seconds for each in peers], "s", detail)


def _agreement(ours: dict[str, str], theirs: dict[str, str]) -> str:
    cells = ours | theirs
    differing = [cell for cell in cells if ours.get(cell) != theirs.get(cell)]
    named = (f"; {cell}: {ours.get(cell, '-')}, the peer's {theirs.get(cell, '-')}" for cell in differing[:_MOST_NAMED])
    return f"equal outcome classes: {len(cells) - len(differing)} of {len(cells)}{''.join(named)}"
