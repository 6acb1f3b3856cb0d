"""The options of the built-in redis, from a configuration file and from the command line."""

import os
import shlex
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

from nodes.runtime.programs.look_alike import StartError, image_path, lacks, named_file, port_number

ALWAYS_SO = {
    "bind": ("0.0.0.0", "*", "* -::*", "0.0.0.0 ::"),
    "protected-mode": ("no",),
    "daemonize": ("no",),
    "logfile": ("",),
    "loglevel": ("notice", "warning"),
    "maxmemory": ("0",),
    "maxmemory-policy": ("noeviction",),
    "timeout": ("0",),
}
"""Options with the values that describe what the server does anyway."""


@dataclass(slots=True)
class Options:
    """The server's settings. `save` has pairs of seconds and changes; a snapshot is written when both numbers of a pair
    are reached."""

    port: int = 6379
    password: bytes = b""
    folder: Path = field(default_factory=lambda: image_path("/data"))
    append_only: bool = False
    append_fsync: str = "everysec"
    save: tuple[tuple[int, int], ...] = ((3600, 1), (300, 100), (60, 10_000))


def parse_options(words: list[str]) -> Options:
    """Reads `[FILE] [--NAME VALUE...]...`. Raises StartError for an option that the server would not follow."""
    options = Options(port_number(os.environ.get("CAPSTAN_LISTEN_PORT") or "6379"))
    save: tuple[tuple[int, int], ...] = ()
    for name, *values in _directives(words):
        name, value = name.lower(), " ".join(values)
        if name == "port":
            options.port = port_number(value)
        elif name == "requirepass" and len(values) == 1:
            options.password = os.fsencode(value)
        elif name == "dir" and len(values) == 1:
            options.folder = image_path(value) if value.startswith("/") else options.folder / value
        elif name == "appendonly" and value.lower() in ("yes", "no"):
            options.append_only = value.lower() == "yes"
        elif name == "appendfsync" and value.lower() in ("always", "everysec", "no"):
            options.append_fsync = value.lower()
        elif name == "save" and len(value.split()) % 2 == 0 and all(map(str.isdecimal, value.split())):
            numbers = [int(number) for number in value.split()]
            options.save = save = (*save, *zip(numbers[::2], numbers[1::2], strict=True)) if numbers else ()
        elif value.lower() not in ALWAYS_SO.get(name, ()):
            raise StartError(lacks("redis", f"the option {name!r}" + " with this value" * (name in ALWAYS_SO)))
    return options


def _directives(words: list[str]) -> Iterator[list[str]]:
    lines: list[str] = []
    if words and not words[0].startswith("-"):
        lines, words = os.fsdecode(named_file(words[0]).read_bytes()).splitlines(), words[1:]
    given: list[list[str]] = []
    try:
        yield from (shlex.split(line) for line in lines if line.strip() and not line.lstrip().startswith("#"))
        for word in words:
            if word.startswith("--") and word[2:].strip():
                given.append(shlex.split(word[2:]))  # manifests often write "--appendonly yes" as one word
            elif given:
                given[-1].append(word)
            else:
                raise StartError(lacks("redis", f"the argument {word!r}"))
    except ValueError:
        raise StartError("the configuration has unbalanced quotes") from None
    yield from given
