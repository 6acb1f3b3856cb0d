"""Says in words what a power cut has done to volumes, and why it has spared some."""

from collections.abc import Sequence

from cluster.base.wording import counted
from cluster.faults.power import VolumeLoss

_MOST_NAMED = 4
_SPARED = {
    "untracked": ("the cluster does not track it", "give `up --track-volumes`, or `cluster.trackVolumes: true`"),
    "shared": ("a container on another machine uses it too", "give each node a volume of its own"),
    "forgotten": ("its file server had ended", "repeat the run"),
    "interrupted": ("its file server ended during the cut", "repeat the run"),
}
_KEPT = dict.fromkeys(("interrupted", "incomplete"), "had an incomplete cut and may have kept what was not synced")


def why_spared(loss: VolumeLoss) -> tuple[str, str]:
    """Returns why a volume has not lost all that it should, and what would allow it."""
    if loss.spared == "incomplete":
        why = f"your machine's disk failed at {_some(loss.unfinished)}: {loss.obstacle}"
        return why, "make room on the disk that holds .capstan or mend it, and repeat the run"
    if loss.obstacle:
        return f"it cannot be tracked: {loss.obstacle}", "your account needs /dev/fuse and namespaces for that"
    return _SPARED[loss.spared]


def describe_losses(losses: Sequence[VolumeLoss]) -> str:
    """Returns the bytes and names that were lost, by file, or "" if there was no volume."""
    tracked, parts = [each for each in losses if not each.spared], []
    if lost := [each for each in losses if each.bytes or each.names]:
        files = sorted(((each.pod, file) for each in lost for file in each.files), key=lambda pair: -pair[1].bytes)
        named = [f"{file.path} of {pod}: {_amount(file.bytes, file.names)}" for pod, file in files[:_MOST_NAMED]]
        total = _amount(sum(each.bytes for each in lost), sum(each.names for each in lost))
        parts.append(f"volumes lost {total} ({', '.join(named)}{', ...' * (len(files) > _MOST_NAMED)})")
    elif tracked:
        parts.append(f"{counted(len(tracked), 'volume')} lost nothing")
    spared: dict[tuple[str, str, str], list[str]] = {}
    for each in (each for each in losses if each.spared):
        kept = _KEPT.get(each.spared, "kept what was not synced")
        spared.setdefault((kept, *why_spared(each)), []).append(f"{each.mount} of {each.pod}")
    for (kept, why, remedy), volumes in spared.items():
        if len(volumes) == 1:
            parts.append(f"{volumes[0]} {kept}, because {why} ({remedy})")
        else:
            parts.append(f"{len(volumes)} volumes ({_some(volumes)}) {kept}, each because {why} ({remedy})")
    return "; ".join(parts)


def _some(names: Sequence[str]) -> str:
    named = list(names[:_MOST_NAMED])
    if len(names) > _MOST_NAMED:
        named.append("...")
    return ", ".join(named)


def _amount(size: int, names: int) -> str:
    return " and ".join(counted(count, unit) for count, unit in ((size, "byte"), (names, "name")) if count)
