"""What the user has named and excluded, and the names of a path that are the same in every checkout."""

import os
import re
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path

from capstan.survival.application.unread import Unread, beginnings
from cluster.base.wording import listed


@dataclass(frozen=True, slots=True)
class Scope:
    """Each of `excluded` is a path, or an object as KIND/NAMESPACE/NAME, and stands for all that is below it.
    `used` collects those that have matched."""

    paths: Sequence[str] = ()
    excluded: Sequence[str] = ()
    used: set[str] = field(default_factory=set)

    def excludes(self, path: Path | str, name: str = "") -> bool:
        """Returns whether the path is excluded, or the object of this name in it."""
        if not self.excluded:
            return False
        whole = _absolute(path)
        names = beginnings(name) | beginnings(self._in_repository(whole))
        matching = [
            entry
            for entry in self.excluded
            if os.path.normpath(entry) in names or whole.is_relative_to(_absolute(entry))
        ]
        self.used.update(matching)
        return bool(matching)

    def excludes_place(self, place: str) -> bool:
        """An answer shows the file in which an object is written, which may lie outside of its kustomize folder."""
        return bool(place) and self.excludes(re.sub(r":\d+( .*)?$", "", place))

    def excludes_part(self, part: Unread) -> bool:
        return self.excludes(part.path, part.object) or self.excludes_place(part.place)

    def names_something_in(self, folder: Path) -> bool:
        return any(_absolute(path).is_relative_to(_absolute(folder)) for path in self.paths)

    def exclusions(self) -> list[str]:
        """Returns what is excluded, as every checkout names it."""
        return sorted(self._in_repository(_absolute(each)) if os.path.lexists(each) else each for each in self.excluded)

    def notes(self) -> list[str]:
        sentences = {
            "Left out, because you have excluded them: {}.": sorted(self.used),
            "Excluded without effect, since no path or unread part has that name: {}.": sorted(
                set(self.excluded) - self.used
            ),
        }
        return [sentence.format(listed(names)) for sentence, names in sentences.items() if names]

    def located(self, part: Unread) -> Unread:
        whole = _absolute(part.path)
        return replace(part, in_repository=self._in_repository(whole), in_input=self._in_input(whole))

    def _in_repository(self, whole: Path) -> str:
        for folder in (whole, *whole.parents):
            if os.path.exists(folder / ".git"):
                return whole.relative_to(folder).as_posix()
        return self._in_input(whole)

    def _in_input(self, whole: Path) -> str:
        for folder in map(_absolute, self.paths):
            if folder in whole.parents:
                return whole.relative_to(folder).as_posix()
        return whole.name


def _absolute(path: Path | str) -> Path:
    return Path(os.path.abspath(path))
