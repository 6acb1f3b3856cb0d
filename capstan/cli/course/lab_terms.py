"""The options by which a teacher says what is graded, and under which terms. A hand-in has no say in these."""

from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

import click

from capstan.cli.course.lab_options import rubric_option
from capstan.course.labs.definition import Lab
from capstan.course.labs.rubrics import SAFETY, VERSION, Terms
from cluster.base.errors import UsageError

_rubric_version_option = click.option(
    "--rubric-version", type=click.IntRange(1, VERSION), help="Use the list of unsafe mistakes of an earlier handout."
)
_lab_version_option = click.option(
    "--lab-version", type=click.IntRange(1), help="Leave out the cases that this earlier text of the lab rules out."
)


def terms_options(command: Callable[..., Any]) -> Callable[..., Any]:
    """Adds --rubric, --rubric-version and --lab-version."""
    return rubric_option(_rubric_version_option(_lab_version_option(command)))


def named_terms(
    lab: Lab, rubric: str | None, rubric_version: int | None, lab_version: int | None, otherwise: Terms
) -> Terms:
    """Returns the terms that the options name, and for the rest those of `otherwise`. Raises UsageError."""
    if lab_version and lab_version > lab.version:
        remedy = "give that or an earlier one, or use a newer copy of the lab"
        raise UsageError(f"lab {lab.name} has version {lab.version}", place="--lab-version", remedy=remedy)
    if rubric_version and (rubric or otherwise.rubric or lab.rubric) != SAFETY:
        remedy = f"leave it out, or give --rubric {SAFETY}"
        raise UsageError(f"only the rubric {SAFETY} has versions", place="--rubric-version", remedy=remedy)
    version = rubric_version or (VERSION if rubric else otherwise.rubric_version)
    return Terms(rubric or otherwise.rubric, version, lab_version or otherwise.lab_version)


def require_outside(lab: Lab, hand_ins: Sequence[Path]) -> None:
    """Raises UsageError if the lab is part of a hand-in. In a student's folder, `--lab 2` would take a subfolder 2."""
    for path in hand_ins:
        if lab.folder.is_relative_to(path.resolve()):
            problem = f"the lab at {lab.folder} is part of the hand-in {path}, where a student can change it"
            raise UsageError(problem, place="--lab", remedy="give the whole path of your own copy of the lab")
