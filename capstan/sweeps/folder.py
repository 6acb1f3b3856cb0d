"""The folder of a sweep. It has all that the same command needs to go on after it was stopped.

sweep.json      which sweep this is, and the names of the files that it has written
rows.jsonl      a line for each run that has ended
variant-N.yaml  the scenarios
runs/           the results and records of runs on real processes

Tables, plots and the page are made anew from the rows. Any other file is the user's, and is never replaced.
"""

import fcntl
import json
import os
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path

from capstan.history.secrets.values import PRIVATE
from capstan.runs.run_folders import MARK
from capstan.runs.tables import write_text
from capstan.sweeps.identity import DIFFERENCES
from cluster.base.errors import UsageError
from cluster.base.files.formats import FIELD, check_format
from cluster.base.files.overwriting import never, require_room, require_whole_folder
from cluster.base.files.state_folder import make_output_folder

FORMAT = 1
STATE, ROWS = "sweep.json", "rows.jsonl"
_ANOTHER = "name a new or an empty folder"


@contextmanager
def claimed(
    folder: Path, identity: Mapping[str, str], files: Sequence[str], *, is_private: bool
) -> Iterator[list[str]]:
    """Keeps other commands out of the folder, and notes that the sweep will write these `files`. Yields the files
    that only earlier commands have written.

    Raises UsageError, and changes nothing, if the folder has another sweep or if a file of the user's is in the way."""
    require_room(folder, {})
    try:
        make_output_folder(folder)
        lock = os.open(folder, os.O_RDONLY | os.O_CLOEXEC)
    except OSError as error:
        raise UsageError(f"{folder}: {error.strerror}", place="--out", remedy=_ANOTHER) from None
    try:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            remedy = "wait for it, or name another folder"
            raise UsageError(f"another command is at work in {folder}", place="--out", remedy=remedy) from None
        earlier = _written_files(folder, identity)
        require_room(folder, {name: never for name in files if name not in earlier})
        if not {*files} <= {*earlier}:  # on a full disk, a command that adds nothing can still print the summary
            state = {FIELD: FORMAT, "sweep": identity, "files": sorted({*earlier, *files})}
            # With the digests, one could test guesses of a password.
            write_text(folder / STATE, [json.dumps(state, indent=1)], PRIVATE if is_private else 0o666)
        if earlier:  # the user has named it now, so it is no longer removed among the oldest runs
            (folder / MARK).unlink(missing_ok=True)
        yield [name for name in earlier if name not in files and os.path.lexists(folder / name)]
    finally:
        os.close(lock)


def _written_files(folder: Path, identity: Mapping[str, str]) -> list[str]:
    file = folder / STATE
    if not file.is_file():
        # A kill during the very first write leaves the file that was to become the state.
        require_whole_folder(folder, lambda entry: entry.name in (MARK, f"{STATE}.aside"))
        return []
    try:
        state = json.loads(file.read_bytes())
        check_format("the sweep", state.get(FIELD), FORMAT, str(file))
        differing = [part for part in DIFFERENCES if state["sweep"][part] != identity[part]]
        names = [str(name) for name in state["files"]]
    except OSError, ValueError, LookupError, TypeError, AttributeError:
        text = f"{folder} is not empty, and its {STATE} is not that of a sweep"
        raise UsageError(text, place="--out", remedy=_ANOTHER) from None
    if differing:
        text = f"{folder} has another sweep: {DIFFERENCES[differing[0]]}"
        raise UsageError(text, place="--out", remedy=_ANOTHER)
    return names
