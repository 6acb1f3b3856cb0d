"""`capstan ui FILE` plays a scenario on the live page, in a cluster of its own."""

import signal

import pytest

from tests.capstan.simulation.test_rehearsal import write_finding
from tests.proc.harness import PATIENCE, Shell
from tests.proc.test_static_page import at_stop
from tests.proc.test_ui import Tab

pytestmark = pytest.mark.proc


def test_a_finding_is_played_beside_the_files_of_another_cluster(tmp_path):
    shell, taken = Shell(write_finding(tmp_path)), tmp_path / ".capstan" / "play"
    taken.mkdir(parents=True)
    (taken / "mine").touch()
    with shell.start("ui", ".", "--no-open") as process, Tab(tmp_path / "profile", PATIENCE) as tab:
        assert "--cluster play-2" in process.stdout.readline()
        tab.size(1366, 768)
        tab.open(process.stdout.readline().split()[-1], "document.querySelector('.projector #said')")
        tab.sees("#said", "CHOICE: node-0 is cut off")
        shell.run("time", "choose", "kill: node-1", "--cluster", "play-2")
        tab.press("#lesson-return")
        at_stop(tab, 1)
        for number in range(2, 1 + int(tab.ask("document.querySelector('#lesson-count').textContent").split()[-1])):
            tab.until("!document.querySelector('#lesson-next').disabled")
            tab.key("PageDown")
            at_stop(tab, number)
        tab.sees("#said", "VIOLATED: invariant: one_leader")
        tab.sees("[data-name=node-1]", "leader")
        assert tab.errors == []
        process.send_signal(signal.SIGTERM)
        assert process.wait().status == 0
    assert ([each.name for each in taken.parent.glob("play*")], (taken / "mine").exists()) == (["play"], True)


@pytest.mark.parametrize(
    ("words", "said"),
    [
        ("ui hub-lost", "a federation cannot be played"),
        ("ui lesson-cap --cluster taken", "'taken' exists"),
        ("ui lesson-cap --read-only", "could not go to the next step"),
        ("ui --lesson lesson-cap", "it is for --static"),
        ("ui lesson-cap --static site", "write --lesson before it"),
    ],
)
def test_a_refusal_leaves_nothing_behind(tmp_path, words, said):
    (tmp_path / ".capstan" / "taken").mkdir(parents=True)
    assert said in Shell(tmp_path).run(*words.split(), status=2)
    assert [each.name for each in (tmp_path / ".capstan").iterdir() if each.is_dir()] == ["taken"]
