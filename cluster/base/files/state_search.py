"""Finds the cluster and the images that a folder has, or else the nearest folder above it, as git finds its repository.

A new cluster is never searched for: it is made in the folder itself. The client of the command server uses this module,
so it imports only what is loaded anyway.
"""

import os
from collections.abc import Iterator
from pathlib import Path

STATE, IMAGES = ".capstan", ".images"
ROOT_VARIABLE = "CAPSTAN_SEARCH_ROOT"
"""Names a folder outside of which no cluster is searched for or listed. The current folder always counts."""


def find_cluster(name: str, start: Path | None = None) -> Path:
    """Returns the nearest `.capstan/NAME`. If there is none, it returns the one that `up` would make in `start`."""
    own = _own_state(start) / name
    if os.path.lexists(own):
        return own
    return next((state / name for state in states_above(start) if is_cluster(state / name)), own)


def find_images(start: Path | None = None) -> Path:
    """Returns the image store of the nearest `.capstan` that has images or a cluster. The store may not exist yet."""
    own = _own_state(start)
    states = (own, *states_above(start))
    return next((state for state in states if os.path.lexists(state / IMAGES) or clusters_in(state)), own) / IMAGES


def visible_clusters(start: Path | None = None) -> list[Path]:
    """Returns the folders of the clusters in `start` and above it, the nearest first."""
    return [where for state in (_own_state(start), *states_above(start)) for where in clusters_in(state)]


def is_above(path: Path, start: Path | None = None) -> bool:
    """Returns whether a cluster or an image store that was found from `start` belongs to a folder above it."""
    return path.parent != _own_state(start)


def states_above(start: Path | None = None) -> Iterator[Path]:
    """Yields each `.capstan` of this account above `start`, the nearest first.

    Any account can make `/tmp/.capstan`, and a command would hand its Secrets and variables to the cluster there."""
    for parent in Path(os.path.realpath(start or ".")).parents:
        if is_searched(parent) and _is_own(parent / STATE):
            yield parent / STATE


def clusters_in(state: Path) -> list[Path]:
    try:
        return [entry for entry in sorted(state.iterdir()) if is_cluster(entry)]
    except OSError:
        return []


def is_cluster(where: Path) -> bool:
    """Returns whether this is the folder of a cluster of this account, also of a damaged or a half wiped one."""
    marks = ("cluster.json", "VERSION")
    return where.name != IMAGES and _is_own(where) and any(os.path.isfile(where / name) for name in marks)


def is_searched(path: Path) -> bool:
    root = os.environ.get(ROOT_VARIABLE)
    return not root or Path(os.path.realpath(path)).is_relative_to(os.path.realpath(root))


def _own_state(start: Path | None) -> Path:
    return (start or Path()).absolute() / STATE


def _is_own(path: Path) -> bool:
    """Returns whether the path, and what it links to, belongs to this account."""
    try:
        return os.lstat(path).st_uid == os.stat(path).st_uid == os.geteuid()
    except OSError:
        return False
