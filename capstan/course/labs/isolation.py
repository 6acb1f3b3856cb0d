"""Decides how a hand-in's processes are kept from the teacher: which files they see, or which wrapper starts them."""

import os
import sys
import tempfile
from collections.abc import Iterable
from dataclasses import dataclass
from functools import cache
from pathlib import Path

from cluster.base.installation import LABS_IN_WHEEL, PACKAGES, ROOT
from cluster.proc.sandbox.jail import Jail, Mechanism, first_available
from cluster.proc.sandbox.spec import SYSTEM, is_within
from nodes.runtime.machine_files import MachineFiles, machine_files, with_links


@dataclass(frozen=True, slots=True)
class Isolation:
    """By default a process is confined if this machine can do that. `lab grade` makes sure beforehand that it can.

    `wrap` is a command that takes the place of the confinement. `private` has the teacher's files and the hand-ins.
    They are out of sight anyway unless they lie in a folder that is shown, such as /usr/src or Python's."""

    wrap: tuple[str, ...] = ()
    unconfined: bool = False
    private: tuple[Path, ...] = ()

    def jail(self, *preferred: Mechanism, tools: Iterable[Path] = ()) -> Jail | None:
        """Returns a jail that shows Python, Capstan's packages and the `tools`, or None if there is to be none."""
        if self.wrap or self.unconfined or not (mechanism := first_available(*preferred)):
            return None
        machine = _machine_files(Path.cwd())
        # Capstan's libraries may lie outside of Python's folders, as after `pip install --user`.
        installed = (path for path in sys.path if path.endswith("-packages"))
        libraries = filter(os.path.isabs, os.environ.get("LD_LIBRARY_PATH", "").split(os.pathsep))
        wanted = [*(ROOT / package for package in PACKAGES), *map(Path, (*installed, *libraries)), *tools]
        shown = {*machine.shown, *(step for path in wanted if os.path.exists(path) for step in with_links(path))}
        private = (*self.private, ROOT / "labs", ROOT / LABS_IN_WHEEL, Path(tempfile.gettempdir()))
        hidden = {os.path.realpath(path) for path in private if os.path.exists(path)}
        # A command may well be started inside Python's or Capstan's folders, which the process needs.
        hidden |= {folder for folder in machine.hidden if not is_within(folder, machine.shown)}
        hidden = {path for path in (*hidden, *machine.secrets) if is_within(path, (*SYSTEM, *shown))}
        return Jail(mechanism, tuple(sorted(shown - hidden)), tuple(sorted(hidden)))


CONFINED = Isolation()


@cache
def _machine_files(project: Path) -> MachineFiles:
    return machine_files(project, "")
