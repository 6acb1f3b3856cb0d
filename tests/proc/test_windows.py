"""Native Windows gets one sentence that names WSL2 at every way in, and no traceback.

Windows is imitated: `sys.platform` is "win32", and modules and names that typeshed denies it are hidden. `os.name`
stays, because pathlib makes no WindowsPath on another system.
"""

import ast
import os
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest

from cluster.base.windows import REFUSAL

ROOT = Path(__file__).resolve().parents[2]
MISSING_MODULES = "fcntl grp pty pwd readline resource syslog termios tty uvloop"
MISSING_NAMES = {
    "os": "O_CLOEXEC O_DIRECTORY O_NOFOLLOW O_NONBLOCK WNOHANG chown fork geteuid getgid getuid killpg mkfifo "
    "register_at_fork sched_getaffinity setsid sysconf uname wait4 waitid",
    "select": "epoll poll",
    "signal": "SIGALRM SIGCHLD SIGCONT SIGHUP SIGKILL SIGPIPE SIGPROF SIGSTOP SIGTRAP SIGUSR1 alarm setitimer",
    "socket": "AF_UNIX SCM_RIGHTS SOCK_NONBLOCK SO_PEERCRED",
}
IMITATION = f"""
import os, select, signal, socket, sys
import random, shutil, subprocess, tempfile  # on Windows these take another way, which needs its modules
sys.platform = "win32"
sys.modules.update(dict.fromkeys({MISSING_MODULES!r}.split()))
for module, names in {MISSING_NAMES}.items():
    for name in names.split():
        vars(sys.modules[module]).pop(name, None)
"""
TESTS = """
import capstan

def test_unrelated():
    pass

def test_wrong():
    raise KeyError("its own mistake")

def test_fixture(capstan_cluster):
    pass
"""


@pytest.fixture
def windows(tmp_path):
    """Runs Python in an empty folder. `imitation` is the module that turns it into that of Windows."""

    def run(*words, imitation="sitecustomize"):
        (tmp_path / f"{imitation}.py").write_text(IMITATION)
        environment = os.environ | {
            "PYTHONPATH": f"{tmp_path}{os.pathsep}{ROOT}",
            "CAPSTAN_VENV": str(tmp_path / ".venv"),
            "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
        }
        return subprocess.run([sys.executable, *words], cwd=tmp_path, env=environment, capture_output=True, text=True)

    return run


def installed_program():
    module, function = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["scripts"]["capstan"].split(":")
    return f"from {module} import {function}; {function}()"


@pytest.mark.parametrize(
    "words",
    [
        pytest.param((ROOT / "launch.py", "tour"), id="clone"),
        pytest.param(("-m", "launch", "lab", "list"), id="module"),
        pytest.param(("-c", installed_program(), "run", "failover-off", "--world", "sim"), id="installed"),
        pytest.param(
            ("-c", "import runpy, sys; sys.version_info = (3, 9); runpy.run_module('launch', None, '__main__')"),
            id="old-python",
        ),
    ],
)
def test_a_command_is_refused_before_anything_is_installed(windows, words, tmp_path):
    done = windows(*words)
    assert (done.returncode, done.stdout, done.stderr) == (2, "", f"error: {REFUSAL}\n")
    assert "WSL2" in done.stderr
    assert not (tmp_path / ".venv").exists()


def test_an_old_python_can_read_the_sentence():
    tree = ast.parse((ROOT / "cluster/base/windows.py").read_text(), feature_version=(3, 6))
    assert "__future__" not in ast.dump(tree)


@pytest.mark.slow
@pytest.mark.parametrize(
    "words",
    [
        ("-m", "bench"),
        ("-m", "cluster.proc.spawned"),
        ("-c", "from capstan import Cluster"),
        ("-c", "from capstan.testing.fixture import Cluster"),
        ("-c", "from cluster.labs.raft import *"),
        ("-c", "import capstan.execution.runner"),
        ("-c", "import nodes.proxy.table"),
        ("-c", "import store.member"),
    ],
    ids=lambda words: words[1],
)
def test_a_program_ends_with_the_sentence(windows, words):
    done = windows(*words)
    assert (done.returncode, done.stdout, done.stderr) == (1, "", f"ImportError: {REFUSAL}\n")


def test_every_name_is_refused_and_a_later_mistake_keeps_its_traceback(windows):
    program = """
import capstan
for name in dir(capstan):
    try:
        print(getattr(capstan, name))
    except ImportError as error:
        print(error, *error._render_traceback_(), sep="\\n")
import no_such_module
"""
    done = windows("-c", program)
    assert set(done.stdout.splitlines()) == {REFUSAL}
    assert done.stderr.startswith("Traceback")
    assert done.stderr.endswith("No module named 'no_such_module'\n")


def test_the_step_that_pip_runs_to_build_a_wheel_is_not_refused(windows):
    done = windows("-m", "cluster.base.compiled.build", "--list")
    assert (done.returncode, done.stderr) == (0, "")


def run_pytest(windows, plugin):
    """pytest is imported before the imitation, since it would import modules of Windows itself."""
    options = ["-q", "-s", "-rN", "--continue-on-collection-errors", "-p", "no:cacheprovider", "-p", plugin]
    program = f"import pdb, pytest, _pytest.config as c; c.get_config(); import imitation; pytest.main({options})"
    return windows("-c", program, imitation="imitation").stdout


def test_the_plugin_refuses_only_its_fixture(windows, tmp_path):
    (tmp_path / "test_project.py").write_text(TESTS)
    output = run_pytest(windows, "capstan._pytest_plugin")
    assert "1 failed, 1 passed, 1 error" in output
    assert f"_\n{REFUSAL}\n=" in output
    assert 'raise KeyError("its own mistake")' in output


@pytest.mark.slow
def test_the_plugin_reports_an_import_in_a_test_with_the_sentence_alone(windows, tmp_path):
    (tmp_path / "test_early.py").write_text("from capstan.testing.fixture import Cluster")
    (tmp_path / "test_late.py").write_text(f"{TESTS}\ndef test_name():\n    capstan.Cluster.simulated()")
    output = run_pytest(windows, "capstan._pytest_plugin")
    assert "2 failed, 1 passed, 2 errors" in output
    assert output.count(f"_\n{REFUSAL}\n") == output.count(REFUSAL) == 3
    assert 'raise KeyError("its own mistake")' in output
