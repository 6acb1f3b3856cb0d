"""Reads and writes objects and scenarios as YAML."""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any

import yaml

from cluster.base.documents import reader
from cluster.base.documents.dumper import Dumper

OBJECTS = "application.yaml"


class _FastDumper(getattr(yaml, "CSafeDumper", yaml.SafeDumper)):  # type: ignore[misc]
    yaml_representers = Dumper.yaml_representers
    ignore_aliases = Dumper.ignore_aliases


def to_yaml(*documents: Mapping[str, Any]) -> str:
    return dump(documents, allow_unicode=True, width=120)


def dump(documents: Sequence[Any], **layout: Any) -> str:
    """libyaml is several times as fast, but escapes in another way, and earlier answers are known by their text."""
    with suppress(UnicodeError):
        if "\\" not in (text := str(yaml.dump_all(documents, Dumper=_FastDumper, sort_keys=False, **layout))):
            return text
    return str(yaml.dump_all(documents, Dumper=Dumper, sort_keys=False, **layout))


def documents_in(text: str, file: str = "") -> list[Any]:
    """Raises UsageError if the text is not YAML."""
    return [reader.value_of(node, file) for node in reader.parse_manifest(text, file).documents]
