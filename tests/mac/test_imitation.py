"""The imitation of macOS refuses what it claims to, and its list of names is typeshed's."""

import subprocess  # noqa: TID251  # the imitation begins with a new Python
import sys

import pytest

from tests.mac import SITE, imitating, typeshed

pytestmark = pytest.mark.slow

REFUSED = {
    "select.epoll": "AttributeError",
    "socket.SOCK_NONBLOCK": "AttributeError",
    "ctypes.CDLL(None).prctl": "AttributeError",
    "open('/proc/self/stat')": "FileNotFoundError",
    "os.readlink('/proc/self/cwd')": "FileNotFoundError",
    "socket.socket().bind(('127.0.0.2', 0))": "OSError",
    "socket.socket(socket.AF_UNIX).bind('\\0abstract')": "FileNotFoundError",
    "socket.socket(socket.AF_UNIX).bind('x' * 104)": "OSError",
    "os.fork() or os._exit(0)": "AssertionError",
    "[os.dup(1) for _ in range(256)]": "OSError",
}


@pytest.mark.skipif(sys.platform != "linux", reason="needs Linux: the imitation of macOS")
def test_it_refuses_what_a_mac_lacks(tmp_path):
    program = f"""
import ctypes, os, select, socket
for expression in {list(REFUSED)}:
    try:
        eval(expression)
    except Exception as error:
        print(type(error).__name__)
"""
    environment = imitating(traits=())
    done = subprocess.run([sys.executable, "-c", program], cwd=tmp_path, env=environment, capture_output=True)
    assert done.stdout.decode().split() == list(REFUSED.values()), done.stderr


def test_the_list_of_lacking_names_is_typesheds(rewrite):
    pytest.importorskip("mypy")
    if rewrite:
        (SITE / "lacking.txt").write_text(typeshed.table())
    assert (SITE / "lacking.txt").read_text() == typeshed.table(), "renew it with --rewrite"


def test_the_type_check_finds_a_name_that_is_not_guarded(tmp_path):
    pytest.importorskip("mypy")
    from tests.mac.type_check import missing_names

    planted = tmp_path / "planted.py"
    planted.write_text("import os, sys\nif sys.platform == 'linux':\n    os.splice\nos.splice\n")
    (found,) = missing_names([planted], tmp_path / "cache")
    assert 'planted.py:4: error: Module has no attribute "splice"' in found
