"""The drawing of states and the fit of the map, in a headless Chromium."""

import json
from importlib import resources

import pytest

from capstan.ui.asset_files import asset_files
from tests.proc.harness import PATIENCE, Shell, running
from tests.proc.test_simulated_cluster import WEB, simulated
from tests.proc.test_simulated_page import CUT_OFF, SMALLEST_TEXT
from tests.proc.test_ui import AXE, MARKUP, Tab, serving

pytestmark = pytest.mark.proc

HOSTS = f"""
import asyncio

async def run(host):
    log = [[1, {MARKUP!r}], [1, "x=1"]]
    host.show(role="follower", term=1, log=log, commit=1, password="tr0ub4dor", note={MARKUP!r}, seen={{{MARKUP!r}: 1}})
    await asyncio.sleep(3)
    if host.name == "server-1":
        host.show(role="leader", term=2, log=[log[0], [2, "x=2"]])
"""
SCENARIO = """
capstan: 1
cluster: {only: hosts, add: {server: {run: hosts.py:run, count: 3}}}
duration: 5s
checks: [{invariant: {run: rules.py:agree}}]
"""
RULES = "def agree(states):\n    assert len({str(state['log']) for state in states.values()}) == 1\n"
FIGURE_7 = (
    *("1 1 1 4 4 5 5 6 6 6", "1 1 1 4 4 5 5 6 6", "1 1 1 4", "1 1 1 4 4 5 5 6 6 6 6"),
    *("1 1 1 4 4 5 5 6 6 6 7 7", "1 1 1 4 4 4 4", "1 1 1 2 2 2 3 3 3 3 3"),
)
MISPLACED = """(() => {
  const map = document.querySelector('.map').getBoundingClientRect();
  const stage = (document.querySelector('.stage') || document.querySelector('.map')).getBoundingClientRect();
  const cards = [...document.querySelectorAll('.map-machine, .map-tray')];
  const touch = (a, b) => a.left < b.right - 1 && b.left < a.right - 1 && a.top < b.bottom - 1 && b.top < a.bottom - 1;
  return cards.filter((card) => {
    const box = card.getBoundingClientRect();
    return box.left < map.left || box.right > map.right || box.top < map.top || box.bottom > stage.bottom
      || cards.some((other) => other !== card && touch(box, other.getBoundingClientRect()));
  }).map((card) => card.textContent);
})()"""
ROWS = """[...document.querySelectorAll('.state-tables table:first-child tr:not(.state-keys)')]
  .map((row) => [...row.querySelectorAll('.state-cell b')].map((head) => head.textContent).join(' '))"""


@pytest.fixture(scope="module")
def browser(tmp_path_factory):
    with Tab(tmp_path_factory.mktemp("profile"), PATIENCE) as found:
        yield found


@pytest.fixture
def tab(browser):
    browser.fresh()
    browser.size(1366, 768)
    return browser


def open_projector(tab, ui):
    tab.open(ui.next_address(), "document.querySelector('.map-machine')")
    tab.press("#view-projector")


def assert_fits(tab):
    tab.settle()
    assert (tab.ask(MISPLACED), tab.ask(CUT_OFF), tab.ask(SMALLEST_TEXT)) == ([], [], 16)


def assert_fits_a_phone(tab):
    tab.key("Escape")
    tab.size(390, 844, phone=True)
    tab.sees(".map.narrow")
    tab.settle()
    assert (tab.ask(MISPLACED), tab.ask("document.documentElement.scrollWidth")) == ([], 390)
    assert tab.ask("[...document.querySelectorAll('nav button')].every((b) => b.getBoundingClientRect().right <= 390)")
    assert tab.ask("document.querySelector('.time-controls').offsetHeight") < 45


def assert_shows_the_overwritten_entry(tab):
    tab.sees("[data-name=server-1] .is-fresh .colour-leader", "leader")
    tab.sees("[data-name=server-1] [data-field=term]", "term 1→2")
    tab.sees(".state-cell.overwritten s", "1 x=1")
    tab.sees(".state-keys .disputed", "2")
    assert tab.ask("document.querySelectorAll('.state-cell.conflicting').length") == 2
    tab.sees("[data-name=server-0]", MARKUP[:30])
    tab.ask("document.querySelector('.state-cell').focus()")
    tab.sees(".state-detail", MARKUP.partition("\u202e")[0] + "\\u202e")
    assert not tab.ask("!!document.querySelector(':is(.map, .state-tables) img')")
    assert not tab.ask("document.querySelector('.map').outerHTML.includes('tr0ub4dor')")
    assert tab.errors == []


def test_a_late_page_draws_states_and_follows_the_time_both_ways(tab, tmp_path):
    (tmp_path / "hosts.py").write_text(HOSTS)
    with simulated(tmp_path, "--only", "hosts", "--add", "server=hosts.py:run,count=3") as shell, serving(shell) as ui:
        shell.run("time", "step", "5s")
        open_projector(tab, ui)
        assert_shows_the_overwritten_entry(tab)
        shell.run("kill", "server-1")
        tab.sees("[data-name=server-1] .is-halted", "leader")
        shell.run("time", "back", "--at", "0.01s")
        tab.sees("[data-name=server-1] .state-values:not(.is-halted)", "follower")
        assert tab.ask(ROWS) == ["1 1"] * 3
        shell.run("time", "step", "5s")
        tab.key("Escape")
        tab.sees("#states .overwritten")
        tab.ask((resources.files("axe_core_python") / "axe.min.js").read_text("utf-8") + ";0")
        assert tab.ask(AXE) == []


def test_real_processes_are_drawn_alike(tab, tmp_path):
    (tmp_path / "hosts.py").write_text(HOSTS)
    with running(tmp_path, "--only", "hosts", "--add", "server=hosts.py:run,count=3") as shell, serving(shell) as ui:
        open_projector(tab, ui)
        tab.sees(".state-cell.overwritten s", "1 x=1")
        assert tab.ask(ROWS) == ["1 1", "1 2", "1 1"]


def test_a_report_opens_at_the_states_that_have_broken_a_rule(tab, tmp_path):
    for name, text in {"hosts.py": HOSTS, "rules.py": RULES, "s.yaml": SCENARIO}.items():
        (tmp_path / name).write_text(text)
    Shell(tmp_path).run("run", "s.yaml", "--world", "sim", "--out", "out", status=1)
    Shell(tmp_path).run("report", "out")
    tab.open(next(tmp_path.rglob("report.html")), "document.documentElement.dataset.ready === 'yes'")
    assert_shows_the_overwritten_entry(tab)


def test_figure_7_is_seen_whole_and_the_page_asks_no_member(tab, tmp_path):
    options = (f"logs={'/'.join(FIGURE_7)}", "paper=true", "election=1000s", "heartbeat=1s")
    words = [word for option in options for word in ("--store-option", option)]
    with simulated(tmp_path, "--only", "store", "--masters", "7", *words) as shell, serving(shell) as ui:
        shell.run("time", "step", "10ms")
        open_projector(tab, ui)
        tab.until(f"JSON.stringify({ROWS}) === {json.dumps(json.dumps(FIGURE_7, separators=(',', ':')))}")
        assert tab.ask("document.querySelector('[data-name=master-2] b').textContent") == "store-2"
        assert tab.ask("document.querySelectorAll('.state-cell.conflicting').length") == 11
        assert_fits(tab)
        shell.run("time", "step", "2s")
        assert_fits_a_phone(tab)
        assert not tab.ask("document.querySelector('#view-workloads')")
        assert " store.status" not in shell.run("logs", "--journal", "--component", "store-0")
        assert tab.errors == []


@pytest.mark.parametrize(("masters", "workers"), [(3, 3), (5, 7)])
def test_the_map_fits_also_after_a_node_is_added(tab, tmp_path, masters, workers):
    with simulated(tmp_path, "--masters", str(masters), "--workers", str(workers)) as shell, serving(shell) as ui:
        shell.run(*WEB)
        open_projector(tab, ui)
        tab.sees("[data-name=master-2]", "store-2")
        shell.run("node", "add")
        shell.run("time", "step", "2s")
        tab.sees(f"[data-name=worker-{workers}]", "Ready")
        assert_fits(tab)
        assert_fits_a_phone(tab)


@pytest.mark.parametrize(("kind", "count"), [("store", 5), ("store", 7), ("own", 8), ("own", 30)])
def test_the_map_makes_room_for_a_row_below_each_card(tab, tmp_path, kind, count):
    names = ("theme.css", "map.css", "states.css", "state_model.js", "state_drawing.js")
    files = [asset_files()[name] for name in (*names, "map_model.js", "map_layout.js", "map_cards.js", "map.js")]
    tags = {".css": "<style>{}</style>", ".js": "<script>{}</script>"}
    page = "".join(tags[file.suffix].format(file.read_text()) for file in files)
    stage = '<div class="stage" style="width: 712px; height: 650px"><div class="map"><canvas></canvas></div></div>'
    (tmp_path / "map.html").write_text(f'<meta charset="utf-8">{page}<style>.map {{ font-size: 16px }}</style>{stage}')
    tab.open(tmp_path / "map.html", "document.querySelector('canvas')")
    member = {"role": "follower"} if kind == "store" else {"own": True, "added": True}
    machines = [{"name": f"{kind}-{n}", "processes": [{"name": f"{kind}-{n}"}], **member} for n in range(count)]
    tab.ask(f"""Object.assign(new ClusterMap(document.querySelector('canvas')), {{ room: 650, strict: true,
      tray: {{ height: () => 2, draw: (element, machine) => element.replaceChildren(machine.name) }},
    }}).show({json.dumps(machines)}, [])""")
    assert (tab.ask("document.querySelectorAll('.map-tray').length"), tab.ask(MISPLACED)) == (count, [])


def test_the_map_of_a_stopped_cluster_does_not_wait_for_members_that_are_starting(tab, tmp_path):
    with simulated(tmp_path, "--store", "eventual") as shell, serving(shell) as ui:
        shell.run("time", "back", "--at", "0.001s")
        open_projector(tab, ui)
        tab.sees("[data-name=master-0]", "store-0")
