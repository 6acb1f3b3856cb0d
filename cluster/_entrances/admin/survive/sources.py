"""Reads an application from manifests, kustomize folders and Helm charts. The last two go through the user's tools."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from cluster._base.documents.reader import read_text
from cluster._base.errors import UsageError
from cluster._entrances.admin.objects import manifests
from cluster._entrances.admin.objects.kinds import BUILT_IN, may_be_custom
from cluster._entrances.admin.objects.manifests import Document
from cluster._entrances.admin.survive.folders import contents_of, may_hold_manifests
from cluster._experiments.scenario.parse_context import gateway_kind
from cluster._experiments.survival.application import Manifest
from cluster._experiments.survival.trials import listed
from cluster._kubernetes.api.meta import annotations_of

_KUSTOMIZATIONS = ("kustomization.yaml", "kustomization.yml", "Kustomization")
_HAS_OBJECTS = re.compile(r"""^[\s{-]*["']?apiVersion["']?\s*:|[{,]\s*"apiVersion"\s*:""", re.MULTILINE)
_RENDERING = 120.0
"""Seconds that helm or kubectl may take."""
RELEASE = "release"


@dataclass(frozen=True, slots=True)
class Sources:
    """`values` and `settings` are passed to helm as --values and --set. Objects without a namespace get `namespace`."""

    paths: Sequence[str]
    namespace: str = "default"
    values: Sequence[str] = ()
    settings: Sequence[str] = ()
    notes: list[str] = field(default_factory=list)
    """Sentences about what `read` has left out."""

    def read(self) -> list[Manifest]:
        if (self.values or self.settings) and not any(_is_chart(Path(each)) for each in self.paths):
            raise UsageError("is for a Helm chart, and no path is one", place="--values" if self.values else "--set")
        found = [manifest for path in self.paths for manifest in self._of_path(path)]
        if not found:
            remedy = " ".join(self.notes).rstrip(".") or "name manifests, a kustomize folder or a Helm chart"
            raise UsageError("there is no manifest", place=", ".join(self.paths), remedy=remedy)
        return found

    def _of_path(self, given: str) -> Iterator[Manifest]:
        path = Path(given)
        if given != "-" and not path.exists():
            raise UsageError("there is no such file or folder", place=given, remedy="name the application's manifests")
        if path.name in (*_KUSTOMIZATIONS, "Chart.yaml"):
            path = path.parent
        if _is_chart(path):
            yield from self._of_chart(path)
        elif _is_kustomization(path):
            text = _render(path, "kubectl", "kustomize", os.path.abspath(path))
            yield from (self._manifest(each, str(path)) for each in manifests.parse(text, f"{path} as rendered"))
        elif path.is_dir():
            yield from self._of_folder(path)
        else:
            yield from map(self._manifest, manifests.documents([given]))

    def _of_folder(self, folder: Path) -> Iterator[Manifest]:
        contents = contents_of(folder)
        kustomized = [file.parent for file in contents.files if file.name in _KUSTOMIZATIONS]
        rendered = [*contents.charts, *kustomized]
        others = []
        for file in contents.files:
            if any(file.is_relative_to(above) for above in kustomized):
                continue
            text = read_text(file)
            if _HAS_OBJECTS.search(text) and not re.search(r"^capstan\s*:", text, re.MULTILINE):
                yield from map(self._manifest, manifests.parse(text, str(file)))
            else:
                others.append(str(file))
        if others:
            self.notes.append(f"Left out, because they are no manifests: {listed(others)}.")
        if rendered:
            names = list(map(str, rendered))
            self.notes.append(f"A chart or a kustomize folder is read only if you name it: {listed(names)}.")
        missed = [*filter(may_hold_manifests, contents.not_entered), *contents.unreadable]
        if missed:
            self.notes.append(f"Not read, although manifests may be there: {listed(list(map(str, missed)))}.")

    def _of_chart(self, chart: Path) -> Iterator[Manifest]:
        options = [f"--values={each}" for each in self.values] + [f"--set={each}" for each in self.settings]
        text = _render(chart, "helm", "template", RELEASE, os.path.abspath(chart), "-n", self.namespace, *options)
        lines = text.splitlines()
        for document in manifests.parse(text, f"{chart} as rendered"):
            hooks = str(annotations_of(document.object).get("helm.sh/hook", "pre-install"))
            if "-install" in hooks:  # tests, and the hooks of upgrades and deletions, are no part of an installation
                above = (lines[at] for at in range(document.node.start_mark.line, -1, -1))
                source = next((line for line in above if line.startswith("# Source: ")), "")
                yield self._manifest(document, str(chart / source.partition("/")[2]))

    def _manifest(self, document: Document, origin: str = "") -> Manifest:
        """`origin` stands for the place of every field, if the document was rendered from other files."""
        obj = document.object
        if may_be_custom(obj) and not gateway_kind(obj):
            remedy = "leave it out, or install the application in a cluster (`up`) and name that with --cluster"
            text = f"the kind {obj['kind']} of {obj['apiVersion']} is not installed"
            raise UsageError(text, place=origin or document.place_of("kind"), remedy=remedy)
        metadata = {"name": f"{obj['metadata'].get('generateName')}once", **obj["metadata"]}
        if gateway_kind(obj) or BUILT_IN.kind_of_object(obj).namespaced:
            metadata["namespace"] = metadata.get("namespace") or self.namespace
        else:
            metadata.pop("namespace", None)
        return Manifest({**obj, "metadata": metadata}, (lambda _: origin) if origin else document.place_of)


def _is_chart(path: Path) -> bool:
    return (path / "Chart.yaml").is_file() if path.is_dir() else path.name.endswith((".tgz", "Chart.yaml"))


def _is_kustomization(path: Path) -> bool:
    return any((path / name).is_file() for name in _KUSTOMIZATIONS)


def _render(path: Path, program: str, *words: str) -> str:
    if (found := shutil.which(program)) is None:
        remedy = f"install {program}, or name manifests that you have rendered"
        raise UsageError(f"rendering it needs {program}, which is not on the PATH", place=str(path), remedy=remedy)
    # Rendering needs no cluster, and must not reach the one of the user's kubeconfig.
    environment = {**os.environ, "KUBECONFIG": os.devnull}
    try:
        done = subprocess.run(
            [found, *words], stdin=subprocess.DEVNULL, capture_output=True, env=environment, timeout=_RENDERING
        )
    except subprocess.TimeoutExpired:
        raise UsageError(f"`{program} {words[0]}` did not end within {_RENDERING:g} s", place=str(path)) from None
    if done.returncode:
        said = done.stderr.decode(errors="replace").strip()[-2000:]
        raise UsageError(f"it does not render; `{program} {words[0]}` says:\n{said}", place=str(path))
    return done.stdout.decode(errors="replace")
