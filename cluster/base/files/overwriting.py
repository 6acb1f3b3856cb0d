"""The one rule for every place that a command writes to: it destroys nothing that Capstan has not made.

In a folder, Capstan chooses the names of the files. It replaces its own earlier output there, and refuses the folder if
anything else has one of those names. The record of a run, a hunt or an answer cannot always be made again, so it is not
replaced either. A file that the user names outright may be replaced, unless the same command reads it.

A command asks here before it begins its work, so that a refusal costs nothing. Each function raises UsageError.
"""

import os
import re
import stat
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from pathlib import Path

from cluster.base.errors import UsageError
from cluster.base.files.listing import entries

type OwnTest = Callable[[Path], bool]
"""Tells whether the file or folder that stands in a place is Capstan's own, and may be replaced."""

_HEAD_BYTES = 8192


def never(path: Path) -> bool:
    return False


def always(path: Path) -> bool:
    return True


def begins_with(pattern: str) -> OwnTest:
    """Returns a test that knows a file by a regular expression for its beginning.

    Unlike a list of written files, that also works for a copy and for the output of an earlier release."""

    def is_own(path: Path) -> bool:
        if not path.is_file():  # opening a pipe would wait for a writer
            return False
        try:
            with path.open("rb") as file:
                head = file.read(_HEAD_BYTES)
        except OSError:
            return False
        return re.match(pattern, head.decode(errors="replace"), re.DOTALL) is not None

    return is_own


def require_room(folder: Path, outputs: Mapping[str, OwnTest], option: str = "--out") -> None:
    """Refuses a folder in which something foreign has the name of one of the `outputs`. A name may have slashes."""
    with _looking_at(folder, option):
        for name, is_own in outputs.items():
            path = folder
            *subfolders, last = Path(name).parts
            for part in subfolders:
                path /= part
                if path.is_symlink() or (path.exists() and not path.is_dir()):
                    raise _in_the_way(path, option)
            path /= last
            # Capstan writes no links, and writing through one would change a file somewhere else.
            if path.is_symlink() or (path.exists() and not is_own(path)):
                raise _in_the_way(path, option)


def require_whole_folder(folder: Path, is_own: OwnTest = never, option: str = "--out") -> None:
    """Refuses a folder with anything foreign in it, for a command that learns its files' names only as it works."""
    with _looking_at(folder, option):
        for path in entries(folder) if folder.is_dir() else ():
            if not is_own(path):
                text = f"{folder} is not empty: it has {path.name}"
                raise UsageError(text, place=option, remedy="name a new or an empty folder")


def require_new(path: Path, status: int = 2) -> None:
    """Refuses a name that is taken, for a file or a folder that is never replaced."""
    if os.path.lexists(path):
        text = "exists already, and is left as it is"
        raise UsageError(text, place=str(path), remedy="choose another name", status=status)


def refuse_input(file: Path, inputs: Iterable[Path]) -> None:
    """Refuses to replace one of the command's `inputs`, under whatever name or link.

    The inputs are only listed if the file exists, so a generator may be slow."""
    try:
        target = file.stat()
    except OSError:
        return  # nothing would be replaced, and writing says what else is wrong
    if not stat.S_ISREG(target.st_mode):
        return  # a terminal can be both standard input and standard output
    for each in inputs:
        with suppress(OSError):
            if os.path.samestat(target, each.stat()):
                also = "" if os.path.abspath(each) == os.path.abspath(file) else f" as {each}"
                text = f"the command reads this file{also}"
                raise UsageError(text, place=str(file), remedy="name another for the result")


def require_replaceable(file: Path, inputs: Iterable[Path]) -> None:
    """Refuses an input or a special file, for a result that is written aside and then takes the file's place."""
    if not file.parent.is_dir():
        raise UsageError("its folder does not exist", place=str(file), remedy="make it first, or name another file")
    if file.exists() and not file.is_file():  # a device or a pipe would be gone afterwards
        raise UsageError("this is not an ordinary file", place=str(file), remedy="name another for the result")
    refuse_input(file, inputs)


def files_below(path: Path) -> Iterator[Path]:
    """Yields a file, or all files below a folder, as the inputs of a command."""
    if not path.is_dir():
        yield path
    for folder, _, names in path.walk():
        yield from (folder / name for name in names)


@contextmanager
def _looking_at(folder: Path, option: str) -> Iterator[None]:
    """Refuses a folder that cannot be made or looked into."""
    remedy = "name another folder"
    try:
        existing = next(each for each in (folder, *folder.absolute().parents) if os.path.lexists(each))
        if not existing.is_dir():
            raise UsageError(f"{existing} is no folder", place=option, remedy=remedy)
        yield
    except OSError as error:
        raise UsageError(f"{error.filename or folder}: {error.strerror}", place=option, remedy=remedy) from None


def _in_the_way(path: Path, option: str) -> UsageError:
    remedy = f"move it away, or name another folder with {option}" if option else "move it away"
    return UsageError("this is not Capstan's own output, and would be replaced", place=str(path), remedy=remedy)
