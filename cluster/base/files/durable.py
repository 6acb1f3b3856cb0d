"""Files and folders that survive a loss of power: a name is durable only when its folder is synced too (fsync(2))."""

import errno
import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import IO

_never_remade: set[Path] = set()
"""The folder that this process lives in and those above it, both as they are named and with links resolved."""


def sync_file(fd: int) -> None:
    """Returns when the file would survive a loss of power.

    By Apple's fsync(2), the drive may still hold the data in its cache and reorder it, unless F_FULLFSYNC is used."""
    if sys.platform == "darwin":
        import fcntl

        try:
            fcntl.fcntl(fd, fcntl.F_FULLFSYNC)
            return
        except OSError as error:
            # Some file systems lack it. Any other failure counts, since a second sync would report success.
            if error.errno not in (errno.ENOTSUP, errno.EOPNOTSUPP, errno.ENOTTY, errno.EINVAL):
                raise
    os.fsync(fd)


def sync_folder(folder: Path) -> None:
    fd = os.open(folder, os.O_RDONLY | os.O_CLOEXEC)
    try:
        sync_file(fd)
    finally:
        os.close(fd)


def never_remake(home: Path) -> None:
    """Keeps this process, and those that it forks, from making `home` or a folder above it. It replaces an earlier one.

    A cluster takes a moment to notice that its folder was deleted. A kubelet that starts a pod in that moment would
    otherwise bring the folder back, open to other accounts and to git, and write the pod's token into it."""
    _never_remade.clear()
    for path in _spellings(home):
        _never_remade.update((path, *path.parents))


def refuse_remaking(missing: Path) -> None:
    """Raises FileNotFoundError if `never_remake` forbids this process to make the folder."""
    if _never_remade and not _never_remade.isdisjoint(_spellings(missing)):
        raise FileNotFoundError(errno.ENOENT, "the folder was deleted or moved", str(missing))


def _spellings(path: Path) -> tuple[Path, Path]:
    return Path(os.path.abspath(path)), Path(os.path.realpath(path))


def make_folder(folder: Path) -> None:
    """Makes a folder and the missing ones above it. Raises OSError, also for one that `never_remake` covers."""
    if not folder.is_dir():
        refuse_remaking(folder)
        make_folder(folder.parent)
        folder.mkdir(exist_ok=True)
        sync_folder(folder.parent)


def private_opener(path: str, flags: int) -> int:
    """Lets `open` create a file that only its owner can read, since it may come to hold a password."""
    return os.open(path, flags, 0o600)


def replace_file(path: Path, data: bytes, mode: int = 0o644, *, sync: bool = True) -> None:
    """All or nothing, and at no time with other permissions than `mode`. `sync` False: for a file that is made again
    if a loss of power damages it."""
    with replacing(path, mode, sync=sync) as file:
        file.write(data)


@contextmanager
def replacing(path: Path, mode: int = 0o666, *, sync: bool = True) -> Iterator[IO[bytes]]:
    """Yields a file that takes the place of `path` when it is complete and synced. Raises OSError, naming `path`."""
    aside = path.with_name(path.name + ".aside")
    try:
        aside.unlink(missing_ok=True)
        with open(os.open(aside, os.O_WRONLY | os.O_CREAT | os.O_EXCL | os.O_CLOEXEC, mode), "wb") as file:
            yield file
            if sync:
                file.flush()
                sync_file(file.fileno())
        aside.replace(path)
    except OSError as error:
        raise OSError(error.errno, error.strerror, str(path)) from None
    finally:
        with suppress(OSError):
            aside.unlink()
    if sync:
        sync_folder(path.parent)
