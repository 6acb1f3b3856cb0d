"""Measures how much of a cluster's behaviour a campaign has seen: the marks that it reached, and its abstract states.

An abstract state is a mark, a pair of marks that followed each other on one host, or a mark with the kind of a fault
that was in force. A run without a new state may still differ from all others in ways that these do not show.
"""

from bisect import bisect_left
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field
from math import inf
from typing import Any
from zlib import crc32

from capstan.campaign.marks import CATALOGUE
from capstan.campaign.result import Result
from capstan.history.run import Run
from cluster.base.wording import counted

AFTERMATH = 1.0
"""A mark counts for a fault until this many seconds after the fault's end, since many effects show at healing."""
TOO_FEW = 20
"""A campaign gives advice only after this many runs."""
POINTS = 5
"""The growth of the states is reported at this many numbers of runs, each twice the one before."""


def states_of(run: Run) -> tuple[int, ...]:
    """Returns the abstract states of a run as sorted numbers, which are the same in every process."""
    return tuple(sorted({crc32(state.encode()) for state in _described_states(run)}))


def _described_states(run: Run) -> Iterator[str]:
    yield from run.marks.counts
    yield from (f"{first} then {second}" for first, second in run.marks.successions)
    for fault in run.strikes:
        if fault.proof != "confirmed":
            continue
        end = (inf if fault.until is None else fault.until) + AFTERMATH
        kind = f"{fault.action} {fault.args.get('way', '')}"
        for name, times in run.marks.times.items():
            at = bisect_left(times, fault.since)
            if at < len(times) and times[at] <= end:
                yield f"{name} under {kind}"


@dataclass(slots=True)
class Coverage:
    """Sums up the marks and states of runs. Runs count in the order of their seeds, whichever ended first."""

    runs_with: Counter[str] = field(default_factory=Counter)
    """The number of runs that reached each mark."""
    _parts: set[str] = field(default_factory=set)
    _seeds: list[int] = field(default_factory=list)
    _first_seed: dict[int, int] = field(default_factory=dict)
    """The lowest seed that reached each state."""

    @property
    def runs(self) -> int:
        return len(self._seeds)

    def add(self, result: Result) -> None:
        if not result.digest:
            return  # the run was lost, so it says nothing about what is left to reach
        self.runs_with.update(result.marks)
        self._parts.update(result.parts)
        self._seeds.append(result.seed)
        for state in result.states:
            if result.seed < self._first_seed.get(state, inf):
                self._first_seed[state] = result.seed

    def sentences(self) -> dict[str, str]:
        """Returns the marks that apply or were reached, each with its sentence."""
        return {
            name: sentence
            for part, marks in CATALOGUE.items()
            for name, sentence in marks.items()
            if part in self._parts or name in self.runs_with
        }

    def _discoveries(self) -> list[int]:
        """Returns for each state the number of the first run that reached it, counted from 1, in ascending order."""
        self._seeds.sort()
        return sorted(bisect_left(self._seeds, seed) + 1 for seed in self._first_seed.values())

    def growth(self) -> list[tuple[int, int]]:
        """Returns pairs of a number of runs and the number of states that these runs reached."""
        discoveries = self._discoveries()
        counts = sorted({len(self._seeds) >> halvings for halvings in range(POINTS)} - {0})
        return [(runs, bisect_left(discoveries, runs + 1)) for runs in counts]

    def advice(self) -> str:
        """Returns one sentence on whether more seeds are likely to reach more states."""
        runs, discoveries = len(self._seeds), self._discoveries()
        if runs < TOO_FEW:
            return f"With {counted(runs, 'run')} it is too early to say whether more seeds would reach more states."
        quiet, recent = runs - max(discoveries, default=0), runs // 2
        if quiet >= recent:
            return (
                f"The last {quiet} runs reached no new state, so other faults or settings will probably show more than "
                "further seeds, which can still find a rare bug."
            )
        fruitful = len({number for number in discoveries if number > runs - recent})
        return f"{fruitful} of the last {recent} runs reached a new state, so further seeds may still show more."

    def data(self) -> dict[str, Any]:
        sentences = self.sentences()
        return {
            "runs": len(self._seeds),
            "marks": {name: {"runs": self.runs_with[name], "sentence": text} for name, text in sentences.items()},
            "states": [{"runs": runs, "states": states} for runs, states in self.growth()],
            "advice": self.advice(),
        }
