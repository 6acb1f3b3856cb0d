"""Keeps how containers ended in their folders, because the fork server's list of them ends with `down`."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import astuple

from cluster.wire import WireError, pack, unpack
from nodes.kubelet.runtime import Container, ContainerKey
from nodes.runtime.container_files import ContainerFiles

EXIT = "exit"


def keep_exit(files: ContainerFiles, container: Container) -> None:
    """Writes a container's exit into its folder, unless a signal has ended it for another reason than memory. `down`
    ends all containers by a signal, and those have to count as lost."""
    if container.state == "exited" and (not container.signal or container.reason == "OOMKilled"):
        with suppress(OSError):  # the kubelet has to learn of the exit on a full disk too
            (files.of(container.key) / EXIT).write_bytes(pack(list(astuple(container)[1:])))


def kept_exits(files: ContainerFiles) -> list[Container]:
    """Returns the containers of `keep_exit` whose folders are still there. A torn file counts as none."""
    found = []
    for file in sorted(files.root.glob(f"[!.]*/[!.]*/[0-9]*/{EXIT}")):
        with suppress(OSError, WireError, ValueError, TypeError):
            key = ContainerKey.parse(str(file.parent.relative_to(files.root)))
            found.append(Container(key, *unpack(file.read_bytes())))
    return found
