"""Turns the options of `lab run`, given by a user or by a challenge, into the settings of a run."""

import os
import re
import shutil
from collections.abc import Collection, Sequence
from dataclasses import replace
from pathlib import Path

from capstan.checkers.transactions.elle_models import FORBIDDEN
from capstan.course.maelstrom.challenges import Options
from capstan.course.maelstrom.nemesis import NEMESES
from capstan.course.maelstrom.services import SERVICES
from capstan.course.maelstrom.settings import Settings
from cluster.base.errors import UsageError
from cluster.base.units import parse_share

MAX_NODES, MAX_CLIENTS, MAX_REQUESTS = 100, 1000, 200_000
_IN_MILLISECONDS = ("latency", "max_median_latency", "max_latency")
INTERPRETERS = {".py": "python3", ".js": "node", ".rb": "ruby", ".sh": "bash"}


def settings_of(argv: Sequence[str], options: Options) -> Settings:
    """Returns the settings, with defaults for options that are absent. Raises UsageError for an impossible value."""
    given = dict(options)
    nodes = given["nodes"] = _nodes(given["nodes"])
    given["concurrency"] = _clients(given.get("concurrency", "1n"), len(nodes))
    given.update({name: given[name] / 1000 for name in _IN_MILLISECONDS if given.get(name)})
    given["nemesis"] = _words(given["nemesis"], NEMESES, "--nemesis") if given.get("nemesis") else ()
    if "consistency_models" in given:
        given["consistency_models"] = _words(given["consistency_models"], FORBIDDEN, "--consistency-models")
    if (share := given.get("availability")) is not None:
        given["availability"] = parse_share(1 if share == "total" else share, place="--availability")
    settings = replace(Settings(tuple(argv), ""), **given)
    if settings.rate * settings.time_limit > MAX_REQUESTS:
        raise UsageError(f"a run takes {MAX_REQUESTS:,} requests", remedy="lower --rate or --time-limit")
    return settings


def absolute_command(words: Sequence[str], folder: Path, place: str) -> list[str]:
    """Returns the command with absolute paths for its program and for arguments that name files in `folder`.

    A node starts in a folder of its own. Raises UsageError if there is no such program."""
    arguments = [os.path.abspath(folder / word) if word and os.path.exists(folder / word) else word for word in words]
    return [*_program_command(words[0], folder, place), *arguments[1:]]


def _program_command(word: str, folder: Path, place: str) -> list[str]:
    """Returns the words that start a program. Raises UsageError if it is absent, or its interpreter is.

    The system cannot start a script that lacks the right to execute or a `#!` line, or that has the line ends of
    Windows. Such a script is given to its interpreter."""
    program = find_program(word, folder, place)
    try:
        with open(program, "rb") as file:
            line = file.readline(256)
    except OSError:  # a binary can be started without being read
        return [program]
    if b"\0" in line or (line.startswith(b"#!") and b"\r" not in line and os.access(program, os.X_OK)):
        return [program]
    if line.startswith(b"#!"):
        interpreter = os.fsdecode(line[2:]).strip().split(maxsplit=1)
    else:
        interpreter = INTERPRETERS.get(Path(program).suffix, "").split()
    return [*(find_program(name, Path("/"), word) for name in interpreter[:1]), *interpreter[1:], program]


def find_program(word: str, folder: Path, place: str) -> str:
    """Returns the absolute path of a file in `folder` or of a program on PATH. Raises UsageError if it is neither."""
    found = folder / word if os.path.isfile(folder / word) else "/" not in word and shutil.which(word)
    if not found:
        remedy = "one file; its arguments follow `--`" if place == "--bin" else ""
        raise UsageError(f"there is no program {word!r}", place=place, remedy=remedy)
    return os.path.abspath(found)


def _nodes(text: str) -> tuple[str, ...]:
    is_count = re.fullmatch(r"[0-9]{1,3}", text)
    names = [f"n{i}" for i in range(int(text))] if is_count else [name.strip() for name in text.split(",")]
    taken = "|".join(("c[0-9]+", "clients", "all", "rest", *SERVICES))
    possible = all(re.fullmatch(rf"(?!({taken})$)[A-Za-z][A-Za-z0-9_.-]{{0,62}}", name) for name in names)
    if not possible or not 0 < len(set(names)) == len(names) <= MAX_NODES:
        remedy = f"1 to {MAX_NODES}, or different names such as n1,n2,n3; c1, c2 and so on are the clients"
        raise UsageError(f"{text!r} is not possible", place="--nodes", remedy=remedy)
    return tuple(names)


def _clients(text: str, nodes: int) -> int:
    match = re.fullmatch(r"([1-9][0-9]{0,3})(n?)", text)
    if not match or (clients := int(match[1]) * (nodes if match[2] else 1)) > MAX_CLIENTS:
        remedy = f"such as 10 or 2n, at most {MAX_CLIENTS} clients"
        raise UsageError(f"{text!r} is not possible", place="--concurrency", remedy=remedy)
    return clients


def _words(text: str, known: Collection[str], place: str) -> tuple[str, ...]:
    words = tuple(dict.fromkeys(word.strip() for word in text.split(",")))
    for word in words:
        if word not in known:
            raise UsageError(f"{word!r} is not known", place=place, remedy=f"some of {', '.join(known)}")
    return words
