"""The commands of setuptools that put compiled cores into a wheel. Where that fails the wheel is plain Python."""

from __future__ import annotations

import subprocess
import sys
from functools import cache
from pathlib import Path

from setuptools.command.bdist_wheel import bdist_wheel
from setuptools.command.build_py import build_py


@cache
def _library() -> list[Path]:
    """In another process: mypyc ends its own when it fails, and setuptools loads this file outside its package."""
    command = [sys.executable, "-m", "cluster.compiled.build"]
    subprocess.run(command, check=False)
    listed = subprocess.run([*command, "--list"], check=False, stdout=subprocess.PIPE, text=True)
    return [Path(line) for line in listed.stdout.splitlines()]


class BuildPy(build_py):  # type: ignore[misc]
    def run(self) -> None:
        super().run()
        for path in () if self.editable_mode else _library():
            self.mkpath(str(self.build_lib / path.parent))
            self.copy_file(str(path), str(self.build_lib / path))


class Wheel(bdist_wheel):  # type: ignore[misc]
    def finalize_options(self) -> None:
        if "bdist_wheel" in self.distribution.commands and _library():
            self.distribution.has_ext_modules = lambda: True  # it is for this platform only
        super().finalize_options()
