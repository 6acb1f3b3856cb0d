"""Finds what could be installed from a folder: its charts, its kustomize folders and its plain manifests."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from enum import IntEnum
from pathlib import Path

from cluster._base.errors import UsageError
from cluster._survive.sources import charts, kustomizations
from cluster._survive.sources.folders import Contents, contents_of
from cluster._survive.sources.kustomizations import Kustomization, Kustomizations
from cluster._survive.sources.left_out import Account, Reason, Unusable
from cluster._survive.sources.manifest_files import text_of_found


class Form(IntEnum):
    """How an installation is written. Among equals the first is taken."""

    KUSTOMIZE = 0
    CHART = 1
    PLAIN = 2


class Rank(IntEnum):
    """What the words in its path say about an installation. The first is preferred."""

    PRODUCTION = 0
    UNMARKED = 1
    STAGING = 2
    DEVELOPMENT = 3
    EXAMPLE = 4


_ENVIRONMENTS = {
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


@dataclass(eq=False, slots=True)
class Installation:
    """A chart, a kustomize folder, or the manifests that lie in one folder and are meant for one environment."""

    form: Form
    path: Path
    rank: Rank
    environments: dict[Path, str]
    """The environments that its path names, by the path up to there without that word. So `overlays/dev/web` and
    `overlays/prod` have the same key."""
    texts: dict[Path, str] = field(default_factory=dict)
    """The files of plain manifests."""
    kustomization: Kustomization | None = None
    parts: list[Path] = field(default_factory=list)
    """The files and folders that are read with it."""
    included_by: list[Installation] = field(default_factory=list)


@dataclass(frozen=True, slots=True)
class Found:
    """Holds what a folder offers to install.

    `undecodable` has the manifests whose bytes are no text, and `components` what only others can install."""

    installations: list[Installation] = field(default_factory=list)
    undecodable: dict[Path, UsageError] = field(default_factory=dict)
    components: list[Installation] = field(default_factory=list)


def find(top: Path, account: Account) -> Found:
    """Returns the installations in a folder and below it, and accounts for the files that belong to none."""
    contents = contents_of(top)
    for path, reason in contents.left_out.items():
        account.leave_out(path, reason)
    found = Found()
    markers = [file for file in contents.files if _is_kustomization(file)]
    folders = list(dict.fromkeys(file.parent for file in markers))
    by_real_path = {Path(os.path.realpath(path)): path for path in (*contents.files, *contents.charts, *folders)}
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
    _link(found.installations)
    _add_plain(_plain_files(contents, markers, found, account), top, found, account)
    return found


def is_for_production(file: Path) -> bool:
    return any(_ENVIRONMENTS.get(word) is Rank.PRODUCTION for word in _words(file.name))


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
            if outer.rank > Rank.UNMARKED and inner.rank is Rank.PRODUCTION:
                continue  # and neither does an overlay that is derived from production
            inner.included_by.append(outer)


def _plain_files(contents: Contents, markers: list[Path], found: Found, account: Account) -> Iterator[Path]:
    """Yields the files that kustomize does not own."""
    owned = set(markers)
    for installation in (*found.installations, *found.components):
        # kustomize refuses a file from outside of the folder that lists it, so that one may well be used without it.
        folders = {installation.path, *installation.parts}
        owned.update(part for part in installation.parts if not folders.isdisjoint(part.parents))
    kustomized = {file.parent for file in owned}
    for file in contents.files:
        if file in owned:
            continue
        if file.parent in kustomized:
            account.leave_out(file, Reason.UNLISTED)
        else:
            yield file


def _add_plain(files: Iterator[Path], top: Path, found: Found, account: Account) -> None:
    groups: dict[tuple[Path, tuple[str, ...]], Installation] = {}
    for file in files:
        try:
            text = text_of_found(file)
        except Unusable as unusable:
            account.leave_out(file, unusable.reason)
        except UsageError as error:
            found.undecodable[file] = error
        else:
            alone = _new(Form.PLAIN, file, top)
            alone.path = file.parent
            key = file.parent, tuple(alone.environments.values())
            group = groups.setdefault(key, alone)
            group.environments |= alone.environments
            group.texts[file] = text
    found.installations.extend(groups.values())


def _new(form: Form, path: Path, top: Path) -> Installation:
    names = path.relative_to(top).parts
    environments = {}
    rank = Rank.UNMARKED
    for depth, name in enumerate(names):
        words = _words(name)
        for word in filter(_ENVIRONMENTS.__contains__, words):
            rest = "-".join(other for other in words if other != word)
            environments[Path(*names[:depth], f"{rest}*")] = word
            rank = _ENVIRONMENTS[word]
    folder = path.parent if form is Form.PLAIN else path
    if _is_example(folder, top):
        rank = Rank.EXAMPLE
    return Installation(form, path, rank, environments)


def _is_example(folder: Path, top: Path) -> bool:
    above = top
    for name in folder.relative_to(top).parts:
        above /= name
        if name.lower() in _EXAMPLE_FOLDERS or any(word in _EXAMPLE_WORDS for word in _words(name)):
            return True
        if name in ("doc", "docs") and above.parent == top and any(above.rglob("*.md")):
            return True  # without pages, or further down, it is rather a service of that name
        if name == "vendor" and os.path.exists(above / "modules.txt"):
            return True  # Go's copies of other projects
    return False


def _words(name: str) -> list[str]:
    joined = re.sub(r"(pre|non)[-_]prod", r"\1prod", name.lower())
    return re.findall(r"[a-z0-9]+", joined)
