"""Finds the files of a volume in memory, and removes them when its machine loses power or reboots.

They lie in a tmpfs of `memory_server.py`. For containers without namespaces they lie in the volume's folder.
"""

import os
import stat
from contextlib import suppress
from pathlib import Path

from cluster.faults.power import DiskLoss, FileLoss
from cluster.proc.remove_tree import remove_tree
from cluster.proc.volumes.mounted import as_text

TMPFS_LINK = ".tmpfs"
"""A link with this ending, beside a volume's folder, leads to its tmpfs. No volume has a dot in its name."""


def files_of(folder: str) -> str:
    """Returns the path to the files of the volume with this folder. It may lead into another mount namespace, so it
    must not be resolved."""
    return f"{folder}{TMPFS_LINK}" if os.path.isdir(f"{folder}{TMPFS_LINK}") else folder


def empty(folder: str) -> DiskLoss:
    """Removes all that is in a folder, and follows no link."""
    top, lost = os.fsencode(folder), []
    for parent, folders, files in os.walk(top):
        for path in (os.path.join(parent, name) for name in (*folders, *files)):
            with suppress(OSError):
                found = os.lstat(path)
                size = found.st_size if stat.S_ISREG(found.st_mode) else 0
                lost.append(FileLoss(f".{as_text(path.removeprefix(top))}", size, 1))
    errors = []
    try:
        for name in os.listdir(folder):
            errors += remove_tree(Path(folder, name))
    except FileNotFoundError:
        pass  # its pod has just been removed
    except OSError as error:
        errors.append(error)
    left = {"." + as_text(os.fsencode(each.filename).removeprefix(top)): f"{each.strerror}" for each in errors}
    return DiskLoss(tuple(each for each in lost if each.path not in left), left)
