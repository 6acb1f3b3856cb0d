"""The README's experiments print what it shows. test_tour.py has its first command, and test_docs.py the last three."""

import re

import pytest

from tests.proc.harness import until
from tests.proc.transcripts import Step, clone_in, in_world, missing_lines, steps_of

pytestmark = [pytest.mark.proc, pytest.mark.fast]


def test_the_three_experiments_print_what_the_readme_shows(tmp_path):
    type_experiments(tmp_path, "proc")


def type_experiments(tmp_path, world):
    *steps, _, _, _ = (in_world(step, world) for step in steps_of("README.md"))
    assert " down " in steps[-1].command
    printed = {}
    with clone_in(tmp_path) as clone:
        for step in steps:
            if " create " in step.command:
                # On a busy machine a node can miss its lease during the cut. It recovers while a reader reads on.
                until(lambda: '"NoSchedule"' not in clone.follow(Step("capstan get nodes -o json", [])))
            printed[step.command] = clone.follow(step)
        assert not (tmp_path / ".capstan/dev").exists()
    cap = printed["python3 launch.py cap"]
    assert "`python3 launch.py cap --world sim`" in cap
    rows = [re.split(r"  +", line) for line in cap.splitlines() if line.startswith(("majority", "minority"))]
    unanswered = [row[:2] for row in rows if row[3] == "0 %"]
    assert unanswered == [["minority", "write"], ["minority", "linearizable read"]]
    stale = [row[:2] for row in rows if row[-1] != "0 %"]
    assert ["minority", "serializable read"] in stale
    assert ["majority", "linearizable read"] not in stale


def test_only_names_times_and_places_may_differ_from_the_page():
    running, lost = "web-a-b 1/1 Running 0 4s worker-0 ...", "web-a-c 1/1 Terminating 0 9s worker-1"
    step = Step("capstan get pods", [running, running, "...", lost])
    printed = "web-x-y 1/1 Terminating 0 2m3s worker-1\n" + "web-x-z  1/1  Running  0  1s  worker-2  <none>\n" * 2
    assert missing_lines(step, printed) == []
    assert missing_lines(step, printed.replace("worker-1", "worker-2")) == [lost]
    assert missing_lines(step, printed.replace("1/1  Running", "0/1  Running", 1)) == [running]
