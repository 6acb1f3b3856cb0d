"""Removes a temporary cluster when the program that started it ends, even if that program is killed."""

import os
import subprocess
import sys
from pathlib import Path

from cluster._base.errors import UsageError
from cluster._library.simulation import launch as simulator
from cluster._library.simulation.files import is_simulated
from cluster._world.proc.launch import down
from cluster._world.proc.layout import Layout
from cluster._world.proc.remove_tree import remove_tree

WAIT = 'read word; [ "$word" = done ] || exec "$@"'
"""A shell costs less memory than a waiting interpreter. Its standard input ends with this process."""


class Keeper:
    """Watches over the cluster in `where`. `top` is the folder to remove: `where`, or a temporary one around it."""

    def __init__(self, where: Path, top: Path) -> None:
        self._where, self._top = where, top
        path = os.pathsep.join(filter(None, (str(Path(__file__).parents[3]), os.environ.get("PYTHONPATH"))))
        waiting, self._pipe = os.pipe()
        self._process = subprocess.Popen(
            ["sh", "-c", WAIT, "sh", sys.executable, "-P", "-m", __name__, where, top],
            stdin=waiting,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            env={**os.environ, "PYTHONPATH": path},
            start_new_session=True,
        )
        os.close(waiting)
        self._process.returncode = 0  # it may outlive this process: no warning when the object is deleted

    def remove_now(self) -> None:
        """Raises UsageError if something is left."""
        try:
            _remove(self._where, self._top)
            os.write(self._pipe, b"done\n")
        finally:
            os.close(self._pipe)
        self._process.returncode = None
        self._process.wait()


def _remove(where: Path, top: Path) -> None:
    if is_simulated(where):
        simulator.stop(Layout.of(where))
    elif where.exists():
        down(where, wipe=True)
    if left := remove_tree(top):
        raise UsageError(f"cannot be removed: {left[0].strerror}", place=str(left[0].filename), status=1)


if __name__ == "__main__":
    _remove(Path(sys.argv[1]), Path(sys.argv[2]))
