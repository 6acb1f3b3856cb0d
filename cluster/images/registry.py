"""Images as folders. The user's registry and each node's copies have the same form:

    ids/ID/image.json   ids/ID/files/...   tags/REPOSITORY:TAG -> ../ids/ID       (a / of the repository is a +)

An ID is the hash of the contents. A tag is set last, so an image is there whole or not at all.
"""

from __future__ import annotations

import fcntl
import hashlib
import json
import shutil
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import asdict, dataclass, field
from pathlib import Path

from cluster.config import parse
from cluster.errors import UsageError
from cluster.images.reference import Reference

REGISTRY = ".images"
"""Its folder, beside those of the clusters."""


@dataclass(frozen=True, slots=True)
class ImageConfig:
    """`base`: the image of the catalogue that it is built on. `start_seconds` pass before its program begins."""

    base: str = ""
    entrypoint: tuple[str, ...] = ()
    cmd: tuple[str, ...] = ()
    env: Mapping[str, str] = field(default_factory=dict)
    working_dir: str = ""
    ports: tuple[int, ...] = ()
    labels: Mapping[str, str] = field(default_factory=dict)
    start_seconds: float = 0.0
    size: int = 0
    layers: tuple[str, ...] = ()
    """Names of the unpacked layers of a real image, the lowest first. An image on a built-in base has none."""
    user: str = ""
    stop_signal: str = ""


@dataclass(frozen=True, slots=True)
class StoredImage:
    folder: Path
    config: ImageConfig

    @property
    def id(self) -> str:
        return f"sha256:{self.folder.name}"

    @property
    def files(self) -> Path:
        return self.folder / "files"

    @property
    def layers(self) -> tuple[Path, ...]:
        """The folders that an overlay stacks to a real image's root file system, the lowest first."""
        return tuple(self.folder.parent.parent / "layers" / name for name in self.config.layers)


class Registry:
    def __init__(self, root: Path | str) -> None:
        self.root = Path(root)

    def references(self) -> list[Reference]:
        return sorted(Reference(*link.name.replace("+", "/").rsplit(":", 1)) for link in self.root.glob("tags/*:*"))

    def find(self, reference: Reference) -> StoredImage | None:
        """UsageError if the image is damaged."""
        by_digest = self.root / "ids" / reference.digest.partition(":")[2]
        folder = by_digest if reference.digest else self._link(reference).resolve()
        file = folder / "image.json"
        try:
            return StoredImage(folder, parse(ImageConfig, json.loads(file.read_bytes()), str(file)))
        except FileNotFoundError:
            return None
        except ValueError as error:
            raise UsageError(f"not JSON: {error}", place=str(file), remedy="build the image again", status=1) from None

    def add(self, reference: Reference, config: ImageConfig, files: Path) -> StoredImage:
        """Copies `files`. An image whose last tag is taken by this one stays until `prune`."""
        text = json.dumps(asdict(config), indent=1, sort_keys=True)
        folder = self.root / "ids" / _digest(text, files)
        with self._changing() as work:
            if not folder.exists():
                shutil.copytree(files, work / "image" / "files")
                (work / "image").rename(folder)
            (work / "image.json").write_text(text)
            (work / "image.json").replace(folder / "image.json")
            if not reference.digest:
                (work / "tag").symlink_to(f"../ids/{folder.name}")
                (work / "tag").replace(self._link(reference))
        return StoredImage(folder, config)

    def untag(self, reference: Reference) -> None:
        self._link(reference).unlink(missing_ok=True)

    def prune(self) -> None:
        """Remove the images without a tag."""
        with self._changing() as work:
            tagged = {link.resolve().name for link in self.root.glob("tags/*")}
            for folder in list(self.root.glob("ids/*")):
                if folder.name not in tagged:
                    folder.rename(work / folder.name)

    def _link(self, reference: Reference) -> Path:
        return self.root / "tags" / str(reference).replace("/", "+")

    @contextmanager
    def _changing(self) -> Iterator[Path]:
        """One writer at a time, with an empty folder to prepare things in."""
        for name in ("ids", "tags"):
            (self.root / name).mkdir(parents=True, exist_ok=True)
        work = self.root / "work"
        with (self.root / "lock").open("w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            shutil.rmtree(work, ignore_errors=True)
            work.mkdir()
            try:
                yield work
            finally:
                shutil.rmtree(work, ignore_errors=True)


def _digest(config: str, files: Path) -> str:
    whole = hashlib.sha256(config.encode())
    for path in sorted(files.rglob("*")):
        whole.update(b"\0%s\0%d" % (bytes(path.relative_to(files)), path.stat().st_mode & 0o100))
        if path.is_file():
            with path.open("rb") as file:
                whole.update(hashlib.file_digest(file, "sha256").digest())
    return whole.hexdigest()
