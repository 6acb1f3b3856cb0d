"""Does a lab grade fairly: full points for the reference, none for the skeleton, each wrong solution caught?"""

import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import closing
from dataclasses import replace
from math import gcd
from statistics import median

from capstan.course.labs import grading, likelihoods
from capstan.course.labs.definition import OTHER_RULES, Lab, WrongSolution, edited
from capstan.course.labs.likelihoods import percent
from capstan.course.labs.process.client import SolutionProcess
from capstan.course.labs.process.parallel import in_order
from capstan.course.labs.scenarios import preparing
from capstan.course.labs.scenarios.handed_out import entry_points
from capstan.course.labs.search import explore
from capstan.course.labs.simulation import Solution
from cluster.base.errors import UsageError
from cluster.base.wording import counted

CAUGHT_SHARE = 0.95
MOST_CHANCE_LOSS = 0.01
"""A lab of scenarios may cost a correct solution points in this share of its grades."""
_MORE_ANSWERS = (
    "give the trial a longer run or its workload a higher `rate`, and faults that hit every correct solution"
)
SEARCHED_SETS = 4
"""The search differs between students only in their parameters, so a few of them are enough."""
_REWORDED = {
    r"reported \[\]": "reported no change,",
    r"with the pods \['Failed'\]": "leaves a failed pod",
    r"with the pods \[\]": "leaves no pod",
    "its labels are .*': ''": 'has the label .*=""',
    "lacks the labels": "lacks the label",
    r"has \['10.1.*where Service and slices say \[": "has the endpoint.*where Service and slices say (the|no) endpoint",
}
"""A teacher's copy of a lab of an earlier release has these `says`. Each stands for the sentence of today."""

Line = tuple[bool, str]
"""Whether it is as it should be, and what was found."""


def verify(lab: Lab, seeds: int, sets: int, jobs: int = 1) -> Iterator[Line]:
    """Each seed and each set is another student's, with other parameters."""
    preparing.require_portable(lab)
    place = f"{lab.folder / 'wrong.yaml'}"
    for name, wrong in lab.wrong.items():
        _validate(lab, wrong, f"{place}: {name}")
    searches = sum(wrong.search for wrong in lab.wrong.values()) * SEARCHED_SETS
    searches += SEARCHED_SETS if lab.scenarios else 0
    seconds = grading.cpu_seconds((seeds + sets * lab.hidden) * lab.cost, searches * lab.search_cost)
    with SolutionProcess(seconds) as process:
        yield from _reference(lab, process, seeds, jobs)
        if searches and lab.search:
            reference = replace(_solution(lab, process, "reference", 0), jobs=jobs)
            yield _searched_reference(reference, min(1, seeds / lab.hidden))
        if lab.scenarios:
            yield from _without_work(lab, process, jobs)
        else:
            empty = grading.grade(_solution(lab, process, "skeleton", 0), "0", [0], {})
            explained = any(score.failure for score in empty.scores) and not empty.error
            yield explained and not empty.points, f"skeleton: {empty.error or f'{empty.points} points'}"
        if not lab.wrong and not lab.scenarios:
            yield False, "there are no wrong solutions"
        for name, wrong in lab.wrong.items():
            students = range(min(sets, SEARCHED_SETS) if wrong.search else sets)
            found = [_catch(_solution(lab, process, "reference", n, wrong.replace), wrong, n) for n in students]
            caught = sum(ok for ok, _ in found)
            good = caught >= CAUGHT_SHARE * len(found)
            example = next(text for ok, text in found if ok == good)
            yield good, f"{name}: caught by {wrong.check} in {caught} of {len(found)} sets: {example}"


def _without_work(lab: Lab, process: SolutionProcess, jobs: int) -> Iterator[Line]:
    """A skeleton may have no points only because it raises. So hosts that do nothing are tried too."""
    assert lab.scenarios is not None
    skeleton, idle = replace(_solution(lab, process, "skeleton", 0), jobs=jobs), dict[str, str]()
    for file, function in entry_points(skeleton.files, lab.scenarios, lab.scenarios.public()):
        idle[file] = idle.get(file, "") + f"async def {function}(host, **arguments):\n    pass\n"
    for name, solution in (("skeleton", skeleton), ("hosts that do nothing", replace(skeleton, files=idle))):
        tally = grading.tally_of(solution, range(lab.public))
        earning = [score for score in tally.scores(hidden=True) if score.points]
        if earning:
            remedy = "let `requires` name a check that only a working solution passes"
            points, names = sum(score.points for score in earning), ", ".join(score.name for score in earning)
            yield False, f"{name}: {points} points, for {names}; {remedy}"
        else:
            yield True, f"{name}: 0 points" + (f" ({tally.error})" if tally.error else "")


def _validate(lab: Lab, wrong: WrongSolution, place: str) -> None:
    if wrong.check not in lab.checks:
        raise UsageError(f"no check {wrong.check!r}", place=place, remedy=f"one of {', '.join(lab.checks)}")
    if wrong.search and not lab.search:
        raise UsageError("the lab has no search", place=place, remedy="remove `search`, or name one in lab.yaml")
    edited(lab.files("reference", lab.parameters_of("0")), wrong.replace, place)
    try:
        re.compile(wrong.says)
    except re.error as error:
        raise UsageError(f"`says` is no regular expression: {error}", place=place) from None


def _solution(
    lab: Lab, process: SolutionProcess, part: str, student: int, replace: Mapping[str, str] | None = None
) -> Solution:
    parameters = lab.parameters_of(str(student))
    return Solution(lab, edited(lab.files(part, parameters), replace or {}, lab.name), parameters, process, True)


def _play_reference(solution: Solution, seed: int) -> list[grading.Played]:
    return grading.play_seed(_solution(solution.lab, solution.process, "reference", seed), seed)


def _reference(lab: Lab, process: SolutionProcess, seeds: int, jobs: int = 1) -> Iterator[Line]:
    tally = grading.Tally(lab)
    figures: dict[str, list[float | str]] = {name: [] for name in lab.questions}
    sample = []
    with closing(in_order(Solution(lab, {}, {}, process, jobs=jobs), _play_reference, range(seeds))) as results:
        for seed, trials in enumerate(results):
            sample.append(trials)
            for played in trials:
                tally.add(played)
                for name, value in played.figures.items():
                    figures.setdefault(name, []).append(value)
            if tally.error:
                yield False, f"reference, student and seed {seed}: {tally.error}"
                return
    yield from _points_of_reference(lab, tally, seeds)
    if lab.scenarios:
        yield _chance_loss(lab, sample)
    if lab.questions or not lab.scenarios:
        yield from _figures(lab, figures, seeds)


def _points_of_reference(lab: Lab, tally: grading.Tally, seeds: int) -> Iterator[Line]:
    lost = [score for score in tally.scores(hidden=True) if not score.passed]
    if lab.scenarios and (blind := [s.name for s in lost if preparing.misses_students_records(lab, s.name)]):
        remedy = "name your own kinds under `given` in lab.yaml, or see `self_reported`"
        yield False, f"{_for_teacher(lab, blind[0])} gets no decisions and no states of the student's hosts; {remedy}"
    for score in lost:
        example = f"; student and seed {score.failure.seed}: {score.failure.sentence}" if score.failure else ""
        yield False, f"reference: {_for_teacher(lab, score.name)} {score.reason}{example}"
    if not lost:
        yield True, f"reference: full points on {seeds} seeds"
    for name, held in tally.seldom_judged() if lab.scenarios and not lost else ():
        yield False, f"reference: only {held} of {seeds} seeds test {_for_teacher(lab, name)}; {_MORE_ANSWERS}"


def _chance_loss(lab: Lab, sample: Sequence[Sequence[grading.Played]]) -> Line:
    loss = likelihoods.chance_loss(lab, sample)
    estimate, bound = loss.likelihood.estimate, percent(loss.likelihood.bound)
    grades = f"grades of {lab.hidden} seeds"
    if not loss.check:
        allowed = f"{counted(len(sample), 'seed')} cannot rule out {bound}, and more --seeds lower that bound"
        return True, f"chance: no sign that a correct solution loses a point in {grades}; {allowed}"
    is_broken = any(loss.check in played.failures for trials in sample for played in trials)
    remedy = "mend the reference, or loosen that check or its `share`" if is_broken else _MORE_ANSWERS
    found = f"a correct solution loses a point in {percent(estimate)} of {grades} (at most {bound})"
    return estimate <= MOST_CHANCE_LOSS, f"chance: {found}, mostly at {_for_teacher(lab, loss.check)}; {remedy}"


def _figures(lab: Lab, figures: Mapping[str, list[float | str]], seeds: int) -> Iterator[Line]:
    for name, values in figures.items():
        if not values:
            yield False, f"figure {name}, of 0 runs: no run has it; let `questions` ask for one of the others"
            continue
        numbers = [value for value in values if not isinstance(value, str)]
        spread = f"{min(numbers):g} to {max(numbers):g}, median {median(numbers):g}" if numbers else ""
        answered = len(values) >= seeds or name not in lab.questions
        yield answered, f"figure {name}, of {len(values)} runs: {spread or ', '.join(sorted(map(str, set(values))))}"


def _for_teacher(lab: Lab, rule: str) -> str:
    """Returns the name of a check, and for that of a hidden trial also the one that it has there."""
    trial = lab.scenarios and lab.scenarios.trial_of(rule)
    if not trial or not trial.hidden:
        return rule
    return next(f"{rule} ({name} of {trial.file})" for name, each in trial.rules.items() if each == rule)


def _searched_reference(solution: Solution, factor: float) -> Line:
    outcome = explore.search(solution, factor)
    problem = outcome.found.sentence if outcome.found else outcome.doubt
    if outcome.found and solution.lab.scenarios:
        problem = f"the search breaks {_for_teacher(solution.lab, outcome.found.rule)}: {problem}"
    return not problem, f"reference: {problem or 'the search finds nothing'}"


def _says(wrong: WrongSolution, sentence: str) -> bool:
    return bool(re.search(_REWORDED.get(wrong.says, wrong.says), sentence))


def _catch_by_search(solution: Solution, wrong: WrongSolution) -> Line:
    failures = explore.search(solution, 1).failures
    failure = min(failures, key=lambda each: each.rule != wrong.check, default=None)
    if failure is None:
        return False, "it keeps its points"
    if explore.check_of(solution.lab, failure.rule) != wrong.check:
        return False, f"{failure.rule}: {failure.sentence}"
    return _says(wrong, failure.sentence), failure.sentence


def _catch(solution: Solution, wrong: WrongSolution, student: int) -> Line:
    """Plays a set of hidden seeds until it is certain that points are lost."""
    if wrong.search:
        return _catch_by_search(solution, wrong)
    checks = solution.lab.checks
    check, failed = checks[wrong.check], 0
    seeds = grading.hidden_seeds(solution.lab, b"verify", str(student))
    # Labs keep their costly cases for seeds that are multiples of small numbers, so those follow the first seed.
    seeds[1:] = sorted(seeds[1:], key=lambda seed: -gcd(seed, 240))
    trials: list[str] = []
    tally = grading.Tally(solution.lab)
    for seed in seeds:
        for sim in grading.play(solution, seed, stop_at=wrong.check, trials=trials):
            paid = (f for f in sim.failures.values() if wrong.check == (f.rule if f.rule in checks else OTHER_RULES))
            if failure := next(paid, None):
                failed, trials = failed + 1, [sim.trial]
                if grading.points_for(check, failed, len(seeds)) < check.points:
                    return _says(wrong, failure.sentence), failure.sentence
                break
            if sim.error:
                return False, sim.error
            tally.add(sim)
    if solution.lab.scenarios and not failed:  # hosts that answer too little break no check, and lose its points
        score = next(each for each in tally.scores(hidden=True) if each.name == wrong.check)
        if not score.passed:
            return _says(wrong, score.reason), score.reason
    return False, "it keeps its points"
