"""Keeps how containers ended in their folders, because the fork server's list of them ends with `down`."""

from contextlib import suppress
from dataclasses import astuple

from cluster.bus.wire import WireError, pack, unpack
from nodes.runtime.container_files import ContainerFiles
from nodes.runtime.interface import Container, ContainerKey, lost

EXIT = "exit"


def keep_exit(files: ContainerFiles, container: Container) -> None:
    """Writes a container's exit into its folder, unless a signal has ended it for another reason than memory. `down`
    ends all containers by a signal, and those have to count as lost."""
    if container.state == "exited" and (not container.signal or container.reason == "OOMKilled"):
        _write(files, container)


def keep_start(files: ContainerFiles, container: Container) -> None:
    """Writes a running container down as lost, until `keep_exit` knows better. So it is not started a second time if
    the power goes before its status is written."""
    if container.state == "running":
        _write(files, lost(container))


def _write(files: ContainerFiles, container: Container) -> None:
    with suppress(OSError):  # the kubelet has to go on with a full disk too
        (files.of(container.key) / EXIT).write_bytes(pack(list(astuple(container)[1:])))


def kept_exits(files: ContainerFiles) -> list[Container]:
    """Returns the containers that were written down and still have their folders. A torn file counts as none."""
    found = []
    for file in sorted(files.root.glob(f"[!.]*/[!.]*/[0-9]*/{EXIT}")):
        with suppress(OSError, WireError, ValueError, TypeError):
            key = ContainerKey.parse(str(file.parent.relative_to(files.root)))
            found.append(Container(key, *unpack(file.read_bytes())))
    return found
