"""The texts of the user's files as a diff would leave them. Nothing here writes to those files."""

import codecs
import os
import re
from collections.abc import Callable, Iterable, Iterator
from itertools import chain
from pathlib import Path
from typing import Any, Protocol

import yaml

from capstan.survival.application.model import Application, Manifest
from capstan.survival.patches import hunks, yaml_edits
from capstan.survival.patches.literals import literals_in, literals_of
from capstan.survival.sources.gitops.checkout import FETCHED
from capstan.survival.sources.output_filter import OutputFilter
from cluster.base.errors import UsageError


class Unfit(Exception):
    """A patch cannot be put into the user's files. The text completes "Not in the diff, because ..."."""


class Readable(Protocol):
    def is_touched(self, files: Files) -> bool:
        """Returns whether the draft changes one of its files."""

    def read(self, files: Files) -> list[Manifest]:
        """Returns the objects that it has in the draft. Raises Unfit or UsageError."""


class Files:
    """`changed` has the new text of each file by its real path, since git applies nothing through a link."""

    def __init__(self) -> None:
        self.changed: dict[Path, str] = {}

    def text(self, file: Path) -> str:
        real = real_path(file)
        return self.changed[real] if real in self.changed else _original(real)

    def content(self, file: Path) -> bytes:
        """Returns the bytes that the file has once the diff is applied."""
        return (_mark_of(file) + self.text(file)).encode() if self.touches([file]) else file.read_bytes()

    def write(self, file: Path, text: str) -> None:
        self.changed[real_path(file)] = text

    def with_text(self, file: Path, text: str) -> Files:
        draft = Files()
        draft.changed = self.changed | {real_path(file): text}
        return draft

    def rewrite(self, file: Path, change: Callable[[Any], Any]) -> None:
        old = self.text(file)
        try:
            new = yaml_edits.rewritten(old, change)
        except yaml_edits.Shared:
            raise Unfit(f"an anchor in {file.name} would carry it to another place") from None
        except ValueError, UsageError, yaml.YAMLError:
            raise Unfit(f"{file.name} could not be changed in place") from None
        if new.count("${") < old.count("${"):  # it may have other values in other clusters
            raise Unfit(f"it would replace a variable in {file.name}")
        self.write(file, new)

    def new_file(self, folder: Path, stem: str, suffix: str) -> Path:
        """Returns a path that neither the user nor this draft has."""
        names = (f"{stem}{f'-{number}' if number > 1 else ''}{suffix}" for number in range(1, 1000))
        free = (folder / name for name in names if not os.path.lexists(folder / name))
        return next(file for file in free if real_path(file) not in self.changed)

    def touches(self, files: Iterable[Path]) -> bool:
        return any(real_path(file) in self.changed for file in files)

    def copy_into(self, mirror: Path, files: Iterable[Path]) -> None:
        """Writes these files and the changed ones below `mirror`, each under its whole path."""
        for file in {*files, *self.changed}:
            copy = mirrored(mirror, file)
            copy.parent.mkdir(parents=True, exist_ok=True)
            copy.write_bytes(self.content(file))

    def diff(self, output: OutputFilter, application: Application) -> tuple[str, Path]:
        """Returns a unified diff, and the folder in which to apply it: the current one, if all files are below it.

        `output` learns the lines of it that could be secret. `application` is that of the files as they are."""
        here = real_path(Path.cwd())
        root = here
        if not all(file.is_relative_to(here) for file in self.changed):
            root = Path(os.path.commonpath([file.parent for file in self.changed]))
        values = {value for manifest in application.manifests.values() for value in literals_of(manifest.object)}
        diffs = (self._diff_of(file, root, output, values) for file in sorted(self.changed))
        return "".join(chain.from_iterable(diffs)), root

    def _diff_of(self, file: Path, root: Path, output: OutputFilter, values: set[str]) -> Iterator[str]:
        # Without git's own header line, git takes the paths from the current folder, and not from the repository's top.
        old, new = (_quoted(f"{side}/{file.relative_to(root)}") for side in "ab")
        before, after = _original(file), self.changed[file]
        output.secrets.add_file(before)  # it may have a value that another file overrides, and so no object has
        literals = literals_in(before)
        secret = output.secrets.lines_in(before, is_source=True).union(*(literal.lines for literal in literals))
        # A new line has one of the user's values if it copies it, as a new probe does with the command of another.
        own = values | {literal.value for literal in literals}
        copied = {number for literal in literals_in(after) if literal.value in own for number in literal.lines}
        mark = _mark_of(file)
        found = hunks.hunks_of(mark + before, mark + after, secret, copied)
        if found:
            yield f"--- {old if file.exists() else '/dev/null'}\n+++ {new}\n"
        output.learn_lines(line.sign + line.text for hunk in found for line in hunk if line.is_secret)
        yield from map(hunks.text_of, found)


def real_path(file: Path) -> Path:
    return Path(os.path.realpath(file))


def is_fetched(path: Path) -> bool:
    return f"/{FETCHED}/" in str(path.absolute())


def mirrored(mirror: Path, path: Path) -> Path:
    return mirror / path.relative_to(path.anchor)


def _original(file: Path) -> str:
    """Git applies a diff to bytes, so the line ends stay as they are, and only UTF-8 will do."""
    try:
        return file.read_bytes().decode("utf-8-sig")
    except FileNotFoundError:
        return ""
    except OSError, UnicodeError:
        raise Unfit(f"{file.name} cannot be read as UTF-8") from None


def _mark_of(file: Path) -> str:
    """Returns the byte-order mark that a diff must keep, and that the draft's texts are without."""
    return "\ufeff" if file.is_file() and file.read_bytes().startswith(codecs.BOM_UTF8) else ""


def _quoted(name: str) -> str:
    if not name.isprintable() or set(name) & set('"\\'):
        escaped = re.sub(rb'[^ -~]|["\\]', lambda byte: b"\\%03o" % byte[0][0], os.fsencode(name))
        return f'"{escaped.decode()}"'
    return f"{name}\t" if " " in name else name
