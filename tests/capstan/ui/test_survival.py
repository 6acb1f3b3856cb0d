"""The answers of `survive` in the folder are listed among the page's runs."""

import asyncio
import json

import pytest

from capstan.survival.causes.evidence import Proof
from capstan.survival.report.formats import json_data
from capstan.survival.report.result import Finding, Survival
from capstan.survival.report.sentences import report_of
from capstan.survival.trials.cells import Cell, Incident
from capstan.survival.trials.harm import Harm
from capstan.ui.runs import Runs


def write_answer(folder, text="web"):
    """Writes an answer in which the name of the Service, the place of the flaw and its patch are `text`."""
    harm = Harm("down", 9, 1.0, 20.0, 20.0)
    incident = Incident(text, "kill", "a pod of web is killed", harm, "kill-web.yaml")
    patched = {"place": text, "patch": "a.patch.yaml", "proof": Proof(True, incident, Harm())}
    finding = Finding("one-replica", True, "It has one replica.", "Run two.", (incident,), **patched)
    table = {"kill": {text: Cell(harm)}, "drain": {text: Cell(Harm(blocks="drain"))}}
    survival = Survival("proc", 10.0, False, {text: "GET /"}, table, (finding,), {"zone": "there is none"}, ())
    folder.mkdir(parents=True)
    (folder / "a.patch.yaml").write_text(text)
    (folder / "survive.json").write_text(json.dumps(json_data.to_data(report_of(survival))))


@pytest.fixture
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write_answer(found := tmp_path / ".capstan/runs/survive")
    return found


def listed():
    runs = Runs(lambda: None)
    asyncio.run(runs.find())
    (job,) = runs.jobs.values()
    return job.shown()


def test_an_answer_has_its_table_and_its_findings(folder):
    shown = listed()
    assert (shown["outcome"], shown["title"]) == ("down", "Does your application survive?")
    assert [row["cells"] for row in shown["survival"]["rows"]] == [
        [{"outcome": "down", "text": "down for 20 s"}],
        [{"outcome": "degraded", "text": "blocks the drain"}],
    ]
    (finding,) = shown["survival"]["findings"]
    assert (finding["place"], finding["patch"]["text"], finding["proof"]["helped"]) == ("web", "web", True)
    assert "Not tried, because there is none: a zone is cut off." in shown["survival"]["remarks"]


def test_an_answer_whose_patch_was_moved_away_still_opens(folder):
    (folder / "a.patch.yaml").unlink()
    assert listed()["survival"]["findings"][0]["patch"]["text"] == ""


@pytest.mark.parametrize(
    ("text", "said"),
    [("{", "cannot be read"), ("7", "cannot be read"), ("{}", "cannot be read"), ('{"format": 99}', "newer")],
)
def test_an_answer_that_cannot_be_read_says_so(folder, text, said):
    (folder / "survive.json").write_text(text)
    shown = listed()
    assert (shown["outcome"], said in shown["reason"], "survival" in shown) == ("unknown", True, False)


def test_an_answer_without_grounds_and_a_finding_without_an_incident_open(folder):
    data = json.loads((folder / "survive.json").read_text())
    (finding,) = data["findings"]
    first_keys = "cause sentence advice workload object field place patch isFlaw incidents proof".split()
    data["findings"] = [{key: finding[key] for key in first_keys}, finding | {"incidents": [], "proof": None}]
    for row in data["table"]:
        del row["services"]["web"]["assumes"], row["services"]["web"]["ground"]
    (folder / "survive.json").write_text(json.dumps(data))
    assert [bool(each["harm"]) for each in listed()["survival"]["findings"]] == [True, False]
