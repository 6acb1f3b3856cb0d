"""Undoes a rename that has replaced a file or a folder, so that a process that dies meanwhile loses neither.

No single call gives two files their old names. Moving the new file away first would leave the target without a file,
while the old one is only in the scratch folder, which does not outlast its server. So the first step only adds a name:

    step  a file                                   a folder, which has replaced an empty one
    1     the new file gets its old name as well   an empty folder is made at the old name
    2     the kept file replaces it at the target  the two are exchanged

The added name must not stay either: a program that wrote its next version there would overwrite the target in place.
A note in the scratch folder therefore lets the fork server take the first step back before it clears that folder.
"""

import errno
import os
from collections.abc import Iterator
from contextlib import contextmanager, suppress

from cluster.proc.syscalls import rename

EXCHANGE = 2
_NOTE = b"/putting-back"


def put_back_file(source: bytes, target: bytes, kept: bytes, scratch: bytes) -> None:
    """Moves the file at `target` to `source`, and the one at `kept` to `target`. After an OSError nothing has moved."""
    with _between_steps(source, target, scratch):
        os.link(target, source, follow_symlinks=False)
        os.rename(kept, target)


def put_back_folder(source: bytes, target: bytes, mode: int, scratch: bytes) -> None:
    """Moves the folder at `target` to `source`, and leaves an empty one with this `mode`. Raises OSError."""
    with _between_steps(source, target, scratch):
        os.mkdir(source, mode)
        try:
            rename(source, target, EXCHANGE)
        except OSError as error:
            if error.errno != errno.EINVAL:
                raise
            # This file system, such as NFS, cannot exchange. Only an empty folder is at risk.
            os.rename(target, source)
            os.mkdir(target, mode)


def settle_put_back(scratch: bytes) -> None:
    """Takes back the first step, if the server with this scratch folder has died before the second."""
    with suppress(OSError, ValueError), open(scratch + _NOTE, "rb") as note:  # without a whole note no step was made
        ino, source, target, _ = note.read().split(b"\0")
        _take_back(source, target, int(ino))


@contextmanager
def _between_steps(source: bytes, target: bytes, scratch: bytes) -> Iterator[None]:
    ino, disk = os.lstat(target).st_ino, os.getcwdb()
    with suppress(OSError), open(scratch + _NOTE, "wb") as note:  # on a full disk the steps are safe without it
        note.write(b"%d\0%s\0%s\0" % (ino, os.path.join(disk, source), os.path.join(disk, target)))
    try:
        yield
    except OSError:
        with suppress(OSError):  # the first step has failed
            _take_back(source, target, ino)
        raise
    finally:
        with suppress(FileNotFoundError):
            os.unlink(scratch + _NOTE)


def _take_back(source: bytes, target: bytes, ino: int) -> None:
    if os.lstat(target).st_ino != ino:
        return  # the second step was made
    if os.lstat(source).st_ino == ino:
        os.unlink(source)
    else:
        os.rmdir(source)
