"""Compiles the cores of this installation, whatever has installed it, without adding a package to its environment."""

import csv
import io
import os
import shlex
import shutil
import subprocess
import sys
from collections.abc import Callable, Mapping, Sequence
from importlib.util import find_spec
from pathlib import Path
from tempfile import TemporaryDirectory

from cluster.base import compiled
from cluster.base.compiled import COMPILER, LIBRARY, build
from cluster.base.errors import UsageError
from cluster.base.files.durable import replace_file
from cluster.base.files.listing import entries
from cluster.base.installation import EMULATOR, ROOT
from cluster.base.libraries import unmet

_SHOWN_LINES = 15


def compile_cores(on_progress: Callable[[str], None]) -> None:
    """Raises UsageError if something is missing or fails. The installation then works as it did before."""
    if why := build.missing_from_system():
        raise _failure(why, "install what is missing, and run this command again")
    folder = ROOT / LIBRARY if (ROOT / LIBRARY).exists() else (ROOT / LIBRARY).parent
    if not os.access(folder, os.W_OK):
        raise _failure(f"you may not write to {folder}", "run this command as the user that installed Capstan")
    with TemporaryDirectory(prefix="capstan-compile-") as name:
        work = Path(name)
        environment = os.environ | {compiled.VARIABLE: ""}
        # mypy refuses to work in site-packages, so it gets a folder with our packages alone.
        paths = [work / "sources"]
        paths[0].mkdir()
        for package in EMULATOR:
            (paths[0] / package).symlink_to(ROOT / package)
        if unmet(COMPILER):
            on_progress(f"Fetching {' and '.join(COMPILER)} into a temporary folder.")
            paths.append(_fetch_compiler(work))
        on_progress(f"Compiling {len(build.SOURCES)} modules, which takes a few minutes.")
        environment |= {"PYTHONPATH": os.pathsep.join(map(str, paths)), "TMPDIR": name}
        _run([sys.executable, "-P", "-m", build.__name__], "the compiler failed", "", environment)
    if why := compiled.obstacle():
        raise _failure(why, "run this command again")
    _add_to_record()


def _fetch_compiler(work: Path) -> Path:
    """Returns a new folder with the compiler's packages."""
    if find_spec("pip"):
        installer = [sys.executable, "-m", "pip", "install"]
    elif uv := shutil.which("uv"):
        installer = [uv, "pip", "install", "--python", sys.executable]
    else:
        remedy = "put uv on your PATH, or install Python's module venv (Debian: python3-venv)"
        _run([sys.executable, "-m", "venv", str(work / "pip")], "there is neither pip nor uv", remedy)
        installer = [str(work / "pip/bin/python"), "-m", "pip", "install"]
    remedy = f"check the access to your package index, or install {shlex.join(COMPILER)} into {sys.prefix}"
    target = work / "compiler"
    _run([*installer, "--quiet", "--target", str(target), *COMPILER], "mypy could not be fetched", remedy)
    return target


def _run(command: Sequence[str], problem: str, remedy: str, environment: Mapping[str, str] | None = None) -> None:
    done = subprocess.run(
        command, env=environment, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT
    )
    if done.returncode:
        lines = done.stdout.decode(errors="replace").splitlines()[-_SHOWN_LINES:]
        raise _failure(problem, remedy, lines)


def _failure(problem: str, remedy: str, output: Sequence[str] = ()) -> UsageError:
    advice = "; ".join(filter(None, [remedy, "Capstan goes on working as plain Python"]))
    return UsageError(problem, place="compile", remedy="\n    ".join([advice, *output]), status=1)


def _add_to_record() -> None:
    """Lists the new files among the installed ones, so that an upgrade or an uninstall removes them too."""
    files = [(LIBRARY / path.name).as_posix() for path in entries(ROOT / LIBRARY)]
    for record in ROOT.glob("capstan-*.dist-info/RECORD"):
        rows = csv.reader(record.read_text("utf-8").splitlines())
        text = io.StringIO()
        csv.writer(text).writerows(
            [*(row for row in rows if row and row[0] not in files), *((f, "", "") for f in files)]
        )
        replace_file(record, text.getvalue().encode(), 0o644)
