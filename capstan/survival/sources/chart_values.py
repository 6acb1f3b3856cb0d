"""Lists the values that a chart knows: those of its values.yaml, of its subcharts', and those that templates name."""

import io
import os
import re
import tarfile
from collections.abc import Iterator, Mapping
from contextlib import suppress
from pathlib import Path, PurePosixPath
from typing import Any

from cluster.api.meta import Object, dict_or_empty, list_or_empty
from cluster.base.documents import encoding, reader
from cluster.base.errors import UsageError
from cluster.base.files.listing import is_macos_metadata

Key = tuple[str, ...]
VALUES, SCHEMA = "values.yaml", "values.schema.json"
_IN_A_TEMPLATE = re.compile(r"\.Values((?:\.\w+)+)")
_READ = (".yaml", ".yml", ".tpl", ".tgz", SCHEMA)


def known_values(chart: Path) -> dict[Key, Any]:
    """Returns each key with its default, which is None if only a template names it."""
    found: dict[Key, Any] = {}
    for above, inner, text in _files(chart):
        if inner == (VALUES,):
            found |= dict(keys_in(_loaded(text), above))
        elif inner[0] == "templates":
            for names in named_in(text):
                for count in range(1, len(names) + 1):
                    found.setdefault((*above, *names[:count]), None)
    return found


def named_in(template: str) -> list[Key]:
    return [tuple(named.split(".")[1:]) for named in _IN_A_TEMPLATE.findall(template)]


def templates_of(chart: Path) -> Iterator[tuple[Key, str]]:
    """Yields the text of each template, after the key below which its chart has its values."""
    return ((above, text) for above, inner, text in _files(chart) if inner[0] == "templates")


def defaults_of_subcharts(chart: Path) -> set[Key]:
    values = ((above, text) for above, inner, text in _files(chart) if above and inner == (VALUES,))
    return {key for above, text in values for key, _ in keys_in(_loaded(text), above)}


def _files(chart: Path) -> Iterator[tuple[Key, Key, str]]:
    """Yields for each file the key below which its chart has its values, its path within that chart, and its text.

    A chart comes after its subcharts, whose values it overrides."""
    texts = [(*_subchart_of(path), text) for path, text in texts_of(chart)]
    descriptions = {folders: _loaded(text) for folders, inner, text in texts if inner == ("Chart.yaml",)}
    for folders, inner, text in sorted(texts, key=lambda each: -len(each[0])):
        if inner:
            yield from ((above, inner, text) for above in _keys_of(folders, descriptions))


def _keys_of(folders: Key, descriptions: Mapping[Key, Object]) -> list[Key]:
    """A subchart's values stand under each of its aliases, or else under its name, whatever its folder is called."""
    if not folders:
        return [()]
    name = descriptions.get(folders, {}).get("name") or folders[-1]
    dependencies = map(dict_or_empty, list_or_empty(descriptions.get(folders[:-1], {}).get("dependencies")))
    aliases = [each.get("alias") or name for each in dependencies if each.get("name") == name]
    return [(*above, str(own)) for above in _keys_of(folders[:-1], descriptions) for own in aliases or [name]]


def _loaded(text: str) -> Object:
    try:
        return dict_or_empty(reader.load(text, ""))
    except UsageError:
        return {}


def keys_in(value: Any, above: Key = ()) -> Iterator[tuple[Key, Any]]:
    for name, inner in value.items() if isinstance(value, dict) else ():
        yield (*above, str(name)), inner
        yield from keys_in(inner, (*above, str(name)))


def _subchart_of(path: PurePosixPath) -> tuple[Key, Key]:
    """Returns the folders of the subcharts that lead to a file's chart, and the file's path within that chart."""
    above: Key = ()
    parts = path.parts
    while len(parts) > 2 and parts[0] == "charts":
        above, parts = (*above, parts[1]), parts[2:]
    return above, parts


def texts_of(chart: Path) -> Iterator[tuple[PurePosixPath, str]]:
    if chart.is_file():
        yield from ((PurePosixPath(*path.parts[1:]), text) for path, text in _unpacked(chart.read_bytes()))
        return
    for folder, folders, names in os.walk(chart, followlinks=True):  # helm follows links too
        folders[:] = sorted(name for name in folders if not name.startswith("."))
        for file in (Path(folder, name) for name in sorted(names) if name.endswith(_READ)):
            if file.is_file() and not is_macos_metadata(file.name):
                yield from _opened(PurePosixPath(file.relative_to(chart)), file.read_bytes())


def _opened(path: PurePosixPath, data: bytes) -> Iterator[tuple[PurePosixPath, str]]:
    if path.suffix == ".tgz":
        yield from ((path.parent / inner, text) for inner, text in _unpacked(data))
    else:
        yield path, encoding.decode(data, str(path), "replace")


def _unpacked(data: bytes) -> Iterator[tuple[PurePosixPath, str]]:
    with suppress(tarfile.TarError, OSError, EOFError), tarfile.open(fileobj=io.BytesIO(data)) as archive:
        for member in archive:
            if member.name.endswith(_READ) and (stream := archive.extractfile(member)):
                yield from _opened(PurePosixPath(member.name), stream.read())
