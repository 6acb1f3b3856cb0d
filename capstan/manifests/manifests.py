"""Objects from YAML or JSON files, folders and standard input; every error names the file and the line."""

import re
import sys
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import yaml

from capstan.manifests.kinds import BUILT_IN
from capstan.output.notices import notice
from cluster.api.kinds import may_be_custom
from cluster.api.validation import own_metadata
from cluster.base.documents import reader
from cluster.base.errors import UsageError
from cluster.base.files.listing import entries

Object = dict[str, Any]
SUFFIXES = (".yaml", ".yml", ".json")
MAX_WARNINGS = 10
"""That are printed for one file."""


@dataclass(frozen=True, slots=True)
class Document:
    """One object of a file, with its YAML nodes, which give the line of a field for error messages."""

    object: Object
    file: str
    node: yaml.Node

    @property
    def place(self) -> str:
        return f"{self.file}:{self.node.start_mark.line + 1}"

    def place_of(self, field: str) -> str:
        """ "web.yaml:12" for "spec.containers[0].image", or the line of the nearest field around it."""
        return f"{self.file}:{self._lines_to(_parts(field))[-1] + 1}"

    def depth_of(self, field: str) -> tuple[int, bool]:
        """Returns how many parts of a field's path it has, and whether these are all."""
        depth = len(self._lines_to(_parts(field))) - 1
        return depth, depth == len(_parts(field))

    def _lines_to(self, parts: Sequence[str]) -> list[int]:
        node, lines = self.node, [self.node.start_mark.line]
        for part in parts:
            if isinstance(node, yaml.MappingNode):
                found = next((pair for pair in node.value if pair[0].value == part), None)
                if found is None:
                    break
                node = found[1]
                lines.append(found[0].start_mark.line)
            elif isinstance(node, yaml.SequenceNode) and part.isdecimal() and int(part) < len(node.value):
                node = node.value[int(part)]
                lines.append(node.start_mark.line)
            else:
                break
        return lines


def _parts(field: str) -> list[str]:
    return re.findall(r"[^.\[\]]+", field)


def documents(paths: Sequence[str]) -> list[Document]:
    """All objects of the files, in order; `-` is standard input. UsageError if a document is not an object of a known
    kind, as far as that is known without a cluster."""
    found = [document for path in paths for name, text in _texts(path) for document in parse(text, name)]
    if not found:
        raise UsageError("no objects found", place=", ".join(paths))
    return found


def made(obj: Object) -> Document:
    """A document for an object that is not from a file."""
    return Document(obj, "", yaml.ScalarNode("", ""))


def load(paths: Sequence[str]) -> list[Object]:
    """The objects of `documents`."""
    return [document.object for document in documents(paths)]


def _texts(path: str) -> Iterator[tuple[str, str]]:
    if path == "-":
        yield "standard input", standard_input()
        return
    place = Path(path)
    if place.is_dir():
        files = [file for file in entries(place) if file.suffix in SUFFIXES]
        if not files:
            raise UsageError("no .yaml, .yml or .json file in this folder", place=path)
        for file in files:
            yield str(file), reader.read_text(file)
    else:
        yield path, reader.read_text(place)


def standard_input() -> str:
    if sys.stdin is None:
        raise UsageError("standard input is closed", place="-f -", remedy="pipe the manifests into it, or name a file")
    stream = getattr(sys.stdin, "buffer", None)  # a program may have put a StringIO there
    return sys.stdin.read() if stream is None else reader.read_stream(stream, "standard input")


def parse(text: str, name: str) -> list[Document]:
    parsed = reader.parse_manifest(text, name)
    warn(parsed.warnings, name)
    documents = [_checked(document) for document in unchecked(parsed, name)]
    warn([warning for document in documents for warning in _ignored_in(document)], name)
    return documents


def _ignored_in(document: Document) -> Iterator[UsageError]:
    """The apiserver warns of these too, but only over HTTP, which Capstan's own commands and scenarios do not use."""
    for text in own_metadata.ignored_in(document.object["kind"], document.object):
        yield UsageError(text, place=document.place)


def warn(warnings: Sequence[UsageError], name: str) -> None:
    """Prints the first warnings about one file."""
    for warning in warnings[:MAX_WARNINGS]:
        notice(f"Warning: {warning}")
    if len(warnings) > MAX_WARNINGS:
        notice(f"Warning: {name}: {len(warnings) - MAX_WARNINGS} more warnings")


def unchecked(parsed: reader.Parsed, name: str) -> Iterator[Document]:
    """Yields a file's documents and the items of its lists, whether they are objects or not."""
    for node in parsed.documents:
        yield from _items(Document(reader.value_of(node, name), name, node))


def _items(document: Document) -> Iterator[Document]:
    """The object itself, or those of a `List`, or of a `PodList` as the apiserver sends it: without their kind."""
    obj = document.object
    if not (isinstance(obj, dict) and str(obj.get("kind")).endswith("List") and isinstance(obj.get("items"), list)):
        yield document
        return
    nodes = next(value for key, value in document.node.value if key.value == "items").value
    for item, node in zip(obj["items"], nodes, strict=True):
        if isinstance(item, dict) and obj["kind"] != "List":
            item = {"apiVersion": obj.get("apiVersion"), "kind": obj["kind"].removesuffix("List"), **item}
        yield from _items(Document(item, document.file, node))


def _checked(document: Document) -> Document:
    check_kind(document)
    check_metadata(document)
    return document


def check_kind(document: Document) -> None:
    """Raises UsageError unless the document is an object of a built-in kind, or may be a custom resource."""
    obj = document.object
    if not isinstance(obj, dict):
        raise UsageError(f"an object is a mapping, this is a {type(obj).__name__}", place=document.place)
    try:
        if not may_be_custom(obj):  # else the cluster knows
            BUILT_IN.kind_of_object(obj)
    except UsageError as error:
        field = error.place or "kind"
        raise UsageError(str(error), place=document.place_of(field)) from None


def check_metadata(document: Document) -> None:
    """Raises UsageError unless the object has a name, and its names are texts."""
    metadata = document.object.get("metadata")
    if not isinstance(metadata, dict):
        raise UsageError("metadata.name: Required value", place=document.place_of("metadata"))
    for field in ("name", "generateName", "namespace"):
        if not isinstance(metadata.get(field), str | None):
            text = f"metadata.{field}: Invalid value: {metadata[field]!r}: must be of type string"
            raise UsageError(text, place=document.place_of(f"metadata.{field}"), remedy="put it in quotes")
    if not (metadata.get("name") or metadata.get("generateName")):
        raise UsageError("metadata.name: Required value", place=document.place_of("metadata"))
