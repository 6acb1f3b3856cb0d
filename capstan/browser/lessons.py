"""The lessons that a site has, as `lesson_packing.py` has packed them."""

import json
from collections.abc import Mapping
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from typing import Literal

from capstan.simulation.playing import Lesson
from cluster.base.errors import UsageError
from cluster.base.files.listing import matching
from cluster.base.installation import ROOT

PACKED = ROOT / "lessons"
"""In a browser, this folder has a file of JSON for each lesson."""
ENGINES = ("raft", "eventual")
"""The others are programs or packages that the site does not have."""
MOST_HOSTS = 60
Origin = Literal["own", "shipped", "earlier"]


@dataclass(frozen=True, slots=True)
class Packed:
    """A lesson with the texts of its Python `files`. Their paths and the lesson's folder are relative.

    It is the lecturer's `own`, or `shipped`, or an `earlier` one that only links lead to."""

    name: str
    lesson: Lesson
    files: Mapping[str, str]
    origin: Origin

    def to_json(self) -> str:
        return json.dumps(asdict(self))

    def unpack(self, root: Path) -> Lesson:
        """Writes the files below `root`, and returns the lesson that runs them."""
        for name, text in self.files.items():
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_text(text, "utf-8")
        (root / self.lesson.folder).mkdir(parents=True, exist_ok=True)
        return replace(self.lesson, folder=str(root / self.lesson.folder))


def unpacked(name: str) -> Lesson:
    """Writes its files into a folder of their own, apart from the visitor's. Raises UsageError."""
    known = {file.stem: file for file in matching(PACKED, "*.json")}
    if name not in known:
        raise UsageError(f"this site has no lesson {name!r:.60}", remedy=f"one of {', '.join(known)}")
    data = json.loads(known[name].read_bytes())
    packed = Packed(**data | {"lesson": Lesson(**data["lesson"])})
    return packed.unpack(Path.cwd() / ".lessons" / name)
