"""A lab's harmless.yaml: the mutants that rightly keep their points, and those that a later lab judges."""

import json
from collections.abc import Iterable
from dataclasses import dataclass, field
from pathlib import Path

from capstan.course.labs.mappings import build
from capstan.course.labs.mutants import Mutant
from cluster.base.documents import reader
from cluster.base.errors import UsageError

FILE = "harmless.yaml"


@dataclass(frozen=True, slots=True)
class Entry:
    """An entry that names some mutants, with the reason `why` they are harmless or the `labs` that judge them."""

    place: str
    old: str = ""
    new: list[str] = field(default_factory=list)
    nth: int = 1
    why: str = ""
    labs: list[str] = field(default_factory=list)

    @property
    def mutants(self) -> list[Mutant]:
        """Returns the mutants that it names one by one."""
        return [Mutant(self.place, self.old, new, self.nth) for new in self.new]

    def covers(self, mutant: Mutant) -> bool:
        if self.new:
            return mutant in self.mutants
        inside = mutant.place == self.place or mutant.place.startswith((f"{self.place} ", f"{self.place}."))
        return inside and self.old in ("", mutant.old)


def read_entries(file: Path, *, reasons: bool = True) -> list[Entry]:
    """Raises UsageError for a malformed entry and, if `reasons` are asked for, for one that has none."""
    data = reader.load(reader.read_text(file), str(file)) or []
    if not isinstance(data, list):
        raise UsageError("not a list", place=str(file), remedy="paste the entries that `lab verify` prints")
    entries = [build(Entry, item, f"{file}: entry {number}") for number, item in enumerate(data, 1)]
    for number, entry in enumerate(entries if reasons else (), 1):
        if bool(entry.why.strip()) == bool(entry.labs):
            remedy = "say `why` the change is harmless, or name the `labs` that judge it"
            raise UsageError("it needs either `why` or `labs`", place=f"{file}: entry {number}", remedy=remedy)
        if entry.why and not (entry.old and entry.new):
            raise UsageError("`why` goes with `old` and `new`", place=f"{file}: entry {number}")
    return entries


def as_entries(mutants: Iterable[Mutant]) -> str:
    """Returns YAML with one entry for each line, whose reason is left empty."""
    lines: dict[tuple[str, str, int], list[str]] = {}
    for mutant in mutants:
        lines.setdefault((mutant.place, mutant.old, mutant.nth), []).append(mutant.new)
    text = ""
    for (place, old, nth), news in lines.items():
        text += f"- place: {_quoted(place)}\n  old: {_quoted(old)}\n" + f"  nth: {nth}\n" * (nth > 1)
        text += "  new:\n" + "".join(f"    - {_quoted(new)}\n" for new in news) + "  why: ''\n"
    return text


def _quoted(text: str) -> str:
    return json.dumps(text, ensure_ascii=False) if "'" in text else f"'{text}'"
