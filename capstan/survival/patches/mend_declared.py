"""Puts patches into the folders that Flux or Argo CD installs, and values into their declarations."""

import re
import tempfile
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path
from typing import Any

from capstan.survival.application.model import Manifest, Ref, field_at
from capstan.survival.application.yaml_files import documents_in
from capstan.survival.patches import yaml_edits
from capstan.survival.patches.drafts import Files, Readable, Unfit, is_fetched, mirrored, real_path
from capstan.survival.patches.mend_files import PlainFile
from capstan.survival.patches.mend_overlay import Overlay
from capstan.survival.sources.gitops import kustomize
from capstan.survival.sources.gitops.declarations import mapping_in
from capstan.survival.sources.gitops.model import Declared
from cluster.api.meta import Object, dict_or_empty
from cluster.base.errors import UsageError


class DeclaredFolder:
    """The files and kustomize folders of one declaration. `manifests` are the objects that they give."""

    def __init__(self, declared: Declared, manifests: Sequence[Manifest]) -> None:
        self._declared = declared
        self._manifests = manifests

    def entry_of(self, manifest: Manifest) -> Path:
        """Returns the file or the kustomize folder that has an object. Raises Unfit."""
        declared = self._declared
        if declared.is_fetched:
            raise Unfit(f"{declared.title} takes its files from another repository")
        if Path(manifest.source) in declared.entries:
            return Path(manifest.source)
        file = real_path(_file_at(manifest.place_of("")))
        for entry in declared.entries:
            if file in (kustomize.included(entry) if entry.is_dir() else {real_path(entry)}):
                return entry
        raise Unfit(f"its file was not found among those of {declared.title}")

    def form_of(self, entry: Path) -> Overlay | PlainFile:
        declared = self._declared
        if entry.is_dir():
            return Overlay(entry, declared.namespace, self._manifests, declared.capabilities, declared.edits)
        return PlainFile(entry, declared.namespace, declared.edits)

    def is_touched(self, files: Files) -> bool:
        return files.touches(self._declared.inputs)

    def read(self, files: Files) -> list[Manifest]:
        """Returns the objects that the draft renders to. Raises UsageError."""
        with tempfile.TemporaryDirectory(prefix="capstan-") as place:
            mirror = real_path(Path(place))
            files.copy_into(mirror, filter(Path.is_file, self._declared.inputs))
            return self._declared.read(lambda path: mirrored(mirror, real_path(path))).manifests


class InlineValues:
    """The values within a HelmRelease or an Application. `origin` is what that declaration was read from."""

    def __init__(self, declared: Declared, origin: Readable) -> None:
        self._declared, self._origin = declared, origin
        self._ref = Ref.of(declared.declaration.object)
        self._path = re.findall(r"\w+", declared.values_field)

    def place_of(self, key: Sequence[str]) -> str:
        return self._declared.declaration.place_of(".".join((self._declared.values_field, *key)))

    def is_written(self) -> bool:
        """Returns False if an ApplicationSet makes the declaration, or another repository has it."""
        file = _file_at(self.place_of(()))
        try:
            return not is_fetched(file) and any(map(self._is_meant, documents_in(Files().text(file))))
        except Unfit, UsageError:
            return False

    def write(self, files: Files, key: Sequence[str], change: Callable[[Any], Any]) -> None:
        changed = partial(_changed_at, self._path, change)
        files.rewrite(_file_at(self.place_of(key)), lambda each: changed(each) if self._is_meant(each) else each)

    def read(self, files: Files) -> Object:
        """Returns the values in the draft, after all patches of the declaration. Raises Unfit or UsageError."""
        if not self._origin.is_touched(files):
            return self._declared.values
        value: Any = next((each.object for each in self._origin.read(files) if Ref.of(each.object) == self._ref), None)
        if value is None:  # a set makes it, and no set is changed
            return self._declared.values
        for name in self._path:
            value = value[int(name)] if name.isdecimal() else dict_or_empty(value).get(name)
        return mapping_in(value, self._declared.title) if isinstance(value, str) else dict_or_empty(value)

    def _is_meant(self, document: Any) -> bool:
        obj = dict_or_empty(document)
        metadata = field_at(obj, "metadata")
        is_named = (obj.get("kind"), metadata.get("name")) == (self._ref.kind, self._ref.name)
        is_elsewhere = metadata.get("namespace") not in (None, self._ref.namespace)
        # kustomize may have replaced the namespace.
        return is_named and not (is_elsewhere and Path(self._declared.declaration.source).is_file())


def _changed_at(path: Sequence[str], change: Callable[[Any], Any], old: Any) -> Any:
    if not path:
        return yaml_edits.rewritten(old, change) if isinstance(old, str) else change(old)
    if isinstance(old, list):
        return [_changed_at(path[1:], change, each) if str(at) == path[0] else each for at, each in enumerate(old)]
    fields = dict_or_empty(old)
    return {**fields, path[0]: _changed_at(path[1:], change, fields.get(path[0]))}


def _file_at(place: str) -> Path:
    return Path(re.sub(r":\d+$", "", place))
