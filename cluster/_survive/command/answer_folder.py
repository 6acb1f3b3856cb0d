"""Makes the folder of an answer, and tells the files of answers from the user's own.

The folder's first file is its index. Each other file is entered there before it is written, so it is known as ours
however the command ends. Only files are ours, and never a whole folder: the user may keep manifests beside them.
"""

from __future__ import annotations

import fcntl
import hashlib
import json
import os
from collections.abc import Sequence
from contextlib import ExitStack, suppress
from functools import cached_property
from pathlib import Path

from cluster._base.documents import reader
from cluster._base.durable import replace_file
from cluster._base.errors import UsageError
from cluster._base.state_folder import RUNS, STATE, make_output_folder
from cluster._entrances.admin.run_folders import new_folder
from cluster._experiments.history.secret_values import PRIVATE
from cluster._survive.application.staging import SIMULATED_MARK
from cluster._survive.causes.first_run import OBJECTS
from cluster._survive.command.output_filter import WARNING
from cluster._survive.trials.scenarios import to_yaml

ANSWER, JUNIT = "survive.json", "junit.xml"
INDEX = ".survive-files"
"""Each line has the SHA-256 and the name of a file. The command that writes the answer holds a lock on it."""
_HALF_WRITTEN = ".aside"


class AnswerFolder:
    """The folder `out`, or else a new one in the `.capstan` of `home`. It is made when it is first needed.

    Raises UsageError unless `out` is new, is empty, or holds nothing but an unfinished answer, which is replaced."""

    def __init__(self, home: Path, out: Path | None) -> None:
        self._home = home
        self._out = out
        self._lock = ExitStack()
        if out is not None and out.exists():
            _leftovers_in(out)

    @cached_property
    def path(self) -> Path:
        folder = (self._out or new_folder(self._home / STATE / RUNS, "survive")).absolute()
        make_output_folder(folder)
        index = os.open(folder / INDEX, os.O_WRONLY | os.O_CREAT | os.O_NOFOLLOW, PRIVATE)
        self._lock.callback(os.close, index)
        try:
            fcntl.flock(index, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            remedy = "wait for it, or name a new folder"
            raise UsageError("another command writes its answer there", place=str(self._out), remedy=remedy) from None
        except OSError:
            pass  # some network file systems have no locks, and an answer can be written there all the same
        if self._out is not None:
            for file in _leftovers_in(self._out):
                file.unlink()
            os.ftruncate(index, 0)
        return folder

    def write(self, name: str, text: str, mode: int) -> Path:
        data = text.encode()
        try:
            with open(self.path / INDEX, "a", encoding="utf-8") as index:
                index.write(f"{_digest(data)} {name}\n")
        except OSError as error:
            error.filename = error.filename or str(self._out or self._home / STATE)  # a full disk names no file
            raise
        replace_file(self.path / name, data, mode, sync=False)
        return self.path / name

    def close(self) -> None:
        self._lock.close()


def own_files(folder: Path, entries: Sequence[Path]) -> list[Path]:
    """Returns those of a folder's entries that `survive` has written."""
    names = set(_index_of(folder)) or _names_without_index(folder, entries)
    return [entry for entry in entries if entry.name in names]


def _leftovers_in(folder: Path) -> list[Path]:
    """Returns the files of an unfinished answer. Raises UsageError if there is anything else."""
    refusal = UsageError("it exists already, and is not an empty folder", place=str(folder), remedy="name a new one")
    if not folder.is_dir() or os.path.lexists(folder / ANSWER):
        raise refusal
    index = _index_of(folder)
    files = [file for file in folder.iterdir() if file.name != INDEX]
    for file in files:
        if file.suffix == _HALF_WRITTEN and file.stem in index:
            continue
        if file.name not in index or not file.is_file():
            raise refusal
        if _digest(file.read_bytes()) not in index[file.name]:
            raise refusal  # the user has edited it
    return files


def _index_of(folder: Path) -> dict[str, set[str]]:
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
        objects = [reader.value_of(node, "") for node in reader.parse(text, "").documents]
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


def _digest(data: bytes) -> str:
    return hashlib.sha256(data).hexdigest()
