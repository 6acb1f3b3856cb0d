"""Volumes as folders. With ROOT as the folder of one machine:

    ROOT/<pod uid>/.volumes/<name>    emptyDir, and the files of ConfigMaps, Secrets and the like
    ROOT/.host/                       the machine's "/" for hostPath volumes and local disks
    ROOT/../.disks/<handle>           disks that travel; all machines reach them
    ROOT/../.unsynced/                what would undo unsynced changes, while the cluster is up and tracks its volumes

Files change all at once, as in Kubernetes: each is a link into `..data`, which is a link to the current version.
"""

import asyncio
import hashlib
import os
import stat
from contextlib import suppress
from pathlib import Path, PurePosixPath
from urllib.parse import quote

from cluster.base.files.state_folder import make_subfolder
from cluster.bus.wire import pack
from cluster.proc.remove_tree import remove_tree
from cluster.proc.volumes.memory import files_of
from nodes.images.stack import Stack
from nodes.runtime.hosts_file import hosts_text
from nodes.runtime.interface import RuntimeFailure, Volume

VOLUMES, HOST, DISKS = ".volumes", ".host", ".disks"
UNSYNCED = ".unsynced"
CLAIMS = ".claims"
"""Earlier releases kept a folder for each claim's name here. It becomes the claim's disk."""
CURRENT = "..data"
USUAL_FOLDERS = ("dev", "etc", "mnt", "proc", "run", "sys", "tmp", "var/lib", "var/log", "var/run")
"""Manifests take it for granted that a machine has them."""
HOST_TYPES = {
    "Directory": (Path.is_dir, "directory"),
    "File": (Path.is_file, "file"),
    "Socket": (Path.is_socket, "socket file"),
    "CharDevice": (Path.is_char_device, "character device"),
    "BlockDevice": (Path.is_block_device, "block device"),
}


class VolumeFolders:
    """See `nodes.runtime.interface.VolumeStore`."""

    def __init__(self, root: str) -> None:
        self._root = Path(root)

    def place(self, pod: str, volume: Volume) -> Path:
        if volume.stand_in:
            return Path(volume.stand_in)
        if volume.disk:
            return self._root.parent / DISKS / quote(volume.disk, safe="").replace(".", "%2E")
        if volume.host_path:
            return path_inside(self._root / HOST, volume.host_path)
        return self._root / CLAIMS / volume.claim if volume.claim else self._root / pod / VOLUMES / volume.name

    def has_claim_folder(self, claim: str) -> bool:
        folder = self._root / CLAIMS / claim
        return "/" not in claim and os.path.isdir(folder) and not folder.is_symlink()

    def set_up(self, pod: str, volume: Volume) -> None:
        place = self.place(pod, volume)
        try:
            if volume.claim and not place.exists() and self.has_claim_folder(volume.claim):
                earlier = self._root / CLAIMS / volume.claim
                make_subfolder(place.parent)
                earlier.rename(place)
                earlier.symlink_to(place)  # for pods that have it mounted
            if volume.host_path:
                self._set_up_host_path(place, volume)
            elif volume.files is not None:
                _write_files(place, volume)
            elif volume.claim or volume.disk:
                make_subfolder(place)
            elif not volume.image and not place.is_dir():
                make_subfolder(place)
                place.chmod(volume.folder_mode)
        except OSError as error:
            raise RuntimeFailure("CreateContainerError", f"{error.strerror}: {error.filename or place}") from error

    def read(self, pod: str, volume: Volume, path: str, limit: int) -> bytes | None:
        place = Path(files_of(str(self.place(pod, volume))))
        file = path_inside(place, path)
        try:
            found = Stack([place]).find(path)  # no link leads it out of the volume
            if found is None or not stat.S_ISREG(found.status.st_mode):
                return None
            with open(found.source, "rb") as opened:
                return opened.read(limit)
        except NotADirectoryError:
            return None
        except OSError as error:
            raise RuntimeFailure("CreateContainerConfigError", f"{error.strerror}: {file}") from error

    async def used(self, pod: str, volume: Volume) -> int:
        return await asyncio.to_thread(size_of, self.place(pod, volume))

    async def erase(self, pod: str, volume: Volume) -> None:
        try:
            await asyncio.to_thread(_remove_tree, self.place(pod, volume))
        except OSError as error:
            raise RuntimeFailure("VolumeFailedDelete", f"{error.strerror}: {error.filename}") from error

    def _set_up_host_path(self, place: Path, volume: Volume) -> None:
        host, type = self._root / HOST, volume.host_type
        for name in USUAL_FOLDERS:
            make_subfolder(host / name)
        with suppress(FileExistsError), (host / "etc/hosts").open("x") as hosts:
            hosts.write(hosts_text())
        if not Path(os.path.realpath(place)).is_relative_to(host.resolve()):
            raise RuntimeFailure("CreateContainerError", f"a link leads {volume.host_path} out of {host}")
        if not place.exists():
            if type in ("", "DirectoryOrCreate"):
                make_subfolder(place, 0o755)
            elif type == "FileOrCreate":
                place.touch(0o644)
        fits, what = HOST_TYPES.get(type.removesuffix("OrCreate"), (Path.exists, "path"))
        if not fits(place):
            text = f"hostPath type check failed: {volume.host_path} is not a {what} (this node's / is {host})"
            raise RuntimeFailure("CreateContainerError", text)


def _write_files(place: Path, volume: Volume) -> None:
    """A kubelet may die after any step: the next call completes what is missing."""
    files = sorted((path, data, volume.modes.get(path, volume.mode)) for path, data in (volume.files or {}).items())
    version = place / f"..{hashlib.sha256(pack(files)).hexdigest()[:16]}"
    visible = {_first_name(path) for path, _, _ in files}
    current = place / CURRENT
    if _target(current) != version.name:
        _remove_tree(version)
        make_subfolder(version)
        for path, data, mode in files:
            file = path_inside(version, path)
            make_subfolder(file.parent)
            file.write_bytes(data)
            file.chmod(mode & 0o777)
        replace_link(current, Path(version.name))
    present = set(os.listdir(place))
    for name in visible - present:
        (place / name).symlink_to(f"{CURRENT}/{name}")
    for name in present - visible - {CURRENT, version.name}:
        if name.startswith("..") or _target(place / name) == f"{CURRENT}/{name}":  # others are mounts below this one
            _remove_tree(place / name)


def _first_name(path: str) -> str:
    parts = path_inside(Path(), path).parts
    if not parts or parts[0].startswith(".."):
        raise RuntimeFailure("CreateContainerConfigError", f"path {path!r} must name a file and not start with '..'")
    return parts[0]


def _target(link: Path) -> str:
    return os.readlink(link) if link.is_symlink() else ""


def replace_link(link: Path, target: Path) -> None:
    """Make the link, or change it in one step."""
    fresh = link.with_name("..link")
    fresh.unlink(missing_ok=True)
    fresh.symlink_to(target)
    fresh.replace(link)


def _remove_tree(path: Path) -> None:
    """Raises OSError for the first thing that is left."""
    if left := remove_tree(path):
        raise left[0]


def size_of(folder: Path) -> int:
    """Bytes in its files; the holes of a sparse file do not count."""
    total = 0
    for parent, _, names in os.walk(folder):
        for name in names:
            with suppress(OSError):  # the pod has just removed it
                found = os.lstat(os.path.join(parent, name))
                total += min(found.st_size, found.st_blocks * 512)
    return total


def path_inside(folder: Path, path: str) -> Path:
    """`path` (absolute or not) below `folder`. RuntimeFailure if it leads out of the folder, or is malformed."""
    if "\0" in path:
        raise RuntimeFailure("CreateContainerConfigError", f"path {path!r} contains a zero byte")
    parts = [part for part in PurePosixPath(path).parts if part not in ("/", "//")]
    if ".." in parts:
        raise RuntimeFailure("CreateContainerConfigError", f"path {path!r} leads out of the container's folder")
    return folder.joinpath(*parts)
