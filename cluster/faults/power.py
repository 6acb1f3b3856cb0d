"""These values say what a power cut is to do to the volumes of containers, and what it has done."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Literal

UNSYNCED = ("lost", "prefix", "pages", "kept", "any")
ORDERS = ("posix", "ext4")
Spared = Literal["", "untracked", "shared", "forgotten", "interrupted", "incomplete"]


@dataclass(frozen=True, slots=True)
class PowerCut:
    """Describes one power cut. `unsynced` says what becomes of the changes that were not synced:

        lost    All are undone.
        prefix  Those up to a seeded moment stay, and the last write among them is torn.
        pages   A seeded choice of pages or sectors stays, and names stay up to a moment.
        kept    All stay.
        any     The seed chooses among the first three.

    With the `order` posix a name is safe once its folder was synced. With ext4 any later sync makes it safe, and a
    file that has replaced another by a rename keeps its data."""

    unsynced: str = "lost"
    order: str = "posix"
    seed: int = 0


@dataclass(frozen=True, slots=True)
class FileLoss:
    """Counts the written `bytes`, and the changes of its name, that the file at `path` in a container has lost."""

    path: str
    bytes: int = 0
    names: int = 0


@dataclass(frozen=True, slots=True)
class VolumeLoss:
    """Says what a power cut has done to the volume that `pod` ("namespace/name") mounts at `mount`. `bytes` and
    `names` are totals, and `files` has the files that lost most. With `spared`, it has not lost all that it should:

        untracked    The cluster does not track its volumes. If it was asked to, `obstacle` says why it cannot.
        shared       A container on another machine uses the same disk.
        forgotten    The volume's file server had ended, so that what was unsynced then counted as synced.
        interrupted  The file server ended during the cut, so that its losses are unknown.
        incomplete   The error `obstacle` of the real disk has left unsynced changes at the paths in `unfinished`."""

    pod: str
    mount: str
    bytes: int = 0
    names: int = 0
    files: tuple[FileLoss, ...] = ()
    spared: Spared = ""
    obstacle: str = ""
    unfinished: tuple[str, ...] = ()

    @classmethod
    def from_data(cls, data: Mapping[str, Any]) -> VolumeLoss:
        """Reads what `dataclasses.asdict` has made."""
        files = tuple(FileLoss(**each) for each in data["files"])
        return cls(**{**data, "files": files, "unfinished": tuple(data.get("unfinished", ()))})


@dataclass(frozen=True, slots=True)
class DiskLoss:
    """Says what a power cut has done to one disk, with paths that begin at "./". `unfinished` has the files and folders
    that have kept unsynced changes against the cut's will, each with the real disk's error."""

    files: tuple[FileLoss, ...] = ()
    unfinished: Mapping[str, str] = field(default_factory=dict)

    @classmethod
    def from_data(cls, data: Mapping[str, Any]) -> DiskLoss:
        """Reads what `dataclasses.asdict` has made."""
        return cls(tuple(FileLoss(**each) for each in data["files"]), data["unfinished"])


@dataclass(frozen=True, slots=True)
class CrashProgress:
    """Says how far a `CrashPoint` has counted. `call` ("write", "sync" or "rename") and `path` are those of the last
    counted call, which `pod` made on `machine`. Once it `is_reached`, the disk takes no further change."""

    count: int = 0
    is_reached: bool = False
    call: str = ""
    path: str = ""
    pod: str = ""
    machine: str = ""
