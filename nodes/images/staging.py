"""Prepares real images beside the registry, and moves them in only when all of them are whole.

A layer is named after its own digest and those of all layers below it. What it unpacks to depends on those (modes of
parent folders, hard links), and an overlay refuses the same folder twice.
"""

import hashlib
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass, replace
from pathlib import Path

from nodes.images.layer import MAX_LAYER_BYTES, LayerWriter, size_of, unpack_layer
from nodes.images.layer_store import LayerStore, seal
from nodes.images.oci import Configuration, check_digest
from nodes.images.reference import Reference
from nodes.images.registry import ImageConfig, Registry, StoredImage
from nodes.images.streams import BadImage, Decompressed, Digesting, Readable


@dataclass(frozen=True, slots=True)
class Blob:
    """A layer as it is stored or sent. `digest` is that of these bytes, or empty if nothing states it."""

    open: Callable[[], AbstractContextManager[Readable]]
    digest: str = ""


def layer_name(below: Sequence[str], digest: str) -> str:
    # Short, because the options of a mount name every layer and must fit into one page.
    return hashlib.sha256(f"{below[-1] if below else ''} {digest}".encode()).hexdigest()[:32]


class Staging:
    """Keeps new layers in `folder`, on top of those that the registry has. The caller may keep other files there
    too."""

    def __init__(self, registry: Registry, folder: Path) -> None:
        self._registry = registry
        self.folder = folder
        self._whole: set[str] = set()

    def path(self, name: str) -> Path:
        staged = self.folder / name
        return staged if staged.is_dir() else self._registry.root / "layers" / name

    def paths(self, names: Sequence[str]) -> list[Path]:
        return list(map(self.path, names))

    def unpack(self, image: Configuration, blobs: Sequence[Blob], *, check_known: bool = False) -> ImageConfig:
        """Unpacks each layer that the registry lacks or cannot prove to be whole. Raises BadImage.

        `check_known` reads the other blobs too, for their digests."""
        names: list[str] = []
        for number, (blob, diff_id) in enumerate(zip(blobs, image.diff_ids, strict=True), 1):
            name = layer_name(names, diff_id)
            is_new = not self._has_whole(name)
            if is_new or check_known:
                try:
                    self._read(blob, diff_id, self.folder / name if is_new else None, self.paths(names))
                except BadImage as error:
                    raise BadImage(f"layer {number} of {len(blobs)}: {error}", error.remedy) from None
            names.append(name)
        return replace(image.config, layers=tuple(names) or self.empty())

    def empty(self) -> tuple[str, ...]:
        """Returns the layers of an image without files. It needs one, or it would count as built on a built-in one."""
        name = layer_name((), "")
        if not self._has_whole(name):
            LayerWriter(self.folder / name, ()).finish()
        return (name,)

    def has(self, name: str, *, trusting: bool) -> bool:
        """Returns whether a layer is here and, unless `trusting`, whole."""
        return self.path(name).is_dir() if trusting else self._has_whole(name)

    def _has_whole(self, name: str) -> bool:
        if name not in self._whole and LayerStore(self._registry.root).condition(name) == "whole":
            self._whole.add(name)
        return name in self._whole or (self.folder / name).is_dir()

    def _read(self, blob: Blob, diff_id: str, target: Path | None, lower: Sequence[Path]) -> None:
        with blob.open() as file:
            packed = Digesting(file)
            plain = Digesting(Decompressed(packed, MAX_LAYER_BYTES))
            if target is not None:
                unpack_layer(plain, target, lower)
            plain.drain()
            packed.drain()
        check_digest("it", packed.digest, blob.digest or packed.digest)
        check_digest("it", plain.digest, diff_id)

    def commit(
        self, id: str, config: ImageConfig, names: Sequence[Reference], digests: Sequence[str] = (), *, pulled: bool
    ) -> StoredImage:
        """Moves an image into the registry. `digests` are those of its manifests, by which a pod may name it too."""
        layers = self.paths(config.layers)
        staged = [layer for layer in layers if layer.parent == self.folder]
        seal(staged)
        return self._registry.add_real(id, replace(config, size=size_of(layers)), staged, names, digests, pulled)


@contextmanager
def staging(registry: Registry) -> Iterator[Staging]:
    """Yields a Staging, and keeps all layers from being pruned meanwhile. What was not committed is removed at the end,
    or by the next change of the registry if this process is killed."""
    with registry.staging_folder() as folder:
        yield Staging(registry, folder)
