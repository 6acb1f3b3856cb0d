"""Lists the YAML and JSON files and their templates in a folder and below it, and the folders that are not entered."""

import os
import re
from collections import deque
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import islice
from pathlib import Path

from capstan.manifests.manifests import SUFFIXES
from capstan.survival.sources import packages
from capstan.survival.sources.left_out import Reason
from capstan.survival.sources.own_files import own_files
from capstan.survival.sources.templates import is_template
from cluster.base.documents import encoding
from cluster.base.files.listing import entries

_API_VERSION = re.compile(rb"""^[\s{-]*["']?apiVersion["']?\s*:""", re.MULTILINE)
_MOST_SEARCHED = 2000
"""The folders that are searched for a manifest below one that is not entered. More would spare a needless note about a
large node_modules, and would take longer."""


@dataclass(frozen=True, slots=True)
class Contents:
    """What a folder holds. A file that links give several names is listed under one of them."""

    files: list[Path] = field(default_factory=list)
    templates: list[Path] = field(default_factory=list)
    charts: list[Path] = field(default_factory=list)
    """Charts are not entered, because their templates and subcharts are helm's to read."""
    unrendered: list[Path] = field(default_factory=list)
    """Helmfiles, Jsonnet files and packaged charts."""
    left_out: dict[Path, Reason] = field(default_factory=dict)


def contents_of(top: Path) -> Contents:
    contents = Contents()
    seen: set[str] = set()
    # Links wait until all else is listed, so that a file goes by its own name if it has one below `top`.
    waiting = deque([top])
    while waiting:
        path = waiting.popleft()
        real = os.path.realpath(path)
        if real in seen:
            contents.left_out[path] = Reason.REPEATED
            continue
        seen.add(real)
        inner = _users_entries(path, top, contents) if path == top else _visit(path, top, contents)
        waiting.extendleft(entry for entry in reversed(inner) if not os.path.islink(entry))
        waiting.extend(entry for entry in inner if os.path.islink(entry))
    return contents


def _why_not_entered(path: Path) -> Reason:
    return Reason.NOT_ENTERED if _may_hold_manifests(path) else Reason.NOTHING_TO_ENTER


def _may_hold_manifests(path: Path) -> bool:
    """Returns whether a user could miss something in a file or folder that is not entered."""
    if not os.path.isdir(path):
        return _has_api_version(path)
    if os.path.islink(path):
        return True
    folders = os.walk(path)
    for above, _, names in islice(folders, _MOST_SEARCHED):
        if any(_has_api_version(Path(above, name)) for name in names if _is_document(name)):
            return True
    return next(folders, None) is not None


def _visit(path: Path, top: Path, contents: Contents) -> list[Path]:
    """Adds the path to the contents, or returns its entries if it is a folder to enter."""
    if path.name == ".capstan":
        contents.left_out[path] = Reason.OWN
    elif path.name.startswith("."):
        contents.left_out[path] = _why_not_entered(path)
    elif os.path.isfile(path) and _is_unrendered(path):
        contents.unrendered.append(path)
    elif os.path.isfile(path) and _is_document(path.name):
        contents.files.append(path)
    elif os.path.isfile(path) and is_template(path):
        contents.templates.append(path)
    elif not os.path.isdir(path):
        contents.left_out[path] = Reason.UNREADABLE  # a link that leads nowhere, or a pipe, which would never end
    elif _has_packages(path) or top.resolve().is_relative_to(path.resolve()):
        contents.left_out[path] = _why_not_entered(path)
    elif os.path.isfile(path / "Chart.yaml"):
        contents.charts.append(path)
    else:
        return _users_entries(path, top, contents)
    return []


def _users_entries(folder: Path, top: Path, contents: Contents) -> list[Path]:
    """Returns the entries that belong to no answer, and adds the others to the contents."""
    entries = _entries(folder, contents)
    own = own_files(folder, entries)
    if not own:
        return entries
    rest = [entry for entry in entries if entry not in own]
    if not rest and folder == top:
        return entries  # the user has named the answer itself
    for path in own if rest else [folder]:
        contents.left_out[path] = Reason.ANSWER if _may_hold_manifests(path) else Reason.OWN
    return rest


def _entries(folder: Path, contents: Contents) -> list[Path]:
    """Returns the files that may be manifests, and then the folders."""
    try:
        listed = entries(folder)
    except OSError:
        contents.left_out[folder] = Reason.UNREADABLE
        return []
    files, folders = [], []
    for entry in listed:
        if os.path.isdir(entry):
            folders.append(entry)
        elif _is_listed(entry) or _is_unrendered(entry):
            files.append(entry)
    return files + folders


def _is_listed(file: Path) -> bool:
    if is_template(file):
        return _has_api_version(file)
    return _is_document(file.name) or not os.path.exists(file)


def _is_unrendered(file: Path) -> bool:
    if file.suffix in (".yaml", ".yml", ".gotmpl") and "helmfile" in file.parent.name + file.name:
        return re.search(r"^(releases|helmfiles):", beginning_of(file), re.MULTILINE) is not None
    return file.suffix == ".jsonnet" or packages.is_package(file)


def beginning_of(file: Path) -> str:
    """Returns enough of a file for a glance, or "" if it cannot be read."""
    if os.path.isfile(file):
        with suppress(OSError), file.open("rb") as stream:
            return encoding.decode(stream.read(1 << 18), str(file), "replace")
    return ""


def _is_document(name: str) -> bool:
    return name.lower().endswith(SUFFIXES) or name == "Kustomization"


def _has_packages(folder: Path) -> bool:
    if folder.name in ("node_modules", "site-packages"):
        return True
    return os.path.exists(folder / "pyvenv.cfg") or os.path.exists(folder / "conda-meta")


def _has_api_version(file: Path) -> bool:
    if not os.path.isfile(file):
        return False
    try:
        with file.open("rb") as stream:
            return _API_VERSION.search(stream.read(1 << 16)) is not None
    except OSError:
        return True
