"""The references of a released course keep their points under the grader of today."""

import ast
import importlib
import io
import subprocess
import tarfile
from pathlib import Path

import pytest

from capstan.course.labs import grading
from capstan.course.labs.definition import load_lab, shipped_lab
from capstan.course.labs.process.client import SolutionProcess
from capstan.course.labs.simulation import Solution

pytestmark = pytest.mark.slow

ROOT = Path(__file__).resolve().parents[4]
RELEASE, LABS = "0ca710d", range(1, 12)


def sources(release, paths, suffixes):
    archive = subprocess.run(["git", "-C", str(ROOT), "archive", release, *paths], capture_output=True)
    if archive.returncode and subprocess.run(["git", "-C", str(ROOT), "cat-file", "-e", release]).returncode:
        pytest.skip(f"the history of this checkout does not reach back to {release}")
    with tarfile.open(fileobj=io.BytesIO(archive.stdout)) as tar:
        return {f.name: tar.extractfile(f).read().decode() for f in tar if f.isfile() and f.name.endswith(suffixes)}


@pytest.mark.parametrize("release", [RELEASE, "6f8253fc", "264e5c23", "4ea8d34f", "bbb46362", "140a2955", "0a70b155"])
def test_what_the_handed_out_files_import_still_exists(release):
    imported = set()
    for name, text in sources(release, ["labs"], (".py",)).items():
        for node in ast.walk(ast.parse(text, name)):
            if isinstance(node, ast.ImportFrom) and (node.module or "").startswith(("cluster.", "nodes.", "capstan")):
                imported.update((node.module, alias.name) for alias in node.names)
    assert {"cluster.labs.raft", "cluster.controllers.plan", "nodes.proxy.table"} <= {module for module, _ in imported}
    assert [(module, name) for module, name in imported if not hasattr(importlib.import_module(module), name)] == []


@pytest.fixture(scope="module")
def course(tmp_path_factory):
    folder = tmp_path_factory.mktemp("release")
    for name, text in sources(RELEASE, ["labs"], (".py", ".yaml")).items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
    return folder / "labs"


@pytest.fixture(scope="module")
def process():
    with SolutionProcess(300) as started:
        yield started


def released_reference(course, name, parameters):
    lab = load_lab(course / name)
    # `extends` names a lab of today, so the released one takes its place.
    vars(lab)["_base"] = load_lab(course / lab.extends) if lab.extends else None
    return lab.files("reference", parameters)


@pytest.mark.parametrize("number", LABS)
def test_the_released_reference_keeps_its_points(course, process, number):
    lab = shipped_lab(str(number))
    tally = grading.Tally(lab)
    for seed in range(3):
        parameters = lab.parameters_of(str(seed))
        solution = Solution(lab, released_reference(course, lab.name, parameters), parameters, process, hidden=True)
        for sim in grading.play(solution, seed):
            tally.add(sim)
    assert tally.error == ""
    assert [score for score in tally.scores(hidden=True) if not score.passed] == []
