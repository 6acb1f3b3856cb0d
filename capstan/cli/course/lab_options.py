"""The options and checks that several `lab` commands share."""

import shlex
from collections.abc import Iterator, Sequence
from pathlib import Path

import click

from capstan.course.labs.autograder import is_autograder
from capstan.course.labs.definition import Lab, find_lab
from capstan.course.labs.isolation import Isolation
from capstan.course.labs.process.client import one_line
from capstan.course.labs.rubrics import RUBRICS
from capstan.course.labs.submission import IDENTITY
from capstan.course.labs.trials.registry import validate
from capstan.course.maelstrom.challenges import CHALLENGES
from cluster.base.errors import UsageError
from cluster.base.files.overwriting import begins_with, files_below, require_replaceable
from cluster.proc.sandbox import jail

KEY_BYTES = 16
_KEY_FILE = "capstan.lab.key"
HAND_IN = click.Path(exists=True, path_type=Path)
INPUT = click.Path(exists=True, dir_okay=False, path_type=Path)
OUTPUT = click.Path(dir_okay=False, writable=True, path_type=Path)
COUNT = click.IntRange(1, 1_000_000)
_is_table_or_report = begins_with(
    r'folder,student,points,of,|<\?xml[^>]*>\s*<testsuites|\{\s*("score": |"schema": "classroom50/)'
)


class _KeyFile(click.Path):
    def get_missing_message(self, param: click.Parameter, ctx: click.Context | None = None) -> str:
        return (
            "The key is a file with your secret, from which the hidden seeds are drawn. "
            "Make it once with `openssl rand -hex 16 > course.key`, and give --key course.key"
        )


def _name(context: click.Context, option: click.Parameter, value: str) -> str:
    if value != one_line(value, 200):
        raise UsageError("not a name", place="--student", remedy="one line of at most 200 characters")
    return value


def _key(context: click.Context, option: click.Parameter, file: Path) -> bytes:
    context.meta[_KEY_FILE] = file
    with file.open("rb") as stream:
        key = stream.read(4096).strip()
    if len(key) < KEY_BYTES:
        problem = f"a key of fewer than {KEY_BYTES} bytes can be guessed"
        raise UsageError(problem, place=str(file), remedy="make one with `openssl rand -hex 16`")
    return key


student_option = click.option(
    "--student", default="", callback=_name, help="The student's name, from which the lab's parameters are drawn."
)
lab_option = click.option("--lab", "name", default="", help=f"Number or folder; by default the one in {IDENTITY}.")
key_option = click.option(
    "--key",
    type=_KeyFile(exists=True, dir_okay=False, path_type=Path),
    required=True,
    callback=_key,
    help="A file with the teacher's secret.",
)
junit_option = click.option("--junit", type=OUTPUT, help="Write JUnit XML.")
rubric_option = click.option(
    "--rubric", type=click.Choice(RUBRICS), help="Under safety, the default, a wrong answer leaves 30 % at most."
)
challenge_option = click.option(
    "--challenge", type=click.Choice(list(CHALLENGES)), help="Grade programs in any language on this challenge."
)
run_option = click.option(
    "--run", "start", default="", metavar="CMD", help="With --challenge: start a node in a hand-in with it."
)
build_option = click.option(
    "--build", default="", metavar="CMD", help="With --challenge: run it once in each hand-in first."
)
unconfined_option = click.option(
    "--unconfined",
    is_flag=True,
    envvar="CAPSTAN_UNCONFINED",
    help="Run hand-ins with your rights, your files and your network.",
)


def isolation_for(wrap: Sequence[str], unconfined: bool, private: Sequence[Path | None]) -> Isolation:
    """Returns the isolation of `grade`, which also hides the key. Prints whether hand-ins are confined.

    Raises UsageError if this machine cannot confine them, and the teacher has chosen no other way."""
    if wrap:
        click.echo(f"Solutions run with your rights, unless `{shlex.join(wrap)}` takes them away.", err=True)
    elif unconfined:
        click.echo("Solutions run with your rights, so they can read your key and each other.", err=True)
    elif why := jail.unavailable():
        ways = "give --wrap CMD to start them in a container or another account, or --unconfined to trust them"
        problem = f"hand-ins cannot be kept from your files and the network here, since {why}"
        raise UsageError(problem, place="lab grade", remedy=f"{ways}; or {jail.remedy()}")
    else:
        click.echo("Solutions run confined, without your files and without a network.", err=True)
    key = click.get_current_context().meta.get(_KEY_FILE)
    return Isolation(tuple(wrap), unconfined, tuple(path.absolute() for path in (key, *private) if path))


def checked_lab(name: str) -> Lab:
    lab = find_lab(name)
    validate(lab)
    return lab


def teachers_lab(name: str) -> Lab:
    """Returns a lab with its solution. Raises UsageError in a students' package."""
    lab = checked_lab(name)
    if not lab.has_reference:
        remedy = "teachers need the whole Capstan, and not the package for students"
        raise UsageError("has no folder reference", place=f"lab {lab.name}", remedy=remedy)
    return lab


def require_results(results: Sequence[Path | None], read: Sequence[Path | None] = ()) -> None:
    """Raises UsageError if a result could not be written, or would replace the key or something that is `read`."""
    context = click.get_current_context(silent=True)
    key = context.meta.get(_KEY_FILE) if context else None
    for result in filter(None, results):
        require_replaceable(result, _inputs([*read, key], result))


def _inputs(paths: Sequence[Path | None], result: Path) -> Iterator[Path]:
    """A hand-in is read with all its files, under any name. Only an earlier result in it is no input."""
    for path in filter(None, paths):
        if not path.is_dir() or not is_own_result(result):
            yield from files_below(path)


def is_own_result(file: Path) -> bool:
    return _is_table_or_report(file) or is_autograder(file)
