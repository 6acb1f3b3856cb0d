"""Plays the mutants of a lab's reference until they lose points, and reports those that keep them."""

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from functools import cached_property
from itertools import chain, product, zip_longest
from pathlib import PurePosixPath
from typing import Literal

from capstan.course.labs import grading, harmless
from capstan.course.labs.definition import OTHER_RULES, Lab, read_files, shipped_lab, with_constants
from capstan.course.labs.mutants import Mutant, mutants_of, with_bounded_loops
from capstan.course.labs.process.client import SolutionError, SolutionProcess
from capstan.course.labs.scenarios.marks import marked_parts
from capstan.course.labs.scenarios.preparing import students_files
from capstan.course.labs.search import explore
from capstan.course.labs.search.world import NO_EXCEPTION
from capstan.course.labs.simulation import ANY_LOSS, Simulation, Solution
from cluster.base.errors import UsageError

BAR_PERCENT = 98
_BAR_OF_SCENARIOS = 95
"""Their search is general, and knows nothing of the lab's protocol."""
SEEDS = 20
"""The seeds after which a mutant has survived. More would find rare failures, and cost as much for each survivor."""
CPU_SECONDS = 1_000_000
"""The limit of the one process that plays all mutants. Each call and each trial has a limit of its own."""

Finding = tuple[Literal["ok", "FAIL", "note"], str]


@dataclass(frozen=True, slots=True)
class Loss:
    """A loss of points, with the lab that took them, whether the solution crashed, and the grader's reason."""

    lab: str
    crashed: bool
    reason: str


class UnfairReference(Exception):
    """The unchanged reference loses points, so a mutant's loss would prove nothing."""


class Mutation:
    """The mutants of the files in a lab's own reference folder, and what its harmless.yaml says of them."""

    def __init__(self, lab: Lab) -> None:
        self.lab, file = lab, lab.folder / harmless.FILE
        self.has_bar = file.exists()
        self._bar = _BAR_OF_SCENARIOS if lab.scenarios else BAR_PERCENT
        self.entries = harmless.read_entries(file) if self.has_bar else []
        self.harmless = {mutant for entry in self.entries if entry.why for mutant in entry.mutants}
        self.sources = _own_sources(lab)
        self._later = {name: _later_lab(name, str(file)) for entry in self.entries for name in entry.labs}
        self._judges: dict[tuple[str, str], _Judge] = {}

    @cached_property
    def mutants(self) -> list[Mutant]:
        """Raises UnfairReference for a file that is not Python."""
        constants = [name.upper() for name in self.lab.parameters_of("")]
        try:
            found = [mutant for file, text in self.sources.items() for mutant in mutants_of(file, text, constants)]
        except SyntaxError as error:
            raise UnfairReference(f"{error.filename}:{error.lineno}: {error.msg}") from None
        return _in_students_lines(self.lab, self.sources, found) if self.lab.scenarios else found

    def stale(self) -> Iterator[str]:
        """Yields a sentence for each entry that names a mutant which does not exist."""
        known = set(self.mutants)
        for entry in self.entries:
            for mutant in entry.mutants:
                if mutant not in known:
                    yield f"{harmless.FILE}: {entry.place} has no mutant `{mutant.old}` -> `{mutant.new}`"
            if not entry.new and not any(map(entry.covers, known)):
                yield f"{harmless.FILE}: {entry.place} has no mutants" + f" of `{entry.old}`" * bool(entry.old)

    def play(self, mutant: Mutant, process: SolutionProcess, seeds: int = SEEDS) -> Loss | None:
        """Returns the first loss of points, or None for a survivor. Raises UnfairReference."""
        later = [self._later[name] for entry in self.entries if entry.covers(mutant) for name in entry.labs]
        text = self._text(mutant)
        plays = [self._judge(lab, mutant.file).play(text, process, seeds) for lab in (self.lab, *later)]
        # The labs take turns, since most mutants lose in the first seed of the lab that judges them.
        return next(filter(None, chain.from_iterable(zip_longest(*plays))), None)

    def search(self, mutant: Mutant, process: SolutionProcess) -> Loss | None:
        """Returns the loss in the lab's search, which costs as much as all seeds. Raises UnfairReference."""
        if not self.lab.search:
            return None
        return self._judge(self.lab, mutant.file).search(self._text(mutant), process)

    def _text(self, mutant: Mutant) -> str:
        return with_bounded_loops(mutant.apply(self.sources[mutant.file]))

    def _judge(self, lab: Lab, file: str) -> _Judge:
        if (key := (str(lab.folder), file)) not in self._judges:
            self._judges[key] = _Judge(lab, file, self.sources[file])
        return self._judges[key]

    def report(self, losses: Mapping[Mutant, Loss | None]) -> Iterator[Finding]:
        """Yields the wrong entries of harmless.yaml and the summary, for all mutants or for a part of them."""
        for mutant, loss in losses.items():
            if loss and mutant in self.harmless:
                yield "FAIL", f"{harmless.FILE}: {mutant} is caught: {loss.reason}"
        for entry in self.entries:
            covered = [mutant for mutant in self.mutants if entry.covers(mutant)] if entry.labs else []
            if covered and all(mutant in losses for mutant in covered):
                catchers = {loss.lab for mutant in covered if (loss := losses[mutant])}
                for name in entry.labs:
                    if self._later[name].name not in catchers:
                        yield "FAIL", f"{harmless.FILE}: no mutant of {entry.place} is left for lab {name} to catch"
        yield self._summary(losses)

    def survivors(self, losses: Mapping[Mutant, Loss | None]) -> list[Mutant]:
        return [mutant for mutant, loss in losses.items() if not loss and mutant not in self.harmless]

    def _summary(self, losses: Mapping[Mutant, Loss | None]) -> Finding:
        if not self.mutants:
            return "note", "no mutants: the lab's own reference has no Python to change"
        caught = [loss for loss in losses.values() if loss]
        crashed, survived = sum(loss.crashed for loss in caught), len(self.survivors(losses))
        later = Counter(loss.lab for loss in caught if loss.lab != self.lab.name)
        whole = len(losses) == len(self.mutants)
        text = f"{len(losses)}{'' if whole else f' of {len(self.mutants)}'} mutants: "
        text += f"{len(caught) - crashed} caught by a rule, {crashed} only by a crash, "
        text += f"{len(losses) - len(caught) - survived} harmless, {survived} survived"
        text += "".join(f"; lab {name} caught {count}" for name, count in sorted(later.items()))
        harmful = len(caught) + survived + len(set(self.mutants) - losses.keys() - self.harmless)
        missed = 100 * survived > (100 - self._bar) * harmful
        if whole and harmful:
            text += f"; {1000 * len(caught) // harmful / 10:g} % lose points"
        if not self.has_bar:
            return "note", f"{text}; with a {harmless.FILE}, the lab must reach {self._bar} %"
        if missed or whole:
            return "FAIL" if missed else "ok", f"{text}; the bar is {self._bar} %"
        return "note", f"{text}; only a run of all mutants can reach the bar"


def _in_students_lines(lab: Lab, sources: Mapping[str, str], mutants: Iterable[Mutant]) -> list[Mutant]:
    """Students write the marked lines, and the whole of a module that only those import."""
    own, skeleton = students_files(lab), lab.files("skeleton", lab.parameters_of(""))
    marked = {file: set(chain(*marked_parts(text, file))) for file, text in sources.items()}

    def is_written(mutant: Mutant) -> bool:
        name = PurePosixPath(mutant.file).name
        return name in own and (name not in skeleton or mutant.line in marked[mutant.file])

    return list(filter(is_written, mutants))


def _own_sources(lab: Lab) -> dict[str, str]:
    """Returns the Python files of the reference folder and of its variants, by their paths in it."""
    folder = lab.folder / "reference"
    sources = read_files(folder)
    for value in dict.fromkeys(str(value) for choices in lab.parameters.values() for value in choices if value):
        if (folder / value).is_dir():
            sources |= {f"{value}/{name}": text for name, text in read_files(folder / value).items()}
    return {file: text for file, text in sources.items() if file.endswith(".py")}


def _later_lab(name: str, place: str) -> Lab:
    try:
        return shipped_lab(name)
    except UsageError:
        raise UsageError(f"no lab {name!r}", place=place, remedy="`labs` names shipped labs") from None


class _Account:
    """The points of one solution on its way through a number of seeds."""

    def __init__(self, lab: Lab, seeds: int) -> None:
        self._lab, self._seeds, self._tally = lab, seeds, grading.Tally(lab)
        self._failed: dict[str, dict[int, str]] = {}

    def add(self, sim: Simulation) -> None:
        self._tally.add(sim)
        for rule, failure in sim.failures.items():
            if (name := rule if rule in self._lab.checks else OTHER_RULES) in self._lab.checks:
                self._failed.setdefault(name, {}).setdefault(sim.seed, failure.sentence)

    def certain_loss(self) -> Loss | None:
        """Returns a loss that the remaining seeds cannot undo."""
        for name, sentences in self._failed.items():
            check = self._lab.checks[name]
            if grading.points_for(check, len(sentences), self._seeds) < check.points:
                return Loss(self._lab.name, False, f"{name}: {next(iter(sentences.values()))}")
        return Loss(self._lab.name, True, self._tally.error) if self._tally.error else None

    def final_loss(self) -> Loss | None:
        """Returns the loss if no further seed is played, which includes a check that no run has reached."""
        lost = (score for score in self._tally.scores(hidden=True) if not score.passed)
        return next((Loss(self._lab.name, False, f"{score.name} {score.reason}") for score in lost), None)


class _Judge:
    """A lab that plays its reference with another text in one file. Each seed is another student's."""

    def __init__(self, lab: Lab, file: str, original: str) -> None:
        self._lab, self._path, self._original = lab, PurePosixPath(file), with_bounded_loops(original)
        self._students: dict[int, tuple[dict[str, object], dict[str, str]]] = {}
        self._unchanged_runs: dict[tuple[int, str], Simulation] = {}
        self._search_is_fair = False

    def play(self, text: str, process: SolutionProcess, seeds: int) -> Iterator[Loss | None]:
        """Yields None for each seed after which the points may still be whole, and then the loss if there is one."""
        lab, most = self._lab, max(seeds, self._lab.public)
        cheapest_first = sorted(lab.trials, key=lambda trial: self._unchanged(process, 0, trial).steps)
        account, failed = _Account(lab, most), []
        for seed in range(most):
            solution = self._solution(text, process, seed)
            for sim in grading.play(solution, seed, stop_at=ANY_LOSS, trials=cheapest_first):
                account.add(sim)
                if sim.failures or sim.error:
                    failed.append((seed, sim.trial))
                    if loss := account.certain_loss():
                        self._require_fair(self._reference(process, failed, most).certain_loss())
                        yield loss
                        return
            yield None
            # A share of a few seeds says little, so a mutant that is behind plays as many as `lab check` does.
            if seed + 1 >= seeds and not account.final_loss():
                return
        self._require_fair(self._reference(process, product(range(most), lab.trials), most).final_loss())
        yield account.final_loss()

    def search(self, text: str, process: SolutionProcess) -> Loss | None:
        loss = self._searched(text, process)
        if loss and not self._search_is_fair:
            self._require_fair(self._searched(self._original, process))
            self._search_is_fair = True
        return loss

    def _searched(self, text: str, process: SolutionProcess) -> Loss | None:
        try:
            found = explore.search(self._solution(text, process, 0), 1).found
        except SolutionError as error:
            return Loss(self._lab.name, True, str(error))
        if found is None:
            return None
        reason = f"{explore.check_of(self._lab, found.rule)}: {found.sentence}"
        return Loss(self._lab.name, found.rule == NO_EXCEPTION, reason)

    def _reference(self, process: SolutionProcess, runs: Iterable[tuple[int, str]], seeds: int) -> _Account:
        account = _Account(self._lab, seeds)
        for seed, trial in runs:
            account.add(self._unchanged(process, seed, trial))
        return account

    def _unchanged(self, process: SolutionProcess, seed: int, trial: str) -> Simulation:
        if (seed, trial) not in self._unchanged_runs:
            (sim,) = grading.play(self._solution(self._original, process, seed), seed, trials=[trial])
            self._unchanged_runs[seed, trial] = sim
        return self._unchanged_runs[seed, trial]

    def _require_fair(self, loss: Loss | None) -> None:
        if loss:
            raise UnfairReference(f"the unchanged {self._path} loses points in lab {loss.lab}: {loss.reason}")

    def _solution(self, text: str, process: SolutionProcess, seed: int) -> Solution:
        lab = self._lab
        if seed not in self._students:
            parameters = lab.parameters_of(str(seed))
            for name, choices in lab.parameters.items():
                # A file of a variant is played with the value that it is for, and no other variant may hide a file.
                fitting = [value for value in choices if str(value) == self._path.parent.name]
                fitting = fitting or [
                    v for v in choices if not (lab.folder / "reference" / str(v) / self._path).exists()
                ]
                if fitting and parameters[name] not in fitting:
                    parameters[name] = fitting[seed % len(fitting)]
            self._students[seed] = parameters, lab.files("reference", parameters)
        parameters, files = self._students[seed]
        return Solution(lab, files | {self._path.name: with_constants(text, parameters)}, parameters, process, True)
