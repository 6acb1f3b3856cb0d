"""Choices and steps by their buttons and keys, on the live page in a headless Chromium."""

import json
import re
import subprocess
import sys

import pytest

from tests.lanes import ROOT
from tests.proc.harness import PATIENCE, until
from tests.proc.test_simulated_cluster import simulated
from tests.proc.test_states_page import MISPLACED, ROWS, assert_fits, open_projector
from tests.proc.test_ui import MARKUP, Tab, serving
from tests.proc.transcripts import clone_in, steps_of

pytestmark = pytest.mark.proc

STEERING = "import('./assets/model.js').then(({model}) => model.live.steering)"
CROSSES = "document.querySelector('.map canvas').dataset.lost - 0"
MARKED = (
    "[...document.querySelectorAll('.map-machine:has(.is-fresh)')].map((card) => card.querySelector('b').textContent)"
)
LIST = "document.querySelector('#under-way .rows')"
# For each label "cut", whether the card that is cut off is nearer to it than any third card.
LABELS_BELONG = """[...document.querySelectorAll('.map-link.is-fail')].map((label) => {
  const { x, y, width, height } = label.getBoundingClientRect();
  const [u, v] = [x + width / 2, y + height / 2];
  const gap = (card) => {
    const { left, right, top } = card.getBoundingClientRect();
    const { bottom } = (card.nextSibling?.matches('.map-tray') ? card.nextSibling : card).getBoundingClientRect();
    return Math.hypot(Math.max(0, left - u, u - right), Math.max(0, top - v, v - bottom));
  };
  const ends = label.dataset.name.split(' ');
  const others = [...document.querySelectorAll('.map-machine')].filter((card) => !ends.includes(card.dataset.name));
  return others.every((card) => gap(card) + 1 >= gap(document.querySelector('.map-machine.side-fail')));
})"""
GUIDE = "docs/guides/steering.md"
FIGURE_8 = ("paper=true", "heartbeat=1s", "election=10s", "commitOwnTerm=false")
POD = {
    "apiVersion": "v1",
    "kind": "Pod",
    "metadata": {"name": "fresh"},
    "spec": {"containers": [{"name": "main", "image": "nginx"}]},
}
ECHO = f"""
import asyncio

async def answer(host):
    while True:
        await host.receive("news")

async def run(host):
    task = asyncio.create_task(answer(host))
    while not task.done():
        await asyncio.sleep(5)
        for peer in host.peers:
            host.send(peer, "news", {{"text": {MARKUP!r}}})
"""


@pytest.fixture(scope="module")
def browser(tmp_path_factory):
    with Tab(tmp_path_factory.mktemp("profile"), PATIENCE) as found:
        yield found


@pytest.fixture
def tab(browser):
    browser.fresh()
    browser.size(1366, 768)
    yield browser
    assert browser.errors == []


def store_alone(folder, masters, *options):
    given = [word for option in options for word in ("--store-option", option)]
    return simulated(folder, "--only", "store", "--masters", str(masters), *given)


class Lecturer:
    """Counts its clicks, and waits for the end of each."""

    def __init__(self, tab):
        self.tab, self.clicks = tab, 0

    def click(self, selector):
        self.clicks += 1
        self.tab.press(selector)
        self.wait()

    def key(self, key):
        self.tab.key(key)
        self.wait()

    def wait(self):
        self.tab.ask("import('./assets/choices.js').then(({whenDone}) => whenDone())")
        self.tab.settle()

    def host(self, name, does):
        self.click(f".map-tray [data-host={name}][data-does={does}]")

    def message(self, kind, sender, receiver, does="deliver"):
        """Takes the newest such message."""
        wanted = (f"raft.{kind}", sender, receiver)
        found = [
            each for each in self.tab.ask(STEERING)["messages"] if (each["kind"], each["from"], each["to"]) == wanted
        ]
        name = max(found, key=lambda each: each["order"])["name"]
        button = f"[data-message={json.dumps(name)}] [data-does={does}]"
        self.tab.sees(button)
        bottom = f"document.querySelector({json.dumps(button)}).getBoundingClientRect().bottom"
        assert self.tab.ask(f"{LIST}.scrollTop === 0 && {bottom} <= {LIST}.getBoundingClientRect().bottom"), name
        self.click(button)

    def leader_and_others(self):
        self.tab.sees(".map-machine.is-leader")
        leader = self.tab.ask("document.querySelector('.map-machine.is-leader b').textContent")
        return [leader, *sorted(self.tab.ask(STEERING)["hosts"].keys() - {leader})]


def play_figure_8(lecturer):
    a, b, c, d, e = lecturer.leader_and_others()
    lecturer.click("#hold-all")
    lecturer.host(a, "write")
    lecturer.message("append", a, b)
    lecturer.host(e, "timeout")
    lecturer.message("vote", e, c)
    lecturer.message("vote", e, d)
    lecturer.tab.sees("#sentence", f"{d} gets vote request from {e}")
    assert lecturer.tab.ask(MARKED) == [d]
    lecturer.host(e, "to")
    lecturer.message("vote", e, a)
    lecturer.tab.ask(f"{LIST}.scrollTop = 1000")
    lecturer.host(a, "timeout")
    for voter in (b, c):
        lecturer.message("vote", a, voter)
        lecturer.message("vote-reply", voter, a)
    for follower in (b, c, c):
        lecturer.message("append", a, follower)
        lecturer.message("append-reply", follower, a)
    lecturer.tab.sees("#chosen-requests", "acknowledged")
    lecturer.tab.sees("#sentence", "commit")
    committed = lecturer.tab.ask(ROWS)
    lecturer.message("append", a, c, "loss")
    lecturer.message("vote", a, e)
    lecturer.host(e, "timeout")
    lecturer.click("#hold-all")
    return committed


def test_figure_8_takes_at_most_25_clicks(tab, tmp_path):
    with store_alone(tmp_path, 5, *FIGURE_8) as shell, serving(shell) as ui:
        shell.run("time", "step", "500ms")
        open_projector(tab, ui)
        lecturer = Lecturer(tab)
        committed = play_figure_8(lecturer)
        assert sum(row.startswith("1 1") for row in committed) == 3
        lecturer.click(".keys button:first-of-type")
        tab.until(f"{ROWS}.filter((row) => row.startsWith('1 2')).length === 5")
        tab.until(f"{ROWS}.every((row) => row.startsWith('1 2 4'))")
        tab.sees(".state-cell.was-committed s", "1 x=1")
        tab.sees(".state-legend", "committed, then overwritten")
        tab.sees("#chosen-requests", "acknowledged, but in no log any more")
        assert lecturer.clicks <= 25
        assert_fits(tab)


def test_a_cut_is_a_fault_a_read_is_stale_and_each_click_is_undone_without_a_blank(tab, tmp_path):
    with store_alone(tmp_path, 3, "paper=true") as shell, serving(shell) as ui:
        shell.run("time", "step", "2s")
        tab.open(ui.next_address(), "document.querySelector('.map-tray')")
        lecturer = Lecturer(tab)
        leader, one, _ = lecturer.leader_and_others()
        lecturer.host(leader, "write")
        shell.run("time", "step", "200ms")
        lecturer.host(one, "isolate")
        tab.sees("#headline", f"{one} is cut off.")
        tab.sees("#faults", f"{one} is cut off")
        tab.sees(".map-link.is-fail", "cut")
        lecturer.host(leader, "write")
        shell.run("time", "step", "20ms")
        lecturer.host(one, "more")
        lecturer.click(".request-form [value=stale]")
        tab.sees("[data-request='3']", "is 1 stale")
        tab.press("[data-request='2'] button")
        tab.sees("#hops", f"append {leader} → {one}")
        tab.sees("#hops", "lost")
        assert "master-" not in tab.ask("document.querySelector('main').innerText")

        tab.ask("""new MutationObserver(() => { window.wasBlank ||= !document.querySelector('.map-tray'); })
          .observe(document.body, {childList: true, subtree: true})""")
        tab.press("#heal-all")
        tab.until("!document.querySelector('#faults')")
        lecturer.key("u")
        tab.sees("#faults", f"{one} is cut off")
        tab.sees("[data-request='3']", "is 1")
        assert not tab.ask("window.wasBlank")
        tab.press("#faults button")
        tab.until("!document.querySelector('#faults')")

        lecturer.click("#cut-leader")
        tab.sees("#notice", f"time choose isolate: {leader}")
        tab.press("#clients")
        tab.sees("#clients", "Stop clients")
        lecturer.key("u")
        tab.until("!document.querySelector('#faults') && document.querySelector('.map-tray')")
        tab.sees("#clients", "Stop clients")


def test_an_old_leader_gives_a_stale_read_and_its_write_is_overwritten(tab, tmp_path):
    with store_alone(tmp_path, 3, "paper=true") as shell, serving(shell) as ui:
        shell.run("time", "step", "2s")
        open_projector(tab, ui)
        lecturer = Lecturer(tab)
        old, new, _ = lecturer.leader_and_others()
        assert " gets " not in tab.ask("document.querySelector('#sentence').textContent")
        lecturer.click("#hold-all")
        lecturer.host(old, "isolate")
        lecturer.host(old, "write")
        tab.until(f"{CROSSES} === 2")
        for does, crosses in (("timeout", 1), ("write", 0)):
            lecturer.host(new, does)
            # On a busy machine the page may still show the moment before the click, when no message was under way.
            until(lambda: tab.ask(STEERING)["messages"])
            tab.until(f"{CROSSES} === {crosses}")
            while tab.ask(STEERING)["messages"]:
                lecturer.click("#deliver-all")
        tab.sees("#sentence", "commit")
        lecturer.host(old, "more")
        assert not tab.ask("!!document.querySelector('dialog #isolate')")
        lecturer.click(".request-form [value=stale]")
        tab.sees("#sentence", f"Read x through {old}: has no value, which is stale")
        lecturer.host(old, "heal")
        lecturer.host(new, "timeout")
        for _ in range(5):
            lecturer.key("m")
        tab.sees(".state-cell.overwritten:not(.was-committed) s", "x=1")
        requests = "document.querySelector('#chosen-requests .rows')"
        assert tab.ask(f"{requests}.scrollHeight <= {requests}.clientHeight")


def test_on_a_crowded_map_a_label_stands_only_next_to_the_machine_that_is_cut_off(tab, tmp_path):
    with simulated(tmp_path, "--masters", "5", "--workers", "8") as shell, serving(shell) as ui:
        shell.run("time", "step", "10s")
        open_projector(tab, ui)
        tab.sees(".map-machine.is-leader")
        tab.key("c")
        tab.sees(".map-link.is-fail", "cut")
        shell.run("time", "step", "4s")
        tab.sees(".map-machine.side-fail", "cut off")
        assert set(tab.ask(LABELS_BELONG)) == {True}


def test_a_new_pod_is_marked_for_a_while(tab, tmp_path):
    with simulated(tmp_path, "--workers", "2") as shell, serving(shell) as ui:
        shell.run("time", "step", "20s")
        open_projector(tab, ui)
        (tmp_path / "pod.json").write_text(json.dumps(POD))
        shell.run("apply", "-f", str(tmp_path / "pod.json"))
        shell.run("time", "step", "2s")
        tab.sees(".map-machine .map-name.is-new", "fresh")
        shell.run("time", "step", "10s")
        tab.until("!document.querySelector('.map .is-new')")


def test_messages_of_own_hosts_wait_on_the_map_stay_text_and_are_stepped_both_ways(tab, tmp_path):
    (tmp_path / "echo.py").write_text(ECHO)
    with simulated(tmp_path, "--only", "hosts", "--add", "node=echo.py:run,count=3") as shell, serving(shell) as ui:
        open_projector(tab, ui)
        lecturer = Lecturer(tab)
        lecturer.click("#hold-all")
        lecturer.key("m")
        lecturer.key("u")
        lecturer.key("u")
        tab.sees("#sentence", "No fault or write is there to undo")
        lecturer.click("#hold-all")
        lecturer.host("node-0", "timeout")
        tab.sees("#under-way h2", "(2)")
        tab.sees(".message-brief", MARKUP[:30])
        lecturer.key("m")
        tab.sees("#sentence", "node-1 gets news from node-0")
        lecturer.key("n")
        tab.sees("#under-way h2", "(2)")
        tab.press(".map-message.is-held[data-between='node-0 node-2']")
        lecturer.click("dialog [data-does=loss]")
        tab.sees("#sentence", "from node-0 to node-2 is lost")
        assert not tab.ask("!!document.querySelector('main img')")
        assert tab.ask(MISPLACED) == []


@pytest.mark.soak
def test_the_guide_prints_what_it_shows(tmp_path):
    with clone_in(tmp_path) as clone:
        for step in steps_of(GUIDE):
            clone.follow(step)


def test_the_program_of_the_guide_delivers_two_votes(tmp_path):
    [program] = re.findall(r"```python\n(.*?)```", (ROOT / GUIDE).read_text(), re.DOTALL)
    printed = subprocess.check_output([sys.executable, "-c", program], cwd=tmp_path, text=True, timeout=PATIENCE)
    assert len(re.findall(r"^raft.vote \d+ from store-2 to store-\d term: 2", printed, re.MULTILINE)) == 2
