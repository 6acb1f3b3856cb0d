"""The unpacked layers of an image store, with a checksum of what each held when it was unpacked.

    layers/NAME/...     checksums/NAME     replaced/NAME.RANDOM/...

A layer that an earlier release has unpacked has no checksum. A damaged layer is not mended in place, because a running
container may have it mounted. It moves to `replaced`, and a whole one takes its name.
"""

import hashlib
import os
import stat
from collections.abc import Collection, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Literal

from cluster.base.files.durable import make_folder, sync_folder
from cluster.base.files.listing import matching
from cluster.base.files.trees import sync_trees, walk
from nodes.images.stack import is_opaque

Condition = Literal["whole", "unrecorded", "damaged", "missing"]


def checksum(layer: Path) -> bytes:
    """Returns a hash of the names, kinds, modes and contents in a layer. Times, owners and hard links do not count, so
    that a copy of the store stays whole. Raises OSError."""
    whole = hashlib.sha256()
    digests: dict[tuple[int, int], bytes] = {}  # by inode, since busybox has hundreds of names for one program
    for path, status in walk(layer):
        content = b""
        if stat.S_ISREG(status.st_mode):
            inode = status.st_dev, status.st_ino
            if inode not in digests:
                with open(path, "rb", buffering=0) as file:
                    digests[inode] = hashlib.file_digest(file, "sha256").digest()
            content = digests[inode]
        elif stat.S_ISLNK(status.st_mode):
            content = os.fsencode(os.readlink(path))
        elif stat.S_ISDIR(status.st_mode) and is_opaque(path):
            content = b"opaque"
        name = os.fsencode(path[len(str(layer)) :])
        whole.update(b"%s\0%o\0%d\0%s" % (name, status.st_mode, len(content), content))
    return b"%s\n" % whole.hexdigest().encode()


def has_checksum(layer: Path, expected: bytes) -> bool:
    try:
        return checksum(layer) == expected
    except OSError:
        return False


def seal(staged: Sequence[Path]) -> None:
    """Writes the checksum of each new layer beside it, and makes both durable."""
    for layer in staged:
        _seal_of(layer).write_bytes(checksum(layer))
    sync_trees([*staged, *map(_seal_of, staged)])


def _seal_of(staged: Path) -> Path:
    return staged.with_name(f"{staged.name}.checksum")


class LayerStore:
    """The layers below `root`. Call `adopt` and `discard` with the store's lock held."""

    def __init__(self, root: Path) -> None:
        self._layers, self._checksums, self._replaced = root / "layers", root / "checksums", root / "replaced"

    def condition(self, name: str) -> Condition:
        """Reads the whole layer, and compares it with its checksum."""
        if not os.path.lexists(self._layers / name):
            return "missing"
        try:
            recorded = (self._checksums / name).read_bytes()
        except FileNotFoundError:
            return "unrecorded"
        except OSError:
            return "damaged"
        return "whole" if has_checksum(self._layers / name, recorded) else "damaged"

    def adopt(self, staged: Sequence[Path]) -> None:
        """Moves sealed layers in. A layer of the same name stays if it has the same content, and is replaced if not."""
        for folder in (self._layers, self._checksums):
            make_folder(folder)
        for source in staged:
            target = self._layers / source.name
            if not has_checksum(target, _seal_of(source).read_bytes()):
                if os.path.lexists(target):
                    make_folder(self._replaced)
                    _move(target, self._replaced / f"{source.name}.{os.urandom(4).hex()}")
                source.rename(target)
            _seal_of(source).replace(self._checksums / source.name)
        for folder in (self._layers, self._checksums):
            sync_folder(folder)

    def discard(self, trash: Path, *, used: Collection[str], mounted: Collection[str]) -> None:
        """Moves to `trash` the layers that are not `used`, and the replaced ones that cannot be `mounted` any more."""
        unused = [layer for layer in matching(self._layers, "*") if layer.name not in used]
        unmounted = [layer for layer in matching(self._replaced, "*") if layer.stem not in mounted]
        for layer in unused + unmounted:
            _move(layer, trash / layer.name)
        if unused:
            sync_folder(self._layers)  # else a loss of power could bring back the name of a half-deleted layer
        for record in matching(self._checksums, "*"):
            if record.name not in used:
                record.unlink()


def _move(layer: Path, target: Path) -> None:
    with suppress(OSError):
        if stat.S_ISDIR(mode := layer.lstat().st_mode):
            layer.chmod(mode | 0o700)  # a folder gets another parent only if it can be written
    layer.rename(target)
