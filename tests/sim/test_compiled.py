"""Compiled cores do what plain ones do, and are used only where they may be."""

import os
import shutil
import subprocess
import sys
import tomllib

import pytest

from bench.sim_cores import play_on_both
from cluster.base import compiled
from cluster.base.compiled.build import SOURCES
from cluster.base.installation import ROOT
from tests.lanes import asked_seeds

pytestmark = pytest.mark.slow

needs_library = pytest.mark.skipif(bool(compiled.obstacle()), reason="run `make cores`")
WHICH = "import store.raft.log as m; print('plain' if m.__file__.endswith('.py') else 'compiled')"
LAYOUT = """
import importlib, sys
for name in sys.argv[1:]:
    module = importlib.import_module(name.removesuffix(".py").replace("/", "."))
    assert not module.__file__.endswith(".py"), name
    for each in vars(module).values():
        if isinstance(each, type) and 0 < each.__weakrefoffset__ == each.__dictoffset__:
            print(each)
"""


def python(*words, cwd=ROOT, cores="", **variables):
    environment = os.environ | {compiled.VARIABLE: cores} | variables
    done = subprocess.run([sys.executable, *words], cwd=cwd, env=environment, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    return (done.stderr + done.stdout).strip()


@pytest.fixture
def copy(tmp_path):
    for name in ("cluster", "store"):
        shutil.copytree(ROOT / name, tmp_path / name, symlinks=True, ignore=lambda *_: ["__pycache__"])
    return tmp_path


@needs_library
def test_store_runs_have_the_same_digests(request):
    pairs = list(play_on_both(range(4 * (asked_seeds(request.config) or 2))))
    assert {(plain.is_compiled, fast.is_compiled) for plain, fast in pairs} == {(False, True)}
    assert [seed for seed, (plain, fast) in enumerate(pairs) if plain.digest != fast.digest] == []
    assert len({plain.digest for plain, _ in pairs}) == len(pairs)


@needs_library
def test_no_class_keeps_attributes_where_the_collector_looks_for_weak_references():
    assert python("-c", LAYOUT, *SOURCES, cores="compiled") == ""


@needs_library
@pytest.mark.parametrize(
    ("command", "cores", "used"),
    [("run", "", "compiled"), ("run", "plain", "plain"), ("lab", "", "plain"), ("zoo", "compiled", "plain")],
)
def test_which_cores_a_command_gets(command, cores, used):
    program = f"import atexit, launch; atexit.register(exec, {WHICH!r}, {{}}); launch.main()"
    assert python("-c", program, command, "--help", cores=cores).split()[-1] == used


def test_a_program_gets_plain_cores():
    assert python("-c", WHICH) == "plain"


@needs_library
def test_an_edit_of_the_source_counts_at_once(copy):
    assert python("-c", WHICH, cwd=copy, cores="compiled") == "compiled"
    with (copy / "store/raft/quorum.py").open("a") as file:
        file.write("EDITED = True\n")
    assert python("-c", WHICH, cwd=copy, cores="compiled") == "plain"
    assert "store/raft/quorum.py has changed" in compiled.obstacle(copy)


def test_without_a_compiler_the_cores_stay_plain(copy):
    shutil.rmtree(copy / compiled.LIBRARY, ignore_errors=True)
    assert "no C compiler 'absent-cc'" in python("-m", "cluster.base.compiled.build", cwd=copy, CC="absent-cc")
    assert python("-c", WHICH, cwd=copy, cores="compiled") == "plain"


@pytest.mark.parametrize(("cores", "status"), [("", 0), ("compiled", 1)])
def test_the_build_of_a_wheel_compiles_only_if_it_is_asked_to(cores, status, copy):
    shutil.rmtree(copy / compiled.LIBRARY, ignore_errors=True)
    command = [sys.executable, "-c", "from cluster.base.compiled.wheel import _library; assert _library() == []"]
    environment = os.environ | {compiled.VARIABLE: cores, "CC": "absent-cc"}
    done = subprocess.run(command, cwd=copy, env=environment, capture_output=True, text=True)
    assert done.returncode == status
    assert ("error: CAPSTAN_CORES is compiled" in done.stderr) == bool(status)
    assert ("no C compiler 'absent-cc'" in done.stdout + done.stderr) == bool(status)


@pytest.mark.parametrize(("cores", "wanted"), [("", ()), ("compiled", compiled.COMPILER)])
def test_a_build_fetches_the_compiler_only_if_it_compiles(cores, wanted, tmp_path):
    project = tomllib.loads((ROOT / "pyproject.toml").read_text())
    assert [name for name in project["build-system"]["requires"] if "mypy" in name] == []
    assert compiled.COMPILER[0] in project["project"]["optional-dependencies"]["dev"]
    (tmp_path / "pyproject.toml").write_text('[project]\nname = "empty"\nversion = "1"\n')
    ask = f"import {project['build-system']['build-backend']} as b; print(b.get_requires_for_build_wheel())"
    assert python("-c", ask, cwd=tmp_path, cores=cores).splitlines()[-1] == str(list(wanted))


def test_a_misspelt_choice_is_named():
    assert "'fast' is taken for plain; use plain or compiled" in python("launch.py", "--help", cores="fast")
