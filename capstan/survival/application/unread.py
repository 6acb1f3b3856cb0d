"""A part of the application that could not be read, so that the answer says nothing of it."""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Literal

from capstan.survival.refusals import refuse_all
from cluster.api.meta import Object, name_of, namespace_of
from cluster.base.errors import UsageError

FETCH_SCRIPT = "fetch.sh"
UNREAD = "unread"
"""This word begins the ID of such a part, as a cause begins that of a finding."""


@dataclass(frozen=True, slots=True)
class Unread:
    """The file or folder `path`, or else the `object` that is declared there, as KIND/NAMESPACE/NAME.

    `reason` and `remedy` are clauses, and `command` is a line for a shell that carries the remedy out. `place` is the
    file and line to look at, if `path` does not say it all.

    `in_repository` and `in_input` are the path below its repository, and below the folder that the user has named.
    It is "known" if the baseline lacked it too, and `why_accepted` is the team's reason."""

    path: str
    reason: str
    remedy: str = ""
    command: str = ""
    object: str = ""
    place: str = ""
    in_repository: str = ""
    in_input: str = ""
    standing: Literal["new", "known", "accepted"] = "new"
    why_accepted: str = ""
    needs_download: bool = False
    """Whether `command` downloads what it lacks."""
    is_empty: bool = False
    """Whether it is a chart that renders, but without its workloads."""

    @property
    def name(self) -> str:
        """What --exclude calls it. It is the same in every checkout."""
        return self.object or self.in_repository or self.path

    @property
    def id(self) -> str:
        return f"{UNREAD}/{self.name}"

    @property
    def title(self) -> str:
        return f"{self.object} in {self.place or self.path}" if self.object else self.place or self.path

    def refusal(self) -> UsageError:
        remedy = f"{self.remedy or 'run'}: `{self.command}`" if self.command else self.remedy
        return UsageError(self.reason, place=self.title, remedy=remedy)


def refuse_unread(parts: Sequence[Unread]) -> None:
    """Raises a UsageError that names these as the reason why there is nothing to try. Without any, it returns."""
    heading = f"nothing can be tried, because {len(parts)} parts could not be read:"
    errors = [part.refusal() for part in parts]
    if commands := downloads(parts):
        names = ", ".join(part.name for part in parts if part.needs_download)
        errors = [part.refusal() for part in parts if not part.needs_download]
        remedy = f"fetch it: `{'; '.join(commands)}`"
        errors.insert(0, UsageError(f"what these need is not on the disk: {names}", remedy=remedy))
    refuse_all(errors, heading)


def downloads(parts: Sequence[Unread]) -> list[str]:
    """Returns the commands that fetch what the parts lack, if several parts lack something."""
    commands = [part.command for part in parts if part.needs_download]
    return list(dict.fromkeys(commands)) if len(commands) > 1 else []


@contextmanager
def naming_unread(parts: Sequence[Unread]) -> Iterator[None]:
    """Adds the parts to an error, since a Service that the settings or a baseline miss may be in one of them."""
    try:
        yield
    except UsageError as error:
        refuse_all([*(part.refusal() for part in parts if part.standing == "new"), error])


def object_name(obj: Object) -> str:
    return "/".join(filter(None, (obj["kind"], namespace_of(obj), name_of(obj))))


def beginnings(name: str) -> set[str]:
    """Returns "a", "a/b" and "a/b/c" for the last of these."""
    words = name.split("/")
    return {"/".join(words[: count + 1]) for count in range(len(words))}
