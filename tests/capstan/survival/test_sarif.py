"""The SARIF has what GitHub's page "SARIF support for code scanning" requires, at the line that a change has made."""

import cProfile
from dataclasses import replace
from pathlib import Path

import pytest

from capstan.survival.application.yaml_files import to_yaml
from capstan.survival.command.answer import Locator
from capstan.survival.report.formats.sarif import to_sarif
from capstan.survival.report.sentences import report_of
from capstan.survival.sources.origins import Origins
from tests.capstan.survival.applications import deployment
from tests.capstan.survival.test_gate import LONE_DB, answer


@pytest.fixture(autouse=True)
def repository(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name in (".git/HEAD", "chart/Chart.yaml", "packed.tgz", "prod/kustomization.yaml", "real/a b.yaml"):
        Path(name).parent.mkdir(exist_ok=True)
        Path(name).write_text("a: 1\nbc: 2\n")
    Path("link").symlink_to("real")


@pytest.mark.parametrize(
    ("place", "uri", "line", "end"),
    [
        ("link/a b.yaml:2", "real/a%20b.yaml", 2, 6),
        ("chart/charts/alias/templates/a.yaml", "chart/Chart.yaml", 1, 5),
        ("packed.tgz/templates/a.yaml", "packed.tgz", 1, 5),
        ("prod", "prod/kustomization.yaml", 1, 5),
        ("standard input:7", "standard%20input", 7, 1),
        ("", "unknown", 1, 1),
    ],
)
def test_every_result_has_a_location_and_all_else_that_is_required(place, uri, line, end):
    survival = answer(LONE_DB)
    log = to_sarif(report_of(replace(survival, findings=(replace(survival.findings[0], place=place),))), Locator())
    assert log.keys() == {"$schema", "version", "runs"}
    (rule,), (result,) = log["runs"][0]["tool"]["driver"]["rules"], log["runs"][0]["results"]
    assert all(0 < len(rule[name]["text"]) <= 1024 for name in ("shortDescription", "fullDescription", "help"))
    assert result["partialFingerprints"]["primaryLocationLineHash"]
    region = {"startLine": line, "startColumn": 1, "endLine": line, "endColumn": end}
    assert result["locations"] == [{"physicalLocation": {"artifactLocation": {"uri": uri}, "region": region}}]


def origins(kustomization, *objects):
    Path("real/base.yaml").write_text(to_yaml(*objects))
    Path("prod/kustomization.yaml").write_text(kustomization)
    return Origins(Path("prod"), [Path("real/base.yaml").resolve()], Path("prod/kustomization.yaml"))


MERGE = "|\n    kind: Deployment\n    metadata: {name: web}\n    spec:\n      replicas: 1"
OPERATION = "|\n    - op: replace\n      path: /spec/replicas\n      value: 1"


@pytest.mark.parametrize(
    ("text", "line"),
    [
        (f"patches:\n- patch: {MERGE}", "replicas: 1"),
        (f"patchesStrategicMerge:\n- {MERGE}", "replicas: 1"),
        (f"patches:\n- target: {{kind: Deployment}}\n  patch: {OPERATION}", "value: 1"),
        (f"patches:\n- target: {{name: other}}\n  patch: {OPERATION}", "replicas: 2"),
        (f"replicas:\n- name: web\n  count: 3\npatches:\n- patch: {MERGE}", "count: 3"),
    ],
)
def test_a_field_is_at_the_line_that_has_set_it_last(text, line):
    file, number = origins(text, deployment()).place_of(deployment("prod-web"), "spec.replicas").split(":")
    assert Path(file).read_text().splitlines()[int(number) - 1].strip() == line


@pytest.mark.slow
def test_five_times_the_objects_of_an_overlay_take_five_times_the_calls():
    calls = []
    for size in (1, 10, 50):  # the first fills the caches
        names = [f"web-{number}" for number in range(size)]
        found = origins(to_yaml({"replicas": [{"name": name, "count": 1} for name in names]}), *map(deployment, names))
        with cProfile.Profile() as profile:
            places = {found.place_of(deployment(name), field) for name in names for field in ("spec", "spec.replicas")}
        assert len(places) == 2 * size
        calls.append(sum(entry.callcount for entry in profile.getstats()))
    assert calls[2] < 5.1 * calls[1]
