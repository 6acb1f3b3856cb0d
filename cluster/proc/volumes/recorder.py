"""Writes records (`record.py`) in a disk's file server. Every method runs under that server's lock."""

import itertools
import os
import stat
import time
from collections.abc import Iterable, Iterator, Mapping
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Any, NamedTuple

import msgpack

from cluster.base.files.state_folder import make_subfolder
from cluster.proc.volumes import record
from cluster.proc.volumes.durability import Durability, Unsynced
from cluster.proc.volumes.inodes import Entry, Inode
from cluster.proc.volumes.mounted import as_text
from cluster.proc.volumes.names import NameChange
from cluster.proc.volumes.record import Call, Kind, Name, chunks_of

_HAS_ATTRIBUTES = "{} has extended attributes, which a record does not keep"


class _Known(NamedTuple):
    number: int
    volume: str


class Recorder:
    """Records some `volumes`, each with its path on the disk and its mountPath. `first` is the number of its first
    file. After a `problem` it writes nothing more."""

    def __init__(self, folder: str, volumes: Mapping[str, tuple[bytes, str]], first: int) -> None:
        self.problem = ""
        self.since = time.monotonic()
        self._folder, self._volumes = folder, volumes
        self._known: dict[int, _Known] = {}
        """The keys are the numbers of the real inodes."""
        self._numbers = itertools.count(first + 1)
        self._count = self._bytes = 0
        self._has_begun = False
        self._packer, self._files = msgpack.Packer(), ExitStack()
        try:
            make_subfolder(Path(folder).parent)
            os.mkdir(folder)
            Path(folder, record.BEGIN).write_text(repr(self.since))
            self._calls = self._files.enter_context(open(f"{folder}/{record.CALLS}", "wb"))
            self._data = self._files.enter_context(open(f"{folder}/{record.DATA}", "wb"))
            for name, (path, mount) in volumes.items():
                self._copy_volume(name, path, mount)
        except OSError as error:
            self.spoil(f"the volumes cannot be copied: {error.strerror}")
        self._has_begun = True

    def spoil(self, problem: str) -> None:
        self.problem = self.problem or problem

    def end(self, unsynced: Iterable[Unsynced]) -> str:
        """Returns the problem. `unsynced` has the changes of the whole disk from before the record."""
        self._add("end")
        rows = [
            (record.shown_path(name, mount, as_text(path[len(top) + 1 :])), is_name)
            for path, is_name in unsynced
            for name, (top, mount) in self._volumes.items()
            if path.startswith(top + b"/")
        ]
        try:
            self._files.close()
            Path(self._folder, record.UNSYNCED).write_bytes(self._packer.pack(rows))
        except OSError as error:
            self.spoil(f"the record cannot be written: {error.strerror}")
        return self.problem

    def _add(self, kind: Kind, data: bytes | memoryview = b"", **fields: Any) -> None:
        position = self._bytes if data else record.ZEROS
        self._count += self._has_begun
        self._bytes += len(data)
        if self._count > record.MOST_CALLS or self._bytes > record.MOST_BYTES:
            limit = f"{record.MOST_CALLS:,} calls or {record.MOST_BYTES >> 30} GiB"
            self.spoil(f"the record, with the files from before it, exceeds {limit}; record less")
        if self.problem:
            return
        call = Call(time.monotonic() if self._has_begun else 0.0, kind, position=position, **fields)
        try:
            self._data.write(data)
            self._calls.write(self._packer.pack(tuple(call)))
        except OSError as error:
            self.spoil(f"the record cannot be written: {error.strerror}")

    # ── the files from before ────────────────────────────────────────────────────────────────────────────────

    def _copy_volume(self, volume: str, top: bytes, mount: str) -> None:
        found = os.lstat(top)
        folders = [(top, self._learn(found, volume))]
        self._add("volume", volume=volume, path=mount, file=folders[0][1].number, mode=found.st_mode)
        while folders and not self.problem:
            path, folder = folders.pop()
            for name in sorted(os.listdir(path)):
                inner = b"%s/%s" % (path, name)
                found = os.lstat(inner)
                known = self._copy(inner, found, folder, name)
                if stat.S_ISDIR(found.st_mode):
                    folders.append((inner, known))

    def _copy(self, path: bytes, found: os.stat_result, folder: _Known, name: bytes) -> _Known:
        if (known := self._known.get(found.st_ino)) and known.volume == folder.volume:
            self._add("link", volume=known.volume, file=known.number, names=((folder.number, name, known.number),))
            return known
        known = self._create(path, found, folder, name)
        with suppress(OSError):
            if any(each.startswith("user.") for each in os.listxattr(path, follow_symlinks=False)):
                self.spoil(_HAS_ATTRIBUTES.format(self._inside(path, known)))
        if stat.S_ISREG(found.st_mode):
            about: dict[str, Any] = {"volume": known.volume, "file": known.number}
            self._add("resize", offset=found.st_size, **about)
            with open(path, "rb") as file:
                for offset, data in itertools.takewhile(lambda _: not self.problem, chunks_of(file.fileno())):
                    self._add("write", data, offset=offset, length=len(data), size=found.st_size, **about)
        return known

    def _learn(self, found: os.stat_result, volume: str) -> _Known:
        if not self._has_begun and found.st_ino in self._known:
            self.spoil("two of its volumes have files in common")
        known = self._known[found.st_ino] = _Known(next(self._numbers), volume)
        return known

    def _create(self, path: bytes, found: os.stat_result, folder: _Known, name: bytes) -> _Known:
        known = self._learn(found, folder.volume)
        text = os.readlink(path) if stat.S_ISLNK(found.st_mode) else b""
        about: dict[str, Any] = {"volume": known.volume, "path": self._inside(path, known), "file": known.number}
        self._add("create", mode=found.st_mode, names=((folder.number, name, known.number),), text=text, **about)
        return known

    def _inside(self, path: bytes, known: _Known) -> str:
        return as_text(path[len(self._volumes[known.volume][0]) + 1 :])

    # ── calls ────────────────────────────────────────────────────────────────────────────────────────────────

    def on_file(self, kind: Kind, inode: Inode, data: bytes | memoryview = b"", **fields: Any) -> None:
        if known := self._known.get(inode.ino):
            path = self._inside(inode.path, known) if inode.links or inode.is_folder else "(removed)"
            self._add(kind, data, volume=known.volume, path=path, file=known.number, **fields)

    def synced_all(self) -> None:
        for volume in self._volumes:
            self._add("sync all", volume=volume)

    def got_attribute(self, inode: Inode) -> None:
        if known := self._known.get(inode.ino):
            self.spoil(_HAS_ATTRIBUTES.format(self._inside(inode.path, known)))

    def named(self, change: NameChange, made: os.stat_result | None) -> None:
        target, folder = change.target, self._known.get(change.target.folder.ino)
        if made is not None:
            self._known.pop(made.st_ino, None)  # a new file may get the number of one that was removed
            if folder is not None:
                self._create(target.path, made, folder, target.name)
            return
        involved = [self._known.get(each.ino) for each in (*change.folders, *change.inodes)]
        volumes = {each.volume if each else None for each in involved}
        if len(volumes) > 1:
            self.spoil("a file was moved or linked between a volume and a folder outside of it")
        elif folder is not None:
            self._add_names(change, folder)

    def _add_names(self, change: NameChange, folder: _Known) -> None:
        names = [self._name(change.target, change.inode)]
        kind: Kind = "link" if change.inode else "remove"
        old_path = b""
        if change.source:
            kind, old_path = "rename", self._inside(change.source.path, folder).encode()
            names.append(self._name(change.source, change.exchanged))
        path = self._inside(change.target.path, folder)
        self._add(kind, volume=folder.volume, path=path, file=names[0][2], names=tuple(names), text=old_path)

    def _name(self, entry: Entry, inode: Inode | None) -> Name:
        return self._known[entry.folder.ino].number, entry.name, self._known[inode.ino].number if inode else 0


class Recorders:
    """Passes the calls of a disk to the records that are being made, of which there is usually none."""

    def __init__(self) -> None:
        self._by_folder: dict[str, Recorder] = {}

    def begin(self, folder: str, volumes: Mapping[str, tuple[bytes, str]], first: int) -> str:
        """Returns why the record could not begin, or ""."""
        self._by_folder[folder] = Recorder(folder, volumes, first)
        return self._by_folder[folder].problem

    def end(self, folder: str, durability: Durability) -> str:
        """Returns why the record is not whole, or ""."""
        recorder = self._by_folder.pop(folder, None)
        return record.INTERRUPTED if recorder is None else recorder.end(durability.unsynced_since(recorder.since))

    def _active(self) -> Iterator[Recorder]:
        return (each for each in self._by_folder.values() if not each.problem)

    def _on_file(self, kind: Kind, inode: Inode, data: bytes | memoryview = b"", **fields: Any) -> None:
        for recorder in self._active():
            try:
                recorder.on_file(kind, inode, data, **fields)
            except OSError:  # a folder that was removed has no path, and its sync changes nothing
                if kind not in ("sync", "chmod"):
                    recorder.spoil("a file has lost its folder")

    def spoil(self, problem: str) -> None:
        for recorder in self._active():
            recorder.spoil(f"{problem} during the record")

    def named(self, change: NameChange, made: os.stat_result | None) -> None:
        for recorder in self._active():
            recorder.named(change, made)

    def wrote(self, inode: Inode, offset: int, data: memoryview, size: int) -> None:
        if self._by_folder:
            self._on_file("write", inode, data, offset=offset, length=len(data), size=size)

    def zeroed(self, inode: Inode, offset: int, length: int, size: int) -> None:
        if length:
            self._on_file("write", inode, offset=offset, length=length, size=size)

    def resized(self, inode: Inode, old: int, new: int) -> None:
        if new != old:
            self._on_file("resize", inode, offset=new, size=old)

    def changed_mode(self, inode: Inode, mode: int) -> None:
        self._on_file("chmod", inode, mode=inode.kind | stat.S_IMODE(mode))

    def got_attribute(self, inode: Inode) -> None:
        for recorder in self._active():
            recorder.got_attribute(inode)

    def synced(self, inode: Inode) -> None:
        self._on_file("sync", inode)

    def synced_range(self, inode: Inode, start: int, end: int) -> None:
        self._on_file("sync range", inode, offset=start, length=end - start)

    def synced_all(self) -> None:
        for recorder in self._active():
            recorder.synced_all()
