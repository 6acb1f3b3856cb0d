"""The runs of a sweep as lines of JSON in one file, to which each run is appended when it ends.

Only the place of each line is kept in memory. A line that cannot be read, as after a kill in the middle of a write,
counts as a run that was not made. Of two lines for one run, the later one counts. The meaning and the unit of a measure
stand only in the first line that has it.
"""

import json
import os
import tempfile
import weakref
from array import array
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, overload

from capstan.campaign.result import OUTCOMES
from capstan.checkers.checker import Measure
from capstan.report.sweep.data import Point, SweepRun
from cluster.base.files.durable import sync_file

NOT_RUN = "it was not run, because the sweep was stopped"
_ABSENT = -1


class Rows(Sequence[SweepRun]):
    """A run for each point and seed, also for those that were not made. Without a `file` they are in a temporary one.

    Making it raises OSError if the file cannot be opened."""

    def __init__(self, points: Sequence[Point], seeds: range, file: Path | None) -> None:
        self._points, self._seeds = points, seeds
        self._starts = array("q", [_ABSENT]) * (len(points) * len(seeds))
        self._lengths = array("I", [0]) * len(self._starts)
        self._about: dict[str, tuple[str, str]] = {}
        self._unwritten: dict[int, SweepRun] = {}
        self._end = 0
        self.made = 0
        if file is None:
            with tempfile.TemporaryFile() as temporary:
                self._fd = os.dup(temporary.fileno())
        else:
            self._fd = os.open(file, os.O_RDWR | os.O_CREAT | os.O_NOFOLLOW | os.O_CLOEXEC, 0o666)
        weakref.finalize(self, os.close, self._fd)  # a result reads its rows for as long as it is kept
        self._read_earlier()

    def __reduce__(self) -> tuple[Any, ...]:
        """A copy or a pickle has the runs themselves."""
        return tuple, (list(self),)

    def _read_earlier(self) -> None:
        with open(self._fd, "rb", closefd=False) as lines:
            for line in lines:
                if not line.endswith(b"\n"):
                    os.ftruncate(self._fd, self._end)
                    return
                with suppress(ValueError, LookupError, TypeError, AttributeError):
                    self._take_up(json.loads(line), len(line))
                self._end += len(line)

    def _take_up(self, row: Mapping[str, Any], length: int) -> None:
        self._about.update((name, (str(meaning), str(unit))) for name, (meaning, unit) in row.get("about", {}).items())
        index, run = row["variant"] - 1, self._run_of(row)
        is_sound = run.outcome in OUTCOMES and all(isinstance(each.value, float) for each in run.measures.values())
        if is_sound and index >= 0 and run.seed in self._seeds and not row.get("again"):
            self._note(self._place(index, run.seed), length)

    def _place(self, index: int, seed: int) -> int:
        return index * len(self._seeds) + self._seeds.index(seed)

    def _note(self, place: int, length: int) -> None:
        if self._starts[place] == _ABSENT:
            self.made += 1
        self._lengths[place], self._starts[place] = length, self._end

    def has(self, index: int, seed: int) -> bool:
        return self._starts[self._place(index, seed)] != _ABSENT

    def add(self, index: int, run: SweepRun, *, again: bool = False) -> None:
        """Writes a run of the variant with this index. With `again`, the next command makes the run once more.

        Raises OSError if it cannot be written. The run is then among the rows until this process ends."""
        measures = run.measures
        about = {name: (measure.meaning, measure.unit) for name, measure in measures.items() if name not in self._about}
        rare = {"about": about, "overload": run.overload, "endedTask": run.ended_task, "again": again}
        row = {
            "variant": index + 1,
            "seed": run.seed,
            "outcome": run.outcome,
            "reason": run.reason,
            "measures": {name: _numbers(measure) for name, measure in measures.items()},
            **{key: value for key, value in rare.items() if value},
        }
        line, place = json.dumps(row, separators=(",", ":")).encode() + b"\n", self._place(index, run.seed)
        try:
            written = 0
            while written < len(line):
                written += os.pwrite(self._fd, line[written:], self._end + written)
        except OSError:
            self._unwritten[place] = run
            self.made += 1
            raise
        self._about.update(about)
        self._note(place, len(line))
        self._end += len(line)

    def sync(self) -> None:
        """Raises OSError if the rows might not survive a loss of power."""
        sync_file(self._fd)

    def __len__(self) -> int:
        return len(self._starts)

    @overload
    def __getitem__(self, place: int) -> SweepRun: ...
    @overload
    def __getitem__(self, place: slice) -> Sequence[SweepRun]: ...
    def __getitem__(self, place: int | slice) -> SweepRun | Sequence[SweepRun]:
        if isinstance(place, slice):
            return [self[each] for each in range(len(self))[place]]
        if self._starts[place] != _ABSENT:
            return self._run_of(json.loads(os.pread(self._fd, self._lengths[place], self._starts[place])))
        index, turn = divmod(place, len(self._seeds))
        return self._unwritten.get(place) or SweepRun(self._points[index], self._seeds[turn], "unknown", NOT_RUN, {})

    def _run_of(self, row: Mapping[str, Any]) -> SweepRun:
        point, measures = self._points[row["variant"] - 1], _Measures(row["measures"], self._about)
        overload, ended_task = row.get("overload", ""), row.get("endedTask", "")
        return SweepRun(point, row["seed"], row["outcome"], row["reason"], measures, overload, ended_task)


def _numbers(measure: Measure) -> list[float | None]:
    if measure.earliest is None and measure.latest is None:
        return [float(measure.value)]
    return [float(measure.value), measure.earliest, measure.latest]


class _Measures(Mapping[str, Measure]):
    """Makes a measure only when it is asked for, since a pass over the runs often needs one of many."""

    def __init__(self, numbers: Mapping[str, Sequence[Any]], about: Mapping[str, tuple[str, str]]) -> None:
        self._numbers, self._about = numbers, about

    def __getitem__(self, name: str) -> Measure:
        value, *bounds = self._numbers[name]
        earliest, latest = bounds or (None, None)
        meaning, unit = self._about.get(name, ("", ""))
        return Measure(value, meaning, earliest, latest, unit)

    def __contains__(self, name: object) -> bool:
        return name in self._numbers

    def __iter__(self) -> Iterator[str]:
        return iter(self._numbers)

    def __len__(self) -> int:
        return len(self._numbers)
