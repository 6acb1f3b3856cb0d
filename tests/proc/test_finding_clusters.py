"""A running cluster is found from a subfolder, listed from anywhere, and named when a command leaves it running."""

import shlex
import signal

import pytest

from capstan import Cluster
from cluster.base.errors import UsageError
from cluster.base.files.state_search import ROOT_VARIABLE
from tests.proc.harness import Shell, running

pytestmark = pytest.mark.proc


@pytest.fixture(scope="module")
def top(tmp_path_factory):
    top = tmp_path_factory.mktemp("finding")
    for name in ("my project/docs", "elsewhere"):
        (top / name).mkdir(parents=True)
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv(ROOT_VARIABLE, str(top))
        patch.setenv("XDG_STATE_HOME", str(top / "state"))
        with running(top / "my project", "--runtime", "simulated"):
            yield top


def stop_words(top):
    return shlex.join(("-C", str(top / "my project"), "down"))


def test_commands_in_another_folder_say_what_runs(top):
    elsewhere = Shell(top / "elsewhere")
    for words, status in ((["status"], 1), (["down"], 1), (["down", "--wipe"], 1), (["doctor"], 0)):
        done = elsewhere.attempt(*words)
        assert done.status == status
        assert stop_words(top) in done.error
        assert stop_words(top) not in done.out


@pytest.mark.fast
def test_ctrl_c_in_the_live_page_says_that_the_cluster_still_runs(top):
    with Shell(top / "my project/docs").start("ui", "--no-open") as page:
        assert "the live page" in page.stdout.readline()
        page.send_signal(signal.SIGINT)
        assert stop_words(top) in page.end()


@pytest.mark.fast
def test_python_connects_from_a_subfolder_but_does_not_wipe(top):
    cluster = Cluster.connect(directory=top / "my project/docs")
    assert cluster.folder == top / "my project/.capstan/dev"
    with pytest.raises(UsageError, match="not deleted from a subfolder"):
        cluster.down(wipe=True)
    assert Shell(top / "my project/docs").data("doctor")["state"] == "up"


def test_a_script_that_wipes_and_starts_in_a_subfolder_gets_a_cluster_of_its_own(top):
    (folder := top / "my project/script").mkdir()
    script = Shell(folder)
    script.run("down", "--wipe", status=1)
    try:
        assert "hides that of" in script.run("up", "--masters", "1", "--workers", "0", "--runtime", "simulated")
    finally:
        assert stop_words(top) in script.run("down", "--wipe")
    assert script.data("doctor")["state"] == "up"


def test_ls_lists_a_running_cluster_without_a_note_of_it_and_its_command_stops_it(top):
    (note,) = (link for link in (top / "state/capstan/clusters").iterdir() if link.exists())
    note.rename(top / "note")
    elsewhere = Shell(top / "elsewhere")
    (row,) = elsewhere.data("ls")
    assert (row["name"], row["state"], row["folder"], row["masters"]) == ("dev", "up", str(top / "my project"), 1)
    assert row["stop"].endswith(stop_words(top))
    elsewhere.run(*shlex.split(stop_words(top)))
    (top / "note").rename(note)
    assert elsewhere.data("ls") == [{**row, "state": "down", "stop": None}]
