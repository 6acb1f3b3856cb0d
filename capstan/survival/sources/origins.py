"""Finds the line from which a field of a rendered object comes, among the files of a kustomize folder."""

import os
import re
from collections.abc import Collection, Iterator
from functools import cached_property
from pathlib import Path
from typing import NamedTuple

import yaml

from capstan.manifests import manifests
from capstan.manifests.manifests import Document
from capstan.survival.phrases import by_key
from cluster.api.meta import Object, dict_or_empty, list_or_empty, name_of
from cluster.base.documents import reader
from cluster.base.errors import UsageError

_ANY = ""


def name_before(fields: Object, name: str) -> str:
    """Returns a name as it is before the kustomization with these fields has changed it, which it does last."""
    return name.removeprefix(str(fields.get("namePrefix") or "")).removesuffix(str(fields.get("nameSuffix") or ""))


def object_before(fields: Object, obj: Object) -> Object:
    """Returns an object without the parts of its name and the namespace that such a kustomization gives it."""
    metadata = {**obj["metadata"], "name": name_before(fields, name_of(obj))}
    if fields.get("namespace"):
        metadata.pop("namespace", None)
    return {**obj, "metadata": metadata}


class _Edit(NamedTuple):
    """The kustomization sets or removes the field with this `path` in the objects of this kind and name."""

    kind: str
    name: str
    path: tuple[str, ...]
    place: str


class Origins:
    """Reads the `files` once, when it is first asked."""

    def __init__(self, folder: Path, files: Collection[Path], kustomization: Path | None) -> None:
        self._kustomization = kustomization
        self._folder = folder
        self._files = files

    def place_of(self, obj: Object, field: str) -> str:
        """Returns the line of the kustomization's last edit of the field. Without one, it is that of the file that has
        most of the field's path, or else the folder. Of equal files, one in the folder itself is applied last."""
        kind, name = obj["kind"], name_of(obj)
        written = self._written_name(kind, name)
        names, path = {_ANY, name, written, name_before(self._own.object, name)}, _parts(field)
        edits = [edit for each in names for edit in self._edits.get(each, ())]
        for _, edit in sorted(edits, reverse=True):
            if edit.kind in (_ANY, kind) and path[: len(edit.path)] == edit.path:
                return edit.place
        if not written:
            return str(self._folder)
        return max(self._documents[kind, written], key=lambda each: self._fit(each, field)).place_of(field)

    def _written_name(self, kind: str, name: str) -> str:
        """An overlay only adds to a name, so this is the longest part of it that a file has."""
        for length in range(len(name), 0, -1):
            for start in range(len(name) - length + 1):
                if (kind, name[start : start + length]) in self._documents:
                    return name[start : start + length]
        return ""

    def _fit(self, document: Document, field: str) -> tuple[int, bool, int]:
        depth, is_whole = document.depth_of(field)
        is_near = Path(document.file).parent == Path(os.path.normpath(self._folder))
        return depth, is_near and is_whole and bool(field), len(str(document.object))

    @cached_property
    def _documents(self) -> dict[tuple[str, str], list[Document]]:
        found: list[Document] = []
        for file in sorted(each for each in self._files if each.suffix in manifests.SUFFIXES):
            name = os.path.normpath(self._folder / os.path.relpath(file, os.path.realpath(self._folder)))
            found += _read(name if os.path.realpath(name) == str(file) else str(file))
        return by_key((_kind_and_name(each), each) for each in found)

    @cached_property
    def _own(self) -> Document:
        found = _read(str(self._kustomization)) if self._kustomization else []
        return next((each for each in found if isinstance(each.object, dict)), manifests.made({}))

    @cached_property
    def _edits(self) -> dict[str, list[tuple[int, _Edit]]]:
        """The edits by the names of their objects, numbered in the order in which kustomize applies them."""
        edits: list[_Edit] = []
        for section in ("patchesStrategicMerge", "patches", "patchesJson6902"):
            for number, entry in enumerate(list_or_empty(self._own.object.get(section))):
                edits += self._of_patch(entry, f"{section}[{number}].patch")
        for number, entry in enumerate(list_or_empty(self._own.object.get("replicas"))):
            place = self._own.place_of(f"replicas[{number}].count")
            edits.append(_Edit(_ANY, str(dict_or_empty(entry).get("name")), ("spec", "replicas"), place))
        return by_key((edit.name, (number, edit)) for number, edit in enumerate(edits))

    def _of_patch(self, entry: object, field: str) -> Iterator[_Edit]:
        if isinstance(entry, str):
            entry = {"patch" if "\n" in entry else "path": entry}
        fields = dict_or_empty(entry)
        target = dict_or_empty(fields.get("target"))
        if target.keys() & {"labelSelector", "annotationSelector"}:
            return
        if text := str(fields.get("patch") or ""):
            documents = _read(self._own.file, text)
            # The text of a block begins in the line after its key.
            first_line = int(self._own.place_of(field).rpartition(":")[2]) + ("\n" in text)
        else:
            file = os.path.normpath(self._folder / str(fields.get("path")))
            documents, first_line = _read(file), 1
        for document in documents:
            kind, name = _kind_and_name(document)
            if target:
                kind, name = str(target.get("kind") or _ANY), str(target.get("name") or _ANY)
            for path, line in _edited_by(document):
                yield _Edit(kind, name, path, f"{document.file}:{first_line + line}")


def _read(file: str, text: str = "") -> list[Document]:
    try:
        return list(manifests.unchecked(reader.parse_manifest(text or reader.read_text(Path(file)), file), file))
    except UsageError:
        return []  # it may be the data of a ConfigMap


def _kind_and_name(document: Document) -> tuple[str, str]:
    obj = dict_or_empty(document.object)
    return str(obj.get("kind")), str(dict_or_empty(obj.get("metadata")).get("name") or "")


def _parts(field: str) -> tuple[str, ...]:
    return tuple(re.findall(r"[^./\[\]]+", field))


def _edited_by(patch: Document) -> Iterator[tuple[tuple[str, ...], int]]:
    """Yields the path of each field that a patch sets or removes, with its line from 0."""
    if not isinstance(patch.node, yaml.SequenceNode):
        yield from ((path, line) for path, line in _scalars(patch.node, ()) if path[:1] == ("spec",))
        return
    for operation, node in zip(map(dict_or_empty, patch.object), patch.node.value, strict=True):
        if operation.get("path") and operation.get("op") != "test":
            value = next((key for key, _ in node.value if key.value == "value"), node)
            yield _parts(str(operation["path"])), value.start_mark.line


def _scalars(node: yaml.Node, path: tuple[str, ...]) -> Iterator[tuple[tuple[str, ...], int]]:
    if isinstance(node, yaml.MappingNode):
        for key, value in node.value:
            yield from _scalars(value, (*path, str(key.value)))
    elif isinstance(node, yaml.SequenceNode):
        for number, item in enumerate(node.value):
            yield from _scalars(item, (*path, str(number)))
    else:
        yield path, node.start_mark.line
