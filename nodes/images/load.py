"""Loads what `docker save`, podman and skopeo write: Docker's archives, and OCI layouts as a tar or a folder."""

import os
import posixpath
import re
import stat
import tarfile
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import IO, Protocol

from cluster.base.errors import UsageError
from nodes.images import oci
from nodes.images.reference import Reference
from nodes.images.registry import Registry, StoredImage
from nodes.images.staging import Blob, staging
from nodes.images.streams import CHUNK, BadImage, Decompressed, Digesting, is_compressed

MAX_ARCHIVE_BYTES, MAX_ARCHIVE_ENTRIES = 50 * 10**9, 10_000
_AGAIN = "save the image again"
_WHAT_FITS = "give what `docker save` writes (not `docker export`), or an OCI layout"
_DIGEST_IN_NAME = re.compile(r"(?:.*[/:])?([0-9a-f]{64})(?:\.json)?")


class _Files(Protocol):
    def has(self, name: str) -> bool: ...

    def open(self, name: str) -> IO[bytes]: ...


class _Folder:
    def __init__(self, root: Path) -> None:
        self._root = root.resolve()

    def has(self, name: str) -> bool:
        path = Path(os.path.realpath(self._root / name))
        return path.is_relative_to(self._root) and path.is_file()

    def open(self, name: str) -> IO[bytes]:
        if not self.has(name):
            raise BadImage(f"it lacks {name}")
        return (self._root / name).open("rb")


class _Tar:
    def __init__(self, tar: tarfile.TarFile, size: int) -> None:
        self._tar = tar
        self._entries: dict[str, tarfile.TarInfo] = {}
        for count, entry in enumerate(tar):
            if count == MAX_ARCHIVE_ENTRIES:
                raise BadImage(f"it has more than {MAX_ARCHIVE_ENTRIES} entries", _WHAT_FITS)
            if entry.offset_data + entry.size > size:
                raise BadImage(f"it is cut off in {entry.name}")
            self._entries[posixpath.normpath(entry.name)] = entry
        self.is_cut_off = tar.offset + tarfile.BLOCKSIZE > size

    def _find(self, name: str) -> tarfile.TarInfo | None:
        """Returns the regular file of that name. It follows links, because a layer that an archive has twice is a link
        to its first copy."""
        for _ in range(8):
            entry = self._entries.get(posixpath.normpath(name))
            if entry is None or not (entry.issym() or entry.islnk()):
                return entry if entry is not None and entry.isreg() else None
            name = posixpath.join(posixpath.dirname(name) if entry.issym() else "", entry.linkname)
        return None

    def has(self, name: str) -> bool:
        return self._find(name) is not None

    def open(self, name: str) -> IO[bytes]:
        entry = self._find(name)
        if entry is None or (file := self._tar.extractfile(entry)) is None:
            raise BadImage(f"it lacks {name}")
        return file


@dataclass(frozen=True, slots=True)
class _Found:
    """An image in an archive."""

    names: tuple[Reference, ...]
    configuration: oci.Configuration
    blobs: tuple[Blob, ...]
    digests: tuple[str, ...] = ()


def load(registry: Registry, source: Path | IO[bytes], tags: Sequence[str] = ()) -> dict[Reference, StoredImage]:
    """Loads every image of a file, a folder or a stream, and returns them by name. `tags` replace the names of its only
    image. Raises UsageError, and the registry is unchanged then."""
    place = str(source) if isinstance(source, Path) else "standard input"
    names = tuple(map(new_name, tags))
    if isinstance(source, Path) and not source.exists():
        remedy = "write one with `docker save -o FILE IMAGE`, or get an image from its registry with `image pull`"
        raise UsageError("no such file", place=place, remedy=remedy)
    try:
        with staging(registry) as stage, _opened(source, stage.folder / "archive") as files:
            images = _named(_images(files), names)
            configs = [stage.unpack(each.configuration, each.blobs, check_known=True) for each in images]
            loaded: dict[Reference, StoredImage] = {}
            for each, config in zip(images, configs, strict=True):
                image = stage.commit(each.configuration.digest, config, each.names, each.digests, pulled=False)
                loaded |= {name.familiar(): image for name in each.names}
    except BadImage as error:
        raise UsageError(str(error), place=place, remedy=error.remedy or _AGAIN, status=1) from None
    except OSError as error:
        raise UsageError(error.strerror or str(error), place=str(error.filename or place), status=1) from None
    registry.prune()
    return loaded


def new_name(text: str) -> Reference:
    reference = Reference.parse(text)
    if reference.digest:
        raise UsageError("a digest cannot be chosen", place=text, remedy="NAME or NAME:TAG")
    return reference


@contextmanager
def _opened(source: Path | IO[bytes], spool: Path) -> Iterator[_Files]:
    """Opens an archive or a folder. A pipe or a compressed archive is first copied to `spool`, because the manifests
    may come last."""
    if isinstance(source, Path) and source.is_dir():
        yield _Folder(source)
        return
    with ExitStack() as stack:
        file = stack.enter_context(source.open("rb")) if isinstance(source, Path) else source
        stream = Digesting(file)
        is_file = isinstance(source, Path) and stat.S_ISREG(os.fstat(file.fileno()).st_mode)
        if is_compressed(start := stream.peek(tarfile.BLOCKSIZE)) or not is_file:
            plain = Digesting(Decompressed(stream, MAX_ARCHIVE_BYTES))
            _check_start(plain.peek(tarfile.BLOCKSIZE))
            file = stack.enter_context(spool.open("w+b"))
            while piece := plain.read(CHUNK):
                file.write(piece)
        else:
            _check_start(start)
        size = file.seek(0, os.SEEK_END)
        file.seek(0)
        try:
            files = _Tar(stack.enter_context(tarfile.open(fileobj=file, mode="r:")), size)
        except tarfile.TarError, ValueError, RecursionError:
            raise BadImage("it is cut off or damaged") from None
        if files.is_cut_off:
            raise BadImage("it is cut off")
        yield files


def _check_start(block: bytes) -> None:
    try:
        tarfile.TarInfo.frombuf(block, "utf-8", "replace")
    except tarfile.TarError:
        raise BadImage("it is no tar file" if block else "it is empty", _WHAT_FITS) from None


def _read(files: _Files, name: str) -> bytes:
    with files.open(name) as file:
        data = file.read(oci.MAX_DOCUMENT + 1)
    if len(data) > oci.MAX_DOCUMENT:
        raise BadImage(f"{name} is longer than the limit of {oci.MAX_DOCUMENT // 10**6} MB")
    return data


def _blob_name(descriptor: oci.Descriptor) -> str:
    return f"blobs/{descriptor.digest.replace(':', '/')}"


def _images(files: _Files) -> list[_Found]:
    """Returns the images of an archive. Docker 25 and later write both index.json and manifest.json. The index is
    preferred, because it has digests and platforms, but it is empty for an image without a name."""
    if files.has("index.json"):
        entries = oci.entries_of(oci.document(_read(files, "index.json"), "index.json", dict))
        if entries:
            return _of_layout(files, entries)
    if files.has("manifest.json"):
        listed = oci.document(_read(files, "manifest.json"), "manifest.json", object)
        if isinstance(listed, list) and listed:
            return [_of_docker(files, each) for each in listed]
    raise BadImage("it is no image", _WHAT_FITS)


def _of_docker(files: _Files, entry: object) -> _Found:
    name, layers = oci.member(entry, "Config", str), oci.strings(entry, "Layers")
    stated = _DIGEST_IN_NAME.fullmatch(name)
    configuration = oci.configuration_of(_read(files, name), f"sha256:{stated[1]}" if stated else "", len(layers))
    blobs = tuple(Blob(partial(files.open, layer)) for layer in layers)
    return _Found(_references(oci.strings(entry, "RepoTags")), configuration, blobs)


def _of_layout(files: _Files, entries: list[oci.Descriptor]) -> list[_Found]:
    def read(descriptor: oci.Descriptor) -> bytes:
        if descriptor.platform and not files.has(_blob_name(descriptor)):
            remedy = f"build or pull it with --platform {descriptor.platform}, and save it again"
            raise BadImage(f"it was saved without its part for {descriptor.platform}, which this machine is", remedy)
        return _read(files, _blob_name(descriptor))

    by_name: dict[str, list[oci.Descriptor]] = {}
    for entry in entries:
        by_name.setdefault(_name_of(entry) or ("" if entry.platform else entry.digest), []).append(entry)
    images = []
    for platforms in by_name.values():
        entry = oci.for_this_machine(platforms)
        data = read(entry)
        oci.check_digest("its manifest", oci.digest_of(data), entry.digest)
        manifest = oci.manifest_of(data, read)
        configuration = oci.configuration_of(read(manifest.config), manifest.config.digest, len(manifest.layers))
        blobs = tuple(Blob(partial(files.open, _blob_name(layer)), layer.digest) for layer in manifest.layers)
        images.append(_Found(_references([_name_of(entry)]), configuration, blobs, manifest.digests))
    return images


def _name_of(entry: oci.Descriptor) -> str:
    """Returns the name of an index's entry, or "". Some tools put a whole name into the OCI's annotation, and others
    only a tag, which is not enough."""
    name = entry.annotations.get("org.opencontainers.image.ref.name", "")
    return entry.annotations.get("io.containerd.image.name") or (name if ":" in name or "/" in name else "")


def _references(names: Sequence[str]) -> tuple[Reference, ...]:
    """Parses the valid names. podman's `localhost/app` also gives `app`, since manifests use either name."""
    found = []
    for name in names:
        for spelling in dict.fromkeys((name, name.removeprefix("localhost/"))):
            with suppress(UsageError):
                found.append(Reference.parse(spelling))
    return tuple(found)


def _named(images: list[_Found], names: tuple[Reference, ...]) -> list[_Found]:
    count = len({image.configuration.digest for image in images})
    if names and count > 1:
        raise BadImage(f"it holds {count} images, and -t names one", "save them one by one")
    if names:
        return [replace(images[0], names=names)]
    named = {image.configuration.digest for image in images if image.names}
    if len(named) < count:
        remedy = "give it one with -t NAME:TAG" if count == 1 else "save the images by their names, or one by one"
        raise BadImage("an image in it has no name", remedy)
    return [image for image in images if image.names]
