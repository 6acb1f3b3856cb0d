"""Journals, logs, traces of commands and runs stay within their limits, and what is the user's stays."""

import os
import shutil
import subprocess
import sys

import pytest

from capstan.connection.component_logs import ComponentLog
from capstan.runs import run_folders
from cluster.proc import journal
from cluster.proc.boots import BootCounter
from cluster.proc.layout import Layout
from cluster.proc.retention import Retention, clear_old

pytestmark = pytest.mark.proc


@pytest.fixture
def layout(tmp_path):
    for name in ("log", "data", "boots", "journal"):
        (tmp_path / name).mkdir()
    return Layout.of(tmp_path)


def names(folder):
    return sorted(os.listdir(folder))


def write(to, number):
    to.add((float(number), number, "h", 1, "step", {}))
    to.flush()


@pytest.mark.fast
def test_three_boots_of_a_host_and_twenty_commands_are_kept(layout):
    boots = BootCounter(layout)
    layout.log("h").touch()
    for _ in range(11):
        layout.journal("h", boots.next("h")).touch()
    for i in range(10, 40):
        layout.journal(f"cli-{i}", boots.next(f"cli-{i}", client=True)).touch()
    clear_old(layout, {"cli-10": 1}, Retention())
    kept = [f"cli-{i}" for i in (10, *range(20, 40))]
    assert names(layout.root / "journal") == [*(f"{name}.1" for name in kept), "h.10", "h.11", "h.9"]
    assert names(layout.root / "boots") == [".forgotten", *kept, "h"]
    assert BootCounter(layout).next("cli-11", client=True) == 2, "a pid that comes again is not its earlier boot"
    assert (boots.next("h"), boots.next("new")) == (12, 1)


@pytest.mark.fast
def test_the_oldest_parts_of_a_journal_go_first_and_the_open_one_never(layout):
    to = journal.Journal(layout.journal("h", 1), cap=1, numbered=True)
    for number in range(12):
        write(to, number)
    assert [record[1] for record in journal.read_all(layout)] == list(range(12))
    clear_old(layout, {"h": 1}, Retention(journal_bytes=3 * layout.journal("h", 1).stat().st_size))
    assert [record[1] for record in journal.read_all(layout)] == [8, 9, 10, 11]
    assert [at for at, _ in ComponentLog(layout, "h", journal=True).new_lines()] == [8, 9, 10, 11]
    clear_old(layout, {"h": 1}, Retention(0, 0, 0))
    assert names(layout.root / "journal") == ["h.1"]
    to.close()


@pytest.mark.fast
def test_a_journal_goes_on_after_a_full_disk_has_torn_a_record(layout, monkeypatch):
    errors, real, room = [], os.write, [5]

    def full(fd, data):
        if not room:
            raise OSError(28, "No space left on device")
        return real(fd, data[: room.pop()])

    to = journal.Journal(layout.journal("h", 1), on_error=errors.append)
    write(to, 1)
    with monkeypatch.context() as patch:
        patch.setattr(os, "write", full)
        patch.setattr(journal, "RETRY", 0.0)
        write(to, 2)
    write(to, 3)
    to.close()
    assert [record[1] for record in journal.read_all(layout)] == [1, 3]
    assert [error.partition(" (")[0] for error in errors] == [
        f"{layout.journal('h', 1)}: the disk is full; free some space"
    ]


def test_a_log_has_five_files_that_read_as_one(layout):
    code = (
        "import sys; from cluster.proc import text_log as t; t.MAX_BYTES = 500\n"
        "t.configure('h', 'info', sys.argv[1])\n"
        "for i in range(200): t.logger.info('%d', i)\n"
        "print(200)"
    )
    subprocess.run([sys.executable, "-c", code, layout.log("h")], check=True)
    assert names(layout.root / "log") == ["h.log", "h.log.1", "h.log.2", "h.log.3", "h.log.4"]
    numbers = [int(text.split()[-1]) for _, text in ComponentLog(layout, "h", journal=False).new_lines()]
    assert numbers == list(range(numbers[0], 201))
    assert 130 < numbers[0] < 160


def runs(base, count):
    made = []
    for i in range(count):
        made.append(run_folders.new_folder(base, "r"))
        (made[-1] / "journal.msgpack").write_bytes(bytes(1000))
        os.utime(made[-1] / run_folders.MARK, (i, i))
    return made


def test_runs_are_limited_by_number_and_by_size(tmp_path):
    runs(tmp_path, 103)
    assert set(names(tmp_path)) == {f"r-{i}" for i in range(2, 103)}, "the new one, and 100 before it"
    run_folders.remove_oldest(tmp_path, size=2500)
    assert names(tmp_path) == ["r-101", "r-102"]
    run_folders.remove_oldest(tmp_path, size=0)
    assert names(tmp_path) == ["r-102"]
    assert run_folders.new_folder(tmp_path, "r").name == "r-103"


@pytest.mark.fast
def test_runs_of_the_user_and_runs_that_go_on_are_never_removed(tmp_path):
    renamed, copied, parent, running, _ = runs(tmp_path, 5)
    renamed.rename(tmp_path / "renamed")
    shutil.copytree(copied, tmp_path / "copy")
    (parent / "out").mkdir()
    (tmp_path / "r-77").mkdir()
    mark = running / run_folders.MARK
    mark.write_bytes(b"1 " + mark.read_bytes().partition(b" ")[2])
    os.utime(mark, (0, 0))
    run_folders.remove_oldest(tmp_path, runs=0)
    assert names(tmp_path) == ["copy", "r-2", "r-3", "r-4", "r-77", "renamed"]
