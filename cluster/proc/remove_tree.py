"""Removes or opens up a folder that other programs have written into: containers, or a student's nodes.

Such a folder may hold folders without permissions, links to the user's files, and nesting beyond the limits of a path
and of Python's stack. `shutil.rmtree` fails at the first and the last.
"""

import errno
import os
import stat
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

_FOLDER = os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW | os.O_CLOEXEC


@dataclass(slots=True)
class _Level:
    """One folder on the way down, with the names in it that are still to be visited."""

    name: str
    identity: os.stat_result
    names: list[str]
    errors_before: int = 0


def remove_tree(path: Path) -> list[OSError]:
    """Removes a file, a link or a folder with all that it holds. Returns an error for each thing that is left, with its
    path as `filename`; none if `path` is gone or never existed. Links are not followed, and a file system that is
    mounted below `path` is not entered."""
    return _walk(
        path, lambda parent, name, _: os.unlink(name, dir_fd=parent), lambda parent, name: os.rmdir(name, dir_fd=parent)
    )


def make_accessible(path: Path) -> list[OSError]:
    """Lets the owner read every file below `path`, and list, enter and change every folder. No other bit of a mode
    changes. Links, mounts and errors are treated as by `remove_tree`."""

    def make_readable(parent: int, name: str, found: os.stat_result) -> None:
        if stat.S_ISREG(found.st_mode) and not found.st_mode & stat.S_IRUSR:
            _grant_access(parent, name, found.st_mode | stat.S_IRUSR)

    return _walk(path, make_readable, lambda parent, name: None)


def _walk(
    path: Path, at_file: Callable[[int, str, os.stat_result], None], after_folder: Callable[[int, str], None]
) -> list[OSError]:
    """Visits all that is no folder with `at_file`, and each folder with `after_folder` unless something in it has
    failed. Both get the parent's descriptor and a name. The owner gets full access to each folder on the way."""
    errors: list[OSError] = []
    try:
        fd = os.open(path.parent, _FOLDER & ~os.O_NOFOLLOW)
    except FileNotFoundError, NotADirectoryError:
        return errors
    except OSError as error:
        return [error]
    levels = [_Level(str(path.parent), os.fstat(fd), [path.name])]

    def note(error: OSError, name: str) -> None:
        if error.errno != errno.ENOENT:
            errors.append(OSError(error.errno, error.strerror, os.path.join(*(each.name for each in levels), name)))

    # Only the deepest folder is open, so that depth costs no descriptors.
    try:
        while levels[-1].names or len(levels) > 1:
            level = levels[-1]
            if level.names:
                name = level.names.pop()
                try:
                    found = os.lstat(name, dir_fd=fd)
                    if not stat.S_ISDIR(found.st_mode):
                        at_file(fd, name, found)
                    elif len(levels) > 1 and found.st_dev != level.identity.st_dev:
                        raise OSError(errno.EBUSY, "a file system is mounted there")
                    else:
                        fd, names = _enter(fd, name, found)
                        levels.append(_Level(name, found, names, len(errors)))
                except OSError as error:
                    note(error, name)
                continue
            levels.pop()
            fd = _leave(fd, levels[-1].identity)
            if len(errors) == level.errors_before:  # else what is left in it has been named
                try:
                    after_folder(fd, level.name)
                except OSError as error:
                    note(error, level.name)
    except OSError as error:
        errors.append(OSError(error.errno, error.strerror, str(path)))
    finally:
        os.close(fd)
    return errors


def _enter(parent: int, name: str, found: os.stat_result) -> tuple[int, list[str]]:
    """Opens a folder in place of its parent, and lists it."""
    if found.st_mode & stat.S_IRWXU != stat.S_IRWXU:
        with suppress(OSError):  # another user's folder may still be empty, or open to all
            _grant_access(parent, name, found.st_mode | stat.S_IRWXU)
    fd = os.open(name, _FOLDER, dir_fd=parent)
    try:
        os.stat("..", dir_fd=fd)  # fails in a folder that may be read but not searched: there would be no way back
        names = os.listdir(fd)
    except OSError:
        os.close(fd)
        raise
    os.close(parent)
    return fd, names


def _leave(fd: int, expected: os.stat_result) -> int:
    """Opens the parent in place of the folder."""
    parent = os.open("..", _FOLDER, dir_fd=fd)
    if not os.path.samestat(os.fstat(parent), expected):
        os.close(parent)
        raise OSError(errno.ESTALE, "a folder was moved while it was being visited")
    os.close(fd)
    return parent


def _grant_access(parent: int, name: str, mode: int) -> None:
    """Sets a mode, also if the name has just become a link: then its target stays as it is."""
    if not hasattr(os, "O_PATH"):
        os.chmod(name, stat.S_IMODE(mode), dir_fd=parent, follow_symlinks=False)
        return
    fd = os.open(name, os.O_PATH | os.O_NOFOLLOW, dir_fd=parent)  # Linux before glibc 2.32 has no lchmod
    try:
        os.chmod(f"/proc/self/fd/{fd}", stat.S_IMODE(mode))
    finally:
        os.close(fd)
