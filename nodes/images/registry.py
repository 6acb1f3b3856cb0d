"""Images as folders. The user's registry and each node's copies have the same form:

    ids/ID/image.json   ids/ID/files/...   tags/REPOSITORY:TAG -> ../ids/ID       (a / of the repository is a +)

An ID is the hash of the contents. A tag is set last, so an image is there whole or not at all.

A real image has no `files`. Its `image.json` names folders of the user's registry, which all nodes share:

    layers/NAME/...     digests/DIGEST -> ../ids/ID     holders/NODE -> the registry of a node

A node's `ids/ID` is then a link to the user's, and that image is not pruned until the node's folder is gone. `digests`
has those of manifests; the tag of an image that was pulled points there. `layer_store.py` describes the layers.

Everything is synced before it gets its name. The file VERSION has the format; a registry without it is of format 1.
"""

import errno
import fcntl
import hashlib
import json
import os
import shutil
import tempfile
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import asdict, dataclass, field
from pathlib import Path

from cluster.base.errors import UsageError
from cluster.base.files.durable import make_folder, replace_file, sync_folder
from cluster.base.files.formats import check_format, version_in
from cluster.base.files.listing import matching
from cluster.base.files.state_folder import make_private_folder, refuse_foreign
from cluster.base.files.state_search import IMAGES
from cluster.base.files.trees import sync_trees
from cluster.config.spec import parse
from cluster.proc.remove_tree import remove_tree
from nodes.images.layer_store import LayerStore
from nodes.images.leftovers import abandoned_stagings, working_in
from nodes.images.reference import Reference

REGISTRY = IMAGES
"""Its folder, beside those of the clusters."""
_FORMAT = 1
_OF_REAL_IMAGES = ("layers", "user", "stop_signal", "volumes")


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
    volumes: tuple[str, ...] = ()

    def command_line(self, command: Sequence[str], args: Sequence[str]) -> tuple[str, ...]:
        """Returns what a container with this `command` and these `args` runs. The entry point [""] stands for none."""
        entrypoint = () if self.entrypoint == ("",) else self.entrypoint
        return (*command, *args) if command else (*entrypoint, *(args or self.cmd))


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
        self._check_usable()
        return sorted(map(_reference_of, matching(self.root, "tags/*:*")))

    def find(self, reference: Reference) -> StoredImage | None:
        """UsageError if the image is damaged."""
        self._check_usable()
        hash = reference.digest.partition(":")[2]
        places = [self.root / "ids" / hash, self.root / "digests" / hash] if hash else self._links(reference)
        found = (_read(place.resolve()) for place in places if os.path.lexists(place))
        return next((image for image in found if image is not None), None)

    def add(self, reference: Reference, config: ImageConfig, files: Path) -> StoredImage:
        """Copies `files`, unless a whole copy is there. An image whose last tag this one takes stays until `prune`."""
        text = config_text(config)
        folder = self.root / "ids" / _digest(text, files)
        with self._changing() as work:
            if not has_its_files(folder):
                shutil.copytree(files, work / "image" / "files")
                (work / "image" / "image.json").write_text(text)
                sync_trees([work / "image"])
                if os.path.lexists(folder):
                    folder.rename(work / "damaged")
                (work / "image").rename(folder)
                sync_folder(folder.parent)
            if not reference.digest:
                self._tag(reference, f"ids/{folder.name}", work)
        return StoredImage(folder, config)

    def untag(self, reference: Reference) -> None:
        for link in self._links(reference):
            with suppress(FileNotFoundError):
                link.unlink()
                sync_folder(link.parent)

    def prune(self) -> None:
        """Remove the images that have no tag and that no node has, and the layers of no image."""
        with self._changing() as work:
            held = self._held()
            kept = {link.resolve().name for link in self.root.glob("tags/*")} | held
            for folder in matching(self.root, "ids/*"):
                if folder.name not in kept:
                    folder.rename(work / folder.name)
            for link in (*self.root.glob("digests/*"), *self.root.glob("holders/*")):
                if not link.exists():
                    link.unlink()
            # A load, pull or build in progress may count on any layer. A damaged image may have any, too.
            with suppress(BlockingIOError, UsageError), self.locked("layers.lock", fcntl.LOCK_EX | fcntl.LOCK_NB):
                images = [image for folder in matching(self.root, "ids/*") if (image := _read(folder))]
                used = {name for image in images for name in image.config.layers}
                mounted = {name for image in images if image.folder.name in held for name in image.config.layers}
                LayerStore(self.root).discard(work, used=used, mounted=mounted)

    def drop_unfinished(self) -> None:
        """Removes the folders that killed commands have left, as far as they can be removed."""
        with self._changing():
            pass  # every change begins with that

    def drop_downloads(self) -> None:
        """Removes unfinished downloads, unless a pull is running."""
        with suppress(BlockingIOError), self.locked("layers.lock", fcntl.LOCK_EX | fcntl.LOCK_NB):
            remove_tree(self.root / "downloads")

    def add_real(
        self,
        id: str,
        config: ImageConfig,
        staged: Sequence[Path],
        names: Sequence[Reference],
        digests: Sequence[str],
        pulled: bool,
    ) -> StoredImage:
        """Adds a real image, and moves its `staged` layers in, which must be sealed."""
        image = StoredImage(self.root.resolve() / "ids" / id.partition(":")[2], config)
        with self._changing() as work:
            LayerStore(self.root).adopt(staged)
            for folder in (image.folder, self.root / "digests"):
                make_folder(folder)
            replace_file(image.folder / "image.json", config_text(config).encode())
            own, aliases = f"ids/{image.folder.name}", [f"digests/{each.partition(':')[2]}" for each in digests]
            for alias in aliases:
                _point(self.root / alias, f"../{own}", work)
            for name in names:
                self._tag(name, aliases[0] if pulled else own, work)
        return image

    def name(self, reference: Reference, image: StoredImage) -> None:
        """Gives an image of this registry one more name."""
        with self._changing() as work:
            self._tag(reference, f"ids/{image.folder.name}", work)

    def was_pulled(self, reference: Reference) -> bool:
        """Returns whether a remote registry has given the tag its image, and neither a load nor a build."""
        links = [link for link in self._links(reference) if link.is_symlink()]
        return bool(links) and links[0].readlink().parent.name == "digests"

    def borrow(self, reference: Reference, image: StoredImage) -> None:
        """Links to a real image of another registry, which keeps it for as long as this registry exists."""
        owner = Registry(image.folder.parent.parent)
        with self._changing() as work, owner._changing() as owners_work:
            if not image.folder.exists():
                raise FileNotFoundError(errno.ENOENT, "the image has just been removed", str(image.folder))
            here, holders = self.root.resolve(), owner.root / "holders"
            make_folder(holders)
            way = os.path.relpath(here, holders)
            _point(holders / hashlib.sha256(os.fsencode(way)).hexdigest()[:32], way, owners_work)
            _point(here / "ids" / image.folder.name, os.path.relpath(image.folder, here / "ids"), work)
            if reference.digest:
                make_folder(here / "digests")
                _point(here / "digests" / reference.digest.partition(":")[2], f"../ids/{image.folder.name}", work)
            else:
                self._tag(reference, f"ids/{image.folder.name}", work)

    def _held(self) -> set[str]:
        """Returns the IDs of the images that nodes have borrowed."""
        holders = self.root.glob("holders/*")
        return {link.name for holder in holders for link in holder.glob("ids/*") if link.is_symlink()}

    def _tag(self, reference: Reference, target: str, work: Path) -> None:
        link = self._link(reference.familiar())
        _point(link, f"../{target}", work)
        for other in self._links(reference):
            if other != link:
                other.unlink(missing_ok=True)

    def _link(self, reference: Reference) -> Path:
        return self.root / "tags" / str(reference).replace("/", "+")

    def _links(self, reference: Reference) -> list[Path]:
        """Tags are stored by their shortest spelling. Those of earlier releases are as they were typed."""
        links = map(self._link, dict.fromkeys((reference, *reference.spellings())))
        return [link for link in links if len(link.name) <= 255]

    def _check_usable(self) -> None:
        """Raises UsageError if the registry belongs to another account, or is of a format that is not known here."""
        refuse_foreign(self.root)
        file = self.root / "VERSION"
        try:
            found = file.read_text(errors="replace")
        except FileNotFoundError, NotADirectoryError:
            return
        check_format("the image store", version_in(found), _FORMAT, str(file))

    @contextmanager
    def staging_folder(self) -> Iterator[Path]:
        """Yields an empty folder for new layers, and keeps all layers from being pruned meanwhile."""
        with self.locked("layers.lock", fcntl.LOCK_SH), ExitStack() as stack:
            with self._changing():  # else another change could take the folder for a leftover before it is locked
                make_folder(self.root / "staging")
                folder = Path(tempfile.mkdtemp(dir=self.root / "staging"))
                stack.enter_context(working_in(folder))
                stack.callback(remove_tree, folder)
            yield folder

    @contextmanager
    def locked(self, name: str, how: int = fcntl.LOCK_EX) -> Iterator[None]:
        make_private_folder(self.root)
        self._check_usable()
        (self.root / name).parent.mkdir(exist_ok=True)
        with (self.root / name).open("w") as lock:
            fcntl.flock(lock, how)
            yield

    @contextmanager
    def _changing(self) -> Iterator[Path]:
        """One writer at a time, with an empty folder to prepare things in. Removes what killed commands have left."""
        work = self.root / "work"
        with self.locked("lock"):
            for name in ("ids", "tags"):
                make_folder(self.root / name)
            if not (self.root / "VERSION").exists():
                replace_file(self.root / "VERSION", b"%d\n" % _FORMAT)
            for folder in (work, *abandoned_stagings(self.root)):
                remove_tree(folder)
            if work.exists():  # what cannot be removed must not stop pods from starting; `doctor` reports it
                make_folder(self.root / "staging")
                work.rename(self.root / "staging" / os.urandom(8).hex())
            work.mkdir()
            try:
                yield work
            finally:
                remove_tree(work)


def has_its_files(folder: Path) -> bool:
    """Returns whether the folder of an image on a built-in base still holds what its ID was computed from."""
    try:
        text = (folder / "image.json").read_text()
        return (folder / "files").is_dir() and _digest(text, folder / "files") == folder.name
    except OSError, ValueError:
        return False


def _reference_of(link: Path) -> Reference:
    name = link.name.replace("+", "/")
    repository, at, digest = name.partition("@")
    return Reference(repository, digest=digest) if at else Reference(*name.rsplit(":", 1))


def _read(folder: Path) -> StoredImage | None:
    file = folder / "image.json"
    try:
        return StoredImage(folder, parse(ImageConfig, json.loads(file.read_bytes()), str(file)))
    except FileNotFoundError:
        return None
    except ValueError as error:
        remedy = "load or build the image again"
        raise UsageError(f"not JSON: {error}", place=str(file), remedy=remedy, status=1) from None


def _point(link: Path, target: str, work: Path) -> None:
    """Makes or replaces a symbolic link in one step."""
    (work / "link").symlink_to(target)
    (work / "link").replace(link)
    sync_folder(link.parent)


def config_text(config: ImageConfig) -> str:
    """Returns the text of image.json. It leaves out the fields of real images where they are empty, so that an image on
    a built-in base keeps its ID."""
    fields = {name: value for name, value in asdict(config).items() if value or name not in _OF_REAL_IMAGES}
    return json.dumps(fields, indent=1, sort_keys=True)


def _digest(config: str, files: Path) -> str:
    whole = hashlib.sha256(config.encode())
    for path in sorted(files.rglob("*")):
        whole.update(b"\0%s\0%d" % (bytes(path.relative_to(files)), path.stat().st_mode & 0o100))
        if path.is_file():
            with path.open("rb") as file:
                whole.update(hashlib.file_digest(file, "sha256").digest())
    return whole.hexdigest()
