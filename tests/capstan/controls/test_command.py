"""`run --control` and `capstan.run(control=True)`, with what they leave in the run's folder."""

import json
from dataclasses import replace
from pathlib import Path

import pytest

import capstan
from capstan.cli.experiments import run as command
from capstan.cli.main import main

pytestmark = pytest.mark.slow

FILE = """\
capstan: 1
cluster: {profile: fast, masters: 1, workers: 2, objects: [deployment-nginx.yaml]}
steadyState: {conditions: [deployment nginx ready = 2], after: 3s}
duration: 1s
timeline:
- await: deployment nginx ready >= 1
- drain: one of nodes-of:app=nginx
- wait: 1s
- {await: deployment nginx ready = 2, within: 3s}
checks: [faults-hit]
controls: {name: broken, disabled: MECHANISM, checks: [await]}
"""
RIGHT, MISTAKEN = FILE.replace("MECHANISM", "scheduler"), FILE.replace("MECHANISM", "proxy")


@pytest.fixture(autouse=True)
def in_new_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def run(text, *options):
    Path("drain.yaml").write_text(text)
    return main(["run", "drain.yaml", "--control", "--out", "run", *options])


def test_a_control_that_fails_is_kept_and_replays(capsys):
    assert run(RIGHT) == 0
    line = "await deployment nginx ready = 2: It fails with the variant broken, so this experiment tests what broken"
    assert f"controls:\n  {line}" in capsys.readouterr().out
    assert 'href="./controls/variant-broken-0/report.html"' in Path("run/report.html").read_text()
    assert main(["check", "run"]) == 0
    assert line in capsys.readouterr().out
    assert main(["check", "run/controls/variant-broken-0"]) == 1
    assert main(["replay", "run/controls/variant-broken-0"]) == 0


def test_a_control_that_holds_makes_the_verdict_unknown_everywhere(capsys):
    assert run(MISTAKEN, "-o", "json") == 2
    printed = json.loads(capsys.readouterr().out)
    assert [each["outcome"] for each in printed["controls"]] == ["untested"]
    assert "explanation" not in printed
    assert json.loads(Path("run/verdict.json").read_text()).items() <= printed.items()
    for name, mark in (("report.html", 'class="verdict unknown"'), ("junit.xml", 'errors="1"')):
        text = Path("run", name).read_text()
        assert mark in text
        assert "It also holds with the variant broken" in text
    assert main(["check", "run"]) == 2


def test_python_needs_no_folder():
    result = capstan.run(RIGHT, control=True)
    assert result
    assert [each.outcome for each in result.controls] == ["tested"]
    assert list(Path().iterdir()) == []


def test_a_red_run_gets_no_controls(capsys):
    assert run(RIGHT + "disabled: [scheduler]", "--no-report") == 1
    assert "they follow only a run that holds" in capsys.readouterr().out
    assert not Path("run/controls").exists()


def test_the_record_is_not_green_during_a_control_nor_after_its_interruption(monkeypatch):
    simulate, during = command.simulate, []

    def interrupted(scenario, seed, **options):
        done = simulate(scenario, seed, **options)
        if not scenario.disabled:
            return done
        during.append(main(["check", "run"]))
        return replace(done, meta=replace(done.meta, complete=False, interrupted=True))

    monkeypatch.setattr(command, "simulate", interrupted)
    assert run(RIGHT, "--no-report") == 130
    assert during == [2]
    assert main(["check", "run"]) == 2


@pytest.mark.fast
@pytest.mark.parametrize("options", [("--cluster", "dev"), ("--seeds", "3"), ("--shrink",)])
def test_a_standing_cluster_and_a_campaign_are_refused(options, capsys):
    assert run(RIGHT, *options) != 0
    assert "--control" in capsys.readouterr().err
    assert not Path("run").exists()
