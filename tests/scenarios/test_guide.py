"""The guide to scenarios shows what its scenario really prints."""

import json
import re
from pathlib import Path

import pytest
import yaml

from capstan.cli.main import main

pytestmark = pytest.mark.slow

GUIDE = (Path(__file__).resolve().parents[2] / "docs/guides/scenarios.md").read_text()


def blocks(language: str) -> list[str]:
    return re.findall(rf"^```{language}\n(.*?)^```", GUIDE, re.MULTILINE | re.DOTALL)


@pytest.mark.parametrize(("number", "action", "status"), [(0, "poweroff", 1), (1, "drain", 0), (2, "drain", 0)])
def test_the_scenario_prints_what_the_guide_shows(
    number: int,
    action: str,
    status: int,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
) -> None:
    """In the guide, `...` stands for any text."""
    scenario, _ = blocks("yaml")
    command, _, shown = blocks("console")[number].partition("\n")
    words = command.split()[2:]
    monkeypatch.chdir(tmp_path)
    Path(words[1]).write_text(scenario.replace("poweroff:", f"{action}:"))
    assert main(words) == status
    printed = capsys.readouterr().out
    assert re.fullmatch(".*".join(map(re.escape, shown.split("..."))), printed, re.DOTALL), printed


def test_the_partition_of_the_guide_is_judged_on_each_side(tmp_path, monkeypatch, capsys):
    scenario, change = map(yaml.safe_load, blocks("yaml"))
    scenario["timeline"][1] = yaml.safe_load(re.search(r"Replace the fault by `(.*?)`", GUIDE)[1])
    monkeypatch.chdir(tmp_path)
    Path("cut.yaml").write_text(yaml.safe_dump(scenario | change))
    status = main(["run", "cut.yaml", "--world", "sim", "--no-report", "-o", "json"])
    verdict = json.loads(capsys.readouterr().out)
    assert status == 0, verdict["reason"]
    assert verdict["places"]["where"] == ["The clients were on every side."]
