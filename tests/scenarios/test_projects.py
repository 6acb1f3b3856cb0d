"""The three projects of docs/course/projects.md run as written, and show what the page says."""

import csv
import shlex

import pytest

from capstan.cli.main import main
from tests.lanes import ROOT
from tests.proc.transcripts import save_files_of, steps_of

pytestmark = pytest.mark.slow
PAGE = "docs/course/projects.md"


@pytest.fixture
def project(tmp_path, monkeypatch, rewrite):
    def medians(name):
        """Runs the project of this name. Returns a function that gives the medians of the rows with some values."""
        files = save_files_of(PAGE, tmp_path)
        [command] = [step.command for step in steps_of(PAGE) if f" {name}.yaml " in step.command]
        assert sum(len(text.splitlines()) for file, text in files.items() if file.startswith(f"{name}.")) < 40
        monkeypatch.chdir(tmp_path)
        assert main(shlex.split(command)[1:]) == 0
        plot, shown = (tmp_path / name / "plot.svg").read_text(), ROOT / f"docs/course/projects-{name}.svg"
        if rewrite:
            shown.write_text(plot)
        assert shown.read_text() == plot, "pytest --rewrite tests/scenarios/test_projects.py"
        rows = list(csv.DictReader((tmp_path / name / "summary.csv").read_text(encoding="utf-8-sig").splitlines()))
        return lambda *values: [float(row["median"]) for row in rows if set(values) <= set(row.values())]

    return medians


def test_a_longer_timeout_is_slower_and_less_often_wrong(project):
    medians = project("detector")
    seconds, false = medians("detector.seconds"), medians("detector.false-suspicions")
    assert seconds == sorted(seconds)
    assert 1 < seconds[-1] < 2
    assert false[0] / false[1] == pytest.approx(3, rel=0.2)
    assert false[1] > false[2] > false[3]


def test_the_failover_follows_the_grace_period(project):
    medians = project("grace")
    assert medians("failover.detected") == pytest.approx([2, 5, 10], abs=0.3)
    assert medians("failover.running") == pytest.approx([17, 20, 25], abs=0.4)


def test_a_cut_costs_either_answers_or_fresh_values(project):
    medians = project("cap")
    answered = medians("availability.answered", "linearizable")
    assert 1 > answered[0] > answered[1] > answered[2]
    assert medians("staleness.oldest", "linearizable") == [0, 0, 0]
    assert medians("availability.answered", "serializable") == [1, 1, 1]
    assert medians("staleness.oldest", "serializable") == pytest.approx([1, 4, 8], abs=0.8)
