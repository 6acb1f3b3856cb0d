"""Which images exist, and a node's copies of those that were built."""

import asyncio
import shutil
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from cluster.base.errors import UsageError
from nodes.images.catalogue import CATALOGUE, why_missing
from nodes.images.entry_point import is_absent
from nodes.images.reference import Reference
from nodes.images.registry import Registry, StoredImage
from nodes.runtime.interface import RuntimeFailure

_NEVER_PULLED = ("kube-dns", "kube-ingress", "whoami", "hpa-example")
"""Built-in images whose bare names no registry has."""


@dataclass(frozen=True, slots=True)
class ImageSource:
    """`registry`: its folder, if there is one. `strict`: only what it or the catalogue has can be pulled. Otherwise any
    image can, except a missing tag of a repository that was built. `pull`: what the registry lacks is downloaded."""

    registry: str = ""
    strict: bool = False
    pull: bool = False

    def resolve(self, image: str, policy: str) -> StoredImage | None:
        """None: it needs no files. RuntimeFailure if it cannot be pulled."""
        reference = reference_of(image)
        if reference is None:
            if self.strict or self.pull:
                raise RuntimeFailure(
                    "InvalidImageName", f'couldn\'t parse image name "{image}": invalid reference format'
                )
            return None
        if real := self.real(reference):  # as after `kind load`, it counts as present on every node
            return real
        why = why_missing(reference) if self.strict else ""
        if self.registry:
            registry = Registry(self.registry)
            try:
                if found := registry.find(reference):
                    return found
                names = {each.repository for each in reference.spellings()}
                others = [each for each in registry.references() if each.repository in names]
            except (UsageError, OSError) as error:
                raise pull_failure(image, str(error)) from error
            # An archive may not tell the digest of its image, and a look-alike must not then run in its place.
            is_pinned = bool(reference.digest) and any(map(self.real, others))
            if others and (is_pinned or reference.name not in CATALOGUE):
                tags = [each.digest or each.tag for each in others]
                why = f"{reference}: not found (its tags are {', '.join(tags[:20])})"
        if policy == "Never" and (why or self.strict or self.pull):
            raise _never_pulled(image, self.hint(image))
        if why:
            raise pull_failure(image, why + self.hint(image))
        return None

    def hint(self, image: str, *, only_real: bool = False) -> str:
        """Returns the end of a message about a missing image, which names those here whose names end as its does."""
        reference = reference_of(image)
        if reference is None or not self.registry:
            return ""
        try:
            alike = [each for each in Registry(self.registry).references() if each.name == reference.name]
        except UsageError, OSError:
            return ""
        names = [str(each) for each in alike if each != reference and (not only_real or self.real(each))]
        return f"; did you mean {' or '.join(names[:5])}, which you have here?" if names else ""

    def real(self, reference: Reference) -> StoredImage | None:
        """Returns the registry's image of that name if it is a real one, and whole."""
        try:
            found = Registry(self.registry).find(reference) if self.registry else None
        except UsageError, OSError:
            return None
        return found if found is not None and found.config.layers else None


class NodeImages:
    """A node's images: copies of those on a built-in base, and links to real ones. Both outlive the kubelet, and the
    image's removal from the registry."""

    def __init__(self, source: ImageSource, folder: Path) -> None:
        self._source = source
        self._copies = Registry(folder)
        self._downloading = asyncio.Lock()

    def find(self, image: str) -> StoredImage | None:
        reference = reference_of(image)
        try:
            return None if reference is None else self._copies.find(reference)
        except UsageError, OSError:  # a damaged copy is pulled again
            return None

    def is_outdated(self, image: str) -> bool:
        """Returns whether a real image of that name has been loaded that this node does not use yet."""
        reference = reference_of(image)
        real, copy = None if reference is None else self._source.real(reference), self.find(image)
        return real is not None and (copy is None or copy.id != real.id)

    def warning(self, image: str, warning: str) -> str:
        """Completes the warning, which may be empty, for a container whose image this node does not have."""
        hint = self._source.hint(image, only_real=not warning)
        if hint and not warning:
            return f'image "{image}" was not loaded, so the built-in one runs{hint}'
        return warning + hint

    async def download(self, image: str, policy: str, secrets: Sequence[bytes]) -> bool:
        """Asks the image's remote registry, if `up --pull-images` and the policy say so, and returns whether it has.
        Raises RuntimeFailure."""
        reference = reference_of(image)
        if reference is None or not self._needs_download(reference, policy):
            return False
        from nodes.images.pull import pull

        # One at a time, as Kubernetes does by default: waiting pulls would take all of the kubelet's threads.
        async with self._downloading:
            if not self._needs_download(reference, policy):
                return False
            try:
                await asyncio.to_thread(pull, Registry(self._source.registry), reference, secrets=secrets)
            except UsageError as error:
                raise pull_failure(image, f"{error}{self._source.hint(image)}") from error
        return True

    def _needs_download(self, reference: Reference, policy: str) -> bool:
        source = self._source
        if not (source.pull and source.registry) or policy == "Never" or reference.repository in _NEVER_PULLED:
            return False
        registry = Registry(source.registry)
        try:
            if registry.find(reference) is not None:  # what was loaded or built is never replaced
                return policy == "Always" and not reference.digest and registry.was_pulled(reference)
        except UsageError, OSError:
            return True
        return policy == "Always" or self.find(str(reference)) is None

    def pull(self, image: str, policy: str) -> StoredImage | None:
        """As `ImageSource.resolve`, but the node's copy."""
        copy, found = self.find(image), self._source.resolve(image, policy)
        if found is None and policy == "Never" and is_absent(image):  # else a placeholder would stand in
            raise _never_pulled(image, self._source.hint(image))
        try:
            if found is not None:
                if copy is not None and copy.id == found.id:
                    return copy
                if found.config.layers:
                    self._copies.borrow(Reference.parse(image), found)
                    return found
                return self._copies.add(Reference.parse(image), found.config, found.files)
            if copy is not None:
                reference = Reference.parse(image)
                if why := why_missing(reference):
                    raise pull_failure(image, why)
                self._copies.untag(reference)
        except (UsageError, OSError) as error:
            raise pull_failure(image, str(error)) from error
        return None


def reference_of(image: str) -> Reference | None:
    try:
        return Reference.parse(image)
    except UsageError:
        return None


def pull_failure(image: str, why: str) -> RuntimeFailure:
    return RuntimeFailure("ErrImagePull", f'failed to pull and unpack image "{image}": {why}')


def _never_pulled(image: str, hint: str) -> RuntimeFailure:
    text = f'Container image "{image}" is not present with pull policy of Never{hint}'
    return RuntimeFailure("ErrImageNeverPull", text)


def unpack(files: Path, home: Path) -> None:
    """Copy an image's files to a container. What is mounted there, a link, hides them."""
    try:
        for source in files.iterdir():
            target = home / source.name
            if target.is_symlink():
                continue
            if source.is_dir():
                target.mkdir(exist_ok=True)
                unpack(source, target)
            else:
                shutil.copy(source, target)
    except OSError as error:
        raise RuntimeFailure("CreateContainerError", f"{error.strerror}: {error.filename}") from error
