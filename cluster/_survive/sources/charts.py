"""Renders a Helm chart into the objects that `helm install` leaves in a cluster."""

from __future__ import annotations

import os
import re
from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path

from cluster._base.documents import reader
from cluster._base.errors import UsageError
from cluster._kubernetes.api import formats, version
from cluster._kubernetes.api.conversion import served_versions
from cluster._kubernetes.api.meta import Object, annotations_of, dict_or_empty, list_or_empty
from cluster._survive.application.model import Manifest
from cluster._survive.sources import rendering
from cluster._survive.sources.chart_values import SCHEMA, texts_of
from cluster._survive.sources.left_out import Reason, Unusable
from cluster._survive.sources.manifest_files import Reading, invalid, manifest_of, read_rendered
from cluster._survive.sources.variants import Identity, identity_of

DEFAULT_RELEASE = "release"
_LONGEST_RELEASE = 53
_REMOTE_REFERENCE = re.compile(r'"\$ref"\s*:\s*"https?:|"\$schema"\s*:\s*"https?:(?!//json-schema\.org/)')
_COMPUTED_KINDS = {
    "authentication.k8s.io/v1": ("SelfSubjectReview", "TokenReview"),
    "authorization.k8s.io/v1": (
        "SelfSubjectAccessReview",
        "SelfSubjectRulesReview",
        "SubjectAccessReview",
        "LocalSubjectAccessReview",
    ),
    "metrics.k8s.io/v1beta1": ("NodeMetrics", "PodMetrics"),
    "metrics.k8s.io/v1": ("NodeMetrics", "PodMetrics"),
    "v1": ("Binding",),
}
"""The kinds that the apiserver serves besides those that it stores."""


@dataclass(frozen=True, slots=True)
class Helm:
    """The arguments of an installation. `values` and `settings` are helm's --values and --set."""

    release: str
    namespace: str
    values: Sequence[str] = ()
    settings: Sequence[str] = ()

    def read(self, chart: Path) -> Reading:
        """Raises UsageError if the chart does not render."""
        text = self._render(chart)
        lines = text.splitlines()
        ordinary: list[Manifest] = []
        hooks: dict[Identity, Manifest] = {}
        for document in read_rendered(text, f"{chart} as rendered"):
            template = _template_above(lines, document.node.start_mark.line)
            place_of = partial(_anywhere_in, str(chart / template))
            manifest = replace(manifest_of(document, self.namespace), place_of=place_of, source=str(chart))
            events = _words(manifest.object, "helm.sh/hook")
            if not events:
                ordinary.append(manifest)
            elif "post-install" in events:  # it runs last, and so replaces an earlier hook of its name
                hooks[identity_of(manifest.object)] = manifest
            elif "pre-install" in events:
                hooks.setdefault(identity_of(manifest.object), manifest)
        for manifest in ordinary:
            hooks.pop(identity_of(manifest.object), None)
        reading = Reading(ordinary)
        for hook in hooks.values():
            if "hook-succeeded" in _words(hook.object, "helm.sh/hook-delete-policy"):
                reading.deleted_hooks.append(hook)
            else:
                reading.manifests.append(hook)
        reading.errors.extend(invalid(reading.manifests))
        return reading

    def _render(self, chart: Path) -> str:
        options = [f"--namespace={self.namespace}", f"--kube-version={version.RELEASE}"]
        options += [f"--api-versions={name}" for name in _served_apis()]
        options += [f"--values={file}" for file in self.values]
        options += [f"--set={setting}" for setting in self.settings]
        if any(_REMOTE_REFERENCE.search(text) for path, text in texts_of(chart) if path.name == SCHEMA):
            options.append("--skip-schema-validation")  # helm would download the schema that is referred to
        try:
            return rendering.render(chart, "helm", "template", self.release, os.path.abspath(chart), *options)
        except rendering.Failed as failure:
            _, is_missing, names = failure.said.partition("missing in charts/ directory: ")
            if not is_missing:
                raise
            text = f"the charts that it depends on are missing ({names})"
            remedy = f"run `helm dependency build {chart}`"
            raise Unusable(Reason.NO_DEPENDENCIES, text, place=str(chart), remedy=remedy) from None


def _anywhere_in(template: str, field: str) -> str:
    return template


def files_of_values(options: Sequence[str]) -> list[str]:
    """helm splits each argument of --values at commas."""
    return [name for name in ",".join(options).split(",") if name]


def is_chart(path: Path) -> bool:
    return os.path.isfile(path / "Chart.yaml") if os.path.isdir(path) else path.name.endswith(".tgz")


def is_library(chart: Path) -> bool:
    return _description(chart).get("type") == "library"


def subcharts_beside(chart: Path) -> list[Path]:
    """Returns the real paths of the charts that this one takes from other folders."""
    folders = []
    for dependency in list_or_empty(_description(chart).get("dependencies")):
        repository = str(dict_or_empty(dependency).get("repository"))
        if repository.startswith("file://"):
            folders.append(chart / repository.removeprefix("file://"))
    folders += sorted(chart.glob("charts/*"))  # these may be links
    return [Path(os.path.realpath(folder)) for folder in folders]


def check_release(name: str) -> None:
    """Raises UsageError unless helm takes this as the name of a release."""
    if len(name) > _LONGEST_RELEASE or formats.dns_subdomain(name):
        remedy = f"use at most {_LONGEST_RELEASE} small letters, digits and hyphens, such as my-shop"
        raise UsageError(f"{name!r} cannot be the name of a release", place="--release", remedy=remedy)


def _description(chart: Path) -> Object:
    file = chart / "Chart.yaml"
    try:
        return dict_or_empty(reader.load(reader.read_text(file), str(file)))
    except UsageError:
        return {}  # helm will say what is wrong


def _served_apis() -> list[str]:
    """Returns what a chart finds in .Capabilities.APIVersions when it is installed in one of our clusters."""
    names = set()
    for kind in served_versions():
        names |= {kind.api_version, f"{kind.api_version}/{kind.kind}"}
    for api_version, kinds in _COMPUTED_KINDS.items():
        names |= {api_version, *(f"{api_version}/{name}" for name in kinds)}
    return sorted(names)


def _template_above(lines: Sequence[str], start: int) -> str:
    """Returns the file in the chart that helm names in a comment above each document."""
    above = (lines[number] for number in range(min(start, len(lines) - 1), -1, -1))
    return next((line.partition("/")[2] for line in above if line.startswith("# Source: ")), "")


def _words(obj: Object, annotation: str) -> list[str]:
    return str(annotations_of(obj).get(annotation) or "").lower().replace(",", " ").split()
