"""Lists the values that a chart knows: those of its values.yaml, of its subcharts', and those that templates name."""

from __future__ import annotations

import io
import re
import tarfile
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path, PurePosixPath
from typing import Any

from cluster._base.documents import reader
from cluster._base.errors import UsageError

Key = tuple[str, ...]
VALUES = "values.yaml"
_IN_A_TEMPLATE = re.compile(r"\.Values((?:\.\w+)+)")
_READ = (".yaml", ".yml", ".tpl", ".tgz")


def known_values(chart: Path) -> dict[Key, Any]:
    """Returns each key with its default, which is None if only a template names it."""
    found: dict[Key, Any] = {}
    for path, text in _texts(chart):
        above, inner = _subchart_of(path)
        if inner == (VALUES,):
            with suppress(UsageError):
                found |= dict(keys_in(reader.load(text, str(path)), above))
        elif inner[0] == "templates":
            for named in _IN_A_TEMPLATE.findall(text):
                names = named.split(".")[1:]
                for count in range(1, len(names) + 1):
                    found.setdefault((*above, *names[:count]), None)
    return found


def keys_in(value: Any, above: Key = ()) -> Iterator[tuple[Key, Any]]:
    for name, inner in value.items() if isinstance(value, dict) else ():
        yield (*above, str(name)), inner
        yield from keys_in(inner, (*above, str(name)))


def _subchart_of(path: PurePosixPath) -> tuple[Key, Key]:
    """Returns the key below which a file's chart has its values, and the file's path within that chart."""
    above: Key = ()
    parts = path.parts
    while len(parts) > 2 and parts[0] == "charts":
        above, parts = (*above, parts[1]), parts[2:]
    return above, parts


def _texts(chart: Path) -> Iterator[tuple[PurePosixPath, str]]:
    if chart.is_file():
        yield from ((PurePosixPath(*path.parts[1:]), text) for path, text in _unpacked(chart.read_bytes()))
        return
    for file in sorted(each for each in chart.rglob("*") if each.suffix in _READ and each.is_file()):
        yield from _opened(PurePosixPath(file.relative_to(chart)), file.read_bytes())


def _opened(path: PurePosixPath, data: bytes) -> Iterator[tuple[PurePosixPath, str]]:
    if path.suffix == ".tgz":
        yield from ((path.parent / inner, text) for inner, text in _unpacked(data))
    else:
        yield path, data.decode(errors="replace")


def _unpacked(data: bytes) -> Iterator[tuple[PurePosixPath, str]]:
    with suppress(tarfile.TarError, OSError, EOFError), tarfile.open(fileobj=io.BytesIO(data)) as archive:
        for member in archive:
            if member.name.endswith(_READ) and (stream := archive.extractfile(member)):
                yield from _opened(PurePosixPath(member.name), stream.read())
