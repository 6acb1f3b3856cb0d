"""Lists the files of a folder or an archive, and of the archives in them. A file is read only when it is needed."""

import gzip
import io
import os
import re
import stat
import tarfile
import zipfile
import zlib
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from cluster.base.errors import UsageError
from cluster.base.prefixes import common_prefix_length
from cluster.proc.scratch import scratch_folder

MAX_BYTES, MAX_FILES, MAX_NESTED_ZIPS = 256 << 20, 50_000, 3
_CLUTTER = ("__MACOSX", "__pycache__", "Thumbs.db", "desktop.ini")
_ZIP_ERRORS = (zipfile.BadZipFile, zlib.error, EOFError, ValueError, OverflowError, RuntimeError, OSError)
_TAR = re.compile(r"\.(tar|tgz|tar( ?\(\d+\)|-\d+)?\.gz)$", re.IGNORECASE)
"""Browsers and Canvas put the number of a second copy before the last suffix."""
_GZIP = b"\x1f\x8b"
_UTF8_FLAG, _ENCRYPTED_FLAG = 0x800, 0x1

Name = tuple[str, ...]
"""A name is the path of a file in a tree, divided into its parts."""


@dataclass(frozen=True, slots=True)
class File:
    """A file of a tree. If `refusal` is set, it says why the hand-in that has this file is refused."""

    size: int
    read: Callable[[], bytes]
    executable: bool = False
    refusal: str = ""


Tree = Mapping[Name, File]


def is_zip(name: str) -> bool:
    return name.lower().endswith(".zip")


def is_archive(name: str) -> bool:
    return is_zip(name) or bool(_TAR.search(name))


def stem_of(name: str) -> str:
    return _TAR.sub("", name) if _TAR.search(name) else Path(name).stem


def file_on_disk(path: Path) -> File:
    status = path.stat()
    return File(status.st_size, partial(_read, path), bool(status.st_mode & stat.S_IXUSR))


def _read(path: Path) -> bytes:
    try:
        return path.read_bytes()
    except OSError as error:
        raise UsageError(f"cannot be read: {error.strerror}", place=path.name) from None


def _is_clutter(part: str) -> bool:
    return part.startswith(".") or part in _CLUTTER


def of_folder(folder: Path) -> dict[Name, File]:
    """Lists a folder without its hidden files and virtual environments. Raises UsageError if it cannot be read.

    Links are left out, because they could name the reference or another student's solution.
    """
    tree: dict[Name, File] = {}
    waiting: list[Name] = [()]
    while waiting:
        parent = waiting.pop()
        try:
            with os.scandir(folder.joinpath(*parent)) as listing:
                entries = sorted((e for e in listing if not _is_clutter(e.name)), key=lambda e: e.name)
            if parent and any(entry.name == "pyvenv.cfg" for entry in entries):
                continue
            waiting += [(*parent, e.name) for e in entries if e.is_dir(follow_symlinks=False)]
            tree |= {(*parent, e.name): file_on_disk(Path(e)) for e in entries if e.is_file(follow_symlinks=False)}
        except OSError as error:
            if not parent:
                raise UsageError(f"cannot be read: {error.strerror}", place=str(folder)) from None
            tree[parent] = File(0, partial(_read, folder.joinpath(*parent)))
    return tree


def of_archive(source: Path | io.BytesIO, name: str) -> dict[Name, File]:
    """Lists an archive as `of_folder` lists a folder. Raises UsageError if it is damaged."""
    return of_zip(source, name) if is_zip(name) else _of_tar(source, name)


def _of_tar(source: Path | io.BytesIO, name: str) -> dict[Name, File]:
    """A tar has no list of its files, so it is unpacked into memory, up to the limit."""
    try:
        with source.open("rb") if isinstance(source, Path) else source as stream:
            is_compressed = stream.read(len(_GZIP)) == _GZIP
            stream.seek(0)
            data = (gzip.GzipFile(fileobj=stream) if is_compressed else stream).read(MAX_BYTES + 1)
        _require_small(len(data), 0, name)
        entries: list[tuple[str, File | None]] = []
        with tarfile.open(fileobj=io.BytesIO(data), mode="r:") as archive:
            for member in archive:
                _require_small(0, len(entries), name)
                entries.append((member.name, _member(data, member)))
    except (tarfile.TarError, *_ZIP_ERRORS) as error:
        raise UsageError(f"is no tar that can be read: {error}", place=name, remedy="pack it again") from None
    return _listed(entries, name)


def _member(tar: bytes, member: tarfile.TarInfo) -> File | None:
    if not member.isreg() or member.issparse():
        return None
    data = tar[member.offset_data : member.offset_data + member.size]
    return File(len(data), partial(bytes, data), bool(member.mode & stat.S_IXUSR))


def of_zip(source: Path | io.BytesIO, name: str) -> dict[Name, File]:
    """Lists a zip as `of_folder` lists a folder. Raises UsageError if it is damaged."""
    try:
        archive = zipfile.ZipFile(source)
    except _ZIP_ERRORS as error:
        raise UsageError(f"is no zip that can be read: {error}", place=name, remedy="pack it again") from None
    entries: list[tuple[str, File | None]] = []
    for entry in archive.infolist():
        path, mode = _path_of(entry), entry.external_attr >> 16
        read = partial(_read_entry, archive, entry, name)
        file = File(entry.file_size, read, bool(mode & stat.S_IXUSR), _refusal(entry, name))
        entries.append((path, None if path.endswith("/") or stat.S_ISLNK(mode) else file))
    return _listed(entries, name)


def _listed(entries: Iterable[tuple[str, File | None]], name: str) -> dict[Name, File]:
    """Returns the tree of an archive's entries, of which folders and links have no file."""
    tree: dict[Name, File] = {}
    for path, file in entries:
        parts = tuple(part for part in path.split("/") if part not in ("", "."))
        if ".." in parts or re.match(r"/|[A-Za-z]:", path):
            tree[parts or (path,)] = File(0, bytes, refusal=f"{name} has the path {path!r}, which leads outside of it")
        elif parts and file and not any(map(_is_clutter, parts)):
            tree[parts] = file
    environments = {path[:-1] for path in tree if path[-1] == "pyvenv.cfg" and len(path) > 1}
    depths = {len(path) for path in environments}
    return {path: f for path, f in tree.items() if f.refusal or not any(path[:n] in environments for n in depths)}


def _path_of(entry: zipfile.ZipInfo) -> str:
    """Returns an entry's path. macOS writes UTF-8 without the flag for it, and PowerShell writes backslashes."""
    path = entry.filename
    if not entry.flag_bits & _UTF8_FLAG:
        try:
            path = path.encode("cp437").decode()
        except UnicodeError:
            path = entry.filename
    return path.replace("\\", "/")


def _refusal(entry: zipfile.ZipInfo, name: str) -> str:
    if entry.flag_bits & _ENCRYPTED_FLAG:
        return f"{name} has a password; pack it without one"
    # Python unpacks bzip2 and LZMA without a bound, whatever size the entry declares.
    if entry.compress_type not in (zipfile.ZIP_STORED, zipfile.ZIP_DEFLATED):
        return f"{name} is not compressed with deflate; pack it as an ordinary zip"
    return ""


def _read_entry(archive: zipfile.ZipFile, entry: zipfile.ZipInfo, name: str) -> bytes:
    try:
        with archive.open(entry) as stream:
            # A bounded read also bounds the work for an entry that is larger than it declares.
            return stream.read(entry.file_size + 1)
    except _ZIP_ERRORS as error:
        raise UsageError(f"is damaged: {error}", place=name, remedy="pack it again") from None


def opened(tree: Tree, name: str) -> dict[Name, File]:
    """Returns one hand-in with each archive replaced by a folder of its name. Raises UsageError if it is refused."""
    files: dict[Name, File] = {}
    size = count = in_memory = 0
    waiting: list[tuple[Name, Tree, int]] = [((), tree, 0)]
    while waiting:
        parent, inner, depth = waiting.pop()
        place = parent[-1] if parent else name
        size, count = size + sum(file.size for file in inner.values()), count + len(inner)
        if refusal := next((file.refusal for file in inner.values() if file.refusal), ""):
            raise UsageError(refusal)
        _require_small(size, count, place)
        for path, file in inner.items():
            if not is_archive(path[-1]):
                files[parent + path] = file
            elif depth == MAX_NESTED_ZIPS:
                raise UsageError(f"has more than {MAX_NESTED_ZIPS} zips inside each other", place=place)
            else:
                listing = of_archive(io.BytesIO(file.read()), path[-1])
                # A tar is in memory from now on, so the limit cannot wait until it has its turn.
                in_memory += 0 if is_zip(path[-1]) else sum(each.size for each in listing.values())
                _require_small(in_memory, 0, path[-1])
                waiting.append((parent + path, listing, depth + 1))
    return files


def _require_small(size: int, count: int, place: str) -> None:
    if size > MAX_BYTES or count > MAX_FILES:
        problem = f"unpacks to more than {MAX_BYTES >> 20} MiB or {MAX_FILES:,} files"
        raise UsageError(problem, place=place, remedy="hand in the solution's folder alone")


def without_wrappers(tree: Tree) -> dict[Name, File]:
    """Returns the tree without the folders that hold nothing but one other folder."""
    common = common_prefix_length(path[:-1] for path in tree)
    return {path[common:]: file for path, file in tree.items()}


@contextmanager
def written(tree: Tree) -> Iterator[Path]:
    """Yields a temporary folder with the files of an `opened` tree. Raises UsageError if they cannot be written."""
    with scratch_folder("capstan-hand-in-") as folder:
        for name, file in without_wrappers(tree).items():
            path = Path(folder, *name)
            try:
                path.parent.mkdir(parents=True, exist_ok=True)
                path.write_bytes(file.read())
                path.chmod(0o755 if file.executable else 0o644)
            except OSError as error:
                raise UsageError(f"cannot be unpacked: {error.strerror}", place="/".join(name)) from None
        yield folder
