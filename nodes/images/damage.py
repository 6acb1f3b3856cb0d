"""Finds the images of a store that no longer are what was loaded, pulled or built."""

from collections.abc import Callable, Iterator
from functools import cache

from cluster.base.errors import UsageError
from nodes.images.layer import size_of
from nodes.images.layer_store import Condition, LayerStore
from nodes.images.reference import Reference
from nodes.images.registry import Registry, StoredImage, has_its_files

AGAIN = "load, pull or build that image again"


def require_whole(registry: Registry, reference: Reference, image: StoredImage) -> None:
    """Raises UsageError if the image is damaged."""
    if damage := _damage_of(image, LayerStore(registry.root).condition):
        raise UsageError(f"the image {reference} is damaged: {damage}", remedy=AGAIN, status=1)


def damaged_images(registry: Registry) -> Iterator[tuple[Reference, str]]:
    """Yields the name of each damaged image, and what is wrong with it. It reads every layer once."""
    condition = cache(LayerStore(registry.root).condition)
    for reference in registry.references():
        try:
            image = registry.find(reference)
        except UsageError, OSError:
            image = None
        if damage := _damage_of(image, condition) if image else "its image.json is missing or unreadable":
            yield reference, damage


def _damage_of(image: StoredImage, condition: Callable[[str], Condition]) -> str:
    """Returns what is wrong with an image, or ""."""
    if not image.layers:
        return "" if has_its_files(image.folder) else "its files have changed"
    conditions = [condition(name) for name in image.config.layers]
    for number, found in enumerate(conditions, 1):
        if found in ("damaged", "missing"):
            return f"layer {number} of {len(conditions)} {'is missing' if found == 'missing' else 'has changed'}"
    # Without checksums only the size is known. It grows harmlessly if a copy has turned hard links into files.
    try:
        if "unrecorded" in conditions and size_of(image.layers) < image.config.size:
            return "its files are smaller than they were"
    except OSError as error:
        return f"{error.filename} cannot be read"
    return ""
