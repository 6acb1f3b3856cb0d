"""Refuses native Windows, which lacks fork, POSIX signals and file locks, in one sentence.

`launch.py` reads this file before it checks the version of Python, so a Python as old as 3.6 must be able to run it.
"""

import sys
from types import TracebackType

REFUSAL = "Capstan does not run on Windows itself; install and run it in WSL2, which `wsl --install` sets up"
_BUILD_BACKEND = "cluster.base.compiled."
"""pip has to install a project that has Capstan among its requirements, also on Windows."""


def refuse() -> None:
    """Raises ImportError on Windows. A program can catch it, and otherwise ends with the sentence and no traceback."""
    if sys.platform == "win32":
        raise _refusal()


def refuse_submodules() -> None:
    """Makes further imports from `cluster` fail as `refuse` does, but for the build backend."""
    if sys.platform == "win32":
        sys.meta_path.insert(0, _Finder())


class _Finder:
    def find_spec(self, name: str, path: object, target: object = None) -> None:
        if name.startswith("cluster.") and not name.startswith(_BUILD_BACKEND):
            raise _refusal()


def _refusal() -> ImportError:
    if not isinstance(sys.excepthook, _ExceptHook):
        sys.excepthook = _ExceptHook()
    error = ImportError(REFUSAL)
    vars(error)["_render_traceback_"] = lambda: [REFUSAL]  # IPython and notebooks show this, and call no hook
    return error


class _ExceptHook:
    """Passes exceptions on to the hook that was there before, and the refusal without its traceback."""

    def __init__(self) -> None:
        self._previous = sys.excepthook

    def __call__(self, kind: "type[BaseException]", error: BaseException, traceback: "TracebackType | None") -> None:
        if kind is ImportError and str(error) == REFUSAL:
            error, traceback = ImportError(REFUSAL), None
        self._previous(kind, error, traceback)
