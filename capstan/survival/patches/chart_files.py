"""The files of one installation of a chart: which of them takes a value, and what a draft of them renders to."""

import os
import shutil
import tempfile
from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import cached_property, partial
from pathlib import Path
from typing import Any

from capstan.history.secrets.values import Secrets
from capstan.manifests.manifests import Document
from capstan.survival.application.yaml_files import documents_in
from capstan.survival.patches.drafts import Files, Unfit, is_fetched, real_path
from capstan.survival.patches.mend_declared import InlineValues
from capstan.survival.sources import chart_values
from capstan.survival.sources.chart_values import VALUES, Key
from capstan.survival.sources.charts import Helm, files_of_values
from capstan.survival.sources.gitops.model import Declared
from capstan.survival.sources.manifest_files import Reading
from cluster.api.meta import Object, dict_or_empty
from cluster.api.patching import patch
from cluster.base.documents import reader


class ChartFiles:
    """A chart that is installed with helm itself."""

    def __init__(self, chart: Path, helm: Helm) -> None:
        self.chart, self.helm = chart, helm
        self.shared_with = ""
        """Names the other installations of the chart."""
        self._given_files = list(map(Path, files_of_values(helm.values)))
        self._further: list[Path] = []
        """The new file of values for a packaged chart."""

    @cached_property
    def known(self) -> dict[Key, Any]:
        if not all(file.is_file() for file in self._given_files):
            raise Unfit("the values of its chart are in no file")
        known = chart_values.known_values(self.chart)
        for file in self._given_files:
            known |= _keys_of(file)
        return known | self._inline_keys()

    def _inline_keys(self) -> dict[Key, Any]:
        return {}

    def write(self, files: Files, values: Object, secrets: Secrets) -> Callable[[Key], str]:
        """Writes each value into the draft of the file that sets it now. Returns what finds a value's place."""
        given = {file: _keys_of(file) for file in reversed(self._given_files) if self._is_own(file)}
        usual = _file_for_new_values(given, secrets) or self._file_of_defaults(files)
        by_file: dict[Path, Object] = {}
        for key, value in _leaves(dict(chart_values.keys_in(values))).items():
            file = _file_that_sets(key, given) or usual
            by_file[file] = laid_over(by_file.get(file), nested(key, value))
        for file, own in by_file.items():
            if not file.exists() and file.name != VALUES:
                files.write(file, f"# Install the chart with --values {file.name}\n")
                self._further = [file]
            if file in given or file in self._further:
                files.rewrite(file, partial(laid_over, new=own))
            else:
                files.rewrite(file, partial(self._as_defaults, own))
        return partial(self._place_of, written=usual)

    def _is_own(self, file: Path) -> bool:
        return not is_fetched(file)

    def _file_of_defaults(self, files: Files) -> Path:
        if is_fetched(self.chart):
            return files.new_file(Path(), "survive-values", ".yaml")
        if self.chart.is_dir():
            return self.chart / VALUES
        return files.new_file(self.chart.parent, "survive-values", ".yaml")

    def _as_defaults(self, values: Object, old: Any) -> Any:
        """A null removes a default. Among a chart's own, helm ignores one for a subchart, so that value is emptied."""
        new = patch.merge(old, values)
        removed = [key for key, value in chart_values.keys_in(values) if value is None]
        inherited = chart_values.defaults_of_subcharts(self.chart) if removed else set()
        for key in filter(inherited.__contains__, removed):
            new = laid_over(new, nested(key, ""))
        return new

    def _place_of(self, key: Key, written: Path) -> str:
        """Returns the line that decides the value now, or else the place at which the diff adds it."""
        files = [file for file in (*reversed(self._given_files), self.chart / VALUES) if file.is_file()]
        nearest = str(written if written.is_file() else self.chart)
        for file in files:
            for node in reader.parse(reader.read_text(file), str(file)).documents:
                document, field = Document({}, str(file), node), ".".join(key)
                depth, is_whole = document.depth_of(field)
                if is_whole:
                    return document.place_of(field)
                if depth and file == written:
                    nearest = document.place_of(field)
        return nearest

    def is_touched(self, files: Files) -> bool:
        return files.touches([*self._given_files, *self._further]) or bool(self._changed_within(files))

    def _changed_within(self, files: Files) -> set[Path]:
        """Returns paths within the chart. Its values and its subcharts may be links."""
        linked = (self.chart / VALUES, self.chart, *self.chart.glob("charts/*")) if self.chart.is_dir() else ()
        places = {path.relative_to(self.chart): real_path(path) for path in linked}
        return {
            inner / file.relative_to(real)
            for inner, real in places.items()
            for file in files.changed
            if file.is_relative_to(real)
        }

    def render(self, files: Files, further: Object) -> Reading:
        """Renders the draft with `further` values. Raises UsageError."""
        with tempfile.TemporaryDirectory(prefix="capstan-") as place:
            chart, values = self.chart, []
            if changed := self._changed_within(files):
                chart = Path(place, "chart")
                # The copies must not inherit the modes of files that are only for reading.
                ignored = shutil.ignore_patterns(".git", ".capstan")
                shutil.copytree(self.chart, chart, ignore=ignored, copy_function=shutil.copyfile)
            for inner in changed:
                os.chmod((chart / inner).parent, 0o700)
                (chart / inner).write_bytes(files.text(self.chart / inner).encode())
            for number, file in enumerate((*self._given_files, *self._further)):
                values.append(Path(place, f"{number}.yaml"))
                values[-1].write_bytes(files.content(file))
            return self._read(chart, replace(self.helm, values=list(map(str, values))), files, further)

    def _read(self, chart: Path, helm: Helm, files: Files, further: Object) -> Reading:
        return replace(helm, inline=(*helm.inline, further)).read(chart)

    def overrider(self) -> str:
        return "--set"

    def writes_defaults(self) -> bool:
        """Returns whether new values will hold for every release of the chart."""
        return not self._given_files

    def why_overridden(self, files: Files) -> str:
        if files.touches([self.chart / VALUES]):
            return f"its value does not act from {VALUES}; name a file for it with --values"
        return "the chart did not give the patched object when it was rendered with your file of values"


class DeclaredChart(ChartFiles):
    """A chart that Flux or Argo CD installs. `shared` names another user for each real path that has one."""

    def __init__(self, declared: Declared, helm: Helm, inline: InlineValues | None, shared: Mapping[Path, str]) -> None:
        super().__init__(declared.path, helm)
        self._declared, self._inline, self._shared = declared, inline, shared
        self.shared_with = shared.get(real_path(declared.path), "")

    def _inline_keys(self) -> dict[Key, Any]:
        return dict(pair for each in (*self.helm.inline, self._declared.values) for pair in chart_values.keys_in(each))

    def writes_defaults(self) -> bool:
        return False

    def _is_own(self, file: Path) -> bool:
        return not is_fetched(file) and real_path(file) not in self._shared

    def write(self, files: Files, values: Object, secrets: Secrets) -> Callable[[Key], str]:
        """The values go into the declaration, unless that keeps its own in a file."""
        last = {file: _keys_of(file) for file in self._given_files[-1:] if self._is_own(file)}
        prefers_file = not self._inline_keys() and _file_for_new_values(last, secrets)
        if prefers_file or not self._inline or not self._inline.is_written():
            return super().write(files, values, secrets)
        for key, value in _leaves(dict(chart_values.keys_in(values))).items():
            self._inline.write(files, key, partial(laid_over, new=nested(key, value)))
        return self._inline.place_of

    def _file_of_defaults(self, files: Files) -> Path:
        if not self.chart.is_dir() or not self._is_own(self.chart):
            raise Unfit(f"{self._declared.title} is generated or fetched, and has no file of values to itself")
        return self.chart / VALUES

    def is_touched(self, files: Files) -> bool:
        return super().is_touched(files) or self._values_in(files) != self._declared.values

    def _values_in(self, files: Files) -> Object:
        return self._inline.read(files) if self._inline else self._declared.values

    def _read(self, chart: Path, helm: Helm, files: Files, further: Object) -> Reading:
        return replace(self._declared, path=chart, helm=helm, values=laid_over(self._values_in(files), further)).read()

    def overrider(self) -> str:
        return f"--set or a parameter of {self._declared.title}"

    def why_overridden(self, files: Files) -> str:
        return f"what makes or patches {self._declared.title} overrides its value"


def _keys_of(file: Path) -> dict[Key, Any]:
    documents = documents_in(reader.read_text(file), str(file))
    return dict(pair for document in documents for pair in chart_values.keys_in(document))


def _leaves(keys: Mapping[Key, Any]) -> dict[Key, Any]:
    return {key: value for key, value in keys.items() if not dict_or_empty(value)}


def _file_that_sets(key: Key, given: Mapping[Path, Mapping[Key, Any]]) -> Path | None:
    """Returns the file that decides a value. Each file of `given` overrides those after it."""
    for file, keys in given.items():
        if key in keys:
            return file
        if any(key[: len(above)] == above for above in _leaves(keys)):
            return file  # a null further up would remove the value from any other file
    return None


def _file_for_new_values(given: Mapping[Path, Mapping[Key, Any]], secrets: Secrets) -> Path | None:
    """Returns the first file without secrets, or else the first that has other values too. A file of secrets is
    seldom in the repository, so a value would be lost there."""
    mixed = []
    for file, keys in given.items():
        values = _leaves(keys).values()
        secret = [value for value in values if secrets.is_ingredient(str(value))]
        if not secret:
            return file
        if len(secret) < len(values):
            mixed.append(file)
    return mixed[0] if mixed else None


def nested(key: Key, value: Any) -> Any:
    return {key[0]: nested(key[1:], value)} if key else value


def laid_over(old: Any, new: Any) -> Any:
    if not isinstance(old, dict) or not isinstance(new, dict):
        return new
    return old | {name: laid_over(old.get(name), value) for name, value in new.items()}
