"""The kubelet describes each volume of a container to the fork server with this value."""

from dataclasses import dataclass, replace

from cluster.faults.container_rules import VolumeFault, container_label


@dataclass(frozen=True, slots=True)
class MountedVolume:
    """The container sees `source` at `target`. `source` lies in the `volume`, and that on the `disk`. All are absolute
    paths. The disk's server may keep files of its own below `scratch`, on the same file system.

    A volume holds at most `capacity` bytes, unless that is 0. One that `travels` is not on its machine's own disk. One
    that is `in_memory` is a disk of its own, which is never tracked."""

    target: str
    source: str
    volume: str
    disk: str
    scratch: str
    capacity: int = 0
    travels: bool = False
    pod: str = ""
    container: str = ""
    machine: str = ""
    in_memory: bool = False
    name: str = ""
    """The name that the pod gives the volume."""

    @property
    def label(self) -> str:
        return container_label(self.pod, self.container)

    def is_met_by(self, rule: VolumeFault, inside: str | None = None) -> bool:
        """Returns whether the rule is for the file at the path `inside`, or without one for any file."""
        if not rule.concerns(self.pod, self.container, "" if self.travels and rule.way == "wipe" else self.machine):
            return False
        return replace(rule, files=()).covers(self.target, "") if inside is None else rule.covers(self.target, inside)

    def on_disk(self, path: str) -> bytes:
        """Returns an absolute path as the disk's server names it."""
        return b"." + path.removeprefix(self.disk).encode(errors="surrogateescape")


def as_text(path: bytes) -> str:
    """Returns a path as a text that can be sent and shown, whatever bytes a program has put into it."""
    return path.decode(errors="backslashreplace")
