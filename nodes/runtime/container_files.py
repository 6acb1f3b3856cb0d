"""The files of containers: ROOT/<pod uid>/<container>/<attempt>/{spec,log,home/}.

Under the runtime `process`, a container has its folder `home` as HOME and working directory, but there is no chroot: a
volume that is mounted at /etc/app is a symbolic link HOME/etc/app, and the absolute path /etc/app is the machine's.
`volume_folders.py` has the volumes themselves.
"""

import os
import shutil
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path

from cluster.base.files.state_folder import make_subfolder
from cluster.bus.wire import WireError, pack, unpack
from cluster.proc.remove_tree import remove_tree
from cluster.proc.volumes.mounted import MountedVolume
from nodes.runtime.interface import ContainerKey, ContainerSpec, Mount, RuntimeFailure, Volume
from nodes.runtime.kept import Kept
from nodes.runtime.volume_folders import UNSYNCED, VOLUMES, VolumeFolders, path_inside, replace_link

__all__ = ["ContainerFiles"]

SPEC = "spec"


def target_of(mount: Mount) -> str:
    return os.path.normpath(f"/{mount.path.lstrip('/')}")


def is_read_only(spec: ContainerSpec, mount: Mount) -> bool:
    """As in Kubernetes, the files of ConfigMaps, Secrets and the like always are."""
    return mount.read_only or any(each.name == mount.volume and each.files is not None for each in spec.volumes)


def _copy_folder(source: Path, target: Path) -> None:
    """Copies a folder and follows its links. `shutil.copytree` would also make a deleted cluster's folder again."""
    make_subfolder(target)
    for entry in source.iterdir():
        if entry.is_dir():
            _copy_folder(entry, target / entry.name)
        else:
            shutil.copy2(entry, target / entry.name)


@dataclass(frozen=True, slots=True)
class Prepared:
    """A container's working directory, and each of its mounts with the source that it is linked to."""

    work: Path
    sources: list[tuple[Mount, Path]]


class ContainerFiles:
    def __init__(self, root: str) -> None:
        self.root = Path(root)
        self._volumes = VolumeFolders(root)

    def of(self, key: ContainerKey) -> Path:
        return self.root / key.pod / key.name / str(key.attempt)

    def home(self, key: ContainerKey) -> Path:
        return self.of(key) / "home"

    def log(self, key: ContainerKey) -> Path:
        return self.of(key) / "log"

    def prepare(self, spec: ContainerSpec) -> Prepared:
        """Makes the home and the mounts of a container that is about to start.

        Raises RuntimeFailure CreateContainerError."""
        home = self.home(spec.key)
        sources = []
        try:
            make_subfolder(home)
            for mount, source in self.sources(spec):
                self._link(spec.key, mount, source)
                sources.append((mount, source))
            with suppress(FileExistsError):  # it may be a volume
                (home / "tmp").mkdir()
            work = path_inside(home, spec.working_dir) if spec.working_dir else home
            make_subfolder(work)
        except OSError as error:
            raise RuntimeFailure("CreateContainerError", f"{error.strerror}: {error.filename}") from error
        return Prepared(work, sources)

    def keep(self, key: ContainerKey, kept: Kept) -> None:
        """Raises RuntimeFailure CreateContainerError if the file cannot be written."""
        try:
            (self.of(key) / SPEC).write_bytes(pack(kept.to_data()))
        except OSError as error:
            raise RuntimeFailure("CreateContainerError", f"{error.strerror}: {error.filename}") from error

    def kept(self, key: ContainerKey) -> Kept:
        """Returns what was given to `keep`, or the defaults if that cannot be read."""
        try:
            data = unpack((self.of(key) / SPEC).read_bytes())
        except OSError, WireError:
            return Kept()
        return Kept.from_data(data) if isinstance(data, dict) else Kept()

    def first_attached(self, key: ContainerKey) -> bool:
        """Whether this is the first call for this container."""
        try:
            (self.of(key) / "attached").touch(exist_ok=False)
        except OSError:
            return False
        return True

    def remove(self, key: ContainerKey) -> None:
        remove_tree(self.of(key))

    def remove_pod(self, pod: str) -> None:
        """Removes symbolic links and not their targets: the data of claims stays."""
        remove_tree(self.root / pod)

    def remove_containers(self, pod: str) -> None:
        """Removes all of a pod's files but its volumes, which last for as long as the pod is on the node."""
        folder = self.root / pod
        for path in list(folder.iterdir()) if (folder / VOLUMES).exists() else [folder]:
            if path.name != VOLUMES:
                remove_tree(path)

    def pods(self) -> list[str]:
        """Uids of the pods that have a folder, sorted."""
        try:
            return sorted(e.name for e in os.scandir(self.root) if e.is_dir() and not e.name.startswith("."))
        except FileNotFoundError:
            return []

    def sources(self, spec: ContainerSpec) -> Iterator[tuple[Mount, Path]]:
        """Sets up the volumes, and yields each mount with what it shows; outer mounts come first. Those of images
        are left out. Raises OSError."""
        volumes = {volume.name: volume for volume in spec.volumes}
        for volume in spec.volumes:
            if volume.files is not None or not self._volumes.place(spec.key.pod, volume).exists():
                self._volumes.set_up(spec.key.pod, volume)
        for mount in sorted(spec.mounts, key=lambda mount: len(path_inside(Path(), mount.path).parts)):
            if not (volume := volumes.get(mount.volume) or Volume(mount.volume)).image:
                yield mount, self._source(spec.key, volume, mount)

    def shared_memory(self, pod: str) -> Path:
        return self.root / pod / ".shm"

    def folder_of(self, pod: str, volume: Volume) -> str:
        return os.path.realpath(self._volumes.place(pod, volume))

    def on_disks(self, spec: ContainerSpec, sources: Iterable[tuple[Mount, Path]]) -> tuple[MountedVolume, ...]:
        """Describes those of a container's mounts that faults of disks reach."""
        volumes, found = {volume.name: volume for volume in spec.volumes}, []
        for mount, source in sources:
            volume = volumes.get(mount.volume) or Volume(mount.volume)
            if volume.files is None and volume.is_tracked:
                place, scratch = self.folder_of(spec.key.pod, volume), self.root.parent / UNSYNCED
                disk = place if volume.disk or volume.in_memory else os.path.realpath(self.root)
                disk = os.path.dirname(place) if volume.stand_in else disk
                paths = os.path.realpath(source), place, disk, os.path.realpath(scratch)
                mounted = MountedVolume(target_of(mount), *paths, volume.capacity, bool(volume.disk))
                found.append(replace(mounted, in_memory=volume.in_memory, name=volume.name))
        return tuple(found)

    def _source(self, key: ContainerKey, volume: Volume, mount: Mount) -> Path:
        place = self._volumes.place(key.pod, volume)
        source = path_inside(place, mount.sub_path)
        if not Path(os.path.realpath(source)).is_relative_to(os.path.realpath(place)):  # a container made that link
            text = f'a link leads the subPath "{mount.sub_path}" out of the volume "{volume.name}"'
            raise RuntimeFailure("CreateContainerConfigError", text)
        if mount.sub_path and volume.files is not None:  # Kubernetes: a subPath keeps what it had at the start
            part, source = source, path_inside(self.of(key) / "parts" / volume.name, mount.sub_path)
            make_subfolder(source.parent)
            if part.is_dir():
                _copy_folder(part, source)
            elif part.exists() and not source.exists():
                shutil.copy(part, source)
        if not source.exists():
            make_subfolder(source)
        return source

    def _link(self, key: ContainerKey, mount: Mount, source: Path) -> None:
        target = path_inside(self.home(key), mount.path)
        make_subfolder(target.parent)
        if target.exists() and not target.is_symlink():
            text = f"cannot mount {mount.volume} at {mount.path}: it would replace data; choose another mountPath"
            raise RuntimeFailure("CreateContainerError", text)
        replace_link(target, source)  # inside a disk there may be the link of an earlier pod
