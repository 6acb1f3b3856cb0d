"""The program of a simulated container: the user's row of `stages` if there is one, or else the manifest's model."""

from collections.abc import Mapping
from dataclasses import asdict, dataclass, replace
from functools import lru_cache
from typing import Any

from cluster.config.spec import parse
from nodes.container_model.manifest import Manifest
from nodes.container_model.model import Model, about, guesses, model_of, outcome_of, surroundings
from nodes.container_model.shell import STDERR, STDOUT, Outcome, follow
from nodes.runtime.interface import IDLE_IMAGE
from nodes.runtime.simulated.stages import ExecAnswer, ImageBehaviour, Stages, find_behaviour, run_of, stated_row

_LEAST_AHEAD, _TOLERANCE = 30.0, 0.001
"""Seconds of a log that are worked out in advance, and by which sums of times since 1970 may be off."""


@dataclass(frozen=True, slots=True)
class SimulatedProgram:
    """The program of a simulated container. `data` is what a record on the disk needs besides image and command line,
    which is often nothing."""

    manifest: Manifest
    model: Model
    behaviour: ImageBehaviour
    guess: str
    data: tuple[dict[str, Any], ...]
    is_stated: bool = False

    def guess_about(self, container: str) -> str:
        """Returns the message of the Event SimulatorGuess, or "" if nothing is guessed."""
        return self.guess and about(container, self.manifest.image, self.guess)

    def execute(self, argv: tuple[str, ...], env: Mapping[str, str] | None, now: float) -> ExecAnswer:
        """Answers `kubectl exec`. Nothing is assumed here, because the user reads the answer."""
        if stated := self.behaviour.execs.get(" ".join(argv)):
            return stated
        around = surroundings(self.manifest, {**self.manifest.variables, **(env or {})})
        outcome = follow(argv, around, now) if argv else outcome_of(self.manifest, argv)
        if outcome.not_followed:
            text = f"a simulated container has no answer for {' '.join(argv)!r}: the simulator does not know "
            return ExecAnswer(stderr=f"{text}{outcome.not_followed}; use real processes\n", exit_code=127)
        return _answer(outcome)

    def probe(self, argv: tuple[str, ...]) -> ExecAnswer:
        """Answers a probe or a hook. One that the simulator cannot follow succeeds, as `guess` says."""
        if stated := self.behaviour.execs.get(" ".join(argv)):
            return stated
        outcome = outcome_of(self.manifest, argv)
        return _answer(replace(outcome, status=0) if outcome.not_followed else outcome)


def program_of(stages: Stages, manifest: Manifest) -> SimulatedProgram:
    program, row = _concluded(manifest), stated_row(stages, manifest.image)
    if row is None:
        return program
    return replace(program, behaviour=row, guess=guesses(manifest, row.execs), is_stated=True)


def manifest_from_data(data: Mapping[str, Any]) -> Manifest:
    return parse(Manifest, data)


@lru_cache(maxsize=1024)
def _concluded(manifest: Manifest) -> SimulatedProgram:
    model, argv = model_of(manifest), (*manifest.command, *manifest.args)
    if manifest.image == IDLE_IMAGE:  # the real one traps SIGTERM, which the simulated shell cannot follow
        model = replace(model, stop_code=0)
    usual = ImageBehaviour() if argv else find_behaviour({}, manifest.image, ())
    data = () if manifest == Manifest(manifest.image, argv) else (asdict(manifest),)
    return SimulatedProgram(manifest, model, replace(usual, runs=(run_of(model),)), guesses(manifest), data)


def _answer(outcome: Outcome) -> ExecAnswer:
    out, err = ("".join(text for _, to, text in outcome.output if to == wanted) for wanted in (STDOUT, STDERR))
    return ExecAnswer(out, err, outcome.status, outcome.seconds)


class ScriptLog:
    """The lines that a container's command line writes. They are worked out only when the log is read."""

    def __init__(self, program: SimulatedProgram, started_at: float) -> None:
        self._program = program
        self._started_at = started_at
        self._lines: list[tuple[float, str]] = []
        self._unfinished: list[tuple[float, str]] = []
        self._known_for = -1.0
        """The age of the container up to which the lines are known."""
        self._is_whole = not program.model.argv
        self.wait: float | None = None
        """Seconds from the last call of `lines` until there may be another line, or None if there will be none."""

    def lines(self, until: float, *, has_ended: bool) -> list[tuple[float, str]]:
        """Returns the lines up to that time since 1970, with their times."""
        age = max(until - self._started_at, 0.0) + _TOLERANCE
        if age > self._known_for and not self._is_whole:
            self._work_out(2 * age + _LEAST_AHEAD)
        coming = next((at for at, _ in self._lines if at > age), None if self._is_whole else self._known_for)
        self.wait = None if coming is None else coming - age + 2 * _TOLERANCE
        lines = self._lines + self._unfinished if has_ended else self._lines
        return [(self._started_at + at, line) for at, line in lines if at <= age]

    def _work_out(self, age: float) -> None:
        outcome = follow(self._program.model.argv, surroundings(self._program.manifest), self._started_at, age)
        self._known_for, self._is_whole = age, outcome.seconds <= age
        self._lines, self._unfinished, rest = [], [], ""
        for at, _, text in outcome.output:
            *whole, rest = (rest + text).split("\n")
            self._lines += [(at, line) for line in whole]
            self._unfinished = [(at, rest)] if rest else []
