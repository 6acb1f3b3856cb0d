"""Finds on the disk what a declaration names: a path of this repository, another repository, or a published chart."""

import hashlib
import os
import re
import shlex
from collections.abc import Iterable, Iterator
from contextlib import suppress
from fnmatch import fnmatchcase
from functools import cached_property
from pathlib import Path

from capstan.survival.application.model import Manifest
from capstan.survival.sources import charts
from capstan.survival.sources.folders import contents_of
from capstan.survival.sources.gitops.declarations import BY_HAND, has_kind, unreadable
from capstan.survival.sources.left_out import Reason, Unusable
from capstan.survival.sources.manifest_files import manifest_of, read_rendered, text_of_found
from cluster.base.errors import UsageError

FETCHED = Path(".capstan", "fetched")
_GIT_ADDRESS = re.compile(r"(https?|ssh)://\w|\w+@\w")
_MAIN_BRANCHES = ("", "HEAD", "main", "master")


class MissingChart(Unusable):
    """A published chart has yet to be fetched."""


class Checkout:
    """The repository in which a path lies that the user has named. `remarks` say what was assumed of it."""

    def __init__(self, named: Path) -> None:
        self.remarks: list[str] = []
        self._tops = _possible_tops(named if os.path.isdir(named) else named.parent)
        self._remotes = _remotes(self._tops[0])
        self._is_named_by_remote = False
        self._assumed: dict[str, Path] = {}
        self._objects: dict[str, list[Manifest]] = {}

    def learn(self, urls: Iterable[str]) -> None:
        """Once a declaration has the address of a remote, other addresses mean other repositories."""
        self._is_named_by_remote |= not self._remotes.isdisjoint(map(_name_in, urls))

    def begins_at(self, folder: Path) -> bool:
        return real(folder) == real(self._tops[0])

    def top_of(self, url: str, revision: str, path: str) -> Path:
        """Returns the top folder of the repository at `url`, in which `path` is wanted. Raises Unusable."""
        clone = _place_for(_name_in(url), revision, url)
        if os.path.isdir(clone):
            return clone
        if top := self._own_top(url, os.path.normpath(path.lstrip("/"))):
            if revision.removeprefix("refs/heads/") not in _MAIN_BRANCHES:
                self.remarks.append(f"The files were read as they are on the disk, and not at the revision {revision}.")
            return top
        if not url:
            raise unreadable(f"its source is not defined, and {path} is not in this repository", BY_HAND)
        reason = f"it is in another repository, {_without_password(url)}"
        if not _GIT_ADDRESS.match(url) or not re.fullmatch(r"(\w[\w./+@-]*)?", revision):
            raise unreadable(reason, BY_HAND)
        commands = [["git", "clone", _without_password(url), str(clone)]]
        if revision:
            commands.append(["git", "-C", str(clone), "checkout", revision.removeprefix("refs/heads/")])
        raise Unusable(Reason.NO_DEPENDENCIES, reason, place="", command=" && ".join(map(shlex.join, commands)))

    def _own_top(self, url: str, path: str) -> Path | None:
        """A fork, a mirror or an archive does not know the declared address. Then the path is the evidence."""
        name = _name_in(url)
        if name in self._remotes:
            return self._tops[0]
        if url and self._is_named_by_remote:
            return None
        if name in self._assumed:
            fitting = [self._assumed[name]]
        elif path == ".":  # every repository has that
            fitting = [top for top in self._tops if not url or real(top).name.lower() == name.rpartition("/")[2]]
        else:
            fitting = [top for top in self._tops if os.path.exists(top / path)]
        if fitting and url:
            self._assumed[name] = fitting[0]
            self.remarks.append(f"{_without_password(url)} was taken for this repository, which has its paths.")
        return next(iter(fitting), None)

    def objects(self, kind: str) -> list[Manifest]:
        """Returns the objects of a kind as they are written anywhere in the repository."""
        if kind not in self._objects:
            files = {file: text for file, text in self._texts.items() if has_kind(text, kind)}
            found = [manifest for file, text in files.items() for manifest in written_in(file, text)]
            self._objects[kind] = [manifest for manifest in found if manifest.object["kind"] == kind]
        return self._objects[kind]

    @cached_property
    def _texts(self) -> dict[Path, str]:
        return dict(texts_in(contents_of(self._tops[0]).files))


def texts_in(files: Iterable[Path]) -> Iterator[tuple[Path, str]]:
    for file in files:
        with suppress(UsageError):
            yield file, text_of_found(file)


def written_in(file: Path, text: str) -> list[Manifest]:
    """Returns the objects of a file, or none if it is broken."""
    try:
        return [manifest_of(document, "default") for document in read_rendered(text, str(file))]
    except UsageError:
        return []


def published_chart(repository: str, name: str, version: str) -> Path:
    """Returns the folder of a chart that the user has fetched. Raises Unusable with the command that does so."""
    repository = _without_password(repository).rstrip("/")
    folder = _place_for(name, version, repository)
    for description in folder.glob("*/Chart.yaml"):
        return description.parent
    title = f"{name} {version}".strip()
    if not re.match(r"\w+://", repository):
        raise unreadable(f"the repository of its chart {title} has no address")
    command = charts.pull_command(name, repository, version, folder)
    raise MissingChart(Reason.NO_DEPENDENCIES, f"its chart {title} is not on the disk", place="", command=command)


def below(top: Path, path: str, start: Path | None = None) -> Path:
    """Returns a declared path, which is relative to `start` unless it begins with a slash. Raises Unusable if it
    leaves the repository, which neither controller allows."""
    base = top if start is None or path.startswith("/") else start
    found = Path(os.path.normpath(base / path.lstrip("/")))
    if not real(found).is_relative_to(real(top)):
        raise unreadable(f"its path {path} leads out of the repository")
    return found


def files_of_values(files: Iterable[Path], *, may_be_missing: bool) -> list[str]:
    found = []
    for file in files:
        if re.search(r'[,"]', str(file)):  # helm would split the name, and download a part that is an address
            raise unreadable(f"helm cannot be given the file {file}", "rename the file")
        if os.path.isfile(file):
            found.append(str(file))
        elif not may_be_missing:
            raise unreadable(f"its file of values {file} does not exist")
    return found


def matches(path: str, pattern: str) -> bool:
    """Matches as Go does, where a star stops at a slash."""
    names, wanted = Path(path).parts, Path(pattern).parts
    return len(names) == len(wanted) and all(map(fnmatchcase, names, wanted, strict=False))


def real(path: Path | str) -> Path:
    return Path(os.path.realpath(path))


def _place_for(name: str, version: str, address: str) -> Path:
    digest = hashlib.sha256(repr((name, version, address)).encode()).hexdigest()[:8]
    words = re.findall(r"\w[\w.]*", f"{name} {version}"[:60])
    return FETCHED / "-".join([*words, digest])


def _possible_tops(folder: Path) -> list[Path]:
    """Returns the folders that may be the top of the repository.

    Without Git, any folder above may be the top, as far as the current one."""
    whole = real(folder)
    above = [whole, *whole.parents[:-1]]
    if with_git := [each for each in above if os.path.exists(each / ".git")]:
        above = [with_git[0], whole]
    elif Path.cwd() in above:
        above = above[: above.index(Path.cwd()) + 1]
    return above if folder.is_absolute() else [Path(os.path.relpath(each)) for each in above]


def _remotes(top: Path) -> set[str]:
    git = top / ".git"
    try:
        if git.is_file():  # a submodule or a worktree
            git = top / git.read_text("utf-8").removeprefix("gitdir:").strip()
        if (git / "commondir").is_file():
            git /= (git / "commondir").read_text("utf-8").strip()
        settings = (git / "config").read_text("utf-8")
    except OSError, ValueError:
        return set()
    return set(map(_name_in, re.findall(r"^\[remote [^\[]*?^\s*url\s*=\s*(\S+)", settings, re.MULTILINE)))


def _name_in(url: str) -> str:
    """Returns OWNER/NAME, which is the same by SSH and by HTTPS."""
    return "/".join(re.split(r"[:/]", _without_password(url).lower().rstrip("/").removesuffix(".git"))[-2:])


def _without_password(url: str) -> str:
    return re.sub(r"^(https?|oci)://[^/]*@", r"\1://", url)
