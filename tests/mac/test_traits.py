"""Each trait of the imitation shows, and the part of Capstan that it concerns is right in spite of it.

tests/proc/test_without_linux.py runs whole clusters under all traits at once.
"""

import os
import subprocess  # noqa: TID251  # the imitation begins with a new Python
import sys
from pathlib import Path
from textwrap import dedent
from types import SimpleNamespace

import pytest

from cluster.base import program
from cluster.proc import host
from tests.lanes import ROOT
from tests.mac import imitating
from tests.mac.site.mac_traits import TRAITS

pytestmark = [pytest.mark.slow, pytest.mark.skipif(sys.platform != "linux", reason="needs Linux: the imitation")]

SERVER_ON_ALL_ADDRESSES = """
import socket
server = socket.socket()
server.setsockopt(socket.SOL_SOCKET, 25, b"lo")  # SO_BINDTODEVICE keeps other machines out
server.bind(("0.0.0.0", 0))
server.listen()
port = server.getsockname()[1]
"""
SIGNS = {
    "page": "import mmap, resource; shows = mmap.PAGESIZE == resource.getpagesize() == 16384",
    "waitid": """
        import os, signal, subprocess
        child = subprocess.Popen(["sleep", "600"])
        child.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, child.pid, os.WSTOPPED | os.WNOWAIT)
        found = os.waitid(os.P_PID, child.pid, os.WEXITED | os.WNOHANG)
        shows = found is not None and found.si_code == os.CLD_STOPPED
        child.kill()
        child.wait()
    """,
    "zombies": """
        import os, psutil, subprocess
        child = subprocess.Popen(["true"], process_group=0)
        while psutil.Process(child.pid).status() != "zombie":
            pass
        try:
            shows = bool(os.killpg(child.pid, 0))
        except PermissionError:
            shows = True
    """,
    "slept": "import time, uvloop; shows = uvloop.new_event_loop().time() > time.monotonic() + 0.5",
    "framework": "import sys; shows = sys.orig_argv[0].endswith('Python.app/Contents/MacOS/Python')",
    "finder": "import os; os.makedirs('.capstan/dev'); shows = {'.DS_Store', '._dev'} < set(os.listdir('.capstan'))",
    "wildcard": SERVER_ON_ALL_ADDRESSES
    + "try:\n    shows = bool(socket.create_server(('127.0.0.1', port)))\nexcept OSError:\n    shows = False",
}
"""For each trait, a program that sets `shows`."""


def printed(source, folder, traits=None):
    environment = imitating(os.environ | {"PYTHONPATH": str(ROOT)}, traits)
    folder.mkdir(exist_ok=True)
    done = subprocess.run([sys.executable, "-c", source], cwd=folder, env=environment, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    return done.stdout.strip()


@pytest.mark.parametrize("name", TRAITS)
def test_a_trait_shows_unless_it_is_turned_off(name, tmp_path):
    source = f"{dedent(SIGNS[name])}\nprint(shows)"
    assert printed(source, tmp_path / "on") == "True"
    assert printed(source, tmp_path / "off", [other for other in TRAITS if other != name]) == "False"


def test_a_server_on_all_addresses_takes_a_port(tmp_path):
    source = f"""{SERVER_ON_ALL_ADDRESSES}
from cluster.supervisor.registry import is_free
print(is_free("127.0.0.1", port))
server.close()
print(is_free("127.0.0.1", port))
"""
    assert printed(source, tmp_path).split() == ["False", "True"]


def test_the_times_of_a_process_are_the_kernels_in_seconds(tmp_path):
    if not Path("/proc/self/schedstat").exists():
        pytest.skip("this kernel has no scheduler statistics")

    def from_kernel():
        return [int(number) / 1e9 for number in Path(f"/proc/{os.getpid()}/schedstat").read_text().split()[:2]]

    source = f"""
from cluster.supervisor.os_process import core_times
assert core_times(0) is None
print(*core_times({os.getpid()}))
"""
    before, found, after = from_kernel(), printed(source, tmp_path).split(), from_kernel()
    for least, seconds, most in zip(before, map(float, found), after, strict=True):
        assert least - 1e-6 <= seconds <= most + 1e-6


def test_a_hosts_clock_follows_its_loop_through_a_sleep_and_keeps_its_fractions(monkeypatch):
    """The fence of leader election compares the two, and the store's timers pass one to the other."""
    awake, slept = 100.0, 3600.0
    monkeypatch.setattr(host, "time", SimpleNamespace(monotonic=lambda: awake))
    loop = SimpleNamespace(time=lambda: (awake + slept) * 1000 // 1 / 1000)
    clock = host.ProcClock(SimpleNamespace(drifting_loop=None), loop)
    assert clock.monotonic() == loop.time() == 3700
    awake += 0.0005
    assert (clock.monotonic(), loop.time()) == (pytest.approx(3700.0005, abs=1e-9), 3700)
    slept += 60
    assert clock.monotonic() == loop.time() == 3760


@pytest.mark.parametrize(
    ("executable", "is_virtual", "word"),
    [
        ("cellar/python3.13", False, "python3"),
        ("bin/python3.14", False, "python3.14"),
        ("venv/python3", True, "{}/venv/python3"),
        ("bin/python3", True, "python3"),
    ],
)
def test_a_framework_build_is_named_by_a_word_that_starts_it(executable, is_virtual, word, tmp_path, monkeypatch):
    for name in ("cellar", "bin", "venv"):
        (tmp_path / name).mkdir()
    for name in ("cellar/python3.13", "bin/python3.14"):
        (tmp_path / name).touch(0o755)
    for name in ("bin/python3", "venv/python3"):
        (tmp_path / name).symlink_to(tmp_path / "cellar/python3.13")
    monkeypatch.setenv("PATH", str(tmp_path / "bin"))
    python = SimpleNamespace(executable=str(tmp_path / executable), base_prefix="base", prefix="base")
    if is_virtual:
        python.prefix = "venv"
    monkeypatch.setattr(program, "sys", python)
    assert program.typed_python("/Library/Python.app/Contents/MacOS/Python") == word.format(tmp_path)


def test_hints_of_a_framework_build_begin_as_they_were_typed(tmp_path):
    environment = imitating() | {"PATH": os.path.dirname(sys.executable), "XDG_STATE_HOME": str(tmp_path)}
    command = ["python3", "launch.py", "-C", str(tmp_path), "status"]
    done = subprocess.run(command, cwd=ROOT, env=environment, capture_output=True, text=True)
    assert "`python3 launch.py " in done.stderr
