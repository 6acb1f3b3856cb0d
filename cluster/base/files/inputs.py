"""The files of a scenario, each read once, so that all runs of one command see the same version of them.

*Documents* are what the reader of a scenario opens: manifests, samples and the like. They are kept as they are read,
and a run's folder has them too. *Programs* are the user's code and charts, which are kept when a command begins its
runs. Whatever is not kept is read from the disk, as in a running cluster, whose user may want a host to get new code.
"""

import os
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from types import MappingProxyType
from typing import Any

type Files = Mapping[str, bytes]
"""The contents of files by their `place_of`."""
NO_FILES: Files = MappingProxyType({})


def place_of(path: str | Path) -> str:
    """Returns one name for all ways to a file. A link to it keeps its own, since modules are sought beside the link."""
    folder, name = os.path.split(path)
    return os.path.realpath(path) if name in ("", ".", "..") else os.path.join(os.path.realpath(folder), name)


def as_texts(files: Files) -> dict[str, str]:
    """Returns them in a form that JSON can carry, whatever their encoding. `from_texts` undoes it."""
    return {place: data.decode("latin-1") for place, data in files.items()}


def from_texts(texts: Mapping[str, str]) -> Files:
    return {place: text.encode("latin-1") for place, text in texts.items()}


@dataclass(eq=False, repr=False)
class Inputs:
    """All scenarios that are derived from one file share this object.

    `folder` is where the paths in that file begin. With `is_record` the documents come from a run's folder, and no
    other exists."""

    folder: str = ""
    documents: dict[str, bytes | None] = field(default_factory=dict)
    listings: dict[str, list[str] | None] = field(default_factory=dict)
    programs: dict[str, Files] = field(default_factory=dict)
    """Maps the place of each program to its file and those that belong to it."""
    is_record: bool = False

    def document(self, path: Path, most: int) -> bytes | None:
        """Returns None if there is no such file. A longer one is cut off after `most` + 1 bytes. Raises OSError."""
        name = str(path.absolute())
        if name not in self.documents and not self.is_record:
            self.documents[name] = _head(path, most + 1) if path.is_file() else None
        return self.documents.get(name)

    def listing(self, path: Path, files_in: Callable[[Path], Iterable[Path]]) -> list[Path] | None:
        """Returns what `files_in` found in the folder, or None if there is no such folder."""
        name = str(path.absolute())
        if name not in self.listings and not self.is_record:
            self.listings[name] = [file.name for file in files_in(path)] if path.is_dir() else None
        found = self.listings.get(name)
        return None if found is None else [path / each for each in found]

    def keep_program(self, path: str | Path, read: Callable[[Path], Files]) -> None:
        """A file that belongs to several programs keeps the version that the first has."""
        if (place := place_of(path)) not in self.programs and (files := read(Path(place))):
            known = self.program_files()
            self.programs[place] = {name: known.get(name, data) for name, data in files.items()}

    def program(self, path: str | Path) -> Files:
        """Returns nothing unless it is kept."""
        if not self.programs:
            return {}
        return self.programs.get(str(path)) or self.programs.get(place_of(path), {})  # the first needs no system call

    def program_files(self) -> Files:
        return {name: data for files in self.programs.values() for name, data in files.items()}

    def without_programs(self) -> Inputs:
        return Inputs(self.folder, dict(self.documents), dict(self.listings))

    def to_data(self) -> dict[str, Any]:
        """Names are bytes there, because that of a file need not be Unicode."""
        return {
            "folder": os.fsencode(self.folder),
            "documents": _pairs(self.documents),
            "listings": _pairs({name: list(map(os.fsencode, each)) for name, each in self.listings.items() if each}),
            "programs": _pairs({place: _pairs(files) for place, files in self.programs.items()}),
        }


def from_data(data: Mapping[str, Any] | None) -> Inputs:
    """Raises LookupError, TypeError or ValueError for anything but what `Inputs.to_data` returns."""
    if data is None:
        return Inputs()
    return Inputs(
        os.fsdecode(data["folder"]),
        dict(_files(data["documents"])),
        {os.fsdecode(name): list(map(os.fsdecode, names)) for name, names in data["listings"]},
        {os.fsdecode(place): _files(files) for place, files in data["programs"]},
    )


def joined(several: Iterable[Inputs]) -> Inputs:
    found = Inputs()
    for each in dict.fromkeys(several):
        found.documents = each.documents | found.documents
        found.listings = each.listings | found.listings
        found.programs = each.programs | found.programs
    return found


def _head(path: Path, size: int) -> bytes:
    with path.open("rb") as file:
        return file.read(size)


def _pairs(values: Mapping[str, Any]) -> list[tuple[bytes, Any]]:
    return [(os.fsencode(name), value) for name, value in values.items() if value is not None]


def _files(pairs: Iterable[tuple[bytes, bytes]]) -> Files:
    return {os.fsdecode(name): bytes(memoryview(data)) for name, data in pairs}
