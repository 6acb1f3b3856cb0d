"""Divides folders, zips and the exports of Canvas and Moodle into one hand-in for each student."""

import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path

from capstan.course.labs.handins import tree
from capstan.course.labs.handins.roster import Platform
from capstan.course.labs.handins.tree import File, Name, Tree
from cluster.base.errors import UsageError

_MOODLE = re.compile(r"(?P<name>[^/]+?)_(?P<id>\d+)_assignsubmission_[a-z]+_?(?P<file>.*)")
_CANVAS = re.compile(r"(?P<name>[^_]*?)_?(?P<late>LATE_|late_)?(?<![^_])(?P<id>\d+|anon_[0-9A-Za-z]+)_(?P<file>.+)")
_ATTACHMENT = re.compile(r"(?P<number>\d{1,30})_(?P<file>.+)|(text|link)\.html")
_RESUBMITTED = re.compile(r"-\d+(?=\.\w+$)")
"""Canvas renames the second upload of raft.py to raft-1.py."""


@dataclass(slots=True)
class HandIn:
    """The files of one student, with their zips still closed.

    `place` names the hand-in for the teacher. `name` is the student's name as the folder or the export has it, and
    `id` is the student's number in an export. `error` says why no files could be listed.
    """

    place: str
    name: str
    id: str = ""
    late: bool = False
    files: dict[Name, File] = field(default_factory=dict)
    error: str = ""
    platform: Platform = ""
    uploads: list[str] = field(default_factory=list)
    """The names that an export of Canvas has for the student's files."""

    def opened(self) -> dict[Name, File]:
        """Returns all files, those in zips too. Raises UsageError if the hand-in is refused."""
        if self.error:
            raise UsageError(self.error)
        return tree.opened(self.files, Path(self.place).name or self.name)


@dataclass(frozen=True, slots=True)
class _Exported:
    """The parts of a name in an export. `file` is "" for a student's folder, and `upload` orders a student's files."""

    platform: Platform
    prefix: str
    name: str
    id: str
    file: str
    late: bool = False
    upload: int = 0


def _exported(entry: str) -> _Exported | None:
    if found := _MOODLE.fullmatch(entry):
        return _Exported("Moodle", entry[: found.end("id")], found["name"], found["id"], found["file"])
    if (found := _CANVAS.fullmatch(entry)) and (attachment := _ATTACHMENT.fullmatch(found["file"])):
        file, upload = _RESUBMITTED.sub("", attachment["file"] or attachment[0]), int(attachment["number"] or 0)
        prefix, late = entry[: found.end("id")], bool(found["late"])
        return _Exported("Canvas", prefix, found["name"] or found["id"], found["id"], file, late, upload)
    return None


def _entries(files: Tree) -> dict[str, dict[Name, File]]:
    """Returns the trees below the top names of a tree. The tree of a plain file has the one name ()."""
    entries: dict[str, dict[Name, File]] = defaultdict(dict)
    for path, file in files.items():
        entries[path[0]][path[1:]] = file
    return entries


def _export_in(files: Tree) -> dict[str, dict[Name, File]] | None:
    """Returns the entries of the export that a tree is, possibly inside a folder."""
    inside = files
    while inside and () not in inside:
        entries = _entries(inside)
        # The folder of Moodle's default group, which has the students without a team, lacks a number.
        students = [name for name in entries if _exported(name) or "_assignsubmission_" in name]
        if 2 * len(students) > sum(not name.lower().endswith((".csv", "..")) for name in entries):
            return None if "student.yaml" in entries else entries
        if len(entries) > 1:
            break
        (inside,) = entries.values()
    return None


def one_hand_in(path: Path) -> HandIn:
    """Returns a folder, a zip or a single file as the hand-in of one student."""
    name = path.resolve().name
    hand_in = HandIn(str(path), name if path.is_dir() else tree.stem_of(name))
    try:
        hand_in.files = tree.of_folder(path) if path.is_dir() else {(name,): tree.file_on_disk(path)}
    except (UsageError, OSError) as error:
        hand_in.error = str(error)
    return hand_in


def hand_ins(paths: Sequence[Path]) -> list[HandIn]:
    """Returns the hand-ins in these paths, each of which is a hand-in, an export, or an entry of an unpacked export."""
    found: list[HandIn] = []
    students: dict[tuple[Path, str], HandIn] = {}
    uploads: list[tuple[int, HandIn, Tree]] = []
    for item in (item for path in paths for item in _items(path)):
        if isinstance(item, HandIn):
            found.append(item)
            continue
        place, exported, files = item
        if (hand_in := students.get((place.parent, exported.id))) is None:
            shown = place.with_name(exported.prefix) if () in files else place
            hand_in = students[place.parent, exported.id] = HandIn(str(shown), exported.name, exported.id)
            found.append(hand_in)
        hand_in.late |= exported.late
        hand_in.platform = exported.platform
        if exported.upload:
            hand_in.uploads.append(place.name)
        uploads.append((exported.upload, hand_in, _named(files, exported.file or "file")))
    for _, hand_in, uploaded in sorted(uploads, key=lambda upload: upload[0]):
        hand_in.files |= uploaded
    return found


def parts_of(hand_in: HandIn) -> list[HandIn]:
    """Returns the folders and zips at the top of a hand-in as hand-ins, or none if a solution lies beside them."""
    files, path = hand_in.files, Path(hand_in.place)
    if path.is_file() and tree.is_archive(path.name):
        with suppress(UsageError):
            files = tree.of_archive(path, path.name)
    entries = _entries(tree.without_wrappers(files))
    if any(name.endswith(".py") or name == "student.yaml" for name in entries):
        return []
    return [
        HandIn(str(path / name), tree.stem_of(name) if () in inside else name, files=_named(inside, name))
        for name, inside in sorted(entries.items())
        if () not in inside or tree.is_archive(name)
    ]


def _named(entry: Tree, name: str) -> dict[Name, File]:
    """Returns the tree of an entry, in which a plain file has this name."""
    return {path or (name,): file for path, file in entry.items()}


def _items(path: Path) -> Iterator[HandIn | tuple[Path, _Exported, Tree]]:
    exported = _exported(path.name)
    if exported and path.is_file():
        yield path, exported, {(): tree.file_on_disk(path)}
        return
    whole = one_hand_in(path)
    listing = whole.files
    if path.is_file() and tree.is_archive(path.name):
        with suppress(UsageError):  # the hand-in's grade will say it
            listing = tree.of_archive(path, path.name)
    if exported and not whole.error:
        yield path, exported, whole.files
    elif entries := _export_in(listing):
        for name, files in entries.items():
            if exported := _exported(name):
                yield path / name, exported, files
            elif not name.lower().endswith(".csv"):
                yield HandIn(f"{path}/{name}", name, files=_named(files, name))
    else:
        yield whole
