"""Puts patches into plain manifests, at the lines of their objects."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from cluster._kubernetes.api.meta import Object, dict_or_empty, name_of
from cluster._survive.application.model import Manifest, Ref
from cluster._survive.application.yaml_files import documents_in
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
        if added:
            self._add(files, added)

    def _add(self, files: Files, added: Sequence[Object]) -> None:
        text = files.text(self._file)
        if not yaml_edits.is_json(text):
            files.write(self._file, yaml_edits.with_documents(text, added))
        elif [dict_or_empty(document).get("kind") for document in documents_in(text)] == ["List"]:
            files.rewrite(self._file, lambda whole: {**whole, "items": [*whole["items"], *added]})
        else:
            for obj in added:
                file = files.new_file(self._file.parent, f"{name_of(obj)}-{obj['kind'].lower()}", ".json")
                files.write(file, json.dumps(obj, indent=2) + "\n")
                self._beside.append(file)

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
            document = yaml_edits.patched(document, change["spec"])
        return document
