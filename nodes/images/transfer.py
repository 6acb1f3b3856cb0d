"""Brings an image to the store of another machine, without the layers that are there already.

The sender makes an `offer`. The receiver says which trees are `lacking`, gets them into a staging folder by
`tree_copy`, and `accept`s the image. A tree is a layer, or the files of an image on a built-in base.
"""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from pathlib import Path

from cluster.base.errors import UsageError
from nodes.images.damage import require_whole
from nodes.images.layer_store import checksum, has_checksum
from nodes.images.reference import Reference
from nodes.images.registry import ImageConfig, Registry, StoredImage, has_its_files
from nodes.images.staging import Staging


@dataclass(frozen=True, slots=True)
class Offer:
    """An image without its files. `checksums` has that of each tree, by name."""

    reference: Reference
    id: str
    config: ImageConfig
    checksums: Mapping[str, bytes]


def trees_of(image: StoredImage) -> dict[str, Path]:
    return {layer.name: layer for layer in image.layers} or {image.folder.name: image.files}


def offer(registry: Registry, reference: Reference, image: StoredImage) -> Offer:
    """Raises UsageError if the image is damaged."""
    require_whole(registry, reference, image)
    return Offer(reference, image.id, image.config, {name: checksum(tree) for name, tree in trees_of(image).items()})


def lacking(registry: Registry, offered: Offer) -> list[str]:
    """Returns the names of the trees that the registry does not have, or has with damage."""
    image = _as_stored(registry, offered)
    if not image.layers:
        return [] if has_its_files(image.folder) else list(offered.checksums)
    return [name for name, tree in trees_of(image).items() if not has_checksum(tree, offered.checksums[name])]


def accept(registry: Registry, offered: Offer, staged: Path) -> StoredImage:
    """Adds the image, whose lacking trees are in a staging folder of the registry. Raises UsageError, and adds
    nothing, if one of them is not what was offered."""
    new = lacking(registry, offered)
    if not all(has_checksum(staged / name, offered.checksums[name]) for name in new):
        remedy = "try again, and do not change the image meanwhile"
        raise UsageError(f"the image {offered.reference} has not arrived whole", remedy=remedy, status=1)
    tag = replace(offered.reference, digest="")  # an image without a tag would be pruned
    if offered.config.layers:
        return Staging(registry, staged).commit(offered.id, offered.config, [tag], pulled=False)
    return registry.add(tag, offered.config, staged / new[0] if new else _as_stored(registry, offered).files)


def lend(registry: Registry, reference: Reference, image: StoredImage) -> StoredImage:
    """Makes an image of another registry on this machine known to `registry`, whatever becomes of its tag there."""
    if image.layers:
        registry.borrow(reference, image)
        return image
    return registry.add(reference, image.config, image.files)


def _as_stored(registry: Registry, offered: Offer) -> StoredImage:
    return StoredImage(registry.root / "ids" / offered.id.partition(":")[2], offered.config)
