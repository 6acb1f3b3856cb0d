"""Chooses the Python that runs a clone: the present one if it has the libraries, and otherwise that of `.venv`."""

from __future__ import annotations

import os
import re
import sys
from collections.abc import Iterable, Sequence
from contextlib import suppress
from pathlib import Path

from cluster._base.libraries import clone_project
from cluster._base.program import split_folder
from cluster._entrances.cli.startup.installer import Environment, InstallError, errors_as_exit
from cluster._entrances.cli.startup.process import restart

Version = tuple[int, ...]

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


def unmet(requirements: Iterable[str]) -> list[str]:
    """Returns the requirements that this Python does not meet. Each has the form `name>=version; condition`.

    Every command passes here, so it reads only the names of folders: `importlib.metadata` would double a short one's
    time, and `packaging` is not installed yet."""
    installed, missing = _installed_versions(), []
    for line in requirements:
        requirement, _, condition = line.partition(";")
        if ">=" not in requirement:
            continue  # an upper bound only leads the installer to a wheel, and a newer version works too
        if condition and not _holds(condition):
            continue
        name, least = requirement.split(">=")
        if installed.get(_normalized(name), ()) < _version(least):
            missing.append(requirement)
    return missing


def _installed_versions() -> dict[str, Version]:
    versions: dict[str, Version] = {}
    for folder in sys.path:
        with suppress(OSError):
            for entry in os.listdir(folder):
                if found := re.fullmatch(r"(.+?)-(\d.*)\.(dist|egg)-info", entry):
                    versions.setdefault(_normalized(found[1]), _version(found[2]))
    return versions


def _holds(condition: str) -> bool:
    match condition.replace("'", "").split():
        case "sys_platform", "==", name:
            return sys.platform == name
        case "sys_platform", "!=", name:
            return sys.platform != name
        case "python_version", "<", version:
            return sys.version_info[:2] < _version(version)
    raise ValueError(f"pyproject.toml has the condition {condition!r}; teach it to {__file__}")


def _normalized(name: str) -> str:
    return re.sub(r"[-_.]+", "-", name).lower()


def _version(text: str) -> Version:
    return tuple(map(int, re.findall(r"\d+", text)))
