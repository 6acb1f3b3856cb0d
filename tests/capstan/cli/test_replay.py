"""`replay` repeats the run of an earlier release, and says truthfully why two runs differ."""

import json

import pytest

from capstan.cli.main import main

pytestmark = pytest.mark.slow

JOB = """\
capstan: 1
name: job
cluster: {profile: fast, masters: 1, workers: 1}
duration: 4s
timeline:
- apply:
    object:
      apiVersion: batch/v1
      kind: Job
      metadata: {name: twice}
      spec:
        completions: 2
        template: {spec: {restartPolicy: Never, containers: [{name: main, image: busybox, command: ["true"]}]}}
- {after: 3s, delete: {kind: Job, name: twice}}
checks: [one-incarnation]
"""


@pytest.fixture
def folder(tmp_path, capsys):
    (tmp_path / "job.yaml").write_text(JOB)
    assert main(["run", str(tmp_path / "job.yaml"), "--no-report", "--out", str(tmp_path / "run")]) == 0
    capsys.readouterr()
    return tmp_path / "run"


def rewrite(folder, source, **meta):
    """Changes a run's folder so that another version seems to have recorded it. Early releases wrote no `source`."""
    data = json.loads((folder / "run.json").read_text())
    data["meta"] |= meta
    if source != "this":
        del data["source"]
        data |= {"source": source} if source else {}
    (folder / "run.json").write_text(json.dumps(data))


def test_a_folder_of_an_earlier_release_is_replayed_and_may_have_the_same_digest(folder, capsys):
    rewrite(folder, "")
    assert main(["replay", str(folder)]) == 0
    assert "the same to the byte" in capsys.readouterr().out


@pytest.mark.parametrize(
    ("source", "why"), [("", "by an earlier release"), ("0123", "by another version"), ("this", "is not repeatable")]
)
def test_a_run_that_differs_names_the_version_that_recorded_it(folder, capsys, source, why):
    rewrite(folder, source, seed=1)
    assert main(["replay", str(folder)]) == 1
    assert why in capsys.readouterr().out.splitlines()[1]
