"""A command that is killed leaves nothing in the system's temporary folder."""

import os
import signal
import subprocess
import sys

import pytest

from capstan.cli.main import main
from cluster.proc.scratch import scratch_folder
from cluster.supervisor.os_process import descendants
from tests.capstan.course.labs.folders import solve
from tests.proc.harness import until

pytestmark = pytest.mark.proc


def kill_when_busy(folder, *words):
    """Kills the command as soon as it has a temporary folder, and waits until that is gone."""
    temporary = folder / "tmp"
    temporary.mkdir()
    program = "import sys; from capstan.cli.main import main; main(sys.argv[1:])"
    environment = {**os.environ, "TMPDIR": str(temporary)}
    with subprocess.Popen([sys.executable, "-c", program, "-C", folder, *words], env=environment) as command:
        try:
            until(lambda: list(temporary.glob("capstan-*")))
            # The command's processes begin right after the one that watches the folder.
            until(lambda: len(descendants(command.pid)) > 1)
        finally:
            command.kill()
    assert command.returncode == -signal.SIGKILL
    until(lambda: not list(temporary.iterdir()))


def test_a_killed_grading(tmp_path):
    (tmp_path / "key").write_text("0123456789abcdef")
    assert main(["-C", str(tmp_path), "lab", "start", "2", "ada", "--student", "ada"]) == 0
    solve(tmp_path / "ada", "2", "ada")
    kill_when_busy(tmp_path, "lab", "grade", "ada", "--key", "key", "--jobs", "1")


def test_a_killed_sweep_on_real_processes(tmp_path):
    (tmp_path / "s.yaml").write_text(
        "capstan: 1\ncluster: {profile: fast, masters: 1, workers: 0}\nduration: 60s\nchecks: [steady-state]\n"
    )
    (tmp_path / "sweep.yaml").write_text("sweep: 1\nscenario: s.yaml\nseeds: 2\n")
    kill_when_busy(tmp_path, "sweep", "sweep.yaml", "--world", "proc", "--jobs", "1")


def test_a_folder_is_removed_at_the_end_of_its_block():
    with scratch_folder() as folder:
        (folder / "closed").mkdir(0)
    assert not folder.exists()
