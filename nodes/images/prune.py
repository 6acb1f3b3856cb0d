"""Prunes an image store, and accounts for what is gone."""

import os
import stat
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from cluster.base.errors import UsageError
from cluster.base.files.listing import matching
from cluster.base.files.trees import walk
from cluster.proc.remove_tree import remove_tree
from nodes.images.leftovers import abandoned_stagings, leftovers
from nodes.images.registry import Registry


@dataclass(frozen=True, slots=True)
class Pruned:
    """How many things of each kind were removed, and the bytes of their files."""

    images: int
    layers: int
    leftovers: int
    size: int


def prune_all(registry: Registry) -> Pruned:
    """Removes unused images and layers, and all leftovers of killed commands. Raises UsageError."""
    root = registry.root
    kinds = matching(root, "ids/*"), matching(root, "layers/*") + matching(root, "replaced/*"), leftovers(root)
    sizes = {path: bytes_in([path]) for paths in kinds for path in paths}
    registry.prune()
    remove_leftovers(registry)
    gone = {path: size for path, size in sizes.items() if not os.path.lexists(path)}
    images, layers, left = (sum(path in gone for path in paths) for paths in kinds)
    return Pruned(images, layers, left, sum(gone.values()))


def remove_leftovers(registry: Registry) -> None:
    """Removes what killed commands have left, and no image or layer. Raises UsageError."""
    registry.drop_unfinished()
    registry.drop_downloads()
    with registry.locked("lock"):  # else a folder that a load has just made, and not yet locked, would look abandoned
        for folder in abandoned_stagings(registry.root):
            if errors := remove_tree(folder):
                text, remedy = f"it cannot be removed: {errors[0].strerror}", "remove it as its owner, or as root"
                raise UsageError(text, place=errors[0].filename, remedy=remedy, status=1)


def bytes_in(paths: Iterable[Path]) -> int:
    """Returns the size of the files at or below these paths, as far as they can be read."""
    sizes = {}
    for path in paths:
        with suppress(OSError):
            for _, status in walk(path):
                sizes[status.st_ino] = status.st_size if stat.S_ISREG(status.st_mode) else 0
    return sum(sizes.values())
