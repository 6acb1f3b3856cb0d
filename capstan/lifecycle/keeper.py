"""Removes a temporary cluster when the program that started it ends, even if that program is killed."""

import sys
from pathlib import Path

from capstan.simulation import launch as simulator
from capstan.simulation.files import is_simulated
from cluster.base.errors import UsageError
from cluster.proc.launch import down
from cluster.proc.layout import Layout
from cluster.proc.remove_tree import remove_tree
from cluster.proc.scratch import Undertaker


class Keeper:
    """Watches over the cluster in `where`. `top` is the folder to remove: `where`, or a temporary one around it."""

    def __init__(self, where: Path, top: Path) -> None:
        self._where, self._top = where, top
        self._undertaker = Undertaker(__name__, where, top)

    def remove_now(self) -> None:
        """Raises UsageError if something is left."""
        try:
            _remove(self._where, self._top)
        except BaseException:
            self._undertaker.start_now()
            raise
        self._undertaker.dismiss()


def _remove(where: Path, top: Path) -> None:
    if is_simulated(where):
        simulator.stop(Layout.of(where))
    elif where.exists():
        down(where, wipe=True)
    if left := remove_tree(top):
        raise UsageError(f"cannot be removed: {left[0].strerror}", place=str(left[0].filename), status=1)


if __name__ == "__main__":
    _remove(Path(sys.argv[1]), Path(sys.argv[2]))
