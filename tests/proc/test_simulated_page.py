"""The live page on a simulated cluster: its controls of the time, in a headless Chromium."""

import pytest

from capstan.scenario import files
from capstan.simulation.files import seconds_text
from tests.proc.harness import PATIENCE, until
from tests.proc.test_simulated_cluster import WEB, now, simulated
from tests.proc.test_ui import Tab, serving

pytestmark = pytest.mark.proc


def test_a_cut_is_stepped_taken_back_and_compared(tmp_path):
    with simulated(tmp_path) as shell, serving(shell) as ui, Tab(tmp_path / "profile", PATIENCE) as tab:
        tab.size(1366, 768)
        tab.open(ui.next_address(), "document.querySelector('.map-machine.is-leader')")
        tab.sees(".headline", "This cluster is simulated")
        tab.press("#time-second")
        tab.sees("#notice", "time step 1s")
        began = now(shell)
        tab.press("#cut-leader")
        tab.sees("#notice", "strike 'isolate: master-")
        ((machine, *_),) = ui.broken()
        tab.press("#time-decision")
        tab.sees("#notice", "time step decision")
        tab.type("#time-until", f"leader:store is not {machine.replace('master', 'store')}")
        tab.ask("document.querySelector('#time-until').form.requestSubmit()")
        tab.sees("#notice", "time until")
        tab.sees("#headline", f"{machine} is cut off. store-")

        tab.press("#events button.time")  # the latest event
        tab.press("#time-back")
        tab.sees("#time-redo")
        assert began < now(shell) < began + 2
        assert ui.broken()  # going back has ended the page's connection, and not its fault
        tab.press("#time-undo")
        tab.sees("#time-now", seconds_text(began))
        assert not ui.broken()
        tab.until("!document.querySelector('#events').textContent.includes('isolate')")
        tab.until("document.querySelectorAll('#events .tag-election').length === 1")
        tab.press("#time-compare")
        tab.sees("#comparison", f"isolate {machine}")
        tab.key("Escape")
        tab.press("#time-redo")
        tab.sees("#heal-all", "(1)")
        tab.press("#time-save")
        tab.sees("#notice", "my-scenario.yaml")
        assert [step.action for step in files.load(tmp_path / "my-scenario.yaml").timeline] == ["moveLeader", "isolate"]
        tab.type("#time-speed", "max")
        until(lambda: not ui.broken())  # its 30 seconds are over
        tab.press("#time-stop")
        tab.sees("#time-run")
        assert tab.errors == []


SMALLEST_TEXT = """Math.min(...[...document.querySelectorAll('main *')].filter((each) => each.checkVisibility()
  && [...each.childNodes].some((node) => node.nodeType === 3 && node.data.trim()))
  .map((each) => parseFloat(getComputedStyle(each).fontSize)))"""
IS_ANSWERED = "import('/assets/model.js').then(({model}) => !model.isStepping && model.notice?.text !== 'working…')"
"""The page shows a command's effect before that command ends, and a `time step` would still interrupt it."""
CUT_OFF = """[document.documentElement, ...document.querySelectorAll('.map, .map-machine, aside, #sentence')]
  .filter((each) => each.scrollHeight > each.clientHeight + 1 || each.scrollWidth > each.clientWidth + 1)
  .map((each) => each.textContent)"""


def test_the_projector_shows_pods_timers_and_votes_in_large_type(tmp_path):
    with (
        simulated(tmp_path, "--profile", "kubernetes") as shell,
        serving(shell) as ui,
        Tab(tmp_path / "profile", PATIENCE) as tab,
    ):
        shell.run(*WEB)
        shell.run("time", "step", "5s")
        shell.run("poweroff", "worker-1")
        shell.run("time", "step", "25s")
        tab.size(1366, 768)
        tab.open(ui.next_address(), "document.querySelector('.map-machine.is-leader')")
        tab.press("#view-projector")
        tab.sees("[data-name=worker-1] .timer-node-grace", "NotReady in")  # it was noted before the page opened
        tab.sees("[data-name=worker-1]", "API: Readyin truth: off")
        tab.key("ArrowRight")
        tab.sees("#sentence", "marked the node NotReady")
        until(lambda: tab.ask(IS_ANSWERED))
        shell.run("time", "step", "6s")
        tab.sees("[data-name=worker-1] .map-pod.is-gone + .timer-toleration", "evicted in 29")
        tab.key("c")
        until(lambda: shell.control("status")["rules"] and tab.ask(IS_ANSWERED))
        shell.run("time", "step", "--kind", "raft.prevote")
        tab.sees(".map-tally", "votes: 1, needs 2")
        tab.until("document.querySelector('canvas').dataset.kinds.includes('raft.prevote')")
        tab.sees(".projector aside", "Minority")
        assert (tab.ask(SMALLEST_TEXT), tab.ask(CUT_OFF)) == (16, [])
        tab.key("u")
        tab.until("!document.querySelector('.map-link.is-fail') && document.querySelector('.timer-toleration')")
        assert tab.errors == []
