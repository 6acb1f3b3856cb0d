"""Clears up after containers, so that the owner of a cluster's folder can delete, copy and archive it with any tool.

A container writes under its owner's user ID, and may leave whatever modes it likes. Its kubelet gives it the folder
containers/MACHINE/POD/NAME/ATTEMPT, and keeps volumes in folders whose names begin with a dot.
"""

import os
from contextlib import suppress
from pathlib import Path

from cluster.proc.remove_tree import make_accessible, remove_tree

LAYER, WORK = "layer", "work"
"""The folder into which a container writes, and the one that its overlays need. Both begin empty at each start."""
PAUSE_FOLDER = ".pause"
"""The folder of the process that is PID 1 of a pod whose containers share their processes."""


def discard_layer(folder: Path) -> None:
    """Removes from a container's folder what is of use only while it runs: its layer and its sockets."""
    with suppress(OSError):  # the folder has just been removed
        for path in list(folder.iterdir()):
            if path.name in (LAYER, WORK) or path.is_socket():
                remove_tree(path)


def clear_leftovers(root: Path) -> None:
    """Discards the layers of a cluster in which nothing runs, and gives its owner access to all that programs wrote."""
    containers = root / "containers"
    for folder in (containers, root / "data"):
        make_accessible(folder)
    for pod in (pod for machine in _folders(containers) for pod in _folders(machine)):
        discard_layer(pod / PAUSE_FOLDER)
        for attempt in (attempt for name in _folders(pod) for attempt in _folders(name)):
            discard_layer(attempt)


def _folders(parent: Path) -> list[Path]:
    """Returns the folders in `parent`, without links and without those that hold volumes."""
    with suppress(OSError), os.scandir(parent) as entries:
        return [Path(each) for each in entries if each.is_dir(follow_symlinks=False) and not each.name.startswith(".")]
    return []
