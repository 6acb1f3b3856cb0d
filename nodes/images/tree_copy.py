"""Copies a folder to another machine in batches of a bounded size, exactly enough for the layer of an image.

Modes, times, symbolic and hard links, whiteouts and opaque folders are kept. Owners are not.
"""

import errno
import os
import stat
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from cluster.base.files.trees import walk
from nodes.images.stack import is_opaque, make_opaque
from nodes.images.streams import CHUNK

BATCH_BYTES = 4 * CHUNK
"""Larger batches need fewer round trips, and more memory at both ends and in whatever relays them."""
_ENTRY_BYTES = 512


@dataclass(frozen=True, slots=True)
class Piece:
    """One entry of a folder, or a further part of a file. `path` is "" for the top, and else begins with a slash.

    `link` is the target of a symbolic link, or for a regular file the earlier path to which it is a hard link."""

    path: str
    mode: int
    mtime_ns: int
    link: str = ""
    is_opaque: bool = False
    offset: int = 0
    data: bytes = b""


def batches(top: Path) -> Iterator[list[Piece]]:
    """Yields all of a folder, for a TreeWriter. Raises OSError."""
    batch, size = list[Piece](), 0
    for piece in _pieces(top):
        if size >= BATCH_BYTES:
            yield batch
            batch, size = [], 0
        batch.append(piece)
        size += _ENTRY_BYTES + len(piece.data)
    yield batch


def _pieces(top: Path) -> Iterator[Piece]:
    linked: dict[int, str] = {}
    for path, status in walk(top):
        piece = Piece(path[len(str(top)) :], status.st_mode, status.st_mtime_ns)
        if stat.S_ISLNK(piece.mode):
            yield replace(piece, link=os.readlink(path))
        elif not stat.S_ISREG(piece.mode):
            yield replace(piece, is_opaque=is_opaque(path))
        elif status.st_nlink > 1 and linked.setdefault(status.st_ino, piece.path) != piece.path:
            yield replace(piece, link=linked[status.st_ino])
        else:
            with open(path, "rb") as file:
                for offset in range(0, status.st_size or 1, CHUNK):
                    yield replace(piece, offset=offset, data=file.read(CHUNK))


class TreeWriter:
    """Makes the folder `top` from its batches. `finish` must be called last. Both methods raise OSError."""

    def __init__(self, top: Path) -> None:
        self._top = str(top)
        self._folders: dict[str, Piece] = {}

    def write(self, batch: Sequence[Piece]) -> None:
        for piece in batch:
            place = self._place(piece.path)
            if stat.S_ISDIR(piece.mode):
                os.mkdir(place, 0o700)
                self._folders[piece.path] = piece
                if piece.is_opaque:
                    make_opaque(place)
            elif stat.S_ISLNK(piece.mode):
                os.symlink(piece.link, place)
                os.utime(place, ns=(piece.mtime_ns, piece.mtime_ns), follow_symlinks=False)
            elif piece.link:
                os.link(self._place(piece.link), place, follow_symlinks=False)
            elif stat.S_ISREG(piece.mode):
                _write_part(place, piece)
            else:
                os.mknod(place, piece.mode, 0)
                _set_status(place, piece)

    def finish(self) -> None:
        """Gives the folders their modes and times, which writing into them would have needed or changed."""
        for path, piece in reversed(self._folders.items()):
            _set_status(self._top + path, piece)

    def _place(self, path: str) -> str:
        parent, slash, _ = path.rpartition("/")
        if path and not (slash and parent in self._folders):  # so nothing is written through a link or `..`
            raise OSError(errno.EINVAL, "it is in no folder of the copy", path)
        return self._top + path


def _write_part(place: str, piece: Piece) -> None:
    if piece.offset:
        if not stat.S_ISREG(os.lstat(place).st_mode):
            raise OSError(errno.EINVAL, "it is no file of the copy", piece.path)
        os.chmod(place, 0o600)  # the part before may have made it read-only
    with open(place, "r+b" if piece.offset else "xb") as file:
        if piece.data == bytes(len(piece.data)):
            file.truncate(piece.offset + len(piece.data))
        else:
            file.seek(piece.offset)
            file.write(piece.data)
    _set_status(place, piece)


def _set_status(place: str, piece: Piece) -> None:
    os.chmod(place, stat.S_IMODE(piece.mode))
    os.utime(place, ns=(piece.mtime_ns, piece.mtime_ns))
