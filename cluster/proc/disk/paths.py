"""The folder of a host's disk: the paths of its files, and syncing folders so that names are durable."""

import os
from pathlib import Path

from cluster.base.files.durable import sync_folder
from cluster.base.files.listing import is_macos_metadata

ASIDE = ".aside"
"""Folder of replacements that are not finished; emptied at boot."""


class DiskPaths:
    def __init__(self, top: Path, *, clean: bool = True) -> None:
        self._top = top
        self._durable: set[Path] = set()
        """Folders whose own name is durable."""
        aside = top / ASIDE
        if clean and aside.is_dir():
            for path in aside.iterdir():
                path.unlink()

    def names(self, prefix: str) -> list[str]:
        """Sorted names of the files that start with `prefix`."""
        found = []
        for folder, folders, files in os.walk(self._top):
            if ASIDE in folders:
                folders.remove(ASIDE)
            base = Path(folder).relative_to(self._top)
            found += [str(base / file) for file in files if not is_macos_metadata(file)]
        return sorted(name for name in found if name.startswith(prefix))

    def path_of(self, name: str) -> Path:
        """ValueError for a name that leads out of the folder."""
        parts = name.split("/")
        if not name or "\0" in name or any(part in ("", ".", "..", ASIDE) for part in parts):
            raise ValueError(f"{name!r} is not a file's name")
        return self._top.joinpath(*parts)

    def aside_of(self, name: str) -> Path:
        """Where a replacement of `name` is written."""
        return self._top / ASIDE / name.replace("/", "%")

    def sync(self, folder: Path) -> None:
        """Make the names in `folder` durable, and those of new folders above it, the disk's own included."""
        sync_folder(folder)
        new = []
        while folder != self._top.parent and folder not in self._durable:
            new.append(folder)
            folder = folder.parent
            sync_folder(folder)
        self._durable.update(new)  # only now: another thread must not rely on half of the way
