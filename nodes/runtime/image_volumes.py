"""Describes the mounts that come from images: a pod's volumes of the kind `image`, and an image's own VOLUMEs."""

from collections.abc import Iterable, Iterator

from cluster.proc.sandbox.spec import Bind
from nodes.images.registry import StoredImage
from nodes.images.stack import Stack
from nodes.runtime.container_files import target_of
from nodes.runtime.image_pull import NodeImages, pull_failure
from nodes.runtime.interface import ContainerSpec, Mount, RuntimeFailure


def image_binds(spec: ContainerSpec, images: NodeImages) -> Iterator[Bind]:
    """Yields a container's mounts of images, which the node has pulled. Raises RuntimeFailure or OSError."""
    names = {volume.name: volume.image for volume in spec.volumes if volume.image}
    for mount in (each for each in spec.mounts if each.volume in names):
        if (image := images.find(name := names[mount.volume])) is None:
            raise pull_failure(name, f'the volume "{mount.volume}" needs its files; load, pull or build the image')
        layers = image.layers or (image.files,)
        way = Stack(layers).walk(mount.sub_path)
        if any(entry is None for _, entry in way):
            text = f'the image "{name}" of the volume "{mount.volume}" lacks the subPath "{mount.sub_path}"'
            raise RuntimeFailure("CreateContainerError", text)
        source = "/".join(part for part, _ in way)
        yield Bind(source, target_of(mount), read_only=True, layers=tuple(map(str, layers)))


def own_volumes(image: StoredImage | None, binds: Iterable[Bind]) -> tuple[str, ...]:
    """Returns the image's VOLUMEs. As in containerd, only a mount at the very same path replaces one."""
    paths = {target_of(Mount("", path)) for path in image.config.volumes} if image else set()
    return tuple(sorted(paths - {"/", *(bind.target for bind in binds)}))
