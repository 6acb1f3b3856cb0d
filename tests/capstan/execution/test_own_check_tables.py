"""An own check gets the tables of `capstan export`, and only those that it asks for are made."""

import json
import re
from pathlib import Path

import pytest

import capstan
from capstan.checkers import own_check
from capstan.checkers.measures import measures_of
from capstan.checkers.registry import CHECKS, evaluate
from capstan.execution.recording import run_directory, run_tables
from capstan.execution.runner import simulate
from capstan.report.rows import TABLES
from capstan.scenario.reader import read
from cluster.base.errors import UsageError
from cluster.base.memory_folders import MemoryFolder, mounted

pytestmark = pytest.mark.slow

MANUAL = (Path(__file__).resolve().parents[3] / "docs/reference/your-client.md").read_text()
PASSWORD = "hunter2hunter2"
MINE = f"""
import json, pickle, sys
OK = {{"verdict": "ok", "reason": "fine"}}
def keep(name, value):
    with open(name, "w") as file:
        json.dump(value, file)
    return OK
def everything(run):
    return keep("function.json", {{name: run.rows(name) for name in {list(TABLES)}}})
def as_before(run):
    return keep("keys.json", list(pickle.loads(pickle.dumps(run))))
def twice(run):
    run.rows("roles").clear()
    return OK if run.rows("roles") else None
def misspelt(run):
    run.rows("event")
if __name__ == "__main__":
    print(json.dumps(keep("command.json", json.load(sys.stdin)["tables"])))
"""
NODE = f"async def run(host):\n    host.show(word='{PASSWORD}')\n    host.decide('began', note='{PASSWORD}')\n"
SECRET = f"{{apiVersion: v1, kind: Secret, metadata: {{name: s}}, stringData: {{word: {PASSWORD}}}}}"
CLUSTER = """
cluster: {profile: fast, masters: 1, workers: 2, objects: [deployment-nginx.yaml, secret.yaml], add: {node: node.py}}
workload: [{type: register, clients: 1, rate: 1}, {type: watch, clients: 2, rate: 2}]
steadyState: [deployment nginx ready = 2]
timeline:
- restart: one of pods:app=nginx
- {poweroff: one of nodes-of:app=nginx, at: 1s, for: 4s}
duration: 6s
"""
STORE = 'cluster: {profile: fast, only: store, masters: 3}\ntimeline: [{kill: "leader:store"}]\nduration: 2s'


@pytest.fixture
def play(tmp_path):
    [of_manual] = re.findall(r"(?s)```python\n(def restarts.*?)```", MANUAL)
    for name, text in {"mine.py": MINE, "manual.py": of_manual, "node.py": NODE, "secret.yaml": SECRET}.items():
        (tmp_path / name).write_text(text)

    def play(body, *checks):
        listed = ", ".join(f"{{own: {{{each}}}}}" for each in checks)
        (tmp_path / "s.yaml").write_text(f"capstan: 1\n{body}\nsettle: 0s\nchecks: [{listed}]")
        return capstan.run(tmp_path / "s.yaml", world="sim", out=tmp_path / "run")

    return play


def test_the_check_knows_the_names_of_all_tables():
    assert set(own_check.TABLES) == set(TABLES)


def test_a_function_and_a_command_get_the_rows_of_export(play, tmp_path):
    result = play(CLUSTER, "run: mine.py:everything", f"run: [mine.py], tables: {list(TABLES)}")
    exported = {name: capstan.load(result.folder).rows(name) for name in TABLES}
    assert all(exported.values())
    for name in ("function.json", "command.json"):
        text = (tmp_path / name).read_text()
        assert json.loads(text) == exported
        assert PASSWORD not in text


@pytest.mark.fast
def test_the_example_of_the_manual_has_its_measure_also_when_the_folder_is_judged(play, tmp_path):
    body = "cluster: {profile: fast, masters: 1, workers: 1, objects: [deployment-nginx.yaml]}\n"
    body += "steadyState: [deployment nginx ready = 2]\ntimeline: [restart: one of pods:app=nginx]\nduration: 2s"
    result = play(body, "name: mine, run: manual.py:restarts")
    assert (result.outcome, result.checks[0].finding.about) == ("holds", "cluster")
    checks = read((tmp_path / "s.yaml").read_text(), "s.yaml", tmp_path, CHECKS).checks
    measure = measures_of(evaluate(run_directory.load(result.folder)[0], checks), checks)["mine.restarts"]
    assert (measure.value, measure.unit) == (1, "count")


def test_only_the_tables_that_are_read_are_made_and_only_once(play, tmp_path, monkeypatch):
    made, right = [], run_tables.masked_rows
    monkeypatch.setattr(run_tables, "masked_rows", lambda run, table, of: made.append(table) or right(run, table, of))
    result = play(STORE, "run: mine.py:as_before", "run: mine.py:twice")
    assert (made, result.checks[1].finding.outcome) == ([TABLES["roles"]], "ok")
    keys = "seed seconds faults history final decisions states hosts downtimes".split()
    assert json.loads((tmp_path / "keys.json").read_text()) == keys


def test_a_misspelt_table_is_named_with_its_place(play):
    assert re.search(
        r"mine.py:\d+: LookupError: there is no table 'event'", play(STORE, "run: mine.py:misspelt").reason
    )
    with pytest.raises(UsageError, match="did you mean 'events'"):
        play(STORE, "run: [mine.py], tables: [event]")


@pytest.mark.fast
def test_a_function_in_memory_gets_only_the_rows_that_its_folder_permits():
    def without_states(function, given):
        return given | {"states": []}

    judge = """
def judge(run):
    counts = len(run.rows("states")), len(run["tables"]["states"]), len(run.rows("decisions"))
    return {"verdict": "ok", "reason": str(counts)}
"""
    text = "capstan: 1\ncluster: {only: hosts, add: {node: node.py}}\nduration: 1s\n"
    text += "checks: [own: {run: judge.py:judge, tables: [states]}]"
    files = MemoryFolder({"judge.py": judge, "node.py": NODE}, "", input_of=without_states)
    with mounted({Path("/(given)"): files}):
        scenario = read(text, "s.yaml", Path("/(given)"), CHECKS)
        finding = evaluate(simulate(scenario, 1), scenario.checks).results[0].finding
    assert finding.summary.endswith("(0, 0, 1)")
