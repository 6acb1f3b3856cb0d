"""Capstan installs on a Mac without a compiler: each pinned library has a wheel for it.

uv resolves for another platform than its own, which pip cannot do. It asks PyPI, but only about pinned versions.
"""

import os
import subprocess  # noqa: TID251  # uv is a program
import sys

import pytest

from cluster._base.libraries import BUILD_TOOLS, ROOT
from tests.mac.typeshed import VERSIONS

pytestmark = pytest.mark.slow

OLDEST_MACOS = "13.0"
"""A wheel for one release of macOS also fits the later ones."""
WITHOUT_WHEEL = "pysyncobj"
"""It is plain Python, and only a benchmark uses it."""


def resolve(processor, python, constraints, *options):
    pytest.importorskip("uv")
    command = [sys.executable, "-m", "uv", "pip", "compile", "pyproject.toml", "-", "--quiet", *options]
    command += ["--python", sys.executable, "--python-version", python, "--constraint", str(constraints)]
    command += ["--python-platform", f"{processor}-apple-darwin"]
    command += ["--only-binary", ":all:", "--no-binary", WITHOUT_WHEEL]
    environment = os.environ | {"MACOSX_DEPLOYMENT_TARGET": OLDEST_MACOS}
    tools = "\n".join(BUILD_TOOLS)
    return subprocess.run(command, input=tools, cwd=ROOT, env=environment, capture_output=True, text=True)


@pytest.mark.soak(extras=[True])
@pytest.mark.parametrize("extras", [False, True], ids=["alone", "with-extras"])
@pytest.mark.parametrize("python", [f"{major}.{minor}" for major, minor in VERSIONS])
@pytest.mark.parametrize("processor", ["aarch64", "x86_64"])
def test_every_library_has_a_wheel(processor, python, extras):
    options = ["--all-extras"] if extras else []
    done = resolve(processor, python, ROOT / "tests/constraints.txt", *options)
    assert done.returncode == 0, f"{done.stderr}\nGive that library an upper bound for Macs in pyproject.toml."
    assert "uvloop==" in done.stdout


def test_a_release_without_a_wheel_is_found(tmp_path):
    (tmp_path / "pins.txt").write_text("google-re2==1.1")  # it is older than Python 3.14
    done = resolve("aarch64", "3.14", tmp_path / "pins.txt")
    assert (done.returncode, "google-re2==1.1 has no" in done.stderr) == (1, True), done.stderr
