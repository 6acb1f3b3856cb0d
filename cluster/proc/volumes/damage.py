"""Damages the files of a volume where they lie, as a failing disk or a careless hand would."""

import os
import stat
from collections.abc import Iterator
from contextlib import suppress
from random import Random

from cluster.faults.container_rules import VolumeFault
from cluster.proc.volumes.mounted import MountedVolume, as_text
from cluster.proc.volumes.undo_log import PAGE, SECTOR

_EFFECTS = {
    "flip": "had a bit of {} flipped",
    "truncate": "had {} truncated",
    "tear": "had {} torn",
    "wipe": "had {} removed",
}
_MOST_NAMED = 5
"""The evidence names so many files of a volume, and only counts the others."""


def damage(rule: VolumeFault, volume: MountedVolume, done: set[int]) -> Iterator[tuple[os.stat_result, str, bool]]:
    """Yields each file that the rule covers, the effect for the evidence, and whether it was hit. `done` has the files
    that another mount has led to already. No link is followed."""
    source, hits = volume.on_disk(volume.source), 0
    for path in _below(source):
        inside = as_text(path[len(source) + 1 :])
        with suppress(OSError):
            found = os.lstat(path)
            can_be_hit = rule.way == "wipe" or (stat.S_ISREG(found.st_mode) and found.st_size)
            if not can_be_hit or found.st_ino in done or not volume.is_met_by(rule, inside):
                continue
            rng = Random(f"{rule.seed} {volume.pod} {inside}")
            if is_hit := rng.random() < rule.probability:
                _remove(path, found, is_mount=not inside) if rule.way == "wipe" else _spoil(path, rule.way, rng)
            if rule.way != "wipe" or not is_hit:
                done.add(found.st_ino)
            hits += is_hit
            name = f"{volume.target}/{inside}".rstrip("/") if hits <= _MOST_NAMED else "another file"
            yield found, _EFFECTS[rule.way].format(name) if is_hit else "had a file spared", is_hit


def _below(source: bytes) -> Iterator[bytes]:
    """Yields what is in a folder before the folder, or the source itself if that is a file."""
    if not os.path.isdir(source):
        yield source
    for folder, folders, files in os.walk(source, topdown=False):
        yield from (os.path.join(folder, name) for name in sorted((*files, *folders)))


def _remove(path: bytes, found: os.stat_result, *, is_mount: bool) -> None:
    if is_mount:
        os.truncate(path, 0)
    else:
        (os.rmdir if stat.S_ISDIR(found.st_mode) else os.unlink)(path)


def _spoil(path: bytes, way: str, rng: Random) -> None:
    fd = os.open(path, os.O_RDWR | os.O_NOFOLLOW)
    try:
        # Logs are often made long beforehand, and a damage among the zeros of their end would meet nothing.
        end = _end_of_data(fd) or os.fstat(fd).st_size
        if way == "flip":
            at = rng.randrange(end)
            os.pwrite(fd, bytes([os.pread(fd, 1, at)[0] ^ 1 << rng.randrange(8)]), at)
        elif way == "truncate":
            os.ftruncate(fd, rng.randrange(end))
        else:
            at = rng.choice(range((end - 1) // PAGE * PAGE, end, SECTOR))
            os.pwrite(fd, bytes(end - at), at)
    finally:
        os.close(fd)


def _end_of_data(fd: int) -> int:
    """Returns the offset after the last byte that is not zero."""
    end, at = 0, 0
    with suppress(OSError):  # no more data follows
        while True:
            at = end = os.lseek(fd, os.lseek(fd, at, os.SEEK_DATA), os.SEEK_HOLE)
    while end:
        start = max(0, end - (1 << 20))
        if data := os.pread(fd, end - start, start).rstrip(b"\0"):
            return start + len(data)
        end = start
    return 0
