"""The tests of containers and images run without privileges, and the second account is a different one."""

import os
import re
import subprocess
from pathlib import Path

import pytest

from tests import accounts
from tests.lanes import ROOT
from tests.proc.harness import Command

pytestmark = pytest.mark.proc


def assert_ordinary(status):
    """Checks the text of a /proc/PID/status: the real, effective and saved user IDs, and the capabilities."""
    fields = dict(re.findall(r"^(\w+):\s*(.*)$", status, re.MULTILINE))
    assert set(fields["Uid"].split()) == {str(os.getuid())} != {"0"}
    assert int(fields["CapPrm"], 16) == 0


def test_a_test_is_stopped_by_permissions(tmp_path):
    assert 0 not in (os.getuid(), os.geteuid())
    (tmp_path / "shut").mkdir(0)
    with pytest.raises(PermissionError):
        (tmp_path / "shut" / "file").touch()
    (tmp_path / "shut").rmdir()


def test_its_programs_and_commands_cannot_become_root(tmp_path):
    assert_ordinary(subprocess.check_output(["cat", "/proc/self/status"], text=True))
    os.mkfifo(tmp_path / "never.tar")
    with Command(tmp_path, ["image", "load", "never.tar"]) as waiting:
        assert_ordinary(Path(f"/proc/{waiting.pid}/status").read_text())


def test_the_second_account_reads_only_what_is_open_to_all(tmp_path, other_account):
    for name, mode in (("open", 0o644), ("private", 0o660)):
        (tmp_path / name).write_text(f"{name}\n")
        (tmp_path / name).chmod(mode)
    done = other_account("id -u; cat open private")
    assert done.stdout.split() == [str(accounts.OTHER), "open"]
    assert "private: Permission denied" in done.stderr


def test_every_pattern_names_a_file():
    assert [pattern for pattern in accounts.ORDINARY if not any(ROOT.glob(pattern))] == []
