"""Renders a Helm chart into the objects that `helm install` leaves in a cluster."""

import json
import os
import re
import shlex
import tempfile
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path

from capstan.survival.application.model import Manifest
from capstan.survival.sources import rendering
from capstan.survival.sources.chart_values import SCHEMA, texts_of
from capstan.survival.sources.left_out import Reason, Unusable
from capstan.survival.sources.manifest_files import Reading, invalid, manifest_of, read_rendered
from capstan.survival.sources.rendering import Capabilities
from capstan.survival.sources.variants import Identity, identity_of
from cluster.api.meta import Object, annotations_of, dict_or_empty, list_or_empty
from cluster.api.validation import formats
from cluster.base.documents import reader
from cluster.base.errors import UsageError
from cluster.base.files.listing import matching

DEFAULT_RELEASE = "release"
LONGEST_RELEASE = 53
_REMOTE_REFERENCE = re.compile(r'"\$ref"\s*:\s*"https?:|"\$schema"\s*:\s*"https?:(?!//json-schema\.org/)')


@dataclass(frozen=True, slots=True)
class Helm:
    """The arguments of an installation. `values`, `settings` and `strings` are --values, --set and --set-string."""

    release: str
    namespace: str
    values: Sequence[str] = ()
    settings: Sequence[str] = ()
    inline: Sequence[Object] = ()
    """Values that have no file of their own. They override the files, and a later one an earlier one."""
    strings: Sequence[str] = ()
    capabilities: Capabilities = field(default_factory=Capabilities)
    skips_schema: bool = False
    is_namespace_open: bool = False
    """Whether the user has named no namespace, so that a chart which rejects this one may get another."""

    def read(self, chart: Path) -> Reading:
        """Raises UsageError if the chart does not render."""
        text = self.render(chart)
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

    def render(self, chart: Path) -> str:
        """Returns what helm prints. Raises UsageError."""
        check_release(self.release, str(chart))
        options = [f"--namespace={self.namespace}", *self.capabilities.as_options()]
        options += [f"--values={file}" for file in self.values]
        options += [f"--set={setting}" for setting in self.settings]
        options += [f"--set-string={setting}" for setting in self.strings]
        if self.skips_schema or has_remote_schema(chart):
            options.append("--skip-schema-validation")
        with tempfile.TemporaryDirectory(prefix="capstan-") as folder:
            for number, values in enumerate(self.inline):
                file = Path(folder, f"inline-{number}.json")
                file.write_text(json.dumps(values, ensure_ascii=False, default=str), "utf-8")
                options.append(f"--values={file}")
            try:
                return rendering.render(chart, "helm", "template", self.release, os.path.abspath(chart), *options)
            except rendering.Failed as failure:
                _, is_missing, names = failure.said.partition("missing in charts/ directory: ")
                if not is_missing:
                    raise
        text = f"the charts that it depends on are missing ({names})"
        command = _dependency_command(chart)
        raise Unusable(Reason.NO_DEPENDENCIES, text, place=str(chart), remedy=f"run `{command}`", command=command)


def has_remote_schema(chart: Path) -> bool:
    """Returns whether helm would download a schema to check the values."""
    return any(_REMOTE_REFERENCE.search(text) for path, text in texts_of(chart) if path.name == SCHEMA)


def assignment(name: str, value: str) -> str:
    """Returns the argument of --set for one value. As in Argo CD, a comma separates only within the list `{a,b}`."""
    is_list = value.startswith("{") and value.endswith("}")
    escaped = value if is_list else re.sub(r"(?<!\\),", r"\\,", value)
    return f"{name}={escaped}"


def pull_command(name: str, repository: str, version: str, folder: Path) -> str:
    """Returns the command that downloads a chart, and unpacks it below `folder`."""
    if repository.startswith("oci://"):
        words = [f"{repository.rstrip('/')}/{name}"]
    else:
        words = [as_argument(name), "--repo", repository]
    if version:
        words += ["--version", version]
    return shlex.join(["helm", "pull", *words, "--untar", "--untardir", str(folder)])


def as_argument(path: Path | str) -> str:
    """Returns a path that no program takes for an option."""
    return f"./{path}" if str(path).startswith("-") else str(path)


def _dependency_command(chart: Path) -> str:
    """Returns the command that fetches a chart's dependencies.

    With a lock file, `helm dependency build` takes only repositories that were added before."""
    commands = []
    if (chart / "Chart.lock").exists() or (chart / "requirements.lock").exists():
        for address in _repositories(chart):
            scheme, _, rest = address.partition("://")
            if scheme in ("http", "https"):
                name = "-".join(re.findall(r"\w+", rest.rpartition("@")[2]))
                commands.append(["helm", "repo", "add", name, address])
    commands.append(["helm", "dependency", "build", as_argument(chart)])
    return " && ".join(map(shlex.join, commands))


def _repositories(chart: Path) -> list[str]:
    """Returns where the dependencies come from. A chart of the API version v1 lists them in a file of their own."""
    dependencies = description(chart).get("dependencies") or description(chart, "requirements.yaml").get("dependencies")
    return list(dict.fromkeys(str(dict_or_empty(each).get("repository")) for each in list_or_empty(dependencies)))


def _anywhere_in(template: str, field: str) -> str:
    return template


def files_of_values(options: Sequence[str]) -> list[str]:
    """helm splits each argument of --values at commas."""
    return [name for name in ",".join(options).split(",") if name]


def is_chart(path: Path) -> bool:
    return os.path.isfile(path / "Chart.yaml") if os.path.isdir(path) else path.name.endswith(".tgz")


def is_library(chart: Path) -> bool:
    return description(chart).get("type") == "library"


def subcharts_beside(chart: Path) -> list[Path]:
    """Returns the real paths of the charts that this one takes from other folders."""
    folders = []
    for repository in _repositories(chart):
        if repository.startswith("file://"):
            folders.append(chart / repository.removeprefix("file://"))
    folders += matching(chart, "charts/*")  # these may be links
    return [Path(os.path.realpath(folder)) for folder in folders]


def check_release(name: str, place: str = "--release") -> None:
    """Raises UsageError unless helm takes this as the name of a release."""
    if len(name) > LONGEST_RELEASE or formats.dns_subdomain(name):
        remedy = f"use at most {LONGEST_RELEASE} small letters, digits and hyphens, such as my-shop"
        raise UsageError(f"{name!r} cannot be the name of a release", place=place, remedy=remedy)


def description(chart: Path, name: str = "Chart.yaml") -> Object:
    file = chart / name
    try:
        return dict_or_empty(reader.load(reader.read_text(file), str(file)))
    except UsageError:
        return {}  # helm will say what is wrong


def _template_above(lines: Sequence[str], start: int) -> str:
    """Returns the file in the chart that helm names in a comment above each document."""
    above = (lines[number] for number in range(min(start, len(lines) - 1), -1, -1))
    return next((line.partition("/")[2] for line in above if line.startswith("# Source: ")), "")


def _words(obj: Object, annotation: str) -> list[str]:
    return str(annotations_of(obj).get(annotation) or "").lower().replace(",", " ").split()
