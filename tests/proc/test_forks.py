"""A command that forks its workers has no thread at that moment, so no worker can inherit a lock that is held."""

import os
import shutil
import subprocess
import sys

import pytest

from cluster.base.libraries import ROOT
from tests.proc.harness import PATIENCE

pytestmark = pytest.mark.proc


@pytest.mark.parametrize(
    "line",
    [
        "lab grade ada bo --lab 1 --key key --jobs 2",
        "lab check ada --jobs 2",
        "zoo --scenario names --seeds 2 --jobs 2",
        "failures link disk --masters 1 --for 5s --jobs 2",
    ],
)
def test_python_has_no_warning_for_it(line, tmp_path):
    def capstan(words):
        command = [sys.executable, ROOT / "launch.py", *words.split()]
        environment = os.environ | {"PYTHONWARNINGS": "error"}
        done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, timeout=PATIENCE)
        assert (done.returncode in (0, 1), "Warning" in done.stdout + done.stderr) == (True, False), done.stderr
        return done.stdout

    (tmp_path / "key").write_text("0123456789abcdef")
    for student in ("ada", "bo"):
        capstan(f"lab start 1 {student} --student {student}")
        shutil.copy(ROOT / "labs/01-once/reference/once.py", tmp_path / student)
    assert capstan(line)
