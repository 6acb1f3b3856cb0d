"""Grades a program in any language on one of the challenges, under seeds that are drawn from the teacher's key."""

import os
import shlex
import shutil
import tempfile
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from capstan.checkers.checker import Finding, Verdict
from capstan.course.labs.definition import Check, Lab
from capstan.course.labs.grading import Grade, Score, hidden_seeds, ungraded
from capstan.course.labs.isolation import CONFINED, Isolation
from capstan.course.labs.process.client import one_line
from capstan.course.labs.process.signals import outside_signal
from capstan.course.maelstrom import toolchains
from capstan.course.maelstrom.bars import DELAYED, bars_of
from capstan.course.maelstrom.challenges import Challenge
from capstan.course.maelstrom.judge import judge
from capstan.course.maelstrom.options import INTERPRETERS, absolute_command, settings_of
from capstan.course.maelstrom.runner import NodeRun
from capstan.course.maelstrom.settings import Settings
from cluster.base.errors import UsageError
from cluster.base.files.listing import entries
from cluster.proc.process_group import ProcessGroup, tail
from cluster.proc.remove_tree import remove_tree
from cluster.proc.sandbox.jail import Jail, JailError, Mechanism
from cluster.proc.scratch import scratch_folder

SEEDS, POINTS, BAR_POINTS = 3, 100, 20
ATTEMPTS = 3
"""A seed is played so often before a machine that falls behind real time, or kills a node, ends a grading."""
NODE_SECONDS, RUN_SECONDS, BUILD_SECONDS = 60.0, 900.0, 600.0
"""These limits are generous, since a busy machine must not cost points."""
EXPLAINED = 12
"""The number of sentences of a proof that a student gets."""


class _PostponedError(Exception):
    """This machine cannot grade the hand-in, which says nothing about the solution."""


class _ChallengeLab(Lab):
    """A challenge in the shape of a lab, which is what grades and tables refer to. It has no folder."""

    def files(self, part: str, parameters: Mapping[str, Any]) -> dict[str, str]:
        return {}


def lab_of(challenge: Challenge) -> Lab:
    """Returns the checks of a challenge with their points. Its parts share the points that its bars leave."""
    parts = [settings_of((), options) for options in challenge.parts]
    bars = {name: Check(BAR_POINTS) for settings in parts for name in bars_of(settings)}
    each = Check((POINTS - BAR_POINTS * len(bars)) // len(parts))
    checks = {**{_check_name(settings): each for settings in parts}, **bars}
    name = f"glomers-{challenge.name}"
    return _ChallengeLab(Path(name), challenge.title, [], checks, _check_name(parts[0]), hidden=SEEDS)


def _check_name(settings: Settings) -> str:
    return "correct-under-partitions" if settings.nemesis else "correct"


def grade_challenge(
    challenge: Challenge,
    folder: Path,
    student: str,
    key: bytes,
    command: Sequence[str] = (),
    isolation: Isolation = CONFINED,
    build: Sequence[str] = (),
) -> Grade:
    """Returns the grade of the program in `folder`, which has to be a private copy of the hand-in.

    `build` runs once in the folder, and `command` starts a node; without one, the program is looked for. Both run
    in the `isolation`, where only the build can change the folder."""
    lab, wrap = lab_of(challenge), isolation.wrap
    # Namespaces come first, because under Landlock a build cannot change the mode of a file.
    jail = isolation.jail(Mechanism.NAMESPACES, Mechanism.LANDLOCK, tools=toolchains.files([build, command]))
    try:
        with _workplace(folder, shared=bool(wrap)) as (solution, runs):
            if wrap and (failure := _run([*wrap, "true"], solution, runs / "wrap.log", "--wrap")):
                raise _PostponedError(f"--wrap cannot start a program here: {'; '.join(failure)}")
            if build and (failure := _build(build, solution, wrap, runs, jail)):
                scores = [Score(name, 0, check.points, "it was not built") for name, check in lab.checks.items()]
                return Grade(lab, student, "", [replace(scores[0], detail="\n".join(failure)), *scores[1:]])
            words = list(command) or _find_command(solution)
            argv = [*wrap, *_resolve(words, solution, "--run")]
            program = _Program(challenge, solution, runs, argv, words, build, jail and jail.with_folders([solution]))
            seeds = hidden_seeds(lab, key, student)
            scores = [s for part in range(len(challenge.parts)) for s in program.scores(lab, part, seeds)]
    except (_PostponedError, JailError) as error:
        scores = [Score(name, 0, check.points, "unknown", unknown=True) for name, check in lab.checks.items()]
        return Grade(lab, student, "", scores, one_line(str(error)), postponed=True)
    except UsageError as error:
        return ungraded(lab, student, str(error).replace(str(folder), "."))
    scores.sort(key=lambda score: list(lab.checks).index(score.name))
    return Grade(lab, student, "", scores, notes=program.notes)


@contextmanager
def _workplace(folder: Path, *, shared: bool) -> Iterator[tuple[Path, Path]]:
    """Yields the folder of the solution and one for its runs. `shared` opens them to the account of a wrapper."""
    cleanup = ExitStack()
    outer = cleanup.enter_context(scratch_folder("capstan-grade-"))
    # That account writes to the folders that a run makes for its nodes, and ours removes what the build has made.
    umask = os.umask(0) if shared else None
    try:
        # Other accounts cannot list the outer folder, so only a program that is given the inner name gets in.
        inner = Path(tempfile.mkdtemp(dir=outer))
        if shared:
            folder = shutil.copytree(folder, inner / "solution")
            for path in (folder, *folder.rglob("*")):
                path.chmod(0o777 if path.is_dir() else path.stat().st_mode | 0o666)
            inner.chmod(0o755)
            outer.chmod(0o711)
        yield folder.absolute(), inner
    finally:
        if umask is not None:
            os.umask(umask)
        cleanup.close()


def _find_command(folder: Path) -> list[str]:
    """Returns the command for the program named `run` or `node`, or for the only program. Raises UsageError."""
    programs = [p for p in entries(folder) if p.is_file() and (p.suffix in INTERPRETERS or _is_program(p))]
    choices = ([p for p in programs if p.stem == stem] for stem in ("run", "node", "main"))
    # A program with a `#!` line is meant to be started, and its helper modules have none.
    chosen = next(filter(None, choices), list(filter(_is_program, programs)) or programs)
    if len(chosen) != 1:
        problem = (
            f"there are several programs: {', '.join(p.name for p in chosen)}" if chosen else "there is no program"
        )
        raise UsageError(problem, remedy="hand in one that is named `run`; the teacher can also give --build and --run")
    interpreter = INTERPRETERS.get(chosen[0].suffix)
    return [*filter(None, [interpreter]), f"./{chosen[0].name}"]


def _is_program(path: Path) -> bool:
    with path.open("rb") as file:
        return file.read(4).startswith((b"#!", b"\x7fELF"))


def _resolve(words: Sequence[str], folder: Path, place: str) -> list[str]:
    """Returns the command with absolute paths. A file that a hand-in lacks is its fault, a missing tool is not."""
    if os.path.isfile(own := folder / words[0]) and own.resolve().is_relative_to(folder.resolve()):
        # Many zips and uploads lose the right to execute. A file that a wrapper's account has built is not ours.
        with suppress(PermissionError):
            own.chmod(own.stat().st_mode | 0o555)
    elif not words[0].startswith(".") and ("/" not in words[0] or os.path.isabs(words[0])):
        if not shutil.which(words[0]):
            raise _PostponedError(f"this machine has no program {words[0]!r}; install it, or change {place}")
    return absolute_command(words, folder, place)


def _build(words: Sequence[str], folder: Path, wrap: Sequence[str], logs: Path, jail: Jail | None) -> list[str]:
    """Runs the build, and returns the lines that explain its failure, if it fails."""
    argv = [*wrap, *_resolve(words[:1], folder, "--build"), *words[1:]]
    failure = _run(argv, folder, logs / "build.log", "the build", jail)
    return [*failure, f"again:  {shlex.join(words)}"] if failure else []


def _run(argv: Sequence[str], folder: Path, log: Path, name: str, jail: Jail | None = None) -> list[str]:
    """Runs a command to its end. If it fails, the result says how it ended and has the end of its output."""
    variables = {}
    if jail:
        home = Path(tempfile.mkdtemp(dir=log.parent))  # for a compiler's caches, which no other hand-in may share
        variables, jail = toolchains.variables(home), jail.with_folders(writable=[folder, home])
    group, deadline = ProcessGroup(argv, log, variables, cwd=folder, jail=jail), time.monotonic() + BUILD_SECONDS
    try:
        while not (ending := group.ending()):
            if time.monotonic() > deadline:
                raise _PostponedError(f"{name} had not ended after {BUILD_SECONDS:g} s")
            time.sleep(0.02)
    finally:
        group.kill()
    if sent := outside_signal(group.leader.returncode):
        raise _PostponedError(f"{name} got {sent.name}; grade it again with memory to spare")
    if not group.leader.returncode:
        return []
    return [f"{name} {ending}", *(f"output: {line}".replace(str(folder), ".") for line in tail(log))]


@dataclass(frozen=True, slots=True)
class _Program:
    """A solution that is ready to run. `argv` starts it here, and `build` and `words` in the student's own folder."""

    challenge: Challenge
    folder: Path
    runs: Path
    argv: Sequence[str]
    words: Sequence[str]
    build: Sequence[str]
    jail: Jail | None
    notes: list[str] = field(default_factory=list)

    def scores(self, lab: Lab, part: int, seeds: Sequence[int]) -> list[Score]:
        """Returns the scores of one part. A check has to hold in every seed, and a bar counts only if the part does."""
        settings = settings_of(self.argv, self.challenge.parts[part])
        settings = replace(settings, node_timeout=NODE_SECONDS, wall_limit=RUN_SECONDS, jail=self.jail)
        correct, bars = _check_name(settings), bars_of(settings)
        lost: dict[str, tuple[str, str]] = {}
        for seed in seeds:
            played, verdict = self._play(replace(settings, seed=seed))
            failed = [result.finding for result in verdict.results if not result.as_expected]
            wrong = sorted((f for f in failed if f.check not in bars), key=lambda f: f.outcome != "violated")
            if wrong or (verdict.outcome != "holds" and not failed):
                ended = Finding("run", "unknown", verdict.reason, because=[f"stderr: {x}" for x in played.stderr])
                lost = dict.fromkeys(bars, (f"unknown until {correct} holds", ""))
                lost[correct] = self._explain(wrong[0] if wrong else ended, part, seed)
                break
            for finding in failed:
                lost.setdefault(finding.check, self._explain(finding, part, seed))
        scores = []
        for name in (correct, *bars):
            most = lab.checks[name].points
            reason, detail = lost.get(name, (f"holds in {len(seeds)} of {len(seeds)} seeds", ""))
            unknown = name != correct and correct in lost
            scores.append(Score(name, most * (name not in lost), most, reason, detail=detail, unknown=unknown))
        return scores

    def _play(self, settings: Settings) -> tuple[NodeRun, Verdict]:
        """Returns a run whose verdict is the program's own. Raises _PostponedError if there is none."""
        for _ in range(ATTEMPTS):
            folder = self.runs / "run"
            remove_tree(folder)
            folder.mkdir()
            played, verdict = judge(settings, folder, twice=False)
            if played.too_slow:
                raise _PostponedError(verdict.reason)
            if played.was_killed:
                # No guard keeps such a program from killing itself to get another try, so the grade says it.
                self.notes.append(f"seed {settings.seed} was played again, since a node was killed")
                continue
            delay = max((result.finding.figures.get(DELAYED, 0.0) for result in verdict.results), default=0.0)
            if not delay and (not played.behind or verdict.outcome != "unknown" or played.blamed):
                return played, verdict
        if played.was_killed:
            remedy = "unless the program kills itself, grade it again with memory to spare"
            raise _PostponedError(f"none of {ATTEMPTS} runs came to its end, and a node was killed; {remedy}")
        raise _PostponedError(
            f"the machine fell behind real time in {ATTEMPTS} runs, at last by {played.behind or delay:.2f} s with "
            f"{played.messages:,} messages between servers; grade it again with CPU to spare"
        )

    def _explain(self, finding: Finding, part: int, seed: int) -> tuple[str, str]:
        """Returns the reason and the lines below it. They name no path of this machine."""
        proof = [line for line in finding.because if not finding.summary.startswith(line)]
        # A proof begins with the first violations and ends with the faults, and stderr ends with the error.
        if len(proof) > EXPLAINED:
            proof[EXPLAINED // 3 :] = ["...", *proof[EXPLAINED // 3 - EXPLAINED :]]
        run = ["capstan", "lab", "run", "--challenge", self.challenge.name]
        run += ["--part", str(part + 1)] * (len(self.challenge.parts) > 1)
        run += ["--seed", str(seed), "--bin", self.words[0], *["--"] * (len(self.words) > 1), *self.words[1:]]
        again = " && ".join(shlex.join(words) for words in (self.build, run) if words)
        lines = [f"seed {seed}: {finding.summary}", *proof, f"again:  {again}"]
        reason, *detail = (one_line(line.replace(str(self.folder), "."), 1000) for line in lines)
        return reason, "\n".join(detail)
