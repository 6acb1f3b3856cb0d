"""Writes states into a folder, one after the other. It rewrites only what differs, or what a recovery has changed.

A program may have left anything in that folder, so no link in it is ever followed.
"""

import os
import stat
from collections.abc import Hashable
from pathlib import Path
from typing import NamedTuple

from capstan.crash_states.disk import Disk, File, apply, write_all
from capstan.crash_states.entries import Entry, entries_of
from capstan.crash_states.state import State
from cluster.proc.remove_tree import remove_tree
from cluster.proc.volumes.record import Record, chunks_of


class _Made(NamedTuple):
    identity: Hashable
    stamp: tuple[int, ...]


class StateFolder:
    """A folder with one folder for each volume of a record. Its methods raise OSError."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self._top = os.fsencode(path)
        self._made: dict[bytes, _Made] = {}
        self._record: Record | None = None
        path.mkdir(parents=True)

    def forget(self) -> None:
        """Lets the next state be written whole."""
        self._made = {}

    def write(self, disk: Disk, state: State) -> None:
        if disk.record is not self._record:  # each record has its own numbers of files and calls
            self._record = disk.record
            self.forget()
        wanted = dict(entries_of(disk, state, self._top))
        for each in wanted.values():
            self._made.pop(each.first, None)  # a new link changes the stamp of the first name too
        self._clear(wanted)
        for path, each in wanted.items():
            if path not in self._made:
                self._made[path] = _make(disk, path, each)

    def is_untouched(self) -> bool:
        """Returns whether no file has been changed or removed since `write`."""
        return all(_stamp(path) == made.stamp for path, made in self._made.items())

    def _clear(self, wanted: dict[bytes, Entry]) -> None:
        """Removes all that cannot stay as it is."""
        staying, folders = {}, [self._top]
        while folders:
            for entry in list(os.scandir(folders.pop())):
                path, each = entry.path, wanted.get(entry.path)
                if each and each.file.is_folder and entry.is_dir(follow_symlinks=False):
                    os.chmod(path, _mode(each.file))
                    folders.append(path)
                elif each and not each.first and self._is_as_made(path, each):
                    staying[path] = self._made[path]
                elif errors := remove_tree(Path(os.fsdecode(path))):
                    raise errors[0]
        self._made = staying

    def _is_as_made(self, path: bytes, wanted: Entry) -> bool:
        made = self._made.get(path)
        return made is not None and made.identity == wanted.identity and made.stamp == _stamp(path)


def _mode(file: File) -> int:
    """Returns its mode with the owner's access added, which this process needs if it has no user namespace."""
    return stat.S_IMODE(file.mode) | (0o700 if file.is_folder else 0o400)


def _make(disk: Disk, path: bytes, wanted: Entry) -> _Made:
    file = wanted.file
    if file.is_folder:
        os.makedirs(path, exist_ok=True)
    elif wanted.first:
        os.link(wanted.first, path, follow_symlinks=False)
    elif stat.S_ISLNK(file.mode):
        os.symlink(file.text, path)
    elif stat.S_ISREG(file.mode):
        _fill(disk, path, wanted)
    else:
        os.mknod(path, file.mode)
    if not stat.S_ISLNK(file.mode):
        os.chmod(path, _mode(file))
    return _Made(wanted.identity, _stamp(path))


def _fill(disk: Disk, path: bytes, wanted: Entry) -> None:
    fd = os.open(path, os.O_RDWR | os.O_CREAT | os.O_EXCL, 0o600)
    try:
        if wanted.file.size:
            with disk.place_of(wanted.file).open("rb") as durable:
                for offset, data in chunks_of(durable.fileno()):
                    write_all(fd, data, offset)
            os.ftruncate(fd, wanted.file.size)
        apply(disk.record, wanted.remains.arrived, fd)
        os.ftruncate(fd, wanted.remains.size)
    finally:
        os.close(fd)


def _stamp(path: bytes) -> tuple[int, ...]:
    try:
        found = os.lstat(path)
    except OSError:
        return ()
    if stat.S_ISDIR(found.st_mode):
        return (found.st_ino,)
    return found.st_ino, found.st_size, found.st_mtime_ns, found.st_ctime_ns
