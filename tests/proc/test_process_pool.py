"""The workers of a command's pool end with the command, even in the middle of a task."""

import os
import signal
import subprocess
import sys
from contextlib import suppress

import pytest

from cluster.base.libraries import ROOT
from tests.proc.harness import PATIENCE

pytestmark = pytest.mark.proc

COMMAND = """
import os, signal, sys, time
from capstan.cli.process_pool import process_pool

def work():
    os.write(1, b"at work\\n")
    time.sleep(3600)

if __name__ == "__main__":
    signal.signal(signal.SIGINT, signal.default_int_handler)
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # as every command does
    try:
        with process_pool(2) as pool:
            for each in [pool.submit(work) for _ in range(6)]:
                each.result()
    except KeyboardInterrupt:
        sys.exit(130)
"""


@pytest.mark.parametrize(
    ("send", "number", "status"),
    [(os.killpg, signal.SIGINT, 130), (os.kill, signal.SIGTERM, 130), (os.kill, signal.SIGKILL, -signal.SIGKILL)],
)
def test_a_signal_leaves_no_worker_and_no_traceback(tmp_path, send, number, status):
    (file := tmp_path / "command.py").write_text(COMMAND)
    pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "text": True}
    environment = os.environ | {"PYTHONPATH": str(ROOT)}
    with subprocess.Popen([sys.executable, file], env=environment, start_new_session=True, **pipes) as command:
        try:
            assert [command.stdout.readline(), command.stdout.readline()] == ["at work\n"] * 2
            send(command.pid, number)
            _, errors = command.communicate(timeout=PATIENCE)  # the pipes close only when the workers have ended too
        except BaseException:
            with suppress(ProcessLookupError):
                os.killpg(command.pid, signal.SIGKILL)
            raise
    assert (command.returncode, "Traceback" in errors) == (status, False), errors
