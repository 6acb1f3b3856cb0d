"""`python3 launch.py` finds or installs its libraries, and says in one sentence what stands in the way.

No test here reaches a registry: a stand-in for pip lends the libraries of this environment. `.ci/run` begins with a
real first start.
"""

import os
import shutil
import signal
import subprocess
import sys
import sysconfig
import venv
from pathlib import Path

import pytest
from packaging.requirements import Requirement

from cluster._base.libraries import ROOT, clone_project
from cluster._entrances.cli.startup import installer, interpreter
from tests.proc.harness import PATIENCE, until

pytestmark = pytest.mark.proc

PIP = f"""
import pathlib, sys, time
packages, folder = pathlib.Path(__file__).parent, pathlib.Path(sys.prefix)
with open(folder / "calls", "a") as calls:
    print(sys.argv[-1], file=calls)
assert "--prefer-binary" in sys.argv, "a Mac would have to compile the newest releases"
while (folder / "hold").exists():
    time.sleep(0.01)
if not (folder / "elsewhere").exists():
    lender = pathlib.Path({sysconfig.get_path("purelib")!r})
    (packages / "lent.pth").write_text(str(lender))
    for record in lender.glob("*.dist-info"):
        (packages / record.name).mkdir(exist_ok=True)
sys.exit((folder / "offline").exists())
"""
ONE_INSTALLATION = ["wheel", ".", "raftos==0.2.6"]


def packages_of(folder):
    return Path(sysconfig.get_path("purelib", vars={"base": str(folder)}))


class Machine:
    """Its `python3` has no libraries, and `venv` is the place of the clone's environment."""

    def __init__(self, folder):
        self.bare, self.venv = folder / "bare", folder / "a venv"
        venv.create(self.bare, symlinks=True)
        kept = {name: value for name, value in os.environ.items() if not name.startswith(("PIP_", "PYTHON"))}
        self.environment = kept | {"PATH": f"{self.bare}/bin:{os.defpath}", "CAPSTAN_VENV": str(self.venv)}
        self.environment |= {"PIP_NO_INDEX": "1", "PIP_CONFIG_FILE": os.devnull}

    def with_pip(self, *moods):
        venv.create(self.venv, symlinks=True)
        (packages_of(self.venv) / "pip.py").write_text(PIP)
        (packages_of(self.venv) / "pip-1.dist-info").mkdir()
        (packages_of(self.venv) / "pip-1.dist-info/INSTALLER").touch()
        for mood in moods:
            (self.venv / mood).touch()

    def pretend(self, code):
        (packages_of(self.bare) / "pretence.pth").write_text(f"import sys; {code}\n")

    def calls(self):
        return (self.venv / "calls").read_text().split() if (self.venv / "calls").exists() else []

    def start(self, line="python3 launch.py version", cwd=ROOT):
        pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "text": True}
        return subprocess.Popen(line.split(), cwd=cwd, env=self.environment, process_group=0, **pipes)

    def works(self, *line):
        """Returns the lines on standard error of a command that has to succeed."""
        status, out, said = ended(self.start(*line))
        assert (status, out[:8]) == (0, "capstan "), said
        return said

    def refusal(self, *line):
        status, out, said = ended(self.start(*line))
        (sentence,) = [line for line in said if not line.startswith("Installing")]
        assert (status, out, sentence[:7]) == (2, "", "error: ")
        return sentence


def ended(process):
    out, error = process.communicate(timeout=PATIENCE)
    return process.returncode, out, error.splitlines()


@pytest.fixture
def machine(tmp_path):
    return Machine(tmp_path)


@pytest.mark.fast
def test_it_installs_once_after_one_line_and_names_itself_as_typed(machine):
    machine.with_pip()
    (line,) = machine.works()
    assert line.startswith("Installing Capstan's libraries (pyzmq, ")
    assert line.endswith(f" into {machine.venv}.")
    assert machine.works() == []
    assert machine.calls() == ONE_INSTALLATION
    assert machine.refusal("python3 launch.py version --no").endswith("`python3 launch.py version --help`")
    assert machine.refusal("python ./launch.py lab list --no").endswith("`python ./launch.py lab list --help`")
    help_text = ended(machine.start("python3 launch.py --help"))[1]
    assert "Usage: python3 launch.py [" in help_text
    assert "capstan " not in help_text


@pytest.mark.fast
def test_a_python_with_the_libraries_is_used_as_it_is(machine):
    (packages_of(machine.bare) / "lent.pth").write_text(sysconfig.get_path("purelib"))
    assert machine.works() == []
    assert not machine.venv.exists()


@pytest.mark.fast
def test_an_installed_package_installs_nothing(tmp_path, monkeypatch):
    monkeypatch.setattr("cluster._base.libraries.ROOT", tmp_path)
    monkeypatch.setattr(interpreter, "unmet", list)
    monkeypatch.setattr(installer.Environment, "install", lambda *_, **__: pytest.fail("it installs"))
    interpreter.ensure_libraries(str(tmp_path / ".venv"))
    assert list(tmp_path.iterdir()) == []


def test_an_old_python_is_refused_unless_a_newer_one_has_made_the_environment(machine):
    machine.pretend("sys.version_info = (3, 9, 6); sys.version = '3.9.6 (main)'")
    assert "is Python 3.9.6; use a newer one, as in `python3.13 launch.py tour`" in machine.refusal()
    assert not machine.venv.exists()
    machine.with_pip()
    assert machine.refusal("python3 launch.py version --no").endswith("`python3 launch.py version --help`")


def test_a_python_without_venv_leaves_nothing_behind(machine):
    machine.pretend("sys.modules['ensurepip'] = None")
    assert "`sudo apt install python3-venv`" in machine.refusal()
    assert not machine.venv.exists()


def test_a_clone_that_cannot_be_written_is_named(machine):
    machine.pretend("import os; os.access = lambda path, mode: mode != os.W_OK")  # root could write anywhere
    assert f"in {ROOT} (Permission denied); clone Capstan into a folder that you can write" in machine.refusal()
    assert not machine.venv.exists()


def test_an_environment_whose_python_is_gone_is_left_to_its_owner(machine):
    (machine.venv / "bin").mkdir(parents=True)
    (machine.venv / "bin/python").symlink_to("/no/such/python")
    assert f"{machine.venv} is no working virtual environment; remove it" in machine.refusal()
    assert (machine.venv / "bin/python").is_symlink()


def test_a_new_environment_without_a_registry_is_finished_by_the_next_try(machine):
    assert "check that it reaches PyPI or your mirror" in machine.refusal()
    assert "No matching distribution" in (machine.venv / "capstan-install.log").read_text()
    assert (machine.venv / "bin/pip").exists()  # otherwise `pip` is the machine's, also after `activate`
    shutil.rmtree(packages_of(machine.venv) / "pip")
    (packages_of(machine.venv) / "pip.py").write_text(PIP)
    assert len(machine.works()) == 1


def test_an_environment_that_was_copied_with_its_clone_works_with_a_warning(machine):
    machine.with_pip()
    machine.works()
    original, copy = machine.venv, machine.venv.with_name("copy")
    shutil.copytree(original, copy, symlinks=True)
    machine.environment["CAPSTAN_VENV"] = str(copy)
    (warning,) = machine.works()
    assert warning.startswith(f"warning: {copy} was moved or copied from {original}, ")


@pytest.mark.fast
def test_a_failed_installation_is_not_taken_for_finished(machine):
    machine.with_pip("offline")
    assert machine.refusal() == machine.refusal()


def pulled(machine, requirement, module):
    """Leaves the environment as after a pull that has brought this requirement, and takes the registry away."""
    machine.with_pip()
    machine.works()
    packages = packages_of(machine.venv)
    (packages / "lent.pth").unlink()
    for entry in Path(sysconfig.get_path("purelib")).iterdir():
        if not entry.name.startswith((requirement, module, "pip", "__")) and not (packages / entry.name).exists():
            (packages / entry.name).symlink_to(entry)
    shutil.rmtree(next(packages.glob(f"{requirement}-*.dist-info")))
    (machine.venv / "calls").unlink()
    for mood in ("offline", "elsewhere"):
        (machine.venv / mood).touch()


def test_a_cluster_is_stopped_without_a_registry_after_a_pull(machine, tmp_path):
    machine.environment["XDG_STATE_HOME"] = str(tmp_path / "state")
    pulled(machine, "inotify_simple", "inotify_simple")
    launch = f"python3 {ROOT}/launch.py"
    complete = [sys.executable, ROOT / "launch.py", "-C", tmp_path]
    try:
        subprocess.run([*complete, "up", "--masters=1", "--workers=0"], env=machine.environment, check=True)
        assert "check that it reaches PyPI" in machine.refusal(f"{launch} up", tmp_path)
        calls = machine.calls()
        status, out, said = ended(machine.start(f"{launch} -C {tmp_path} down"))
        assert status == 0, said
        assert out == "cluster 'dev' is down\n"
        assert said[0].startswith(f"warning: {machine.venv} lacks inotify_simple>=")
        assert machine.calls() == calls
    finally:
        subprocess.run([*complete, "down", "--wipe"], env=machine.environment, check=False)


@pytest.mark.parametrize(
    "library", [("click", "click"), ("msgpack", "msgpack")], ids=["for the parser", "for the command"]
)
def test_a_command_that_needs_the_new_library_installs_it_after_all(library, machine, tmp_path):
    pulled(machine, *library)
    line = f"python3 launch.py -C {tmp_path} get pods"
    status, _, said = ended(machine.start(line))
    assert status == 2
    assert "check that it reaches PyPI" in said[-1]
    for mood in ("offline", "elsewhere"):
        (machine.venv / mood).unlink()
    assert "no cluster" in ended(machine.start(line))[2][-1]


def test_a_pip_that_installs_elsewhere_starts_no_endless_loop(machine):
    machine.with_pip("elsewhere")
    assert "lacks pyzmq>=26 although pip has installed it" in machine.refusal()


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGKILL])
def test_an_interrupted_installation_is_finished_by_the_next_try(number, machine):
    machine.with_pip("hold")
    process = machine.start()
    until(machine.calls)
    os.killpg(process.pid, number)
    status, _, said = ended(process)
    if number == signal.SIGINT:
        assert (status, said[1:]) == (
            130,
            ["error: the installation was interrupted; run the command again to finish it"],
        )
    half_unpacked = packages_of(machine.venv) / "half-9.dist-info"
    half_unpacked.mkdir()
    (machine.venv / "hold").unlink()
    machine.works()
    assert machine.calls()[1:] == ONE_INSTALLATION
    assert not half_unpacked.exists()


def test_the_second_of_two_first_starts_waits_for_the_first(machine):
    machine.with_pip("hold")
    first = machine.start()
    until(machine.calls)
    second = machine.start()
    waiting = second.stderr.readline()
    (machine.venv / "hold").unlink()
    assert [ended(first)[0], ended(second)[0]] == [0, 0]
    assert waiting.startswith("Waiting for another command")
    assert machine.calls() == ONE_INSTALLATION


@pytest.mark.fast
@pytest.mark.parametrize("version", ["0.1", "3.9.1", "3.12", "26.0.0", "100"])
@pytest.mark.parametrize("platform", ["linux", "darwin", "win32"])
def test_the_requirements_are_read_as_pip_reads_them(platform, version, tmp_path, monkeypatch):
    lines, expected = clone_project()["dependencies"], []
    for requirement in map(Requirement, lines):
        (tmp_path / f"{requirement.name.replace('-', '_')}-{version}.dist-info").mkdir(exist_ok=True)
        if str(requirement.specifier).startswith("<"):
            continue  # such a bound is for installers, and a user may have compiled a later release
        applies = not requirement.marker or requirement.marker.evaluate({"sys_platform": platform})
        if applies and version not in requirement.specifier:
            expected.append(f"{requirement.name}{requirement.specifier}")
    with monkeypatch.context() as patch:
        patch.setattr(sys, "path", [str(tmp_path)])
        patch.setattr(sys, "platform", platform)
        found = interpreter.unmet(lines)
    assert found == expected
