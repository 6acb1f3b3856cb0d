"""The tour ends as the README says, and one that is interrupted leaves no process."""

import re
import signal
import subprocess
import sys
import time
from contextlib import suppress
from pathlib import Path

import pytest

from cluster.base.errors import UsageError
from cluster.proc.layout import Layout
from cluster.proc.sandbox import support
from tests.proc.harness import PATIENCE, until
from tests.proc.test_real_applications import WITHOUT_NAMESPACES, Wrapped
from tests.proc.trees import pids, survivors

pytestmark = pytest.mark.proc
LAUNCH = Path(__file__).resolve().parents[2] / "launch.py"


@pytest.mark.fast
def test_all_expectations_hold_on_real_processes_and_a_second_tour_does_not_disturb_them(tmp_path):
    (ending,) = re.findall(r"`(\d+ of \d+ expectations held)`", LAUNCH.with_name("README.md").read_text())
    words = [sys.executable, str(LAUNCH), "tour"]
    with subprocess.Popen(words, cwd=tmp_path, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as tour:
        try:
            until(lambda: tour.poll() is not None or Layout.of(tmp_path / ".capstan/tour").is_up())
            second = subprocess.run(words, cwd=tmp_path, capture_output=True, text=True)
            printed = tour.communicate(timeout=3 * PATIENCE)[0]
        finally:
            tour.terminate()
    assert (tour.returncode, ending in printed) == (0, True), printed
    assert "19 components run, each in a process of its own" in printed
    assert (second.returncode, second.stderr.count("\n")) == (2, 1)
    assert "another tour is running here" in second.stderr


@pytest.mark.parametrize("intercept", ["on", "off"])
def test_all_expectations_hold_without_user_namespaces(tmp_path, monkeypatch, intercept):
    (ending,) = re.findall(r"`(\d+ of \d+ expectations held)`", LAUNCH.with_name("README.md").read_text())
    monkeypatch.setenv("CAPSTAN_INTERCEPT", intercept)
    assert ending in Wrapped(tmp_path, () if support.unavailable() else WITHOUT_NAMESPACES).run("tour")


@pytest.mark.soak(command="tour", number=signal.SIGTERM)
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
