"""Replaces the disks of several hosts, either all or none, and keeps the old ones in the cluster's folder.

A store whose members have partly old and partly restored disks could elect either history. Several folders cannot be
renamed at once, so one rename decides, and the others can be repeated:

    restoring-PID-XX.part/   `stage` writes the new disks into its `incoming`. Nothing reads this folder.
    restoring/               `commit` gives it this name. From here on the new disks count.
    before-restore-N/        It has this name once the old disks have been moved in, and the new ones out.

If the machine fails after the first rename, the next program that takes the folder's lock calls `recover`.
"""

import itertools
import os
import re
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from pathlib import Path

from cluster.base.files.durable import make_folder, replace_file, sync_folder
from cluster.base.files.listing import entries, matching
from cluster.proc.remove_tree import remove_tree
from cluster.supervisor.os_process import is_alive

Files = Mapping[str, bytes]
"""The content of each file, by its name on a disk or its path below a folder."""
_STAGED, _DECIDED, _INCOMING = "restoring-*.part", "restoring", "incoming"


def stage(root: Path, disks: Mapping[str, Files], beside: Files) -> Path:
    """Writes the new disks, and the files to keep `beside` the old ones. Raises OSError, and then leaves nothing.

    A host without files only loses its disk."""
    staged = _new_folder(root)
    try:
        _write(staged, beside)
        for host, files in disks.items():
            _write(staged / _INCOMING / host, files)
    except BaseException:
        remove_tree(staged)
        raise
    return staged


@contextmanager
def workplace(root: Path) -> Iterator[Path]:
    """Yields a folder for a restore's other files. If the restore is killed, the next one removes it."""
    folder = _new_folder(root)
    try:
        yield folder
    finally:
        remove_tree(folder)


def _new_folder(root: Path) -> Path:
    """A cluster that is up keeps its lock, so `recover` cannot remove what a killed restore has left there."""
    prefix, suffix = _STAGED.split("*")
    for staged in matching(root, _STAGED):
        maker = re.match(rf"{prefix}(\d{{1,9}})-", staged.name)
        if maker is None or not is_alive(int(maker[1])):
            # The supervisor may still get the killed command's request. After the rename, it cannot commit a part.
            with suppress(FileNotFoundError):
                remove_tree(staged.rename(root / f"{prefix}left-{staged.name.removeprefix(prefix)}"))
    return Path(tempfile.mkdtemp(suffix, f"{prefix}{os.getpid()}-", root))


def _write(folder: Path, files: Files) -> None:
    make_folder(folder)
    for name, data in files.items():
        make_folder((folder / name).parent)
        replace_file(folder / name, data, 0o600)


def commit(staged: Path) -> Path:
    """Swaps the disks of hosts that do not run. Returns the folder with the old ones."""
    root = staged.parent
    staged.rename(root / _DECIDED)
    sync_folder(root)
    return _finish(root)


def recover(root: Path) -> None:
    """Finishes a swap that was decided, and removes those that were not. Call it with the folder's lock held."""
    if (root / _DECIDED).is_dir():
        _finish(root)
    for staged in matching(root, _STAGED):
        remove_tree(staged)


def _finish(root: Path) -> Path:
    decided, data = root / _DECIDED, root / "data"
    incoming = decided / _INCOMING
    if incoming.is_dir():
        make_folder(data)
        for new in entries(incoming):
            _swap(data / new.name, new, decided / new.name)
        remove_tree(incoming)
    return keep(decided)


def _swap(disk: Path, new: Path, old: Path) -> None:
    if disk.exists():
        disk.rename(old)
        sync_folder(old.parent)
    if entries(new):
        new.rename(disk)
    else:
        remove_tree(new)
    sync_folder(disk.parent)


def keep(folder: Path) -> Path:
    """Gives a folder with replaced data its lasting name, and returns that."""
    names = (folder.with_name(f"before-restore-{number}") for number in itertools.count(1))
    kept = folder.rename(next(name for name in names if not name.exists()))
    sync_folder(kept.parent)
    return kept
