"""Pulls an image from a remote registry into the user's. A download that broke off stays, and is resumed later."""

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import replace
from functools import partial
from typing import IO

from cluster.base.errors import UsageError
from nodes.images import oci
from nodes.images.credentials import DockerLogin, Login, secret_logins
from nodes.images.layer import MAX_LAYER_BYTES
from nodes.images.reference import Reference
from nodes.images.registry import Registry, StoredImage
from nodes.images.remote import Refused, Remote
from nodes.images.staging import Blob, staging
from nodes.images.streams import BadImage, too_large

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
    docker, refusals = DockerLogin(host, path), []
    try:
        for login in _in_turn(secret_logins(host, path, secrets), docker):
            try:
                return _pull(registry, reference, Remote(host, path, login, plain_http=plain_http), verify, progress)
            except Refused as refusal:
                refusals.append(refusal)
    except BadImage as error:
        raise UsageError(str(error), place=str(reference), remedy=error.remedy, status=1) from None
    except (OSError, ValueError) as error:  # the disk, or an address that is none
        raise UsageError(str(error), place=str(reference), status=1) from None
    reasons = dict.fromkeys(filter(None, [*map(str, refusals), docker.helper_failure]))
    raise UsageError("; ".join(reasons), place=str(reference), remedy=refusals[-1].remedy, status=1)


def _in_turn(of_secrets: Sequence[Login], docker: DockerLogin) -> Iterator[Callable[[], Login | None]]:
    """Yields the logins to try. As on a kubelet, a pull is anonymous only if there is none."""

    def given(login: Login) -> Callable[[], Login]:
        return lambda: login

    yield from map(given, of_secrets)
    if not of_secrets or docker.login not in (None, *of_secrets):
        yield lambda: docker.login


def _pull(registry: Registry, reference: Reference, remote: Remote, verify: bool, progress: Progress) -> StoredImage:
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

    digest = remote.resolve(reference.digest or reference.tag)
    with staging(registry) as stage, registry.locked(f"downloads/manifest-{digest.partition(':')[2]}.lock"):
        known = None
        with suppress(UsageError):  # a damaged image is pulled again
            known = registry.find(replace(reference, digest=digest))
        if known and known.layers and all(stage.has(name, trusting=not verify) for name in known.config.layers):
            return registry.add_real(known.id, known.config, (), [reference], [digest], pulled=True)
        manifest = oci.manifest_of(remote.manifest(digest), lambda chosen: remote.manifest(chosen.digest))
        data = remote.configuration(manifest.config)
        configuration = oci.configuration_of(data, manifest.config.digest, len(manifest.layers))
        config = stage.unpack(configuration, [Blob(partial(downloaded, layer)) for layer in manifest.layers])
        return stage.commit(configuration.digest, config, [reference], manifest.digests, pulled=True)
