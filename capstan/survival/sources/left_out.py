"""Accounts for each file and folder of the input: it was read, or it was left out for a reason."""

import os
import re
from collections.abc import Collection
from enum import Enum
from pathlib import Path

from capstan.manifests.manifests import SUFFIXES
from capstan.survival.application.model import DECISIVE_KINDS
from capstan.survival.application.unread import Unread
from capstan.survival.sources.scope import Scope
from cluster.base.documents.reader import read_text
from cluster.base.errors import UsageError
from cluster.base.wording import listed

_NO_MANIFESTS = "Left out, because they are no manifests: {}."
_NOT_INCLUDED = "Left out, because nothing that was taken includes them: {}."


class Reason(Enum):
    """Why something was left out: the words for one path, and the note that names all such paths, if any is due."""

    NO_MANIFEST = "it is no manifest", _NO_MANIFESTS
    OTHER_TOOL = "it configures another tool", _NO_MANIFESTS
    COMPOSE = (
        "it is a Compose file",
        "Left out as Compose files: {}. To try one, convert it with `kompose convert`, and name the result.",
    )
    SCENARIO = "it is a scenario", _NO_MANIFESTS
    SETTINGS = "it holds settings of `survive`", ""
    PATCH = "it is a patch", _NO_MANIFESTS
    TEMPLATE = (
        "it is a template with placeholders",
        "Left out as templates: {}. Fill in their placeholders, and name the result.",
    )
    BROKEN = "it is broken at {}", "Left out, because they are broken: {}. Name one to see why."
    NOT_RENDERED = "it does not render", ""
    NO_PROGRAM = "the program that renders it is not installed", ""
    NO_DEPENDENCIES = "the charts that it depends on are missing", ""
    REMOTE = "it includes a remote resource", ""
    INFLATES_CHART = "it includes a Helm chart that is not on the disk", ""
    NOT_CHOSEN = "another cluster, environment or installation was chosen", ""
    FILLED_IN = "it is the template of {}", ""
    ONLY_SECRETS = "it only generates Secrets, and does not render", ""
    EXAMPLE = "it is an example, a test or an extra", "Left out as examples, tests or extras: {}. Name one to try it."
    UNDECLARED = (
        "no declaration that was followed deploys it",
        "Left out, because no declaration that was followed deploys them: {}. Name one to try it.",
    )
    DECLARED_ELSEWHERE = "it belongs to a declaration that was not tried", ""
    PART = "it is a part of {}, which was left out", ""
    UNUSED = "it is a kustomize component or a library chart, and nothing that was taken uses it", _NOT_INCLUDED
    UNLISTED = "it lies in a kustomize folder, and no kustomization lists it", _NOT_INCLUDED
    PACKAGED = "it is a packaged chart", "A packaged chart is read only if you name it: {}."
    UNRENDERED = "it installs something, and was not rendered", ""
    NOTHING_MORE = "it is for another tool, and shows no further workload of production", ""
    NOT_ENTERED = (
        "it is hidden, holds installed packages, or links to a folder above",
        "Not entered, although manifests may be there: {}. Name one to read it.",
    )
    NOTHING_TO_ENTER = "it is hidden or holds installed packages, and has no manifest", ""
    ANSWER = "Capstan has written it", "Left out as parts of an earlier answer: {}. Name a file to read it."
    OWN = "Capstan has written it", ""
    UNREADABLE = "it cannot be read", "Left out, because they cannot be read: {}."
    EXCLUDED = "you have excluded it", ""
    REPEATED = "it is a link to something that is listed under another name", ""

    def __init__(self, words: str, note: str) -> None:
        self.words = words
        self.note = note


_REMEDIES = {
    Reason.TEMPLATE: "fill in its placeholders, and name the result",
    Reason.BROKEN: "correct it",
    Reason.NOT_RENDERED: "try it by itself",
    Reason.UNRENDERED: "try it by itself",
    Reason.NO_PROGRAM: "put helm and kubectl on the PATH",
    Reason.NO_DEPENDENCIES: "fetch them",
    Reason.REMOTE: "render it yourself, and name the result",
    Reason.INFLATES_CHART: "fetch the chart",
    Reason.UNREADABLE: "make it readable",
    Reason.NOT_ENTERED: "name it too",
}
"""The reasons for which something can be missing from the application. The others say that it is no part of it."""
_DECISIVE = re.compile(
    rf"""\bkind["']?\s*:\s*["']?(({"|".join(DECISIVE_KINDS)}|DeploymentConfig|Rollout|HelmRelease)\b|[{{$<])"""
)
_FOR_DEPLOYING = re.compile(r"\.(k8s|kube|helm|chart|deploy|openshift|kustomize|manifests|infra)")


class Unusable(UsageError):
    """A file or folder gives no objects. That is an error if the user named it, and else a reason to leave it out.

    `command` is a line for a shell that mends it."""

    def __init__(self, reason: Reason, message: str, *, place: str, remedy: str = "", command: str = "") -> None:
        super().__init__(message, place=place, remedy=remedy)
        self.reason = reason
        self.command = command


class Account:
    """Collects what happened to each path, and the errors that refuse the input."""

    def __init__(self, scope: Scope | None = None, not_chosen: Collection[str] = ()) -> None:
        self.scope = scope or Scope()
        self.not_chosen = not_chosen
        """The paths and declarations of the alternatives that an option or the baseline has ruled out."""
        self.refusals: list[UsageError] = []
        self.remarks: list[str] = []
        """Notes that are not about a path that was left out."""
        self.undeclared: list[str] = []
        self._files: dict[Path, str] = {}
        self._notes: dict[Path, str] = {}
        self._unread: dict[Path | str, Unread] = {}

    def was_read(self, path: Path) -> None:
        self._files[path] = ""
        self._notes.pop(path, None)
        self._unread.pop(path, None)

    def leave_out(self, path: Path, reason: Reason, about: object = "", error: UsageError | None = None) -> None:
        """Records the reason, unless the path is accounted for. `about` fills the gap in the reason's words, and
        `error` is what reading it has raised."""
        if path in self._files:
            return
        self._files[path] = reason.words.format(about)
        if not self._is_missed(path, reason):
            self._notes[path] = reason.note
            return
        why, remedy, command = self._files[path], _REMEDIES[reason], ""
        if error is not None:
            why = f"{why}: {error.args[0]}" if reason is Reason.BROKEN else error.args[0]
            command = error.command if isinstance(error, Unusable) else ""
            remedy = remedy if command else error.remedy or remedy
        self.could_not_read(Unread(str(path), why, remedy, command))

    def leave_out_excluded(self, path: Path) -> bool:
        """Returns whether the user has excluded the path, and then records that."""
        is_excluded = self.scope.excludes(path)
        if is_excluded:
            self.leave_out(path, Reason.EXCLUDED)
        return is_excluded

    def leave_out_unwanted(self, path: Path) -> bool:
        """Returns whether the path is excluded or belongs to an alternative that was not chosen, and records that."""
        if str(path) in self.not_chosen:
            self.leave_out(path, Reason.NOT_CHOSEN)
            return True
        return self.leave_out_excluded(path)

    def _is_missed(self, path: Path, reason: Reason) -> bool:
        if reason is Reason.NOT_ENTERED:
            return bool(_FOR_DEPLOYING.match(path.name)) and not self.scope.names_something_in(path)
        if reason is Reason.UNREADABLE:  # a link that leads nowhere is mostly one to the output of a build
            return os.path.exists(path) or path.suffix in SUFFIXES
        if reason in (Reason.TEMPLATE, Reason.BROKEN):
            return _may_be_decisive(path)
        return reason in _REMEDIES

    def could_not_read(self, part: Unread) -> None:
        """Records that a part of the application is missing, unless the user has excluded it."""
        if not self.scope.excludes_part(part):
            self._unread.setdefault(part.object or Path(part.path), self.scope.located(part))

    def unread(self) -> list[Unread]:
        return list(self._unread.values())

    def files(self) -> dict[str, str]:
        """Returns why each path was left out, or "" if it was read."""
        return {str(path): self._files[path] for path in sorted(self._files)}

    def notes(self) -> list[str]:
        # Few paths are named in a note, and those near the top of a repository matter most.
        paths = sorted(self._notes, key=lambda path: (len(path.parts), path))
        notes = list(self.remarks)
        sentences = dict.fromkeys(reason.note for reason in Reason if reason.note)
        for note in sentences:
            if names := [str(path) for path in paths if self._notes[path] == note]:
                notes.append(note.format(listed(names)))
        return notes


def _may_be_decisive(path: Path) -> bool:
    """Returns False for a file such as the template of a Secret, for which the runs have a stand-in."""
    try:
        return path.is_dir() or _DECISIVE.search(read_text(path)) is not None
    except UsageError:
        return True
