"""Finds what could be installed from a folder: its charts, its kustomize folders and its plain manifests."""

import os
import re
from collections.abc import Hashable, Iterator
from dataclasses import dataclass, field
from enum import Enum, IntEnum
from functools import cached_property
from pathlib import Path

from capstan.survival.sources import charts, kustomizations
from capstan.survival.sources.folders import Contents, contents_of
from capstan.survival.sources.kustomizations import Kustomization, Kustomizations
from capstan.survival.sources.left_out import Account, Reason, Unusable
from capstan.survival.sources.manifest_files import text_of_found
from cluster.base.errors import UsageError


class Form(Enum):
    """How an installation is written."""

    KUSTOMIZE = 0
    CHART = 1
    PLAIN = 2


class Rank(IntEnum):
    """What the words in its path say about an installation."""

    PRODUCTION = 0
    UNMARKED = 1
    STAGING = 2
    DEVELOPMENT = 3
    EXAMPLE = 4


ENVIRONMENTS = {
    **dict.fromkeys(("prod", "production", "prd"), Rank.PRODUCTION),
    **dict.fromkeys(("staging", "stage", "stg", "preprod", "preproduction", "uat", "qa"), Rank.STAGING),
    **dict.fromkeys(("dev", "devel", "development", "nonprod", "test", "testing", "sandbox"), Rank.DEVELOPMENT),
    **dict.fromkeys(("local", "minikube", "kind", "preview", "debug"), Rank.DEVELOPMENT),
}
_EXAMPLE_FOLDERS = (
    *("example", "sample", "demo", "demos", "tutorial", "tutorials", "test", "hack", "ci"),
    *("extras", "contrib"),
)
_EXAMPLE_WORDS = ("examples", "samples", "tests", "testdata", "e2e", "fixtures", "archived", "deprecated")
"""These mark a folder also as a part of its name, as in `smoke-tests`."""
_FLUX = re.compile(rb"""^apiVersion:\s*["']?kustomize\.toolkit\.fluxcd\.io""", re.MULTILINE)


@dataclass(eq=False)
class Installation:
    """A chart, a kustomize folder, or the manifests that lie in one folder and are meant for one environment."""

    form: Form
    path: Path
    rank: Rank
    texts: dict[Path, str | UsageError] = field(default_factory=dict)
    """The files of plain manifests, with the error of each that gives no text."""
    kustomization: Kustomization | None = None
    parts: list[Path] = field(default_factory=list)
    """The files and folders that are read with it."""
    included_by: list[Installation] = field(default_factory=list)

    @cached_property
    def bases(self) -> set[Path]:
        """The real paths of the kustomize folders that make it up."""
        return {self.path.resolve(), *self.kustomization.folders} if self.kustomization else set()


@dataclass(frozen=True, slots=True)
class Found:
    """Holds what a folder offers to install. Only others can install the `components`."""

    installations: list[Installation] = field(default_factory=list)
    components: list[Installation] = field(default_factory=list)
    unrendered: list[Path] = field(default_factory=list)


def find(top: Path, account: Account) -> Found:
    """Returns the installations in a folder and below it, and accounts for the files that belong to none."""
    contents = contents_of(top)
    found = Found(unrendered=contents.unrendered)
    for path, reason in contents.left_out.items():
        is_example = reason in (Reason.UNREADABLE, Reason.NOT_ENTERED) and _is_example(path, top)
        account.leave_out(path, Reason.EXAMPLE if is_example else reason)
    markers = [file for file in contents.files if _is_kustomization(file)]
    folders = list(dict.fromkeys(file.parent for file in markers))
    paths = (*contents.files, *contents.templates, *contents.charts, *folders)
    by_real_path = {Path(os.path.realpath(path)): path for path in paths}
    library = Kustomizations()
    for folder in folders:
        installation = _new(Form.KUSTOMIZE, folder, top)
        installation.kustomization = kustomization = library.at(folder)
        included = sorted(kustomization.folders | kustomization.files)
        installation.parts = [by_real_path[path] for path in included if path in by_real_path]
        (found.components if kustomization.is_component else found.installations).append(installation)
    for chart in contents.charts:
        installation = _new(Form.CHART, chart, top)
        installation.parts = [by_real_path[path] for path in charts.subcharts_beside(chart) if path in by_real_path]
        (found.components if charts.is_library(chart) else found.installations).append(installation)
    files = [file for file in _plain_files(contents, markers, found, account) if not account.leave_out_excluded(file)]
    _link(found.installations)
    _add_plain(files, top, found, account)
    return found


def rank_of(file: Path, top: Path) -> Rank:
    return _new(Form.PLAIN, file, top).rank


def is_environment(name: str) -> bool:
    return "-".join(words_in(name)) in ENVIRONMENTS


def is_for_production(file: Path) -> bool:
    return any(ENVIRONMENTS.get(word) is Rank.PRODUCTION for word in words_in(file.name))


def is_for_tests(name: str) -> bool:
    """Returns whether a word of the name is that of an environment, and none is that of production."""
    ranks = {ENVIRONMENTS[word] for word in words_in(name) if word in ENVIRONMENTS}
    return bool(ranks) and Rank.PRODUCTION not in ranks


def _is_kustomization(file: Path) -> bool:
    """Flux has a custom resource that is called Kustomization too, and its file often has the same name."""
    if file.name not in kustomizations.FILE_NAMES or not os.access(file, os.R_OK):
        return False
    return not _FLUX.search(file.read_bytes())


def _link(installations: list[Installation]) -> None:
    """Enters into each base and subchart the installations that are tried in its place."""
    by_path = {installation.path: installation for installation in installations}
    for outer in installations:
        for inner in filter(None, map(by_path.get, outer.parts)):
            if outer.rank is Rank.EXAMPLE and inner.rank is not Rank.EXAMPLE:
                continue  # a test that includes the application does not replace it
            if inner.rank not in (Rank.UNMARKED, Rank.EXAMPLE, outer.rank) and outer.rank is not Rank.UNMARKED:
                continue  # and neither does an environment that is derived from another
            inner.included_by.append(outer)


def _plain_files(contents: Contents, markers: list[Path], found: Found, account: Account) -> Iterator[Path]:
    """Yields the files that kustomize does not own."""
    owned = set(markers)
    kustomized = {file.parent for file in markers}
    for installation in (*found.installations, *found.components):
        owned.update(installation.parts)
        # A file that is listed from another folder says nothing about the files beside it.
        folders = {installation.path, *installation.parts}
        kustomized.update(part.parent for part in installation.parts if not folders.isdisjoint(part.parents))
    for file in (*contents.files, *contents.templates):
        if file in owned:
            continue
        if file.parent in kustomized:
            account.leave_out(file, Reason.UNLISTED)
        else:
            yield file


def _add_plain(files: list[Path], top: Path, found: Found, account: Account) -> None:
    groups: dict[tuple[Path, Rank], Installation] = {}
    for file in files:
        text: str | UsageError
        try:
            text = text_of_found(file)
        except UsageError as error:
            text = error
        if isinstance(text, Unusable) and text.reason is not Reason.UNREADABLE:
            account.leave_out(file, text.reason)
            continue
        rank = rank_of(file, top)
        groups.setdefault((file.parent, rank), Installation(Form.PLAIN, file.parent, rank)).texts[file] = text
    found.installations.extend(groups.values())


def clusters_of(path: Path) -> dict[Hashable, str]:
    """Returns the folders of a relative path that stand for a cluster or a region, each by the folder above it."""
    folders = [each for each in (path, *path.parents[:-1]) if each.suffix not in (".yaml", ".yml", ".json")]
    named = (each for each in folders if each.parent.name in ("clusters", "regions"))
    return {each.parent: each.name for each in named if each.name not in ("base", "common", "shared")}


def environments_of(path: Path, top: Path) -> dict[Hashable, str]:
    """Returns the environments that a path names, by the path up to there without that word.

    So `overlays/dev/web` and `overlays/prod` have the same key."""
    names = path.relative_to(top).parts
    environments: dict[Hashable, str] = {}
    for depth, name in enumerate(names):
        words = words_in(name)
        for word in filter(ENVIRONMENTS.__contains__, words):
            rest = "-".join(other for other in words if other != word)
            environments[Path(*names[:depth], f"{rest}*")] = word
    return environments


def _new(form: Form, path: Path, top: Path) -> Installation:
    environments = environments_of(path, top)
    rank = ENVIRONMENTS[list(environments.values())[-1]] if environments else Rank.UNMARKED
    folder = path.parent if form is Form.PLAIN else path
    if _is_example(folder, top):
        rank = Rank.EXAMPLE
    return Installation(form, path, rank)


def _is_example(folder: Path, top: Path) -> bool:
    above = top
    for name in folder.relative_to(top).parts:
        above /= name
        if name.lower() in _EXAMPLE_FOLDERS or any(word in _EXAMPLE_WORDS for word in words_in(name)):
            return True
        if name in ("doc", "docs") and above.parent == top and any(above.rglob("*.md")):
            return True  # without pages, or further down, it is rather a service of that name
        if name == "vendor" and os.path.exists(above / "modules.txt"):
            return True  # Go's copies of other projects
    return False


def words_in(name: str) -> list[str]:
    joined = re.sub(r"(pre|non)[-_]prod", r"\1prod", name.lower())
    return re.findall(r"[a-z0-9]+", joined)
