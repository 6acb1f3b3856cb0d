"""Says in words what a power cut has done to volumes, and why it has spared some."""

from __future__ import annotations

from collections.abc import Sequence

from cluster._experiments.checkers.numbers import counted
from cluster._world.power import VolumeLoss

_MOST_NAMED = 4
_SPARED = {
    "untracked": ("the cluster does not track it", "give `up --track-volumes`, or `cluster.trackVolumes: true`"),
    "shared": ("a container on another machine uses it too", "give each node a volume of its own"),
    "forgotten": ("its file server had ended", "repeat the run"),
}


def why_spared(loss: VolumeLoss) -> tuple[str, str]:
    """Returns why a volume could lose nothing, and what would allow it."""
    if loss.obstacle:
        return f"it cannot be tracked: {loss.obstacle}", "your account needs /dev/fuse and namespaces for that"
    return _SPARED[loss.spared]


def describe_losses(losses: Sequence[VolumeLoss]) -> str:
    """Returns the bytes and names that were lost, by file, or "" if there was no volume."""
    tracked, parts = [each for each in losses if not each.spared], []
    if lost := [each for each in tracked if each.bytes or each.names]:
        files = sorted(((each.pod, file) for each in lost for file in each.files), key=lambda pair: -pair[1].bytes)
        named = [f"{file.path} of {pod}: {_amount(file.bytes, file.names)}" for pod, file in files[:_MOST_NAMED]]
        total = _amount(sum(each.bytes for each in lost), sum(each.names for each in lost))
        parts.append(f"volumes lost {total} ({', '.join(named)}{', ...' * (len(files) > _MOST_NAMED)})")
    elif tracked:
        parts.append(f"{counted(len(tracked), 'volume')} lost nothing")
    spared: dict[tuple[str, str], list[str]] = {}
    for each in (each for each in losses if each.spared):
        spared.setdefault(why_spared(each), []).append(f"{each.mount} of {each.pod}")
    parts += [f"{_kept(names)} because {why} ({remedy})" for (why, remedy), names in spared.items()]
    return "; ".join(parts)


def _kept(volumes: Sequence[str]) -> str:
    if len(volumes) == 1:
        return f"{volumes[0]} kept what was not synced,"
    named = ", ".join(volumes[:_MOST_NAMED]) + ", ..." * (len(volumes) > _MOST_NAMED)
    return f"{len(volumes)} volumes ({named}) kept what was not synced, each"


def _amount(size: int, names: int) -> str:
    return " and ".join(counted(count, unit) for count, unit in ((size, "byte"), (names, "name")) if count)
