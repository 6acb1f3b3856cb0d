"""Capstan installs on a Mac without a compiler, except where docs/reference/libraries.md says otherwise.

uv resolves for another platform than its own, which pip cannot do. It asks PyPI, but only about pinned versions.
"""

import os
import subprocess  # noqa: TID251  # uv is a program
import sys

import pytest

from cluster.base.libraries import ROOT

pytestmark = pytest.mark.slow

BUILT = {"13.0": ["google-re2"], "15.0": []}
"""The libraries that pip has to build. A wheel for one release of macOS also fits the later ones."""
WITHOUT_WHEEL = "pysyncobj"
"""It is plain Python, and only a benchmark uses it."""


def resolve(processor, macos, *options):
    pytest.importorskip("uv")
    command = [sys.executable, "-m", "uv", "pip", "compile", "pyproject.toml", "--quiet", *options]
    command += ["--python", sys.executable, "--constraint", "tests/constraints.txt"]
    command += ["--python-platform", f"{processor}-apple-darwin"]
    command += ["--only-binary", ":all:", "--no-binary", WITHOUT_WHEEL]
    environment = os.environ | {"MACOSX_DEPLOYMENT_TARGET": macos}
    return subprocess.run(command, cwd=ROOT, env=environment, capture_output=True, text=True)


@pytest.mark.soak(extras=[True])
@pytest.mark.parametrize("extras", [False, True], ids=["alone", "with-extras"])
@pytest.mark.parametrize("macos", BUILT)
@pytest.mark.parametrize("processor", ["aarch64", "x86_64"])
def test_every_other_library_has_a_wheel(processor, macos, extras):
    options = [f"--no-binary={library}" for library in BUILT[macos]] + (["--all-extras"] if extras else [])
    done = resolve(processor, macos, *options)
    assert done.returncode == 0, f"{done.stderr}\nName that library in docs/reference/libraries.md, and in BUILT."
    assert "uvloop==" in done.stdout


@pytest.mark.parametrize("processor", ["aarch64", "x86_64"])
def test_macos_14_still_lacks_the_wheel_that_the_manual_names(processor):
    done = resolve(processor, "14.0")
    assert (done.returncode, "google-re2" in done.stderr) == (1, True), done.stderr
