"""The two ways to grade the hand-ins of a class: solutions of a lab side by side, and programs one after the other."""

import os
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial

from capstan.cli.process_pool import pool_context, process_pool
from capstan.course.labs.definition import Lab
from capstan.course.labs.grading import Grade, hidden_seeds, ungraded
from capstan.course.labs.handins.exports import HandIn
from capstan.course.labs.handins.students import Judge
from capstan.course.labs.handins.tree import written
from capstan.course.labs.isolation import Isolation
from capstan.course.labs.process.client import one_line
from capstan.course.labs.process.parallel import become_worker, usable_cores
from capstan.course.labs.rubrics import Terms
from capstan.course.labs.submission import Submission, grade_submission
from capstan.course.maelstrom.challenges import Challenge
from capstan.course.maelstrom.grading import grade_challenge, lab_of
from cluster.base.errors import UsageError


@contextmanager
def lab_judge(
    lab: Lab, key: bytes, isolation: Isolation, terms: Terms, jobs: int | None, count: int
) -> Iterator[Judge]:
    """Yields a judge for `count` hand-ins, which grades `jobs` of them at a time, or by default one for each core."""
    jobs = min(jobs or len(usable_cores()), count)

    def work_for(submission: Submission, student: str) -> Callable[[], Grade]:
        seeds = hidden_seeds(lab, key, submission.owner or student)
        return partial(grade_submission, lab, submission, student, seeds, hidden=True, isolation=isolation, terms=terms)

    if jobs <= 1:
        yield lambda _, submission, student: work_for(submission, student)
        return
    places = pool_context().SimpleQueue()
    for number in range(jobs):
        places.put(number)
    with process_pool(jobs, partial(_prepare_worker, places.get, jobs)) as pool:
        yield lambda _, submission, student: pool.submit(_in_worker, work_for(submission, student)).result


def _prepare_worker(own_number: Callable[[], int], jobs: int) -> None:
    become_worker(own_number(), jobs, lambda *_: sys.exit())


def _in_worker(work: Callable[[], Grade]) -> Grade:
    """The pool would take an exit for a result and go on. By now the solution's process has been ended."""
    try:
        return work()
    except SystemExit:
        os._exit(1)


@dataclass(frozen=True, slots=True)
class ChallengeJudge:
    """Grades programs in any language. Their clocks are real, so only one runs at a time."""

    challenge: Challenge
    key: bytes
    command: Sequence[str]
    isolation: Isolation
    build: Sequence[str]

    def __call__(self, hand_in: HandIn, submission: Submission, student: str) -> Callable[[], Grade]:
        return partial(self._grade, hand_in, submission.owner or student)

    def _grade(self, hand_in: HandIn, student: str) -> Grade:
        try:
            with written(hand_in.opened()) as folder:
                grade = grade_challenge(
                    self.challenge, folder, student, self.key, self.command, self.isolation, self.build
                )
        except UsageError as error:
            grade = ungraded(lab_of(self.challenge), student, str(error))
        grade.folder = one_line(hand_in.place, 4096)
        return grade
