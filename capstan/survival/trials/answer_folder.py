"""Makes the folder of an answer, into which the trials write their scenarios.

The folder's first file is its index. Each other file is entered there before it is written, so it is known as ours
however the command ends. Only files are ours, and never a whole folder: the user may keep manifests beside them.
"""

import fcntl
import hashlib
import os
from contextlib import ExitStack
from functools import cached_property
from pathlib import Path

from capstan.history.secrets.values import PRIVATE
from capstan.runs.run_folders import new_folder
from capstan.survival.sources.own_files import ANSWER, CUTS_ANSWER, INDEX, index_of
from cluster.base.errors import UsageError
from cluster.base.files.durable import replace_file
from cluster.base.files.listing import entries
from cluster.base.files.overwriting import begins_with, require_whole_folder
from cluster.base.files.state_folder import RUNS, make_output_folder
from cluster.base.files.state_search import STATE

_HALF_WRITTEN = ".aside"
_is_index = begins_with(r"[0-9a-f]{64} |[0-9a-f]*\Z")


class AnswerFolder:
    """The folder `out`, or else a new one in the `.capstan` of `home`, with the `name` of its command. It is made
    when it is first needed.

    Raises UsageError unless `out` is new, is empty, or holds nothing but an unfinished answer, which is replaced."""

    def __init__(self, home: Path, out: Path | None, name: str = "survive") -> None:
        self._name = name
        self._home = home
        self._out = out
        self._lock = ExitStack()
        if out is not None:
            _leftovers_in(out)

    @cached_property
    def path(self) -> Path:
        folder = (self._out or new_folder(self._home / STATE / RUNS, self._name)).absolute()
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


def _leftovers_in(folder: Path) -> list[Path]:
    """Returns the files of an unfinished answer. Raises UsageError if there is anything else."""
    index = index_of(folder)

    def is_left_over(file: Path) -> bool:
        if file.name in (ANSWER, CUTS_ANSWER):
            return False  # a finished answer is a record, which is kept
        if file.name == INDEX:
            return _is_index(file)
        if file.suffix == _HALF_WRITTEN and file.stem in index:
            return True
        # A file that the user has edited is theirs.
        return file.name in index and file.is_file() and _digest(file.read_bytes()) in index[file.name]

    require_whole_folder(folder, is_left_over)
    return [file for file in entries(folder) if file.name != INDEX] if folder.is_dir() else []


def _digest(data: bytes) -> str:
    return hashlib.sha256(data).hexdigest()
