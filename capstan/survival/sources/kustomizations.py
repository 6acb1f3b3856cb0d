"""Finds what a kustomize folder includes without rendering it, and renders it."""

import os
import re
import shlex
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path

from capstan.survival.sources import charts, inflation, rendering
from capstan.survival.sources.left_out import Reason, Unusable
from capstan.survival.sources.manifest_files import Reading, invalid, manifest_of, read_rendered
from capstan.survival.sources.origins import Origins
from capstan.survival.sources.rendering import Capabilities
from cluster.api.meta import Object, dict_or_empty, list_or_empty
from cluster.base.documents import reader
from cluster.base.errors import UsageError
from cluster.base.files.listing import matching
from cluster.base.program import program

FILE_NAMES = ("kustomization.yaml", "kustomization.yml", "Kustomization")
_PLUGINS = ("generators", "transformers", "validators")
_LISTS_OF_PATHS = ("resources", "bases", "components", "crds", "configurations", "patchesstrategicmerge", *_PLUGINS)
_REMOTE = re.compile(r"(git::|gh:)|[a-z+]+://|[\w.-]+@[\w.-]+[:/]|github\.com[:/]", re.IGNORECASE)
_URL_AS_PATH = re.compile(
    r"""(^\s*-|\b\w*[pP]aths?"?:)[\s\["']*([\w.-]+=)?https?://|HelmChartInflationGenerator""", re.MULTILINE
)
_UNRESTRICTED = "--load-restrictor=LoadRestrictionsNone"


@dataclass(frozen=True, slots=True)
class Kustomization:
    """A kustomize folder with all that it includes, directly or through others. Those paths are real ones."""

    path: Path
    is_component: bool
    folders: set[Path] = field(default_factory=set)
    files: set[Path] = field(default_factory=set)
    links: dict[Path, Path] = field(default_factory=dict)
    """The real path of each entry that leads through a link."""
    obstacles: list[Unusable] = field(default_factory=list)
    """What keeps it from being rendered from the files on this machine."""
    charts: set[Path] = field(default_factory=set)
    """The included folders that are Helm charts."""
    pulls: dict[str, str] = field(default_factory=dict)
    """The name of each chart that is not on the disk, by the command that fetches it."""
    outside: set[Path] = field(default_factory=set)
    """The files that lie outside of the folder that lists them. Flux loads these, and kustomize with an option."""

    def render(self, *, is_named: bool = False, capabilities: Capabilities | None = None) -> str:
        """Returns what kubectl prints. Raises Unusable. Remote bases are fetched only for a folder that is named."""
        for obstacle in self.obstacles:
            if obstacle.reason in (Reason.INFLATES_CHART, Reason.UNREADABLE) or not is_named:
                raise obstacle
        with inflation.options_for(self.path, self.charts, capabilities or Capabilities()) as options:
            if self.outside:
                options.append(_UNRESTRICTED)
            return rendering.render(self.path, "kubectl", "kustomize", os.path.abspath(self.path), *options)

    def read(self, namespace: str, *, is_named: bool = False, capabilities: Capabilities | None = None) -> Reading:
        """Raises UsageError if it does not render."""
        text = self.render(is_named=is_named, capabilities=capabilities)
        documents = read_rendered(text, f"{self.path} as rendered")
        origins, found = Origins(self.path, self.files, file_in(self.path)), []
        for manifest in (manifest_of(document, namespace) for document in documents):
            found.append(replace(manifest, place_of=partial(origins.place_of, manifest.object), source=str(self.path)))
        return Reading(found, list(invalid(found)))


class Kustomizations:
    """Looks at kustomize folders, and parses each file once although many overlays include it."""

    def __init__(self) -> None:
        self._fields: dict[Path, Object | UsageError] = {}

    def at(self, folder: Path) -> Kustomization:
        real = Path(os.path.realpath(folder))
        found = Kustomization(folder, dict_or_empty(self._fields_of(real)).get("kind") == "Component")
        self._follow(real, found, is_plugin=False)
        found.folders.discard(real)
        if found.pulls:
            found.obstacles.append(_missing_charts(found))
        return found

    def makes_only_secrets(self, folder: Path) -> bool:
        names = dict_or_empty(self._fields_of(folder)).keys()
        return "secretgenerator" in names and names.isdisjoint((*_LISTS_OF_PATHS, "helmcharts"))

    def _follow(self, folder: Path, found: Kustomization, *, is_plugin: bool) -> None:
        if folder in found.folders:
            return
        found.folders.add(folder)
        fields = self._fields_of(folder)
        if isinstance(fields, UsageError):
            # kubectl may understand more than we do, and then nothing would keep it from the network.
            found.obstacles.append(Unusable(Reason.NOT_RENDERED, str(fields), place=str(found.path)))
            return
        if fields.get("helmchartinflationgenerator"):
            text = "it includes a Helm chart by the deprecated field helmChartInflationGenerator"
            found.obstacles.append(_by_hand(Reason.INFLATES_CHART, text, found.path, "--enable-helm"))
        home = folder / str(_in_small_letters(fields.get("helmglobals")).get("charthome") or "charts")
        for chart in map(_in_small_letters, list_or_empty(fields.get("helmcharts"))):
            _include_chart(folder, chart, home, found)
        for name, entry in _references(fields):
            self._include(folder, entry, found, is_plugin=is_plugin or name in _PLUGINS)

    def _include(self, folder: Path, entry: str, found: Kustomization, *, is_plugin: bool) -> None:
        if "\n" in entry:  # a patch, or the configuration of a plugin, stands here in place of its path
            if is_plugin and _URL_AS_PATH.search(entry):
                found.obstacles.append(_remote(found.path))
            return
        path = Path(os.path.realpath(folder / entry.replace("\0", "")))
        if (named := Path(os.path.normpath(folder / entry))) != path and os.path.exists(named):
            found.links[named] = path
        if _REMOTE.match(entry):
            found.obstacles.append(_remote(found.path))
        elif os.path.isdir(path):
            self._follow(path, found, is_plugin=is_plugin)
        elif os.path.isfile(path):
            _include_file(folder, path, found)
            if is_plugin and _names_url(path):
                found.obstacles.append(_remote(found.path))
        elif not entry.startswith("{"):
            # Some releases of kustomize take a path that does not exist for the address of a repository.
            text = f"it includes {entry}, which does not exist"
            found.obstacles.append(Unusable(Reason.NOT_RENDERED, text, place=str(found.path), remedy="add that file"))

    def _fields_of(self, folder: Path) -> Object | UsageError:
        if folder not in self._fields:
            file = file_in(folder) or folder / FILE_NAMES[0]
            try:
                self._fields[folder] = _in_small_letters(reader.load(reader.read_text(file), str(file)))
            except UsageError as error:
                self._fields[folder] = error
        return self._fields[folder]


def file_in(folder: Path) -> Path | None:
    """Returns the file that makes this a kustomize folder, if there is one."""
    return next((folder / name for name in FILE_NAMES if os.path.isfile(folder / name)), None)


def _include_file(folder: Path, file: Path, found: Kustomization) -> None:
    if not file.is_relative_to(folder):
        top = next((above for above in (folder, *folder.parents) if os.path.exists(above / ".git")), None)
        # A generator would copy any file of this machine into the objects of the runs.
        if top and (not file.is_relative_to(top) or file.is_relative_to(top / ".git")):
            text = f"it includes {file}, which is no file of its repository"
            found.obstacles.append(_by_hand(Reason.UNREADABLE, text, found.path, _UNRESTRICTED))
        found.outside.add(file)
    found.files.add(file)


def _include_chart(folder: Path, entry: Object, home: Path, found: Kustomization) -> None:
    chart = inflation.folder_of(entry, home)
    if os.path.isfile(chart / "Chart.yaml"):
        real = Path(os.path.realpath(chart))
        if real != chart:
            found.links[chart] = real
        found.charts.add(real)
        found.folders.add(real)
        for file in matching(real, "**/*"):
            if file.is_file() and ".git" not in file.parts:
                _include_file(folder, file, found)
    elif entry.get("repo"):
        found.pulls[inflation.pull_command(entry, chart)] = str(entry.get("name"))
    else:
        text = f"it includes the Helm chart {chart}, which does not exist"
        found.obstacles.append(Unusable(Reason.INFLATES_CHART, text, place=str(found.path), remedy="add that chart"))


def _missing_charts(found: Kustomization) -> Unusable:
    text = f"{Reason.INFLATES_CHART.words} ({', '.join(dict.fromkeys(found.pulls.values()))})"
    command = " && ".join(found.pulls)
    return Unusable(Reason.INFLATES_CHART, text, place=str(found.path), remedy=f"run `{command}`", command=command)


def _remote(folder: Path) -> Unusable:
    return _by_hand(Reason.REMOTE, Reason.REMOTE.words, folder)


def _by_hand(reason: Reason, text: str, folder: Path, *options: str) -> Unusable:
    command = f"{shlex.join(['kubectl', 'kustomize', *options, charts.as_argument(folder)])} | {program()} survive -"
    return Unusable(reason, text, place=str(folder), remedy=f"render it yourself, as in `{command}`", command=command)


def _in_small_letters(value: object) -> Object:
    """kustomize takes the name of a field in any case."""
    return {name.lower(): part for name, part in dict_or_empty(value).items()}


def _references(fields: Object) -> Iterator[tuple[str, str]]:
    """Yields each path or address that kustomize would load, after the field that has it."""
    for name, value in fields.items():
        for entry in value if isinstance(value, list) else [value]:
            if isinstance(entry, dict):
                yield from ((name, path) for path in _paths_in(name, _in_small_letters(entry)))
            elif isinstance(entry, str) and name in (*_LISTS_OF_PATHS, "patches"):  # that was one before kustomize 5
                yield name, entry


def _paths_in(name: str, entry: Object) -> list[str]:
    paths = []
    if name in ("patches", "patchesjson6902", "replacements", "openapi"):
        paths = [entry.get("path")]
    elif name == "helmcharts":
        paths = [entry.get("valuesfile"), *list_or_empty(entry.get("additionalvaluesfiles"))]
    elif name in ("configmapgenerator", "secretgenerator"):
        paths = [entry.get("env"), *list_or_empty(entry.get("envs"))]
        paths += [str(source).split("=", 1)[-1] for source in list_or_empty(entry.get("files"))]
    return [path for path in paths if path and isinstance(path, str)]


def _names_url(file: Path) -> bool:
    try:
        return _URL_AS_PATH.search(reader.read_text(file)) is not None
    except UsageError:
        return True
