"""Puts patches into plain manifests, at the lines of their objects."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from cluster._base.documents import reader
from cluster._kubernetes.api import patch
from cluster._kubernetes.api.meta import Object, dict_or_empty, name_of
from cluster._survive.application.model import Manifest, Ref
from cluster._survive.patches import yaml_edits
from cluster._survive.patches.drafts import Files, Unfit
from cluster._survive.sources.manifest_files import read_named


class PlainFile:
    """One file. Its objects without a namespace are in `namespace`."""

    def __init__(self, file: Path, namespace: str) -> None:
        self._file = file
        self._namespace = namespace
        self._beside: list[Path] = []
        """A file of JSON holds one object, so each new one gets its own."""

    def mend(self, files: Files, patches: Mapping[Ref, Sequence[Object]], added: Sequence[Object]) -> None:
        """Changes the draft. Raises Unfit."""
        if not self._file.is_file():
            raise Unfit("its manifest is in no file")
        if patches:
            files.rewrite(self._file, lambda document: self._patched(document, patches))
        for obj in added:
            self._add(files, obj)

    def _add(self, files: Files, obj: Object) -> None:
        text = files.text(self._file)
        if not yaml_edits.is_json(text):
            files.write(self._file, yaml_edits.with_document(text, obj))
        elif self._kinds_in(text) == ["List"]:
            files.rewrite(self._file, lambda whole: {**whole, "items": [*whole["items"], obj]})
        else:
            file = files.new_file(self._file.parent, f"{name_of(obj)}-{obj['kind'].lower()}", ".json")
            files.write(file, json.dumps(obj, indent=2) + "\n")
            self._beside.append(file)

    def _kinds_in(self, text: str) -> list[Any]:
        nodes = reader.parse(text.removeprefix("\ufeff"), str(self._file)).documents
        return [dict_or_empty(reader.value_of(node, str(self._file))).get("kind") for node in nodes]

    def is_touched(self, files: Files) -> bool:
        return files.touches([self._file, *self._beside])

    def read(self, files: Files) -> list[Manifest]:
        """Returns the objects that it has in the draft. Raises UsageError."""
        texts = ((files.text(file).removeprefix("\ufeff"), str(file)) for file in (self._file, *self._beside))
        return [manifest for text in texts for manifest in read_named(*text, self._namespace).manifests]

    def _patched(self, document: Any, patches: Mapping[Ref, Sequence[Object]]) -> Any:
        obj = dict_or_empty(document)
        if str(obj.get("kind")).endswith("List") and isinstance(obj.get("items"), list):
            return {**obj, "items": [self._patched(item, patches) for item in obj["items"]]}
        metadata = dict_or_empty(obj.get("metadata"))
        ref = Ref(str(obj.get("kind")), str(metadata.get("namespace") or self._namespace), str(metadata.get("name")))
        for change in patches.get(ref, ()):
            document = patch.apply(document, {"spec": change["spec"]}, "strategic")
        return yaml_edits.in_order_of(obj, document)
