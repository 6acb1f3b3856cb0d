"""Runs the examples of docs/reference/python.md as a user would, and sees that a temporary cluster leaves nothing."""

import os
import re
import signal
import subprocess
import sys
from pathlib import Path

import pytest

import capstan
from tests.proc.harness import PATIENCE, running, until

pytestmark = pytest.mark.proc

PAGE = (Path(__file__).parents[2] / "docs/reference/python.md").read_text()
WEB = re.search(r"```yaml\n(.*?)```", PAGE, re.DOTALL)[1]
EXAMPLES = re.findall(r"```python\n(.*?)```", PAGE, re.DOTALL)


@pytest.fixture
def environment(tmp_path):
    (tmp_path / "tmp").mkdir()
    return {**os.environ, "TMPDIR": str(tmp_path / "tmp"), "PYTEST_ADDOPTS": "", "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}


@pytest.mark.parametrize("number", range(8))
def test_example(number, tmp_path, environment):
    assert len(EXAMPLES) == 8
    (tmp_path / "web.yaml").write_text(WEB)
    (tmp_path / "test_example.py").write_text(EXAMPLES[number])
    runner = ["-m", "pytest", "-p", "capstan", "--basetemp", "base"] if "def test_" in EXAMPLES[number] else []
    words = [sys.executable, "-Werror", *runner, "test_example.py"]
    done = subprocess.run(words, cwd=tmp_path, env=environment, text=True, capture_output=True, timeout=3 * PATIENCE)
    assert (done.returncode, done.stderr) == (0, ""), done.stdout + done.stderr
    assert list((tmp_path / "tmp").glob("capstan-*/.capstan")) == []


def test_a_cluster_of_processes_is_asked_whether_its_application_survives(tmp_path):
    steps = []
    with running(tmp_path), capstan.Cluster.connect(directory=tmp_path) as cluster:
        with pytest.raises(capstan.UsageError, match="has no Service"):
            cluster.survive()
        cluster.apply(WEB)
        answer = cluster.survive(faults=["control-plane"], out=tmp_path / "answer", on_progress=steps.append)
        assert cluster.status().rules == ()
    assert (answer.on, answer.table["control-plane"]["web"].outcome) == ("dev", "unharmed")
    assert [step.moment for step in steps] == ["the control plane is away"]
    assert (tmp_path / "answer/survive.json").exists()


def test_a_simulated_cluster_refuses_survive_with_a_remedy():
    with capstan.Cluster.simulated(masters=1, workers=0) as cluster:
        with pytest.raises(capstan.UsageError, match=r'capstan.survive\(PATH, world="sim"\)'):
            cluster.survive()


@pytest.mark.parametrize("number", [signal.SIGKILL, signal.SIGINT], ids=["killed", "interrupted"])
def test_a_temporary_cluster_ends_with_its_program(number, tmp_path, environment):
    program = """if True:
        import capstan
        with capstan.Cluster.up(masters=1, workers=0, profile="kubernetes") as cluster:
            print(cluster.directory, flush=True)
            cluster.wait("nodes = 7", within="1h")
    """
    words, pipe = [sys.executable, "-c", program], subprocess.PIPE
    with subprocess.Popen(words, env=environment, stdout=pipe, stderr=subprocess.STDOUT, text=True) as process:
        directory = Path(process.stdout.readline().strip())
        assert (directory / ".capstan" / "dev" / "kubeconfig").exists(), process.stdout.read()
        process.send_signal(number)
        process.communicate(timeout=PATIENCE)
    until(lambda: not directory.exists())
