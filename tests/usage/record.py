"""The record of what each test uses, and its file.

The record has a *row* for each test that is costly. The cheaper cases of a test share a row, and so do all cheap tests
of a file. The file is compressed with xz. It has one line of JSON, and then for each unit a bit for each row.
"""

import json
import lzma
from collections.abc import Iterable, Iterator
from dataclasses import astuple, dataclass, field
from pathlib import Path

from tests.usage.checkout import Versions

PATH = "tests/usage/record.xz"
OWN_ROW_FROM = 0.5
"""A test that takes so many seconds gets a row. A lower number makes the choice finer and the file larger."""
OTHERS = ""
"""The name of the row for those tests of a file that have no other."""


@dataclass(frozen=True)
class Row:
    file: str
    name: str
    """A case such as `test_it[0]`, a test such as `test_it`, or OTHERS."""
    cpu: float
    wall: float
    shared_cpu: float = 0.0
    """The cost of the fixtures that it shares with other tests of its file."""
    shared_wall: float = 0.0
    is_compiled: bool = False
    """All its tests run on compiled cores, if there are any."""

    @property
    def function(self) -> str:
        return function_of(self.name)

    def __str__(self) -> str:
        return f"{self.file}::{self.name}" if self.name else self.file


@dataclass
class Record:
    commit: str = ""
    date: str = ""
    """The day of that commit. In a record that was renewed in part, it is the day of the latest part."""
    versions: Versions = field(default_factory=dict)
    rows: list[Row] = field(default_factory=list)
    users: dict[str, int] = field(default_factory=dict)
    """For each unit, a number that has the bit of each row that uses it."""
    owners: dict[str, list[str]] = field(default_factory=dict)
    """For each unit, the modules whose import uses it and the cached functions that do."""

    def write(self, path: Path) -> None:
        units = sorted({*self.users, *self.owners, *(each for owners in self.owners.values() for each in owners)})
        numbers = {unit: number for number, unit in enumerate(units)}
        owners = [sorted(numbers[each] for each in self.owners.get(unit, ())) for unit in units]
        head = [self.commit, self.date, self.versions, list(map(astuple, self.rows)), units, owners]
        bits = b"".join(self.users.get(unit, 0).to_bytes(_width(self.rows), "little") for unit in units)
        text = json.dumps(head, separators=(",", ":")).encode()
        temporary = path.with_suffix(".new")
        temporary.write_bytes(lzma.compress(text + b"\n" + bits, preset=9 | lzma.PRESET_EXTREME))
        temporary.replace(path)

    @classmethod
    def read(cls, path: Path) -> Record:
        text, _, bits = lzma.decompress(path.read_bytes()).partition(b"\n")
        commit, date, versions, rows, units, owners = json.loads(text)
        record = cls(commit, date, versions, [Row(*each) for each in rows])
        width = _width(rows)
        for number, unit in enumerate(units):
            record.users[unit] = int.from_bytes(bits[number * width : (number + 1) * width], "little")
            if owners[number]:
                record.owners[unit] = [units[each] for each in owners[number]]
        return record

    def usage(self) -> dict[Row, set[str]]:
        used: list[set[str]] = [set() for _ in self.rows]
        for unit, users in self.users.items():
            for number in bits_of(users):
                used[number].add(unit)
        return dict(zip(self.rows, used, strict=True))

    def set_usage(self, usage: dict[Row, set[str]]) -> None:
        self.rows = sorted(usage, key=lambda row: (row.file, row.name))
        self.users = {}
        for number, row in enumerate(self.rows):
            bit = 1 << number
            for unit in usage[row]:
                self.users[unit] = self.users.get(unit, 0) | bit


@dataclass
class Measured:
    """One run of one case. A test of the cores runs in two lanes."""

    name: str
    lane: str
    is_partial: bool
    """It has failed or was skipped, so it may not have come to all that it uses."""
    costs: tuple[float, float, float, float]
    """The four costs of a row."""
    marks: int


def function_of(case: str) -> str:
    """Returns the test's name without its parameters. For a method it is that of the class."""
    return case.partition("[")[0].partition("::")[0]


def bits_of(number: int) -> Iterator[int]:
    digits = f"{number:b}"[::-1]
    place = digits.find("1")
    while place >= 0:
        yield place
        place = digits.find("1", place + 1)


def rows_of(file: str, runs: list[Measured]) -> dict[Row, int]:
    """Groups the runs of one file into rows, and returns the marks of each."""
    groups: dict[str, list[Measured]] = {}
    for run in runs:
        groups.setdefault(run.name, []).append(run)
    groups = _merged(_merged(groups, function_of), lambda name: OTHERS)
    groups.setdefault(OTHERS, [])
    rows = {}
    for name, group in groups.items():
        # What its neighbours use is the best guess for a test that did not reach its end.
        is_partial = any(run.is_partial for run in group)
        rows[_row(file, name, group)] = _union(run.marks for run in (runs if is_partial else group))
    return rows


def _merged(groups: dict[str, list[Measured]], wider) -> dict[str, list[Measured]]:
    """Gives each cheap group the wider name that the function returns for it."""
    merged: dict[str, list[Measured]] = {}
    for name, group in groups.items():
        row = _row("", name, group)
        # The cases of one test share their fixtures, but a file's other tests should not have to pay for those.
        seconds = row.wall + row.shared_wall if name == function_of(name) else row.wall
        merged.setdefault(name if seconds >= OWN_ROW_FROM else wider(name), []).extend(group)
    return merged


def _row(file: str, name: str, runs: list[Measured]) -> Row:
    once = {run.name: run for run in sorted(runs, key=lambda run: run.lane == "pure")}.values()
    # Lanes without processes give way to the other one, so the clock says little about them.
    costs = [
        run.costs if run.lane == "proc" else (run.costs[0], run.costs[0], run.costs[2], run.costs[2]) for run in once
    ]
    cpu, wall, shared_cpu, shared_wall = zip(*costs, strict=True) if costs else [(0.0,)] * 4
    rounded = (round(max(0.0, each), 2) for each in (sum(cpu), sum(wall), max(shared_cpu), max(shared_wall)))
    return Row(file, name, *rounded, is_compiled=all(run.lane == "pure" for run in once))


def _union(numbers: Iterable[int]) -> int:
    union = 0
    for number in numbers:
        union |= number
    return union


def _width(rows: list) -> int:
    return (len(rows) + 7) // 8
