"""The libraries that Capstan and its extras need, and the commands that add them to this installation.

No command here names Capstan itself as a requirement, because `capstan` on PyPI is another project.
"""

import os
import re
import shlex
import sys
from collections.abc import Iterable, Iterator
from contextlib import suppress
from importlib.machinery import PathFinder
from pathlib import Path
from typing import Any

from cluster.base import installation

ROOT = installation.ROOT.resolve()
OLDEST_PYTHON = (3, 15)
"""launch.py has a copy, because an older Python cannot import this package."""
RAFTOS = ("--no-deps", "raftos==0.2.6")
"""These are pip's arguments for raftos, whose own pins of 2016 would replace msgpack."""

Version = tuple[int, ...]


def clone_project() -> dict[str, Any] | None:
    """Returns the table `project` of the clone's pyproject.toml, or None if this is an installed package."""
    import tomllib

    try:
        project: dict[str, Any] = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8")).get("project", {})
    except FileNotFoundError:
        return None
    # Some packages leave their own pyproject.toml in site-packages.
    return project if project.get("name") == "capstan" else None


def install_command(extras: Iterable[str]) -> str:
    """Returns the command line that adds the libraries of these extras to this installation."""
    wanted = dict.fromkeys(_requirements(extras, _extras()))
    if Path(sys.prefix, "pipx_metadata.json").exists():
        return shlex.join(("pipx", "inject", Path(sys.prefix).name, *wanted))
    return pip_command(*wanted)


def pip_command(*arguments: str) -> str:
    """Returns the command line of `pip install` for the Python that is running."""
    return shlex.join(pip_words(*arguments))


def pip_words(*arguments: str) -> tuple[str, ...]:
    # uv makes environments without pip. The usual `find_spec` would wake a hook of setuptools, which can warn.
    if PathFinder.find_spec("pip") is None:
        return ("uv", "pip", "install", "--python", sys.executable, *arguments)
    return (sys.executable, "-m", "pip", "install", *arguments)


def _requirements(extras: Iterable[str], declared: dict[str, list[str]]) -> Iterator[str]:
    for extra in extras:
        for requirement in declared.get(extra, ()):
            if included := re.fullmatch(r"capstan\[(.*)\]", requirement):
                yield from _requirements(included[1].split(","), declared)
            else:
                yield requirement


def _extras() -> dict[str, list[str]]:
    if project := clone_project():
        return dict(project["optional-dependencies"])
    from importlib import metadata

    extras: dict[str, list[str]] = {}
    for distribution in metadata.distributions(name="capstan", path=[str(ROOT)]):
        for line in distribution.requires or ():
            if found := re.fullmatch(r"(.*?) *; extra == .(.*).", line):
                extras.setdefault(found[2], []).append(found[1])
    return extras


def unmet(requirements: Iterable[str]) -> list[str]:
    """Returns the requirements that this Python does not meet. Each has the form `name>=version; condition`.

    Every command passes here, so it reads only the names of folders: `importlib.metadata` would double a short one's
    time, and `packaging` is not installed yet."""
    installed, missing = _installed_versions(), []
    for line in requirements:
        requirement, _, condition = line.partition(";")
        if condition and not _holds(condition):
            continue
        requirement = requirement.partition(",")[0]  # an upper bound only leads the installer to a wheel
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
    if " or " in condition:
        return any(map(_holds, condition.split(" or ")))
    if " and " in condition:
        return all(map(_holds, condition.split(" and ")))
    facts = {"sys_platform": sys.platform, "platform_machine": os.uname().machine}
    match condition.replace("'", "").split():
        case name, "==", value if name in facts:
            return facts[name] == value
        case name, "!=", value if name in facts:
            return facts[name] != value
    raise ValueError(f"pyproject.toml has the condition {condition!r}; teach it to {__file__}")


def _normalized(name: str) -> str:
    return re.sub(r"[-_.]+", "-", name).lower()


def _version(text: str) -> Version:
    return tuple(map(int, re.findall(r"\d+", text)))
