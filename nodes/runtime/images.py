"""The program that runs for an image: a built-in one, a command of the system, or a placeholder.

A command in a manifest is the image's file or the system's command of that name.
"""

import os
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from cluster.api.placeholders import BUILTIN_ID, IMITATION_ID, PLACEHOLDER_ID
from nodes.images.catalogue import CATALOGUE
from nodes.images.entry_point import SERVER_COMMANDS, entry_point, short_name
from nodes.images.registry import StoredImage
from nodes.runtime.absent_image import absent_warning, how_to_load

PROGRAMS = "nodes.runtime.programs"

BUILTINS: Mapping[str, str] = {
    name: f"{PROGRAMS}.{each.program}:main" for name, each in CATALOGUE.items() if each.program
}
"""Image to the function that runs instead of its program."""

COMMANDS: Mapping[str, str] = {command: BUILTINS[image] for command, image in SERVER_COMMANDS.items()}
"""Commands for which a built-in runs."""

CLIENTS = ("sh", "bash", "sleep", "redis-cli", "psql", "pg_isready", "mysql", "mariadb", "mysqladmin")
"""As first argument of the image of a database they run instead of the server."""

SHELLS = tuple(name for name in CATALOGUE if name not in BUILTINS)
"""Images that run a shell if there is no command. Without input it ends at once."""

PLACEHOLDER = f"{PROGRAMS}.placeholder:main"


@dataclass(frozen=True, slots=True)
class ImageProgram:
    """What to start: `builtin` ("module:function"), or else the command `argv`. `warning`: for an Event.
    `imitated`: the built-in image whose program plays a real server."""

    argv: tuple[str, ...]
    builtin: str = ""
    warning: str = ""
    imitated: str = ""


def image_id(image: str) -> str:
    """Returns the id of an image that the node has no files of."""
    return BUILTIN_ID + short_name(image)


def id_of_running(image: str, built: StoredImage | None, chosen: ImageProgram) -> str:
    """Returns the image id in the status of a container that runs `chosen`."""
    if chosen.builtin == PLACEHOLDER:
        return PLACEHOLDER_ID + short_name(image)
    if chosen.imitated:
        return IMITATION_ID + chosen.imitated + (f"@{built.id}" if built else "")
    return built.id if built else image_id(image)


def program(image: str, command: Sequence[str], args: Sequence[str]) -> ImageProgram:
    """Kubernetes: `command` replaces the image's entry point, `args` its arguments."""
    entry = entry_point(image, command, args)
    if entry.kind == "built-in":
        warning = absent_warning(image, "a small built-in program stands in for it")
        imitated = entry.image if CATALOGUE[entry.image].is_imitation else ""
        return ImageProgram(entry.argv, BUILTINS[entry.image], warning, imitated)
    if entry.kind == "command":
        return ImageProgram(entry.argv, warning=absent_warning(image, "the container runs a command of this machine"))
    warning = (
        f'image "{image}" has no program here and the container no command: a placeholder stands in and does nothing; '
        + how_to_load(image)
    )
    return ImageProgram(entry.argv, PLACEHOLDER, warning)


def built_program(image: StoredImage, command: Sequence[str], args: Sequence[str], home: Path | None) -> ImageProgram:
    """Returns what runs for an image on a built-in base. If its files are below `home`, a word that names one of them
    by its full path gets that prefix."""
    config = image.config
    line = [
        f"{home}{word}" if home and word.startswith("/") and os.path.isfile(f"{image.files}{word}") else word
        for word in config.command_line(command, args)
    ]
    only_options = not line or line[0].startswith("-")
    chosen = program(config.base, (), line) if only_options else program(config.base, line, ())
    if chosen.builtin != PLACEHOLDER:  # the image is there, whatever its base is
        chosen = replace(chosen, warning="")
    if not config.start_seconds:
        return chosen
    seconds = f"{config.start_seconds:f}"
    if chosen.builtin:
        return replace(chosen, argv=(seconds, chosen.builtin, *chosen.argv), builtin=f"{PROGRAMS}.slow_start:main")
    return ImageProgram(("/bin/sh", "-c", f'/bin/sleep {seconds}; exec "$@"', "sh", *chosen.argv))
