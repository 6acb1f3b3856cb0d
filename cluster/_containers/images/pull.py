"""Pulls an image from a remote registry into the user's. A download that broke off stays, and is resumed later."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from typing import IO

from cluster._base.errors import UsageError
from cluster._containers.images import oci
from cluster._containers.images.credentials import login_for
from cluster._containers.images.layer import MAX_LAYER_BYTES
from cluster._containers.images.reference import Reference
from cluster._containers.images.registry import Registry, StoredImage
from cluster._containers.images.remote import Remote
from cluster._containers.images.staging import Blob, staging
from cluster._containers.images.streams import BadImage, too_large

Progress = Callable[[str, int, int], None]
"""Receives a layer's digest, the bytes of it that have arrived, and its size."""


def pull(
    registry: Registry,
    reference: Reference,
    *,
    secrets: Sequence[bytes] = (),
    plain_http: bool = False,
    verify: bool = False,
    progress: Progress = lambda digest, have, size: None,
) -> StoredImage:
    """Asks what the name means now, and downloads the layers that are missing or damaged. Raises UsageError.

    An image that is there already is searched for damage only with `verify`, since a node may pull it for every pod.
    Of several processes that pull one image, one downloads it and the others wait."""
    host, path = reference.host_and_path()
    remote = Remote(host, path, partial(login_for, host, secrets), plain_http=plain_http)

    @contextmanager
    def downloaded(layer: oci.Descriptor) -> Iterator[IO[bytes]]:
        if layer.size > MAX_LAYER_BYTES:
            raise too_large(MAX_LAYER_BYTES)
        file = registry.root / "downloads" / layer.digest.partition(":")[2]
        with registry.locked(f"downloads/{file.name}.lock"):
            remote.download(layer, file, lambda have: progress(layer.digest, have, layer.size))
            opened = file.open("rb")
            file.unlink()
        with opened:
            yield opened

    try:
        first = remote.manifest(reference.digest or reference.tag)
        manifest = oci.manifest_of(first, lambda chosen: remote.manifest(chosen.digest))
        turn = manifest.config.digest.partition(":")[2]
        with staging(registry) as stage, registry.locked(f"downloads/{turn}.lock"):
            data = remote.configuration(manifest.config)
            configuration = oci.configuration_of(data, manifest.config.digest, len(manifest.layers))
            blobs = [Blob(partial(downloaded, layer)) for layer in manifest.layers]
            is_known = (registry.root / "ids" / turn).exists()
            config = stage.unpack(configuration, blobs, trusting=is_known and not verify)
            return stage.commit(configuration.digest, config, [reference], manifest.digests, pulled=True)
    except BadImage as error:
        raise UsageError(str(error), place=str(reference), remedy=error.remedy, status=1) from None
    except (OSError, ValueError) as error:  # the disk, or an address that is none
        raise UsageError(str(error), place=str(reference), status=1) from None
