"""`logs --component` on the files of a cluster that is down."""

import json

import pytest

from capstan.cli.main import main
from capstan.connection.component_logs import ComponentLog
from cluster.proc.journal import Journal
from cluster.proc.layout import Layout

LOG = """\
a line from before logs had times
2026-01-01T00:00:00.000Z INFO    store-0 started (boot 1, pid 7)
2026-01-01T00:00:05.000Z ERROR   store-0 ended by an error that it does not handle
Traceback (most recent call last):
ArithmeticError: as planned
2999-01-01T00:00:00.000Z INFO    store-0 started (boot 2, pid 8)
"""


@pytest.fixture
def layout(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    layout = Layout.of(tmp_path / ".capstan" / "dev")
    for folder in ("log", "journal"):
        (layout.root / folder).mkdir(parents=True)
    layout.log("store-0").write_text(LOG)
    return layout


def test_the_whole_log(layout, capsys):
    assert main(["logs", "--component", "store-0"]) == 0
    assert capsys.readouterr().out == LOG


def test_the_last_lines(layout, capsys):
    assert main(["logs", "--component", "store-0", "--tail", "2"]) == 0
    assert capsys.readouterr().out.splitlines() == LOG.splitlines()[-2:]


def test_since_a_time_with_the_lines_that_belong_to_it(layout, capsys):
    assert main(["logs", "--component", "store-0", "--since", "1h"]) == 0
    assert capsys.readouterr().out.splitlines() == LOG.splitlines()[-1:]
    log = ComponentLog(layout, "store-0", journal=False)
    times = [at for at, _ in log.new_lines()]
    assert times[0] == 0.0
    assert times[2] == times[3] == times[4] == times[1] + 5


def test_following_ends_where_no_cluster_is_up(layout, capsys):
    assert main(["logs", "--component", "store-0", "-f", "--tail", "0"]) == 0
    out, error = capsys.readouterr()
    assert out == ""
    assert str(layout.log("store-0")) in error


def test_a_journal_over_its_boots_and_its_older_half(layout, capsys):
    for boot in (1, 2, 10):
        journal = Journal(layout.journal("store-0", boot), cap=100)
        for n in range(4):
            journal.note((float(n), n, "store-0", boot), "event", {"n": n})
            journal.flush()
        journal.close()
    assert main(["logs", "--component", "store-0", "--journal"]) == 0
    lines = capsys.readouterr().out.splitlines()
    assert [line.split(" ", 1)[1] for line in lines] == [
        f"store-0.{boot} {n} event n={n}" for boot in (1, 2, 10) for n in range(4)
    ]


def test_new_lines_come_once(layout):
    log = ComponentLog(layout, "store-0", journal=False)
    assert len(list(log.new_lines())) == 6
    with layout.log("store-0").open("a") as file:
        file.write("2999-01-01T00:00:01.000Z INFO    store-0 bec")
        file.flush()
        assert list(log.new_lines()) == []
        file.write("ame leader in term 1\n")
    assert [text for _, text in log.new_lines()] == ["2999-01-01T00:00:01.000Z INFO    store-0 became leader in term 1"]


@pytest.mark.parametrize(
    ("words", "place"),
    [
        (["--component", "store-9"], "log: there is no log of 'store-9'; one of: store-0"),
        (["--component", "store-0", "--journal"], "journal: there is no journal of 'store-0'"),
        (["--component", "store-0", "--cluster", "other"], "other/log: there is no log of 'store-0'; no component has"),
        (["--component", "store-0", "web"], "logs: name a pod, labels or a component"),
        (["web", "--journal"], "logs: name a pod, labels or a component"),
    ],
    ids=json.dumps,
)
def test_where_it_looked_when_there_is_nothing(layout, capsys, words, place):
    assert main(["logs", *words]) != 0
    assert place in capsys.readouterr().err
