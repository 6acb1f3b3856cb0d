"""`launch.py cap --world proc`: the story on real processes, and nothing of them left, however it ends."""

import json
import signal
import time
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import pytest

from cluster.base.errors import UsageError
from cluster.proc.launch import down
from cluster.proc.layout import Layout
from cluster.supervisor.os_process import is_alive
from tests.proc.harness import PATIENCE, Command, Shell
from tests.proc.trees import pids, survivors

pytestmark = pytest.mark.proc


def start(folder: Path, *words: str) -> Command:
    return Shell(folder).start("cap", "--world", "proc", *words)


def test_the_cap_experiment_on_real_processes(tmp_path: Path) -> None:
    done = start(tmp_path, "--engines", "raft,eventual", "--seconds", "2.5", "--out", "page", "-o", "json").wait()
    assert done.status == 0, done.text
    raft, eventual = json.loads(done.out)["engines"]
    assert (raft["problems"], eventual["problems"]) == ([], [])
    assert (raft["linearizable"], eventual["linearizable"]) == ("ok", "illegal")
    assert raft["lost"] == []
    assert eventual["lost"]
    assert all(row["answered"] for row in raft["latency"])
    assert "chose consistency" in (tmp_path / "page" / "cap.html").read_text()
    assert [path.name for path in (tmp_path / ".capstan").iterdir()] == [".gitignore"], "its stores are gone"


@pytest.fixture
def running(tmp_path: Path) -> Iterator[tuple[Command, Path, dict[str, int]]]:
    """A comparison whose members are up, its tree's folder, and who runs in it."""
    process = start(tmp_path, "--engines", "raft", "--seconds", "60")
    where = tmp_path / ".capstan" / f"cap-raft-{process.pid}"
    found: dict[str, int] = {}
    try:
        while len(found) < 5:
            assert process.poll() is None
            if Layout.of(where).is_up():
                with suppress(UsageError):  # it is up, and about to answer
                    found = pids(where)
            time.sleep(0.05)
        yield process, where, found
    finally:
        process.close()
        if where.exists():
            down(where, wipe=True)


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_an_interrupted_command_ends_its_clusters(
    running: tuple[Command, Path, dict[str, int]], number: signal.Signals
) -> None:
    process, where, found = running
    process.send_signal(number)
    process.end(130)
    assert survivors(found, PATIENCE) == []
    assert not where.exists()


def test_clusters_of_a_killed_command_are_removed_by_the_next_one(
    running: tuple[Command, Path, dict[str, int]], tmp_path: Path
) -> None:
    process, where, found = running
    process.close()
    assert is_alive(found["supervisor"]), "nobody was left to take it down"
    start(tmp_path, "--engines", "raft", "--seconds", "0.5").wait()
    assert survivors(found, PATIENCE) == []
    assert not where.exists()
