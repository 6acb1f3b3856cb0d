"""A small project with a history in git, our plugins, and a record that was made with real probes."""

import os
import shutil
import site
import subprocess  # noqa: TID251  # for git, make and pytest
import sys
from pathlib import Path

import pytest

from tests.lanes import ROOT
from tests.usage import record
from tests.usage.__main__ import renewed
from tests.usage.record import Record
from tests.usage.recording import Recording

FILES = {
    ".ignore": "tests/quick\ntests/usage\n",  # without our source, ruff would sort their imports otherwise
    "shop/__init__.py": "",
    "shop/rates.txt": "19",
    "shop/limits.py": "MOST = 3\nLEAST = 1\n",
    "shop/prices.py": """
from functools import cache
from pathlib import Path

from shop import limits


def tax():
    return int(Path(__file__).with_name("rates.txt").read_text())


@cache
def factor():
    return 100 + tax()


def double(number):
    return 2 * number


SIZES = [double(1)]


def smallest():
    return SIZES[0]


class Cart:
    room = limits.MOST

    def fits(self, number):
        return number <= self.room


def in_child():
    return 1


def in_fork():
    return 2


def in_fixture():
    return 3


def unused():
    return 4


def in_thread():
    return 5


@cache
def waiting(thread):
    thread.start()
    thread.join()
""",
    "tests/test_cached.py": "from shop import prices\n\n\ndef test_it():\n    assert prices.factor() == 119\n",
    "tests/test_cached_again.py": "from shop import prices\n\n\ndef test_it():\n    assert prices.factor() > 0\n",
    "tests/test_cart.py": "from shop.prices import Cart\n\n\ndef test_it():\n    assert Cart().fits(3)\n",
    "tests/test_sizes.py": "from shop import prices\n\n\ndef test_it():\n    assert prices.smallest() == 2\n",
    "tests/test_fixture.py": """
import pytest

from shop import prices


@pytest.fixture(scope="module")
def three():
    return prices.in_fixture()


def test_first(three):
    assert three


def test_second(three):
    assert three == 3
""",
    "tests/test_child.py": """
import subprocess  # noqa: TID251
import sys

import pytest

CODE = "import os, shop.prices as p; print(p.in_child(), flush=True); os.kill(os.getpid(), 9)"


@pytest.mark.PROC
def test_it():
    assert subprocess.run([sys.executable, "-S", "-c", CODE], env={}, capture_output=True).stdout == b"1\\n"
""".replace("PROC", "proc"),  # so that this folder is not taken for one that has the marker
    "tests/test_thread.py": """
from threading import Thread  # noqa: TID251

from shop import prices


def test_it():
    prices.waiting(Thread(target=prices.in_thread))
""",
    "tests/test_fork.py": """
import os

from shop import prices


def test_it():
    if not (child := os.fork()):
        os._exit(prices.in_fork())
    assert os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]) == 2
""",
}
CONFTEST = """
pytest_plugins = ["tests.tiers"]


def pytest_addoption(parser):
    parser.addoption("--lane")
"""
OURS = ("Makefile", "pyproject.toml", ".gitignore")
OUR_TESTS = ("__init__.py", "lanes.py", "tiers.py", "skips.py", "record_durations.py", "constraints.txt")


class Project:
    def __init__(self, root: Path) -> None:
        self.root = root

    def run(self, *words, **variables):
        environment = {name: value for name, value in os.environ.items() if not name.startswith(("PYTEST_", "MAKE"))}
        plugins = "pytest_timeout,_hypothesis_pytestplugin"
        environment |= {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "PYTEST_PLUGINS": plugins, **variables}
        return subprocess.run(words, cwd=self.root, env=environment, capture_output=True, text=True)

    def git(self, line):
        identity = ("-c", "user.name=Test", "-c", "user.email=test@example.org", "-c", "commit.gpgsign=false")
        assert self.run("git", *identity, *line.split()).returncode == 0

    def commit(self):
        self.git("add --all")
        self.git("commit --message change")

    def write(self, path, text):
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_text(text.lstrip())

    def replace(self, path, old, new):
        text = (self.root / path).read_text()
        assert old in text
        self.write(path, text.replace(old, new))

    def renew(self, folder, old, *files):
        """Does what `make usage` does, but with this interpreter and in one lane."""
        recording = Recording(folder)
        self.git(f"clone . {recording.clone}")
        recording.instrument()
        options = ("-p", "tests.usage.plugin", "--lane", "plain", *files)
        # Without -S, the probes of an outer recording would be imported first.
        path = os.pathsep.join([str(recording.probes), *site.getsitepackages()])
        done = Project(recording.clone).run(sys.executable, "-S", "-m", "pytest", *options, PYTHONPATH=path)
        assert done.returncode == 0, done.stdout + done.stderr
        renewed(old, recording).write(self.root / record.PATH)
        self.commit()


@pytest.fixture(scope="session")
def recorded(tmp_path_factory):
    project = Project(tmp_path_factory.mktemp("recorded"))
    for path, text in (FILES | {"tests/conftest.py": CONFTEST}).items():
        project.write(path, text)
    for path in [*OURS, *(f"tests/{name}" for name in OUR_TESTS)]:
        shutil.copy(ROOT / path, project.root / path)
    for package in ("tests/quick", "tests/usage"):
        ignored = shutil.ignore_patterns("__pycache__", "test_*", "conftest.py", "*.xz")
        shutil.copytree(ROOT / package, project.root / package, ignore=ignored)
    project.git("init")
    project.commit()
    project.renew(tmp_path_factory.mktemp("recording"), Record())
    return project


@pytest.fixture
def project(recorded, tmp_path):
    recorded.git(f"clone . {tmp_path / 'project'}")
    return Project(tmp_path / "project")
