"""The part of a host's log file that each boot has written."""

from cluster.supervisor import boot_logs
from cluster.supervisor.boot_logs import BootLogs


def test_each_of_the_last_two_boots_has_its_own_lines(tmp_path):
    logs = BootLogs(tmp_path.joinpath)
    for boot in (1, 2, 3):
        logs.begin("a", boot)
        with (tmp_path / "a").open("a") as file:
            file.write(f"first of {boot}\nlast of {boot}\n")
    assert [logs.read("a", boot, 0).lines[-1:] for boot in (1, 2, 3)] == [[], ["last of 2"], ["last of 3"]]
    assert logs.read("a", 2, 0).lines == ["first of 2", "last of 2"]


def test_a_reader_gets_each_line_once_and_whole_also_after_a_rotation(tmp_path):
    logs, path = BootLogs(tmp_path.joinpath), tmp_path / "a"
    path.write_text("earlier\n")
    logs.begin("a", 2)
    path.write_text("earlier\none\ntw")
    first = logs.read("a", 2, 0)
    path.write_text("earlier\none\ntwo\n")
    second = logs.read("a", 2, first.position)
    path.rename(tmp_path / "a.1")
    path.write_text("three\n")
    assert (first.lines, second.lines, logs.read("a", 2, second.position).lines) == (["one"], ["two"], ["three"])


def test_of_a_long_log_only_the_last_whole_lines_are_read(tmp_path, monkeypatch):
    monkeypatch.setattr(boot_logs, "MOST_BYTES", 12)
    logs = BootLogs(tmp_path.joinpath)
    logs.begin("a", 1)
    (tmp_path / "a").write_text("a long first line\nsecond\n")
    assert logs.read("a", 1, 0).lines == ["second"]
