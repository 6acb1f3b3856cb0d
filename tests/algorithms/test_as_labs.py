"""A lab with the defaults of `lab new` takes points for the planted mistakes, and none from the correct code."""

import ast
import shutil
from dataclasses import replace
from pathlib import Path

import pytest
import yaml

from capstan.course.labs import grading, handout
from capstan.course.labs.definition import load_lab
from capstan.course.labs.process.client import SolutionProcess
from capstan.course.labs.scenarios import marks, new_lab, preparing
from capstan.course.labs.search import explore
from capstan.course.labs.simulation import Solution
from tests.algorithms.test_mistakes import FOLDER, MISTAKES, planted

OF_LIVENESS = {
    "membership/refute-only-suspicion",
    "membership/never-contact-the-dead",
    "membership/exchange-only-news",
    "multi_paxos/leave-gaps",
    "two_phase_commit/forget-doubts",
}
WITHOUT_LAB = {name for name in MISTAKES if name.startswith("membership/")} | {"two_phase_commit/abort-when-in-doubt"}
"""Only the mistaken hosts' own words show these, and a lab needs a check of what clients or given hosts saw."""
GIVEN = {
    "lease_lock": ("storage", "holder"),
    "lease_lock/no-fencing": ("lock", "holder"),
    "lease_lock/fence-in-memory": ("lock", "holder"),
    "lease_lock/lease-from-reply": ("lock", "storage"),
    "two_phase_commit": ("participant",),
}
"""An algorithm without clients is judged by given hosts, which are those that do not have the mistake."""
OF_SAFETY = [name for name in MISTAKES if name not in OF_LIVENESS | WITHOUT_LAB]


def kind_of_lab(name):
    algorithm = name.partition("/")[0]
    return algorithm, GIVEN.get(name, GIVEN.get(algorithm, ()))


def with_marks(text, functions):
    lines = text.split("\n")
    for node in reversed(ast.parse(text).body):
        if getattr(node, "name", "") in functions:
            lines.insert(node.end_lineno, marks.END)
            lines.insert(node.lineno, marks.BEGIN)
    return "\n".join(lines)


def new_lab_of(algorithm, given, scratch):
    source = shutil.copytree(FOLDER / algorithm, Path(scratch, "source"))
    kinds = yaml.safe_load((source / "hunt.yaml").read_text())["cluster"]["add"]
    functions = {hosts["run"].partition(":")[2] for kind, hosts in kinds.items() if kind not in given}
    (source / "hosts.py").write_text(with_marks((source / "hosts.py").read_text(), functions))
    handout.write_folder(new_lab.files_of_new_lab([source / "hunt.yaml"], given), Path(scratch, "lab"))
    lab = load_lab(Path(scratch, "lab"))
    preparing.validate(lab)
    return lab


def loses_points(lab, text):
    """Plays what `lab grade` plays, with its limit of CPU, but only up to the first loss."""
    with SolutionProcess(grading.cpu_seconds(lab.hidden * lab.cost, lab.search_cost)) as process:
        solution = Solution(lab, {"hosts.py": text}, {}, process, hidden=True)
        # The search repeats, and goes on after a finding. So a short one saves time wherever it suffices.
        if explore.search(solution, 0.1).found:
            return True
        seeds = grading.hidden_seeds(lab, b"algorithms", "ada")
        tally = grading.tally_of(replace(solution, seeds=seeds), seeds)
        return not all(score.passed for score in tally.scores(hidden=True)) or bool(explore.search(solution, 1).found)


def is_caught(name, scratch):
    return loses_points(new_lab_of(*kind_of_lab(name), scratch), planted(name))


@pytest.mark.slow
def test_a_storage_without_fencing_loses_points(tmp_path):
    assert is_caught("lease_lock/no-fencing", tmp_path)


@pytest.mark.soak
def test_nine_of_ten_mistakes_of_safety_lose_points(tmp_path):
    kept = [name for name in OF_SAFETY if not is_caught(name, tmp_path / name)]
    assert len(kept) <= len(OF_SAFETY) // 10, kept


@pytest.mark.soak
@pytest.mark.parametrize(("algorithm", "given"), dict.fromkeys(map(kind_of_lab, OF_SAFETY)))
def test_the_correct_code_loses_no_point(algorithm, given, tmp_path):
    assert not loses_points(new_lab_of(algorithm, given, tmp_path), (FOLDER / algorithm / "hosts.py").read_text())


@pytest.mark.slow
def test_a_lab_with_long_runs_allows_more_messages(tmp_path):
    assert new_lab_of("primary_backup", (), tmp_path).effort == 3
