"""Temporary folders that are removed even if their command is killed."""

import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from cluster.base.installation import python_path
from cluster.proc.remove_tree import remove_tree

_WAIT = 'read word; [ "$word" = done ] || exec "$@"'
"""A shell costs less memory than a waiting interpreter. Its standard input ends with this process."""
_TRIES, _PAUSE = 10, 0.5


class Undertaker:
    """Runs a module of Capstan with these arguments if this process ends without having dismissed it."""

    def __init__(self, module: str, *arguments: Path) -> None:
        path = python_path()
        waiting, self._pipe = os.pipe()
        self._process = subprocess.Popen(
            ["sh", "-c", _WAIT, "sh", sys.executable, "-P", "-m", module, *arguments],
            stdin=waiting,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            env={**os.environ, "PYTHONPATH": path},
            start_new_session=True,
        )
        os.close(waiting)
        self._process.returncode = 0  # it may outlive this process: no warning when the object is deleted

    def dismiss(self) -> None:
        with suppress(BrokenPipeError):
            os.write(self._pipe, b"done\n")
        os.close(self._pipe)
        self._process.returncode = None
        self._process.wait()

    def start_now(self) -> None:
        """Lets it do its work in the background."""
        os.close(self._pipe)


@contextmanager
def scratch_folder(prefix: str = "capstan-") -> Iterator[Path]:
    """Yields a private folder in the system's temporary one."""
    folder = Path(tempfile.mkdtemp(prefix=prefix))
    undertaker = None
    try:
        undertaker = Undertaker(__name__, folder)
        yield folder
    finally:
        remove_tree(folder)
        if undertaker is not None:
            undertaker.dismiss()


def _remove(folder: Path) -> None:
    """The killed command's own processes may take a moment to end, and write into the folder until then."""
    for _ in range(_TRIES):
        if not remove_tree(folder):
            return
        time.sleep(_PAUSE)


if __name__ == "__main__":
    _remove(Path(sys.argv[1]))
