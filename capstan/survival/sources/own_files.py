"""Tells the files of earlier answers from the user's own, which may lie in the same folder."""

import json
import os
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from capstan.survival.application.staging import SIMULATED_MARK
from capstan.survival.application.yaml_files import OBJECTS, documents_in, to_yaml
from capstan.survival.sources.output_filter import WARNING
from cluster.base.documents import reader
from cluster.base.errors import UsageError

ANSWER, JUNIT = "survive.json", "junit.xml"
CUTS_ANSWER = "cap.json"
INDEX = ".survive-files"
"""Each line has the SHA-256 and the name of a file. The command that writes the answer holds a lock on it."""


def own_files(folder: Path, entries: Sequence[Path]) -> list[Path]:
    """Returns those of a folder's entries that `survive` has written."""
    names = set(index_of(folder)) or _names_without_index(folder, entries)
    return [entry for entry in entries if entry.name in names]


def index_of(folder: Path) -> dict[str, set[str]]:
    """Returns the digests of each file. One that was written again has several."""
    index: dict[str, set[str]] = {}
    for line in _text_of(folder / INDEX).splitlines():
        digest, _, name = line.partition(" ")
        index.setdefault(name, set()).add(digest)
    return index


def _names_without_index(folder: Path, entries: Sequence[Path]) -> set[str]:
    """Recognises files by their content. Earlier releases wrote no index, and a copy may lack the hidden files."""
    answer = _text_of(folder / ANSWER)
    has_answer = bool(answer) and '"apiVersion":' not in answer
    is_finished = has_answer and os.path.exists(folder / JUNIT)
    names = {entry.name for entry in entries if _is_staged(entry, is_finished=is_finished)}
    if names and has_answer:
        # Beside a mere baseline, a file with the name of a patch is a budget that the user has adopted.
        with suppress(ValueError, LookupError, TypeError, RecursionError):
            names.update(finding["patch"] for finding in json.loads(answer)["findings"])
    if names or is_finished:
        names.update(entry.name for entry in entries if _text_of(entry).startswith("capstan: 1\n"))
    if has_answer:
        names.add(ANSWER)
    return names


def _is_staged(file: Path, *, is_finished: bool) -> bool:
    """Returns whether a file has the objects of a run. Users call their own files `application.yaml` too."""
    if file.name != OBJECTS and not file.name.endswith(f".{OBJECTS}"):
        return False
    text = _text_of(file)
    if not is_finished and SIMULATED_MARK not in text:
        return False
    try:
        objects = documents_in(text)
    except UsageError:
        return False
    return "\n  namespace: " in text and to_yaml(*objects) == text


def _text_of(file: Path) -> str:
    if not os.path.isfile(file):
        return ""
    try:
        return reader.read_text(file).removeprefix(WARNING)
    except UsageError:
        return ""
