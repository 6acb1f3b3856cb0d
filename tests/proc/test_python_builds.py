"""Capstan needs none of the names that only some builds of Python have on Linux."""

import re
import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = pytest.mark.proc

ROOT = Path(__file__).resolve().parents[2]
# Python offers these only if the headers that it was built against had them; without them, closerange takes minutes.
OPTIONAL = (
    r"os\.(closerange|unshare)|os\.(memfd_create|MFD_\w+|pidfd_open|P_PIDFD|copy_file_range|RWF_\w+|eventfd\w*|getrandom|setns|timerfd_\w+)"
    r"|setsid=True|signal\.pidfd_send_signal|select\.EPOLLEXCLUSIVE|fcntl\.F_\w*SEAL\w*"
    r"|socket\.(IPPROTO_MPTCP|SO_INCOMING_CPU|TCP_NOTSENT_LOWAT)"
)
REMOVE = f"""
import fcntl, os, re, select, signal, socket, sys
for module in (fcntl, os, select, signal, socket):
    for name in dir(module):
        if re.fullmatch({OPTIONAL!r}, f"{{module.__name__}}.{{name}}"):
            delattr(module, name)
assert not hasattr(os, "pidfd_open")
"""


def without_optional_names(code, *words):
    command = [sys.executable, "-c", REMOVE + code, *words]
    return subprocess.run(command, cwd=ROOT, capture_output=True, text=True)


def test_the_source_uses_no_optional_name():
    used = [
        f"{path.relative_to(ROOT)}: {found[0]}"
        for package in ("capstan", "cluster", "nodes", "store", "bench", "labs", "scenarios")
        for path in (ROOT / package).rglob("*.py")
        for found in re.finditer(rf"\b({OPTIONAL})\b", path.read_text())
    ]
    assert used == [], "call it through cluster/proc/syscalls.py"


@pytest.mark.parametrize("kernel", ["", "syscalls._CLOSE_RANGE = -1"], ids=["recent", "without close_range"])
def test_all_descriptors_are_closed_but_those_that_are_kept(kernel):
    code = f"""
from cluster.proc import syscalls
{kernel}
for fd in (3, 4, 5, 6, 100, 900):
    os.dup2(1, fd)
syscalls.close_all_but([100, 4, 5, 1])
print([fd for fd in range(1000) if os.path.lexists(f"/proc/self/fd/{{fd}}")])
"""
    assert without_optional_names(code).stdout == "[0, 1, 2, 4, 5, 100]\n"


def test_the_ingress_loads_its_certificate():
    done = without_optional_names("from nodes.addons.ingress.certificates import server_context; server_context(None)")
    assert (done.returncode, done.stderr) == (0, "")


def test_a_container_with_input_reports_how_its_command_ended(tmp_path):
    code = "from nodes.runtime.programs.shim import main; sys.exit(main(sys.argv[1:]))"
    done = without_optional_names(code, str(tmp_path), "0", "0", "sh", "-c", "exit 7")
    assert (done.returncode, done.stderr) == (7, "")
