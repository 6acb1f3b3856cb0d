"""A tour that is interrupted leaves no process. test_installed.py runs the whole tour, from a wheel."""

from __future__ import annotations

import signal
import subprocess
import sys
import time
from contextlib import suppress
from pathlib import Path

import pytest

from cluster._base.errors import UsageError
from cluster._world.proc.layout import Layout
from tests.proc.harness import PATIENCE
from tests.proc.trees import pids, survivors

LAUNCH = Path(__file__).resolve().parents[2] / "launch.py"


@pytest.mark.soak(command="tour", number=signal.SIGTERM)
@pytest.mark.proc
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
@pytest.mark.parametrize(
    ("command", "place"), [("tour", "tour"), ("bench idle --minutes 9", "bench-idle/idle")], ids=["tour", "bench"]
)
def test_sigterm_ends_the_clusters_of_the_tour(
    command: str, place: str, number: signal.Signals, tmp_path: Path
) -> None:
    words = [sys.executable, str(LAUNCH), *command.split()]
    with subprocess.Popen(words, cwd=tmp_path, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
        found: dict[str, int] = {}
        while len(found) < 5:
            assert process.poll() is None
            time.sleep(0.05)
            if Layout.of(tmp_path / ".capstan" / place).is_up():
                with suppress(UsageError):  # it is up, and about to answer
                    found = pids(tmp_path / ".capstan" / place)
        children = Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text().split()
        process.send_signal(number)
        try:
            process.communicate(timeout=PATIENCE)
        finally:
            process.kill()
    assert process.returncode == 130
    assert survivors(found | {f"child {pid}": int(pid) for pid in children}, PATIENCE) == []
