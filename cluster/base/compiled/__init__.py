"""The cores as extension modules, where they were built (`build.py`) from the very source that is here.

Compiled classes can be neither subclassed nor patched. So the command `capstan` and the processes that it starts use
them, but a program that imports these packages gets plain Python, unless CAPSTAN_CORES says "compiled".
"""

import os
import sys
import warnings
import zlib
from collections.abc import Sequence
from importlib.machinery import EXTENSION_SUFFIXES, ModuleSpec
from importlib.util import spec_from_file_location
from pathlib import Path
from types import ModuleType

from cluster.base.installation import PACKAGES, ROOT

VARIABLE = "CAPSTAN_CORES"
PLAIN, COMPILED = "plain", "compiled"
LIBRARY = Path("cluster/base/compiled/lib")
SUFFIX = EXTENSION_SUFFIXES[0]
"""It names interpreter and platform."""
MANIFEST = f"sources{SUFFIX}.txt"
"""A line for each file that the library depends on: checksum and path."""
COMPILER = ("mypy>=2.5.0", "setuptools>=84.2.1")
"""The packages that compile the cores."""


class PlainCoresNeeded(BaseException):
    """The command must begin again, in plain Python."""


class _Finder:
    def __init__(self, folder: Path) -> None:
        self._paths = {path.name.removesuffix(SUFFIX): path for path in folder.glob(f"*{SUFFIX}")}

    def is_too_late(self) -> bool:
        """Compiled modules call each other directly, so it is all of them or none."""
        return any(name in sys.modules for name in self._paths)

    def find_spec(self, name: str, path: Sequence[str] | None, target: ModuleType | None = None) -> ModuleSpec | None:
        return spec_from_file_location(name, self._paths[name]) if name in self._paths else None


def checksum(path: Path) -> str:
    return f"{zlib.crc32(path.read_bytes()):08x}"


def obstacle(root: Path = ROOT) -> str:
    """Why there are no compiled cores to use; "" if there are."""
    try:
        for line in (root / LIBRARY / MANIFEST).read_text().splitlines():
            expected, _, name = line.partition(" ")
            if not (root / name).exists() or checksum(root / name) != expected:
                return f"{name} has changed since the cores were compiled"
    except OSError:
        return "the cores were not compiled for this interpreter"
    return ""


def in_use() -> bool:
    return any(isinstance(finder, _Finder) for finder in sys.meta_path)


def select(default: str) -> None:
    """Call it before any core is imported. CAPSTAN_CORES overrides `default`."""
    if (os.environ.get(VARIABLE) or default) == COMPILED and not in_use() and not obstacle():
        finder = _Finder(ROOT / LIBRARY)
        if not finder.is_too_late():
            sys.meta_path.insert(0, finder)
            # mypyc's coroutines cause this, and as an error it would replace their own exceptions.
            warnings.filterwarnings("ignore", r"the \(type, exc, tb\) signature of throw", DeprecationWarning)


def is_own_program() -> bool:
    """Returns whether Python runs one of Capstan's modules as its program, as for `python -m cluster.proc`."""
    if sys.argv[:1] == ["-m"]:  # Python puts the module's file there once it has found it
        name = sys.orig_argv[-len(sys.argv)]
    else:
        name = getattr(vars(sys.modules["__main__"]).get("__spec__"), "name", "")
    return name.partition(".")[0] in PACKAGES


def unmet_wish(program: str = "capstan") -> str:
    """Returns what is wrong with CAPSTAN_CORES, or "". The remedy begins with `program`."""
    wish = os.environ.get(VARIABLE) or PLAIN
    if wish not in (PLAIN, COMPILED):
        return f"{VARIABLE}: {wish!r} is taken for {PLAIN}; use {PLAIN} or {COMPILED}"
    if wish == COMPILED and not in_use():
        return f"{VARIABLE}: {obstacle()}, so they run as plain Python; run `{program} compile`"
    return ""


def environment() -> dict[str, str]:
    """For a process that is to run the same cores as this one."""
    return {VARIABLE: COMPILED if in_use() else PLAIN}


def require_plain() -> None:
    """Before code of the user's is imported, and before the command has changed anything."""
    if in_use():
        raise PlainCoresNeeded
