"""Searches, for a chart that does not render, a command with which it does.

The repository's own files of values are tried, and what helm still misses gets a placeholder. The result is only
suggested, because an answer about guessed values would not be about the user's application.

The one exception is a chart that rejects the namespace `default` when the user has named none. It gets another
namespace, and is read.
"""

import os
import re
import shlex
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from itertools import islice
from pathlib import Path

from capstan.survival.application import stand_ins
from capstan.survival.sources import charts, rendering
from capstan.survival.sources.chart_needs import Needs, kube_versions
from capstan.survival.sources.chart_values import VALUES, Key, keys_in
from capstan.survival.sources.charts import Helm
from capstan.survival.sources.installations import is_for_production
from capstan.survival.sources.left_out import Reason, Unusable
from capstan.survival.sources.manifest_files import Reading
from capstan.survival.sources.variants import is_workload
from cluster.api.validation import formats
from cluster.base.documents import reader
from cluster.base.errors import UsageError
from cluster.base.files.listing import is_macos_metadata, matching
from cluster.base.program import program

MOST_TRIES = 20
"""The renderings of one search."""
_MOST_FILES_READ, _MOST_FILES_FIRST = 300, 4
_NO_VALUES = ("templates", "charts", "crds", "node_modules")


def read(helm: Helm, chart: Path) -> tuple[Reading, Helm]:
    """Returns what `helm.read` does, and the options with which it did. If other options would mend the chart, it
    raises Unusable with that command."""
    try:
        reading = helm.read(chart)
    except rendering.Failed as failure:
        if helm.is_namespace_open and (moved := _in_own_namespace(helm, chart, failure.said)):
            with suppress(rendering.Failed):
                return moved.read(chart), moved
        if working := _Search(helm, chart).find(failure.said):
            raise _refusal(failure, helm, working, chart) from None
        failure.remedy = "give what it needs with --values, --set, --namespace, --kube-version or --api-versions"
        raise
    # A value that is missing, such as the image, may leave an object invalid without an error of helm's.
    if reading.errors and not helm.values and (working := _Search(helm, chart).find("")):
        raise _refusal(reading.errors[0], helm, working, chart)
    for error in reading.errors:
        error.remedy = error.remedy or "if the chart lacks a value for this, give yours with --values or --set"
    return reading, helm


def _in_own_namespace(helm: Helm, chart: Path, said: str) -> Helm | None:
    """Returns the options with a namespace that is named after the chart, if `default` may be what it has rejected."""
    if helm.namespace != "default" or not re.search(r"\bnamespaces?\b", said, re.IGNORECASE):
        return None
    name = str(charts.description(chart).get("name"))
    return replace(helm, namespace=charts.DEFAULT_RELEASE if name == "default" or formats.dns_label(name) else name)


class _Search:
    def __init__(self, helm: Helm, chart: Path) -> None:
        self._helm, self._chart = helm, chart
        self._needs = Needs(chart)
        self._tries = 0

    def find(self, said: str) -> Helm | None:
        return next(filter(None, map(self._completed, self._beginnings(said))), None)

    def _beginnings(self, said: str) -> Iterator[Helm]:
        """A file that sets nothing of what is missed comes last, since it may only switch that part off."""
        wanted = set(self._needs.values(said))
        files = {} if self._helm.values else self._files()

        def rank(file: Path) -> tuple[bool, int, bool, int]:
            # By the convention of chart-testing, each file in ci/ is enough for an installation.
            return not is_for_production(file), -len(wanted & files[file]), file.parent.name != "ci", len(files[file])

        order = sorted(files, key=rank)
        fitting = [file for file in order[:_MOST_FILES_FIRST] if is_for_production(file) or wanted & files[file]]
        yield from (replace(self._helm, values=[str(file)]) for file in fitting)
        yield from self._additions(self._helm, said)
        yield from (replace(self._helm, values=[str(file)]) for file in order if file not in fitting)

    def _completed(self, helm: Helm) -> Helm | None:
        """Returns these options with what else the chart needs to give valid workloads, or None."""
        if self._tries == MOST_TRIES:
            return None
        self._tries += 1
        try:
            reading = helm.read(self._chart)
        except rendering.Failed as failure:
            return next(filter(None, map(self._completed, self._additions(helm, failure.said))), None)
        except UsageError:
            return None
        has_workloads = any(is_workload(manifest.object) for manifest in reading.manifests)
        return helm if has_workloads and not reading.errors else None

    def _additions(self, helm: Helm, said: str) -> Iterator[Helm]:
        """Yields the options with one more step against this error. Nothing that was set is changed."""
        had = helm.capabilities
        if versions := kube_versions(said):
            if not had.kube_version:
                yield from (replace(helm, capabilities=replace(had, kube_version=each)) for each in versions)
            return
        if moved := _in_own_namespace(helm, self._chart, said):
            yield moved
        if apis := [name for name in self._needs.apis(said) if name not in had.api_versions]:
            yield replace(helm, capabilities=replace(had, api_versions=(*had.api_versions, *apis)))
        given = re.findall(r"(?:^|,)([^=,]+)=", ",".join(helm.settings))
        if names := [name for name in map(".".join, self._needs.values(said)) if name not in given]:
            yield replace(helm, settings=[*helm.settings, *(f"{name}={stand_ins.VALUE}" for name in names)])

    def _files(self) -> dict[Path, set[Key]]:
        """Returns the keys of each file near the chart that mostly sets values which the chart knows."""
        found = {}
        for file in islice(_files_near(self._chart), _MOST_FILES_READ):
            if re.search(r'[,":]', file.as_posix().removeprefix(file.drive)):
                continue  # helm would split the name, or take it for an address
            try:
                keys = {key for key, _ in keys_in(reader.load(reader.read_text(file), str(file)))}
            except UsageError:
                continue
            tops = {key[:1] for key in keys}
            if 2 * len(tops & self._needs.known.keys()) > len(tops):
                found[file] = keys
        return found


def _files_near(chart: Path) -> Iterator[Path]:
    """Yields the YAML files in a chart, and those beside it that have `values` in their name."""
    for folder, folders, names in os.walk(chart):
        folders[:] = sorted(name for name in folders if name not in _NO_VALUES and not name.startswith("."))
        files = (Path(folder, name) for name in sorted(names) if name.endswith((".yaml", ".yml")))
        files = (file for file in files if not is_macos_metadata(file.name))
        yield from (file for file in files if file.is_file() and file not in (chart / VALUES, chart / "Chart.yaml"))
    if chart.name:
        yield from filter(Path.is_file, matching(chart.parent, "*values*.y*ml"))


def _refusal(error: UsageError, given: Helm, working: Helm, chart: Path) -> Unusable:
    options = {
        "--namespace": {working.namespace} - {"default"},
        "--release": {working.release} - {charts.DEFAULT_RELEASE},
        "--kube-version": {working.capabilities.kube_version} - {""},
        "--api-versions": working.capabilities.api_versions,
        "--values": working.values,
        "--set": working.settings[len(given.settings) :],  # the user's own may be secret
    }
    words = [word for option, values in options.items() for value in values for word in (option, value)]
    command = f"{program()} {shlex.join(['survive', charts.as_argument(chart), *words])}"
    remedy = f"it renders with `{command}`"
    if given.settings:
        remedy += " and your own --set"
    return Unusable(Reason.NOT_RENDERED, error.args[0], place=error.place, remedy=remedy, command=command)
