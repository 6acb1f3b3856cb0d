"""An installation as Flux or Argo CD makes it."""

import os
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from pathlib import Path

from capstan.survival.application.model import Manifest
from capstan.survival.application.unread import Unread, object_name
from capstan.survival.sources.charts import Helm
from capstan.survival.sources.gitops import kustomize
from capstan.survival.sources.gitops.checkout import FETCHED, real
from capstan.survival.sources.gitops.declarations import unreadable
from capstan.survival.sources.kustomizations import Kustomizations
from capstan.survival.sources.left_out import Reason, Unusable
from capstan.survival.sources.manifest_files import Reading, invalid, manifest_of, read_rendered, text_of_found
from capstan.survival.sources.rendering import Capabilities
from cluster.api.meta import Object

Step = Callable[[list[Manifest]], list[Manifest]]


@dataclass(frozen=True, eq=False)
class Declared:
    """The chart or the folder `path` in the repository `top`. Objects without a namespace get `namespace`."""

    declaration: Manifest
    top: Path
    path: Path
    namespace: str
    helm: Helm | None = None
    values: Object = field(default_factory=dict)
    """The values in the declaration itself, at `values_field`. They override the files and mappings of `helm`."""
    values_field: str = ""
    entries: Sequence[Path] = ()
    """The files and kustomize folders that are read. That is `path` itself if it has a kustomization."""
    edits: Object = field(default_factory=dict)
    """The fields that the controller writes into the kustomization."""
    capabilities: Capabilities = field(default_factory=Capabilities)
    steps: Sequence[Step] = ()
    """What is done to the objects after they are rendered."""
    lacks: Sequence[Unread] = ()
    """The sources of values without which it is rendered."""
    number: int = 0
    """Counts the sources of one Application."""
    merges_images: bool = False
    """Whether an image in `edits` keeps the other fields of the kustomization's entry, as under Flux."""

    @property
    def title(self) -> str:
        name = object_name(self.declaration.object).replace("/", " ", 1)
        return f"{name}, source {self.number + 1}" if self.number else name

    @property
    def is_fetched(self) -> bool:
        """Whether `path` is a copy of what someone else has published."""
        return self.path.is_relative_to(FETCHED)

    @cached_property
    def inputs(self) -> set[Path]:
        """The real paths of the files and charts that are read. Raises UsageError."""
        if self.helm:
            return {real(self.path), *map(real, self.helm.values)}
        components = [self.path / name for name in self.edits.get("components", ())]
        return {path for entry in (*self.entries, *components) for path in kustomize.included(entry)}

    def read(self, locate: Callable[[Path], Path] = Path) -> Reading:
        """Renders it from the files that `locate` gives for its paths. Raises UsageError."""
        if self.helm:
            files = [str(locate(Path(file))) for file in self.helm.values]
            reading = replace(self.helm, values=files, inline=(*self.helm.inline, self.values)).read(locate(self.path))
        else:
            reading = Reading(self._read_folder(locate))
        found = reading.manifests
        for step in self.steps:
            found = step(found)
        found = [replace(manifest, installation=self.title) for manifest in found]
        return replace(reading, manifests=found, errors=list(invalid(found)))

    def _read_folder(self, locate: Callable[[Path], Path]) -> list[Manifest]:
        for path in sorted(self.inputs):
            if not path.is_relative_to(real(self.top)) or path.is_relative_to(real(self.top) / ".git"):
                raise unreadable(f"it includes {path}, which is no file of its repository")
        if (self.edits and self.entries) or self.edits.get("components"):
            folder, edits = locate(self.path), self._all_edits()
            if self.merges_images:
                edits = kustomize.with_merged_images(folder, edits)
            return kustomize.build(locate(self.top), folder, edits, self.namespace, self.capabilities)
        return [manifest for entry in self.entries for manifest in self._read_entry(locate(entry))]

    def _all_edits(self) -> Object:
        if self.path in self.entries:
            return self.edits
        return {"resources": [f"./{entry.relative_to(self.path)}" for entry in self.entries], **self.edits}

    def _read_entry(self, entry: Path) -> list[Manifest]:
        if os.path.isdir(entry):
            return Kustomizations().at(entry).read(self.namespace, capabilities=self.capabilities).manifests
        return [manifest_of(document, self.namespace) for document in read_rendered(text_of_found(entry), str(entry))]


def has_objects(file: Path) -> bool:
    """Returns whether a file in a declared folder is meant for the cluster. Raises UsageError if it is unreadable."""
    try:
        return os.path.isfile(file) and bool(text_of_found(file))
    except Unusable as unusable:
        if unusable.reason is Reason.UNREADABLE:
            raise
        return False
