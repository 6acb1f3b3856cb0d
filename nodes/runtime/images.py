"""The program that runs for an image: a built-in one, a command of the system, or a placeholder.

A command in a manifest is the image's file or the system's command of that name. It runs with the rights of the user
that started the cluster.
"""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from cluster.images.catalogue import CATALOGUE
from cluster.images.registry import StoredImage
from nodes.runtime._absent_image import absent_warning, how_to_load
from nodes.runtime.stages import short_name

PROGRAMS = "nodes.runtime.programs"

BUILTINS: Mapping[str, str] = {
    name: f"{PROGRAMS}.{each.program}:main" for name, each in CATALOGUE.items() if each.program
}
"""Image to the function that runs instead of its program."""

COMMANDS: Mapping[str, str] = {
    "nginx": BUILTINS["nginx"],
    "httpd-foreground": BUILTINS["httpd"],
    "redis-server": BUILTINS["redis"],
    "valkey-server": BUILTINS["valkey"],
}
"""Commands for which a built-in runs."""

CLIENTS = ("sh", "bash", "sleep", "redis-cli", "psql", "pg_isready", "mysql", "mariadb", "mysqladmin")
"""As first argument of the image of a database they run instead of the server."""
DATABASES = ("redis", "valkey", "mysql", "mariadb", "postgres")
_SERVERS = {"postgres": ("postgres",), "mysql": ("mysqld",), "mariadb": ("mariadbd", "mysqld"), "httpd": ("httpd",)}
"""Further commands for which a built-in runs, but only in its own image."""
_OWN_ARGUMENTS = ("whoami", "hpa-example", "kube-dns", "kube-ingress")
"""Built-in images whose arguments are never a command."""

SHELLS = tuple(name for name in CATALOGUE if name not in BUILTINS)
"""Images that run a shell if there is no command. Without input it ends at once."""

PLACEHOLDER = f"{PROGRAMS}.placeholder:main"


@dataclass(frozen=True, slots=True)
class ImageProgram:
    """What to start: `builtin` ("module:function"), or else the command `argv`. `warning`: for an Event."""

    argv: tuple[str, ...]
    builtin: str = ""
    warning: str = ""


def program(image: str, command: Sequence[str], args: Sequence[str]) -> ImageProgram:
    """Kubernetes: `command` replaces the image's entry point, `args` its arguments."""
    name = short_name(image)
    line = (*command, *args)
    word = line[0].rpartition("/")[2] if line else ""
    look_alike = absent_warning(image, "a small built-in program stands in for it")
    machines = absent_warning(image, "the container runs a command of this machine")
    if word in COMMANDS and (command or name in BUILTINS):
        return ImageProgram(line, COMMANDS[word], look_alike)
    if word in _SERVERS.get(name, ()):
        return ImageProgram(line, BUILTINS[name], look_alike)
    # As in the real images, a first argument that is neither an option nor a configuration file is a command.
    is_command = bool(word) and not line[0].startswith("-") and not word.endswith(".conf")
    if command or (is_command and name in BUILTINS and name not in _OWN_ARGUMENTS):
        return ImageProgram(line, warning=machines)
    if name in BUILTINS:
        return ImageProgram((name, *args), BUILTINS[name], look_alike)
    if name in SHELLS:
        return ImageProgram(tuple(args) or ("/bin/sh",), warning=machines)
    warning = (
        f'image "{image}" has no program here and the container no command: a placeholder stands in and does nothing; '
        + how_to_load(image)
    )
    return ImageProgram((image, *args), PLACEHOLDER, warning)


def built_program(image: StoredImage, command: Sequence[str], args: Sequence[str], home: Path | None) -> ImageProgram:
    """Returns what runs for an image on a built-in base. If its files are below `home`, a word that names one of them
    by its full path gets that prefix."""
    config = image.config
    line = [*command, *args] if command else [*config.entrypoint, *(args or config.cmd)]
    line = [
        f"{home}{word}" if home and word.startswith("/") and os.path.isfile(f"{image.files}{word}") else word
        for word in line
    ]
    only_options = not line or line[0].startswith("-")
    chosen = program(config.base, (), line) if only_options else program(config.base, line, ())
    if chosen.builtin != PLACEHOLDER:  # the image is there, whatever its base is
        chosen = replace(chosen, warning="")
    if not config.start_seconds:
        return chosen
    seconds = f"{config.start_seconds:f}"
    if chosen.builtin:
        return ImageProgram((seconds, chosen.builtin, *chosen.argv), f"{PROGRAMS}.slow_start:main", chosen.warning)
    return ImageProgram(("/bin/sh", "-c", f'/bin/sleep {seconds}; exec "$@"', "sh", *chosen.argv))
