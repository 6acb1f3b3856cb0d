"""Chooses the Python that runs a clone: the present one if it has the libraries, and otherwise that of `.venv`."""

from collections.abc import Sequence
from pathlib import Path

from capstan.cli.startup.installer import Environment, InstallError, errors_as_exit
from capstan.cli.startup.process import restart
from cluster.base.libraries import clone_project, unmet
from cluster.base.program import split_folder

_REPEATABLE = (
    *("down", "heal", "resume", "federation down"),
    *("ls", "status", "faults", "why", "get", "describe", "logs", "top", "federation status"),
    *("help", "--help", "-h", "version", "--version"),
)
"""These commands only end or show something. None gives a verdict, or starts a process that could lack a library."""


def is_repeatable(args: Sequence[str]) -> bool:
    """Returns whether the command may be tried before its libraries are complete, and be run again if it fails."""
    words = split_folder(args)[1]
    return any(words[: len(command)] == command for command in map(str.split, _REPEATABLE))


def ensure_libraries(folder: str, may_postpone: bool = False) -> bool:
    """Returns True if this Python can run Capstan. Otherwise it starts the command again in the virtual environment in
    `folder`, after installing what is missing there.

    With `may_postpone`, an environment that has worked before is left as it is, and False says that it is incomplete.
    So a cluster can be stopped without a registry, and without waiting for another installation."""
    project = clone_project()
    if project is None:
        return True  # an installed package is its installer's to look after
    environment, requirements = Environment(Path(folder)), project["dependencies"]
    postpones = may_postpone and environment.was_ever_finished()
    with errors_as_exit():
        if environment.is_running():
            missing = unmet(requirements)
            if environment.is_finished() and not missing:
                environment.warn_if_moved()
                return True
            if postpones:
                if missing:
                    environment.warn_of_missing(missing)
                return False
            _repair(environment, requirements)
        elif not unmet(requirements):
            return True
        elif not environment.is_finished() and not postpones:
            environment.install(unless=environment.is_finished)
        try:
            restart(python=str(environment.python))
        except OSError:
            raise environment.unusable() from None


def _repair(environment: Environment, requirements: list[str]) -> None:
    """Installs into the running environment, as after a `git pull` that has brought a new requirement."""
    environment.install(unless=lambda: environment.is_finished() and not unmet(requirements))
    if missing := unmet(requirements):  # another start would install again, without end
        remedy = "check PYTHONPATH and `pip config list`"
        raise InstallError(f"{environment.python} lacks {missing[0]} although pip has installed it; {remedy}")
