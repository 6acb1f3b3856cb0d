"""The states of the later labs are too large to copy, so their search plays the cases of each row in turn.

A step such as `get.0.3` is the case 3 of the row `get` in the way 0. A fourth part is the round, if that is not 0.
Each round has other delays, leaders and disks.
"""

from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Sequence
from contextlib import closing
from dataclasses import replace
from functools import partial
from itertools import islice
from math import ceil

from capstan.course.labs.process.client import OutOfCpuError, SolutionError, one_line
from capstan.course.labs.process.parallel import in_order
from capstan.course.labs.search.holding import MOST_MESSAGES, Row
from capstan.course.labs.search.plans import PLANS
from capstan.course.labs.search.world import NO_EXCEPTION, TRIAL, Outcome, Step, text_of
from capstan.course.labs.simulation import ANY_LOSS, Simulation, Solution, StopTrial
from capstan.course.labs.trace import Trace
from cluster.base.errors import UsageError


def search(solution: Solution, factor: float, only: Collection[str] | None = None) -> Outcome:
    """Plays `factor` times as many rows as the plan has. Raises OutOfCpuError if the CPU limit is reached.

    With `only`, a row goes on with new hosts after a case that breaks another rule without being unsafe."""
    rows = [row for row in PLANS[solution.lab.search] if _is_allowed(row, solution)]
    cases: Counter[str] = Counter()
    planned = list(islice(_rounds(rows, ceil(factor)), int(factor * len(rows))))
    with closing(in_order(solution, partial(_search_row, only), planned)) as results:
        for (round_, row), (count, failing) in zip(planned, results, strict=True):
            cases[row.topic] += count
            if failing:
                return _confirmed(solution, row, round_, failing, cases)
    return Outcome([], cases=cases)


def _is_allowed(row: Row, solution: Solution) -> bool:
    started = solution.lab_version
    if started is None or started == solution.lab.version:  # a teacher's own lab counts its versions from 1
        return True
    return row.since <= started


def leaves_out_rows(solution: Solution) -> bool:
    """Returns whether the plan has cases that the text in the student's folder rules out."""
    return not all(_is_allowed(row, solution) for row in PLANS.get(solution.lab.search, ()))


def _search_row(only: Collection[str] | None, solution: Solution, turn: tuple[int, Row]) -> tuple[int, list[int]]:
    """Returns how many cases were played, and the numbers of those that led to a failure, if there is one."""
    round_, row = turn
    first, count = 1, 0
    while first <= MOST_MESSAGES:
        sim = Simulation(solution, TRIAL, round_, None, ANY_LOSS)
        played = _play(sim, row, range(first, MOST_MESSAGES + 1))
        count += len(played)
        if sim.out_of_cpu:
            raise OutOfCpuError(sim.error)
        if not sim.failures:
            break
        if only is None or any(failure.unsafe or rule in only for rule, failure in sim.failures.items()):
            return count, played
        first += max(1, len(played))
    return count, []


def _rounds(rows: Sequence[Row], rounds: int) -> Iterator[tuple[int, Row]]:
    for round_ in range(rounds):
        for row in rows:
            yield round_, row


def _confirmed(solution: Solution, row: Row, round_: int, played: list[int], cases: Counter[str]) -> Outcome:
    """Returns the failure of the last case alone if it fails on new hosts too, and else that of the whole row."""
    for numbers in (played[-1:], played):
        order = [(row.word, (row.way, number, round_) if round_ else (row.way, number)) for number in numbers]
        sim, _ = replay(solution, order)
        if sim.out_of_cpu:
            raise OutOfCpuError(sim.error)
        if found := next(iter(sim.failures.values()), None):
            return Outcome([], found, cases=cases)
    return Outcome([], doubt="the same calls gave other answers in a replay; do they depend on id() or hash()?")


def _play(sim: Simulation, row: Row, numbers: Iterable[int]) -> list[int]:
    """Plays these cases, up to one that fails or does not exist. Returns the numbers of those that exist."""
    solution, played = sim.solution, []
    sim.rng.seed(f"{row.word}/{row.way}/{sim.seed}")
    try:
        solution.process.ask("begin", solution.files, solution.lab.imports)
        case = None
        for number in numbers:
            played.append(number)
            case = case or row.begin(sim)
            sim.reset_steps()
            sim.scenes.clear()
            if not case(number):
                return played[:-1]
    except StopTrial:
        pass
    except OutOfCpuError as error:
        sim.error, sim.out_of_cpu = str(error), True
    except SolutionError as error:
        try:
            sim.require(False, NO_EXCEPTION, str(error), "a host stops")
        except StopTrial:
            return played
    return played


def replay(solution: Solution, order: Sequence[Step]) -> tuple[Simulation, list[str]]:
    """Plays cases of one row, and returns the traced run and the scenes of the last case as numbered sentences.

    Raises UsageError if the steps are not those of one row."""
    rows = {(row.word, row.way): row for row in PLANS[solution.lab.search]}
    names = {(word, numbers[:1], numbers[2:]) for word, numbers in order}
    if len(names) != 1 or any(len(n) not in (2, 3) or (word, n[0]) not in rows for word, n in order):
        remedy = "copy it from a line `again:` of this lab"
        raise UsageError(f"not an order of the search of lab {solution.lab.name}", place="--order", remedy=remedy)
    word, way, round_ = names.pop()
    sim = Simulation(solution, TRIAL, round_[0] if round_ else 0, Trace(), ANY_LOSS)
    _play(sim, rows[word, way[0]], [numbers[1] for _, numbers in order])
    steps = [one_line(f"{number}. {scene}") for number, scene in enumerate(sim.scenes, 1)]
    for rule, failure in sim.failures.items():
        sim.failures[rule] = replace(failure, after="", order=text_of(order), steps=tuple(steps))
    return sim, steps
