"""Runs the examples of the manual's Python pages as a user would, and sees that a temporary cluster leaves nothing."""

import asyncio
import json
import os
import re
import signal
import subprocess
import sys
from pathlib import Path

import pytest

import capstan
from cluster.proc.layout import Layout
from cluster.supervisor.control_protocol import call_blocking
from tests.proc.harness import PATIENCE, running, until

pytestmark = pytest.mark.proc

GUIDE, REFERENCE = (
    (Path(__file__).parents[2] / page).read_text() for page in ("docs/guides/python.md", "docs/reference/python.md")
)
WEB = re.search(r"```yaml\n(.*?)```", GUIDE, re.DOTALL)[1]
CELLS = re.findall(r"```python\n(.*?)```", GUIDE + REFERENCE, re.DOTALL)
# In the guide's notebook, two cells go on from the one before them.
EXAMPLES = [CELLS[0], "".join(CELLS[1:4]), *CELLS[4:]]
KERNEL = """
import ast, asyncio, inspect, json, sys

async def run(cells):
    names = {"__name__": "__main__"}
    for cell in cells:
        tree = ast.parse(cell)
        if isinstance(last := tree.body[-1], ast.Expr):
            tree.body[-1] = ast.Assign([ast.Name("_", ast.Store())], last.value)
        code = compile(ast.fix_missing_locations(tree), "cell", "exec", ast.PyCF_ALLOW_TOP_LEVEL_AWAIT)
        if inspect.iscoroutine(started := eval(code, names)):
            await started
        if hasattr(shown := names.pop("_", None), "_repr_html_"):
            print(shown._repr_html_())

asyncio.run(run(json.load(sys.stdin)))
"""
"""Runs cells as Jupyter does: inside of a task, with `await` at the top, and showing the last value of each."""


@pytest.fixture
def environment(tmp_path):
    (tmp_path / "tmp").mkdir()
    return {**os.environ, "TMPDIR": str(tmp_path / "tmp"), "PYTEST_ADDOPTS": "", "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}


@pytest.mark.soak(number=[0, 2, 3, 5, 6, 7])
@pytest.mark.parametrize("number", range(8))
def test_example(number, tmp_path, environment):
    assert len(EXAMPLES) == 8
    (tmp_path / "web.yaml").write_text(WEB)
    (tmp_path / "test_example.py").write_text(re.sub(r"await main\(\)  # in a script: ", "", EXAMPLES[number]))
    runner = ["-m", "pytest", "-p", "capstan", "--basetemp", "base"] if "def test_" in EXAMPLES[number] else []
    words = [sys.executable, "-Werror", *runner, "test_example.py"]
    done = subprocess.run(words, cwd=tmp_path, env=environment, text=True, capture_output=True, timeout=3 * PATIENCE)
    assert (done.returncode, done.stderr) == (0, ""), done.stdout + done.stderr
    assert list((tmp_path / "tmp").glob("capstan-*/.capstan")) == []


@pytest.mark.soak
def test_the_examples_work_inside_of_a_running_event_loop(tmp_path, environment):
    (tmp_path / "web.yaml").write_text(WEB)
    words, pipes = [sys.executable, "-Werror", "-c", KERNEL], {"input": json.dumps(CELLS), "capture_output": True}
    done = subprocess.run(words, cwd=tmp_path, env=environment, text=True, timeout=8 * PATIENCE, **pipes)
    assert (done.returncode, done.stderr) == (0, ""), done.stdout + done.stderr
    for text in (re.search("<Cluster .*>", GUIDE)[0], "kubelet-0 (down)", "none for ", "real: ", "simulated: "):
        assert text in done.stdout


def test_a_cluster_of_processes_shows_itself_whatever_has_become_of_it(tmp_path):
    async def show_on_its_own_loop():
        async with await capstan.AsyncCluster.connect(directory=tmp_path) as twin:
            return twin._repr_html_()

    with capstan.Cluster.up(directory=tmp_path, masters=1, workers=1, runtime="simulated") as cluster:
        fault = cluster.poweroff("master-0")
        for shown in (cluster._repr_html_(), asyncio.run(show_on_its_own_loop())):
            assert "apiserver-0 (down)" in shown
            assert f">{fault.ids[0]}<" in shown
            assert "observer" not in shown
        (cluster.folder / "gym.json").write_text("{}")
        assert "poweroff" not in cluster._repr_html_()
        (cluster.folder / "gym.json").unlink()
        supervisor = call_blocking(Layout.of(cluster.folder).control, "ping")["pid"]
        os.kill(supervisor, signal.SIGSTOP)
        try:
            assert "no answer" in cluster._repr_html_()
        finally:
            os.kill(supervisor, signal.SIGCONT)
        capstan.Cluster.connect(directory=tmp_path).down()
        until(lambda: repr(cluster) == "<Cluster dev: 1 master, 1 worker, processes, stopped>")
        assert "stopped from outside" in cluster._repr_html_()
    assert "connect anew" in cluster._repr_html_()


@pytest.mark.soak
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
