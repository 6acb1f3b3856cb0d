"""Finds the line from which a field of a rendered object comes, among the files of a kustomize folder."""

from __future__ import annotations

import os
from collections.abc import Collection
from functools import cached_property
from pathlib import Path

from cluster._base.documents import reader
from cluster._base.errors import UsageError
from cluster._entrances.admin.objects import manifests
from cluster._entrances.admin.objects.manifests import Document
from cluster._kubernetes.api.meta import Object, dict_or_empty, list_or_empty, name_of


def name_before(fields: Object, name: str) -> str:
    """Returns a name as it is before the kustomization with these fields has changed it, which it does last."""
    return name.removeprefix(str(fields.get("namePrefix") or "")).removesuffix(str(fields.get("nameSuffix") or ""))


class Origins:
    """Reads the `files` only when it is first asked."""

    def __init__(self, folder: Path, files: Collection[Path], kustomization: Path | None) -> None:
        self._kustomization = kustomization
        self._folder = folder
        self._files = files

    @cached_property
    def _documents(self) -> list[Document]:
        found: list[Document] = []
        for file in sorted(each for each in self._files if each.suffix in manifests.SUFFIXES):
            name = os.path.normpath(self._folder / os.path.relpath(file, os.path.realpath(self._folder)))
            name = name if os.path.realpath(name) == str(file) else str(file)
            try:
                found += manifests.unchecked(reader.parse_manifest(reader.read_text(file), name), name)
            except UsageError:
                continue  # it may be the data of a ConfigMap
        return [each for each in found if dict_or_empty(dict_or_empty(each.object).get("metadata")).get("name")]

    def place_of(self, obj: Object, field: str) -> str:
        """Returns the line of the file that has most of the field's path, or else the folder.

        An overlay only adds to a name. Of equals, a patch in the folder itself counts, which is applied last."""
        if field == "spec.replicas" and (place := self._place_of_count(name_of(obj))):
            return place
        alike = [each for each in self._documents if each.object.get("kind") == obj["kind"]]
        named = [each for each in alike if str(name_of(each.object)) in name_of(obj)]
        if not named:
            return str(self._folder)
        longest = max(len(str(name_of(each.object))) for each in named)
        own = [each for each in named if len(str(name_of(each.object))) == longest]
        return max(own, key=lambda each: self._fit(each, field)).place_of(field)

    def _place_of_count(self, name: str) -> str:
        """The kustomization's own `replicas` override all files."""
        if self._kustomization is None:
            return ""
        file = str(self._kustomization)
        try:
            (node,) = reader.parse(reader.read_text(self._kustomization), file).documents
            fields = dict_or_empty(reader.value_of(node, file))
        except (UsageError, ValueError):
            return ""
        for number, entry in enumerate(list_or_empty(fields.get("replicas"))):
            if dict_or_empty(entry).get("name") in (name, name_before(fields, name)):
                return Document(fields, file, node).place_of(f"replicas[{number}].count")
        return ""

    def _fit(self, document: Document, field: str) -> tuple[int, bool, int]:
        depth, is_whole = document.depth_of(field)
        is_near = Path(document.file).parent == Path(os.path.normpath(self._folder))
        return depth, is_near and is_whole and bool(field), len(str(document.object))
