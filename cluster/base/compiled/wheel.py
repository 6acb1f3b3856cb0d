"""The commands of setuptools that put the compiled cores, the scenarios and the labs into a wheel.

Compiling takes minutes, so a build does it only with CAPSTAN_CORES=compiled, and then fails if it cannot. Otherwise the
wheel gets the cores that the checkout has compiled already, or is plain Python.
"""

import os
import subprocess
import sys
from functools import cache
from pathlib import Path

from setuptools.command.bdist_wheel import bdist_wheel
from setuptools.command.build_py import build_py

_SHIPPED = {
    "scenarios": (
        "cluster/scenarios",
        ("**/*.yaml", "real/*/*.py", "operator/*/*.py", "real/*/*.md", "papers/*.py", "shop/**/*"),
    ),
    "labs": ("cluster/labs/course", ("[0-9]*/**/*.py", "[0-9]*/**/*.yaml", "[0-9]*/*.md")),
}
"""For each folder of the checkout: where its files lie in a wheel, and which ones."""
_LEFTOVERS = {"__pycache__", ".capstan"}
"""Work in a shipped folder leaves these behind, and the second holds a cluster's keys."""


def _shipped_files() -> dict[Path, Path]:
    """Maps each shipped file of the checkout to its place in a wheel."""
    files: dict[Path, Path] = {}
    for folder, (target, patterns) in _SHIPPED.items():
        matches = (path for pattern in patterns for path in Path(folder).glob(pattern))
        found = sorted(path for path in matches if path.is_file() and not _LEFTOVERS.intersection(path.parts))
        if not found:
            sys.exit(f"error: the folder {folder} is missing or empty; build from a whole checkout")
        files |= {path: target / path.relative_to(folder) for path in found}
    return files


@cache
def _library() -> list[Path]:
    """Returns the files of the compiled cores. Another process finds and makes them, because mypyc ends its own when
    it fails, and setuptools loads this file outside its package."""
    command = [sys.executable, "-m", "cluster.base.compiled.build"]
    is_wanted, why = os.environ.get("CAPSTAN_CORES") == "compiled", ""
    if is_wanted:
        built = subprocess.run(command, check=False, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        print(built.stdout, end="")
        why = "\n".join(built.stdout.splitlines()[-10:])
    listed = subprocess.run([*command, "--list"], check=False, stdout=subprocess.PIPE, text=True)
    if is_wanted and not listed.stdout:
        sys.exit(f"error: CAPSTAN_CORES is compiled, but the cores were not compiled:\n{why}")
    return [Path(line) for line in listed.stdout.splitlines()]


class BuildPy(build_py):  # type: ignore[misc]
    def run(self) -> None:
        super().run()
        if self.editable_mode:
            return
        for path, target in (_shipped_files() | {path: path for path in _library()}).items():
            self.mkpath(str(self.build_lib / target.parent))
            self.copy_file(str(path), str(self.build_lib / target))

    def get_source_files(self) -> list[str]:
        """Returns the files for an sdist."""
        return [*super().get_source_files(), *map(str, _shipped_files())]


class Wheel(bdist_wheel):  # type: ignore[misc]
    def finalize_options(self) -> None:
        if "bdist_wheel" in self.distribution.commands and _library():
            self.distribution.has_ext_modules = lambda: True  # it is for this platform only
        super().finalize_options()
