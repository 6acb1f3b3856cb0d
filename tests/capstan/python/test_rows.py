"""A run's tables: from a result, from its folder, and as CSV."""

import csv
import io
import json
import re
from dataclasses import replace
from pathlib import Path

import pytest

import capstan
from capstan.cli.main import main
from capstan.history.record import NEVER, Operation, Turns
from capstan.report.rows import TABLES
from cluster.base.files.spreadsheet import csv_lines
from cluster.journal.decisions.values import DECISION

pytestmark = pytest.mark.slow

MANUAL = (Path(__file__).resolve().parents[3] / "docs/reference/data.md").read_text()
SECRET = "{apiVersion: v1, kind: Secret, metadata: {name: s}, stringData: {word: hunter2hunter2, pin: '918273645'}}"
LOST_WORKER = """
capstan: 1
cluster: {profile: fast, masters: 1, workers: 3, objects: [deployment-nginx.yaml, secret.yaml], add: {node: node.py}}
workload: [{type: register, clients: 1, rate: 1}, {type: watch, clients: 2, rate: 2}]
steadyState: [deployment nginx ready = 2]
timeline:
- {poweroff: one of nodes-of:app=nginx, name: outage, for: 4s}
- say: '=1+1, "said"'
duration: 5s
settle: 0s
checks: [faults-hit]
"""


@pytest.fixture(scope="module")
def result(tmp_path_factory):
    folder = tmp_path_factory.mktemp("rows")
    (folder / "secret.yaml").write_text(SECRET)
    (folder / "node.py").write_text("async def run(host):\n    host.show(log=[1])\n    host.show(log=[1, 2])\n")
    (folder / "s.yaml").write_text(LOST_WORKER)
    return capstan.run(folder / "s.yaml", world="sim", out=folder / "run")


@pytest.mark.parametrize("table", TABLES)
def test_rows_are_flat_documented_and_the_same_from_the_folder(result, table):
    rows = result.rows(table)
    documented = re.findall(r"`(\w+)`", re.search(rf"(?m)^\| `{table}` \|.*\| (.*) \|$", MANUAL)[1])
    assert {tuple(row) for row in rows} == {tuple(documented)}
    assert {type(value) for row in rows for value in row.values()} <= {str, int, float, bool, type(None)}
    assert capstan.load(result.folder).rows(table) == rows


@pytest.mark.fast
def test_the_tables_agree_about_a_lost_node(result):
    [fault] = result.rows("faults")
    node = fault["targets"].split()[0]
    assert (fault["name"], fault["evidence"], round(fault["end"] - fault["start"])) == ("outage", "confirmed", 4)
    events = [row for row in result.rows("events") if row["machine"] == node and row["time"] >= fault["start"]]
    assert (events[0]["kind"], events[0]["event"]) == ("host", "crash")
    marked = next(row for row in events if (row["kind"], row["ready"]) == ("Node", 0))
    steps = {row["step"]: row for row in result.rows("failover")}
    assert steps["detected"]["time"] == pytest.approx(marked["time"])
    assert steps["detected"]["earliest"] <= steps["detected"]["seconds"] <= steps["detected"]["latest"]
    assert steps["evicted"]["seconds"] is None
    decisions = [row for row in result.rows("decisions") if row["subject"] == f"Node/{node}"]
    assert any(abs(row["time"] - marked["time"]) < 0.1 and node in row["text"] for row in decisions)


@pytest.mark.fast
def test_operations_have_their_staleness_and_the_requests_that_they_stand_for(result):
    operations = (
        Operation("a", 0, "write", "k", 1, 0.0, 1.0, "ok"),
        Operation("a", 0, "write", "k", 2, 2.0, 3.0, "ok"),
        Operation("b", 1, "read", "k", None, 5.0, 5.5, "ok", 1),
        Operation("b", 1, "cas", "k", (2, 3), 6.0, NEVER, "unknown", turns=Turns(6.0, 4, 0.25)),
        Operation("c", 2, "own", "", ("book", '{"seat": 1}'), 7.0, 8.0, "ok", '"yes"'),
    )
    rows = replace(result, run=replace(result.run, operations=operations)).rows("operations")
    columns = "function", "value", "result", "latency", "staleness", "requests"
    assert [tuple(row[name] for name in columns) for row in rows[2:]] == [
        ("read", None, 1, 0.5, 2.0, 1),
        ("cas", "[2, 3]", None, None, None, 4),
        ("book", '{"seat": 1}', "yes", 1.0, None, 1),
    ]


@pytest.mark.fast
def test_secret_values_are_masked_also_if_only_a_manifest_has_them(result):
    facts = {"seen": "it is hunter2hunter2", "password": "anything", "token": 34, "n": {"token": 918273645}}
    note = (1.0, 1, "h", 1, DECISION, {"subject": "x", "rule": "of-another-release", "facts": facts})
    write = Operation("a", 0, "write", "k", "hunter2hunter2", 0.0, 1.0, "ok")
    for each in (result, capstan.load(result.folder)):
        planted = replace(each, run=replace(each.run, operations=(write,), records=(note,)))
        assert planted.rows("operations")[0]["value"] == "***"
        shown = json.loads(planted.rows("decisions")[0]["facts"])
        assert shown == {"seen": "it is ***", "password": "***", "token": 34, "n": {"token": "***"}}


def test_export_writes_every_table_or_prints_one(result, tmp_path, capsys):
    assert main(["export", str(result.folder), "--out", str(tmp_path)]) == 0
    assert capsys.readouterr().out.split() == [str(tmp_path / f"{name}.csv") for name in TABLES]
    assert main(["export", str(result.folder), "events"]) == 0
    printed = capsys.readouterr().out
    assert printed == (tmp_path / "events.csv").read_bytes().decode()
    rows = list(csv.DictReader(io.StringIO(printed)))
    assert [float(row["time"]) for row in rows] == [row["time"] for row in result.rows("events")]
    assert '\'=1+1, "said"' in [row["text"] for row in rows]
    assert main(["export", str(result.folder), "event"]) == 2
    assert "did you mean 'events'?" in capsys.readouterr().err


@pytest.mark.fast
def test_text_stays_text_in_csv():
    texts = ["a,b", 'say "hi"', "two\r\nlines\n", "007", "", "\u00e9\u4e2d"]
    formulas = ["=cmd()", "+1", "-1", "@x", "\t=1", "\r=1", "\uff1d1"]
    rows = [{"a": value} for value in (*texts, *formulas, "\0\ud800", -1.5)]
    read = csv.reader(io.StringIO("".join(csv_lines(["a"], rows)), newline=""), quoting=csv.QUOTE_NONNUMERIC)
    assert [value for [value] in read] == ["a", *texts, *(f"'{each}" for each in formulas), "\\x00\\ud800", -1.5]
