"""`survive` tells the files of its answers from the user's manifests, however an answer has ended."""

import json
import shutil
from contextlib import closing
from pathlib import Path

import pytest

from capstan.survival.application.yaml_files import to_yaml
from capstan.survival.command.request import survive
from capstan.survival.sources.own_files import INDEX
from capstan.survival.sources.reading import Sources
from capstan.survival.trials.answer_folder import AnswerFolder
from capstan.survival.trials.pool_executor import PoolExecutor
from cluster.base.errors import UsageError
from tests.capstan.survival.applications import budget, deployment, inside, service
from tests.capstan.survival.test_diff import write

WEB = "apps/web/web.yaml"
BASELINE = json.dumps({"format": 1, "findings": [{"patch": "web-no-disruption-budget.yaml"}]})


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    def perform(self, trials):
        raise KeyboardInterrupt

    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(PoolExecutor, "perform", perform)
    write(WEB, deployment(), service())


def interrupted():
    with pytest.raises(KeyboardInterrupt):
        survive(".", world="sim", out="answer")


def files_read(path="."):
    sources = Sources([path])
    return {manifest.source for manifest in sources.read()}, " ".join(sources.notes)


@pytest.mark.parametrize("lost", [INDEX, "nothing"])
def test_an_unfinished_answer_is_left_out_with_a_note(lost):
    interrupted()
    shutil.copytree("answer", "copy", ignore=shutil.ignore_patterns(lost))
    files, notes = files_read()
    assert files == {WEB}
    assert "earlier answer: answer and copy." in notes


def test_an_interrupted_command_can_be_repeated():
    with closing(AnswerFolder(Path(), Path("answer"))) as folder:
        folder.write("stale.yaml", to_yaml(budget()), 0o600)
    write("answer/stale.yaml.aside", "half")
    interrupted()
    interrupted()
    assert {file.name for file in Path("answer").iterdir()} == {INDEX, "application.yaml"}
    assert "PodDisruptionBudget" not in Path("answer/application.yaml").read_text()


@pytest.mark.parametrize("name", ["notes.txt", "application.yaml", "survive.json", "below/notes.txt"])
def test_nothing_else_is_replaced(name):
    interrupted()
    write(f"answer/{name}", "mine")
    with pytest.raises(UsageError, match=f"it has {name.partition('/')[0]};"):
        survive(".", world="sim", out="answer")
    assert Path("answer", name).read_text() == "mine"


def test_the_folder_of_a_running_command_is_not_taken():
    with closing(AnswerFolder(Path(), Path("answer"))) as folder:
        file = folder.write("kill.yaml", "", 0o600)
        with pytest.raises(UsageError, match="another command"):
            survive(".", world="sim", out="answer")
    assert file.exists()


@pytest.mark.parametrize("name", ["api.yaml", "application.yaml", "web-no-disruption-budget.yaml", "below/api.yaml"])
@pytest.mark.parametrize("saved", [["survive.json"], ["survive.json", "junit.xml", "summary.md"]])
def test_a_saved_baseline_hides_no_manifest(name, saved):
    for file in saved:
        write(f"api/{file}", BASELINE)
    write(f"api/{name}", deployment("api"))
    assert files_read() == ({WEB, f"api/{name}"}, "")
    assert files_read("api") == ({f"api/{name}"}, "")


def test_a_manifest_within_an_answer_is_read():
    interrupted()
    write("answer/api.yaml", deployment("api"))
    assert files_read()[0] == {WEB, "answer/api.yaml"}


def test_a_finished_answer_of_an_earlier_release_is_recognised():
    write("old/survive.json", BASELINE)
    write("old/junit.xml", "")
    write("old/kill-web.yaml", "capstan: 1\n")
    write("old/web-no-disruption-budget.yaml", budget())
    for name in ("application.yaml", "mended.application.yaml"):
        write(f"old/{name}", to_yaml(*inside("default", deployment(replicas=3), service())))
    files, notes = files_read()
    assert files == {WEB}
    assert "earlier answer: old." in notes
