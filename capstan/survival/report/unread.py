"""Decides whether a part that could not be read is excused: the team accepts it, or the baseline lacked it too."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from capstan.survival.application.options import Options
from capstan.survival.application.unread import Unread, beginnings
from capstan.survival.sources.templates import is_template


@dataclass(frozen=True, slots=True)
class Lacked:
    """What an earlier answer lacked. `ids` are those of its unread parts, or None if it is too old to list them."""

    ids: Collection[str] | None = ()
    files: Mapping[str, str] = field(default_factory=dict)
    workloads: Collection[str] = ()

    @classmethod
    def of(cls, data: Mapping[str, Any]) -> Lacked:
        ids = [part["id"] for part in data["unread"]] if "unread" in data else None
        return cls(ids, dict(data.get("files", {})), list(data.get("workloads", ())))

    def has(self, part: Unread, present: Collection[str] = ()) -> bool:
        """`present` are the titles of today's workloads."""
        if self.ids is None and part.is_empty:  # old answers called such a chart read
            return set(self.workloads) <= set(present)
        if self.ids is not None and part.id in self.ids:
            return True
        reasons = self.reasons_for(part)
        if part.object:
            return self.ids is None and bool(reasons) and not self._had_workload(part.object)
        if reasons:
            return all(reasons)
        return self.ids is None and is_template(Path(part.path))  # old answers did not list such files

    def reasons_for(self, part: Unread) -> list[str]:
        """Returns what the answer says of the same path. It may have been made in a copy that lay anywhere."""
        ending = Path(part.in_input).parts
        alike = [path for path in map(Path, self.files) if path.parts[-len(ending) :] == ending]
        alike = [path for path in alike if self._has_read_below(Path(*path.parts[: -len(ending)]))]
        depth = min((len(path.parts) for path in alike), default=0)
        return [self.files[str(path)] for path in alike if len(path.parts) == depth]

    def _has_read_below(self, folder: Path) -> bool:
        """A folder of which nothing was read, such as one of examples, cannot be the top of that copy."""
        return any(Path(file).is_relative_to(folder) for file, why in self.files.items() if not why)

    def _had_workload(self, object_name: str) -> bool:
        kind, *namespace, name = object_name.split("/")
        return any(f"{kind} {title}" in self.workloads for title in (name, ".".join([name, *namespace])))


def judged(part: Unread, options: Options, lacked: Lacked, present: Collection[str] = ()) -> Unread:
    if accepted := options.acceptance_of(beginnings(part.id)):
        return replace(part, standing="accepted", why_accepted=accepted.reason)
    return replace(part, standing="known") if lacked.has(part, present) else part
