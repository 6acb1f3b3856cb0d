"""Writes one layer: a folder that an unprivileged overlay with `userxattr` can stack on the layers below it.

Every file belongs to the user who unpacks it. Modes and times are kept, with three exceptions: setuid and setgid bits
are dropped, the owner may read each file, and the owner may change each folder. Without the last two, an ordinary user
could neither build on the layer nor delete it. Device nodes, hard links to them and extended attributes are left
out.

Nothing is written through a link. The parent of each entry is first resolved inside the stack, and then made of real
folders.
"""

import errno
import os
import posixpath
import stat
import tarfile
from collections.abc import Iterable, Sequence
from contextlib import suppress
from pathlib import Path

from cluster.proc.remove_tree import remove_tree
from nodes.images.stack import Stack, children, make_opaque
from nodes.images.streams import CHUNK, BadImage, Digesting, contents, tar_entries, too_large

MAX_LAYER_BYTES, MAX_ENTRIES = 10 * 10**9, 500_000
_WHITEOUT, _OPAQUE_MARK = ".wh.", ".wh..wh..opq"
_ZEROS = bytes(CHUNK)
_LATEST = 2**33
"""Seconds since 1970 that every file system can store."""


class LayerWriter:
    """Fills `folder`, which it makes. Paths are those inside the image; a later entry replaces an earlier one.

    Methods raise OSError, and BadImage past a limit. `finish` must be called last."""

    def __init__(self, folder: Path, lower: Sequence[Path]) -> None:
        folder.mkdir()
        folder.chmod(0o755)
        self._root = str(folder)
        self.stack = Stack([*lower, folder])
        self._parents: dict[str, str] = {}
        self._times: dict[str, float] = {}
        self._whiteouts: set[str] = set()
        self._devices: set[str] = set()
        self._entries = self._bytes = 0

    def count(self, size: int) -> None:
        """Counts one entry against the limits, before it is written."""
        self._entries += 1
        self._bytes += max(size, 0)
        if self._bytes > MAX_LAYER_BYTES:
            raise too_large(MAX_LAYER_BYTES)
        if self._entries > MAX_ENTRIES:
            raise BadImage(f"it has more than the limit of {MAX_ENTRIES} entries", "split it into several layers")

    def folder(self, path: str, mode: int, mtime: float) -> None:
        if not path.strip("/"):
            return
        place = self._place(path)
        if not self._is_folder(place):
            self._make_folder(place)
        os.chmod(place, mode & 0o1777 | 0o700)
        self._times[place] = mtime

    def file(self, path: str, mode: int, mtime: float, pieces: Iterable[bytes]) -> None:
        place = self._cleared(path)
        with open(place, "xb") as file:
            for piece in pieces:
                if piece == _ZEROS:
                    file.truncate(file.seek(CHUNK, os.SEEK_CUR))
                else:
                    file.write(piece)
        os.chmod(place, mode & 0o777 | 0o400)
        _set_time(place, mtime)

    def symlink(self, path: str, target: str, mtime: float) -> None:
        place = self._cleared(path)
        os.symlink(target, place)
        _set_time(place, mtime)

    def fifo(self, path: str, mode: int, mtime: float) -> None:
        place = self._cleared(path)
        os.mkfifo(place)
        os.chmod(place, mode & 0o777)
        _set_time(place, mtime)

    def device(self, path: str) -> None:
        """Leaves a device node out, which an ordinary user cannot make. What it replaces is gone all the same."""
        self._devices.add(self._resolved(path))
        if self.stack.find(path, follow=False) is not None:
            self._cleared(path)
            self.whiteout(path)

    def hard_link(self, path: str, target: str) -> None:
        found = self.stack.find(target, follow=False)
        if found is None and self._resolved(target) in self._devices:
            self.device(path)
            return
        if found is None or found.folders:
            raise BadImage(f"{path!r} is a hard link to {target!r}, which is no file of the image")
        if found.source != self._place(path):
            os.link(found.source, self._cleared(path), follow_symlinks=False)

    def whiteout(self, path: str) -> None:
        """Hides what the lower layers have at `path`. What this layer has there stays."""
        if self.stack.find(path, follow=False) is None:  # a whiteout that hides nothing would show in listings
            return
        place = self._place(path)
        if self._is_folder(place):
            self._make_opaque(place)
        elif not os.path.lexists(place):
            try:
                os.mknod(place, stat.S_IFCHR, 0)
            except PermissionError:
                raise BadImage("this system cannot mark a file as deleted", "Linux 5.12 or later can") from None
            self._whiteouts.add(place)
            self._parents.clear()

    def opaque(self, path: str) -> None:
        """Hides what the lower layers have in the folder `path`."""
        place = self.parent(path)
        if place != self._root:
            self._make_opaque(place)
            return
        for name in children(self.stack.roots[1:]):  # the overlay ignores the attribute on a layer's root
            self.whiteout(name)

    def parent(self, path: str) -> str:
        """Makes the folder `path` in this layer and returns where it is. Folders that only lower layers have keep their
        mode and time."""
        if (known := self._parents.get(path)) is not None:
            return known
        place = self._root
        for name, entry in self.stack.walk(path):
            place = f"{place}/{name}"
            if entry is not None and not entry.folders:
                raise OSError(errno.ENOTDIR, os.strerror(errno.ENOTDIR), path)
            if entry is None or entry.source != place:
                self.count(0)
                self._make_folder(place)
                os.chmod(place, stat.S_IMODE(entry.status.st_mode) if entry else 0o755)
                self._times[place] = entry.status.st_mtime if entry else 0
        self._parents[path] = place
        return place

    def finish(self) -> None:
        """Sets the times of the folders, which each entry in them has changed."""
        for place, mtime in self._times.items():
            _set_time(place, mtime)

    def _resolved(self, path: str) -> str:
        return "/".join(name for name, _ in self.stack.walk(path, follow=False))

    def _place(self, path: str) -> str:
        folder, name = posixpath.split(path.strip("/"))
        if name in ("", ".", ".."):
            raise BadImage(f"{path!r} cannot be the name of a file")
        return f"{self.parent(folder)}/{name}"

    def _cleared(self, path: str) -> str:
        place = self._place(path)
        self._remove(place)
        self._forget_ways_through(place)
        return place

    def _forget_ways_through(self, place: str) -> None:
        """Forgets the remembered parents if a new entry hides a folder or a link of a lower layer, through which they
        may have been reached."""
        inside = place[len(self._root) + 1 :]
        for root in self.stack.roots[1:]:
            with suppress(OSError):
                if not stat.S_ISREG(os.lstat(f"{root}/{inside}").st_mode):
                    self._parents.clear()
                return

    def _remove(self, place: str) -> bool:
        """Removes what this layer has there, and returns whether it had something."""
        if not os.path.lexists(place):
            return False
        if self._is_folder(place):
            if errors := remove_tree(Path(place)):
                raise errors[0]
            self._times = {each: time for each, time in self._times.items() if not f"{each}/".startswith(f"{place}/")}
            self._whiteouts = {each for each in self._whiteouts if not each.startswith(f"{place}/")}
        else:
            os.unlink(place)
            self._whiteouts.discard(place)
        self._parents.clear()
        return True

    def _is_folder(self, place: str) -> bool:
        try:
            return stat.S_ISDIR(os.lstat(place).st_mode)
        except FileNotFoundError:
            return False

    def _make_folder(self, place: str) -> None:
        replaces = self._remove(place)
        self._parents.clear()
        os.mkdir(place, 0o700)
        if replaces:  # what it replaces was hiding the lower layers
            self._make_opaque(place)

    def _make_opaque(self, place: str) -> None:
        try:
            make_opaque(place)
        except OSError as error:
            if error.errno != errno.ENOTSUP:
                raise
            remedy = "work in a folder on a file system that has them, such as ext4"
            raise BadImage("the file system of the images has no extended attributes", remedy) from None
        for each in [each for each in self._whiteouts if each.startswith(f"{place}/")]:
            self._remove(each)
        self._parents.clear()


def _set_time(place: str, mtime: float) -> None:
    seconds = mtime if 0 <= mtime < _LATEST else 0
    os.utime(place, (seconds, seconds), follow_symlinks=False)


def unpack_layer(source: Digesting, folder: Path, lower: Sequence[Path]) -> None:
    """Unpacks the tar stream of an OCI layer into a new folder. Raises BadImage."""
    writer = LayerWriter(folder, lower)
    for entry, tar in tar_entries(source):
        writer.count(entry.size)
        path = inside(entry.name)
        parent, name = posixpath.split(path)
        try:
            if name == _OPAQUE_MARK:
                writer.opaque(parent)
            elif name.startswith(_WHITEOUT):
                if name[len(_WHITEOUT) :] in ("", ".", ".."):
                    raise BadImage(f"{entry.name!r} deletes no name")
                writer.whiteout(posixpath.join(parent, name[len(_WHITEOUT) :]))
            else:
                write_entry(writer, path, entry, tar)
        except OSError as error:
            raise BadImage(f"cannot unpack {entry.name[:200]!r}: {error.strerror}", _remedy(error)) from None
        except ValueError as error:  # a zero byte
            raise BadImage(f"cannot unpack {entry.name[:200]!r}: {error}") from None
    writer.finish()


def write_entry(writer: LayerWriter, path: str, entry: tarfile.TarInfo, tar: tarfile.TarFile, below: str = "") -> None:
    """Writes an entry of a tar file to `path`. The targets of its hard links are relative to `below`."""
    if entry.isdir():
        writer.folder(path, entry.mode, entry.mtime)
    elif entry.isreg():
        writer.file(path, entry.mode, entry.mtime, contents(tar, entry))
    elif entry.issym():
        writer.symlink(path, entry.linkname, entry.mtime)
    elif entry.islnk():
        writer.hard_link(path, posixpath.join(below, inside(entry.linkname)))
    elif entry.isfifo():
        writer.fifo(path, entry.mode, entry.mtime)
    elif entry.ischr() or entry.isblk():
        writer.device(path)


def inside(name: str) -> str:
    """Returns the path of a tar entry, relative to the root. Raises BadImage if it climbs above that."""
    path = posixpath.normpath(name.lstrip("/"))
    if path.partition("/")[0] == "..":
        raise BadImage(f"the path {name[:200]!r} leads out of it")
    return "" if path == "." else path


def _remedy(error: OSError) -> str:
    return "make room on the disk" if error.errno in (errno.ENOSPC, errno.EDQUOT) else ""


def size_of(layers: Iterable[Path]) -> int:
    """Returns the bytes of the files in these layers. Hard links count once."""
    sizes, folders = {}, list(map(str, layers))
    while folders:
        with os.scandir(folders.pop()) as entries:
            for entry in entries:
                if entry.is_dir(follow_symlinks=False):
                    folders.append(entry.path)
                elif entry.is_file(follow_symlinks=False):
                    sizes[entry.inode()] = entry.stat(follow_symlinks=False).st_size
    return sum(sizes.values())
