"""Reads folders into files by name, and writes such files as an archive."""

import io
import tarfile
import zipfile
from collections.abc import Iterator, Mapping
from pathlib import Path


def files_below(folder: Path, name: str, pattern: str = "*") -> Iterator[tuple[str, bytes]]:
    """Yields a folder's files under another name. Hidden ones stay out, since `.capstan` holds a cluster's keys."""
    for path in sorted(folder.rglob(pattern)):
        inside = path.relative_to(folder)
        if path.is_file() and not any(part.startswith(".") or part == "__pycache__" for part in inside.parts):
            yield f"{name}/{inside.as_posix()}", path.read_bytes()


def zipped(files: Mapping[str, bytes]) -> bytes:
    data = io.BytesIO()
    with zipfile.ZipFile(data, "w") as archive:
        for name, content in files.items():
            entry = zipfile.ZipInfo(name)
            entry.external_attr = (0o100755 if content.startswith(b"#!") else 0o100644) << 16
            archive.writestr(entry, content, zipfile.ZIP_DEFLATED)
    return data.getvalue()


def tarred(files: Mapping[str, bytes], *, is_compressed: bool) -> bytes:
    data = io.BytesIO()
    with tarfile.open(fileobj=data, mode="w:gz" if is_compressed else "w") as archive:
        for name, content in files.items():
            entry = tarfile.TarInfo(name)
            entry.size = len(content)
            archive.addfile(entry, io.BytesIO(content))
    return data.getvalue()
