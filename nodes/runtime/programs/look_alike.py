"""How a built-in program finds what the real image would read, and refuses what it cannot do as that image does."""

import functools
import os
import sys
from collections.abc import Callable, Iterable
from contextlib import suppress
from pathlib import Path

from cluster.base.errors import UsageError
from cluster.base.files.formats import check_format
from cluster.proc.network.ports import CONTAINED

Main = Callable[[list[str]], int]


class StartError(Exception):
    """The program must not start. The text says why."""


def lacks(image: str, what: str) -> str:
    """Returns the error for something that only the real image does."""
    return (
        f"Capstan's built-in {image} does not support {what}. "
        f"Use the real image: `capstan image pull {image}`, or `capstan image load FILE`"
    )


def require_format(image: str, found: object, newest: int, file: Path) -> None:
    """Raises StartError unless this release reads that version of the image's data."""
    try:
        check_format(f"the data of the built-in {image}", found, newest, str(file))
    except UsageError as error:
        raise StartError(str(error)) from None


def image_path(path: str) -> Path:
    """Returns where the container has the image's absolute `path`: below $HOME with the runtime `process`, else at
    itself."""
    return Path("/" if CONTAINED in os.environ else os.environ.get("HOME", ".")) / path.lstrip("/")


def named_file(path: str) -> Path:
    """Returns the file that an argument or a variable names."""
    return image_path(path) if path.startswith("/") and image_path(path).exists() else Path(path)


def files_at(path: str) -> list[Path]:
    """Returns the file at the image's `path`, or those below it, sorted. A volume's hidden entries are left out."""

    def below(place: Path) -> list[Path]:
        if not place.is_dir():
            return [place] if place.exists() else []
        entries = sorted(each for each in place.iterdir() if each.name != "lost+found" and each.name[0] != ".")
        return [file for entry in entries for file in below(entry)]

    return below(image_path(path))


def refuse_files(image: str, *paths: str) -> None:
    """Raises StartError if a volume or a built image has put a file where the real image would read it."""
    for path in paths:
        for file in files_at(path):
            raise StartError(lacks(image, f"the file /{file.relative_to(image_path('/'))}"))


def refuse_variables(image: str, names: Iterable[str]) -> None:
    for name in filter(os.environ.get, names):
        raise StartError(lacks(image, f"the variable {name}"))


def refuse_arguments(image: str, words: list[str]) -> None:
    """Names only the first word, without its value, which may be a secret."""
    if words:
        raise StartError(lacks(image, f"the argument {words[0].partition('=')[0]!r}"))


def variable_or_file(name: str) -> str:
    """Returns the variable, or the content of the file that NAME_FILE names, as the images of databases read
    secrets."""
    value, file = os.environ.get(name, ""), os.environ.get(f"{name}_FILE")
    if value and file:
        raise StartError(f"{name} and {name}_FILE are both set; set only one")
    return os.fsdecode(named_file(file).read_bytes()).rstrip("\n") if file else value


def port_number(text: str) -> int:
    if not (text.isascii() and text.isdigit() and len(text) < 6 and 0 < int(text) < 65536):
        raise StartError(f"{text!r} is not a port number")
    return int(text)


def reports_errors(main: Main) -> Main:
    """Makes a program end with 1 on StartError and OSError, with the reason in its log and its termination message."""

    @functools.wraps(main)
    def run(argv: list[str]) -> int:
        try:
            return main(argv)
        except (StartError, OSError) as error:
            print(f"error: {error}", file=sys.stderr, flush=True)
            with suppress(OSError), image_path("/dev/termination-log").open("r+") as message:
                message.write(str(error))
            return 1

    return run
