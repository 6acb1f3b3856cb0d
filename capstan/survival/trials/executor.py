"""What a study needs of its surroundings: a folder, runs, and a way to show progress."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Protocol

from capstan.survival.trials.harm import Harm
from capstan.survival.trials.observation import Observation
from capstan.survival.trials.scenarios import Trial


@dataclass(frozen=True, slots=True)
class Step:
    """One trial has ended, as number `done` of `planned` so far. `harms` has each Service that it concerned."""

    done: int
    planned: int
    moment: str
    harms: Mapping[str, Harm]
    problem: str = ""
    is_proof: bool = False


class Executor(Protocol):
    """Carries out what a study asks for."""

    def keep(self, name: str, text: str) -> str:
        """Writes a file into the study's folder, where the scenarios find their objects. Returns its path."""

    def perform(self, trials: Sequence[Trial]) -> Iterator[tuple[Trial, Observation]]:
        """Runs the trials, and yields each when it has ended."""

    def report(self, step: Step) -> None:
        """Shows progress."""
