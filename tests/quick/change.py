"""Finds the definitions and files that differ between two versions of the checkout."""

from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path

from tests.usage import checkout, record
from tests.usage.checkout import Versions
from tests.usage.definitions import FUNCTION, IMPORT, MODULE, VALUE, Definition, outline_of


@dataclass(frozen=True)
class Edit:
    path: str
    name: str
    before: Definition | None = field(compare=False)
    after: Definition | None = field(compare=False)

    @property
    def kind(self) -> str:
        return (self.after or self.before).kind

    @property
    def unit(self) -> str:
        return f"{self.path}::{self.name}"

    def shows_from_outside(self) -> bool:
        """Says whether a test could notice it by importing the module and looking at its names."""
        if self.kind == IMPORT or self.after is None:
            return True
        return self.before is not None and self.kind == FUNCTION and self.before.signature() != self.after.signature()


@dataclass
class Change:
    files: list[str] = field(default_factory=list)
    added_or_removed: set[str] = field(default_factory=set)
    edits: list[Edit] = field(default_factory=list)

    def without(self, other: Change) -> Change:
        known = set(other.edits)
        edits = [edit for edit in self.edits if edit not in known]
        added_or_removed = self.added_or_removed - other.added_or_removed
        files = {*self.files} - {*other.files} | {edit.path for edit in edits} | added_or_removed
        return Change(sorted(files), added_or_removed, edits)


def base_of(root: Path) -> str:
    """Returns the commit before the change. The change is what is not committed or pushed, or else the last commit."""
    pushed = checkout.git(root, "merge-base", "HEAD", "@{upstream}") or "HEAD"
    if checkout.working_versions(root) != checkout.versions_at(root, pushed):
        return pushed
    return "HEAD~" if checkout.git(root, "rev-parse", "--verify", "--quiet", "HEAD~") else "HEAD"


def compare(before: Versions, after: Versions, content: Callable[[str, str], bytes | None]) -> Change:
    """`content` returns the text of a path in a version, or None if that is lost."""
    change = Change()
    for path in sorted({*before, *after} - {record.PATH}):
        if before.get(path) == after.get(path):
            continue
        change.files.append(path)
        if path not in before or path not in after:
            change.added_or_removed.add(path)
        if path.endswith(".py"):
            old, new = (content(path, each[path]) if path in each else b"" for each in (before, after))
            change.edits += _edits(path, old, new)
    return change


def _edits(path: str, old: bytes | None, new: bytes | None) -> list[Edit]:
    before, after = _definitions(old), _definitions(new)
    if before is None or after is None:
        return [Edit(path, MODULE, Definition(VALUE), Definition(VALUE))]
    edits = [Edit(path, name, before.get(name), after.get(name)) for name in {**after, **before}]
    return [edit for edit in edits if not (edit.before and edit.after and edit.before.code() == edit.after.code())]


def _definitions(source: bytes | None) -> dict[str, Definition] | None:
    try:
        return None if source is None else outline_of(source).definitions
    except SyntaxError, ValueError:
        return None
