"""The folder of `ui --static` in a headless Chromium, served from a subfolder of a plain web server."""

import itertools
import json
import shutil

import pytest

from bench._harness.static_page import FIRST_PICTURE, served
from cluster._entrances.browser.moments import Moment, link_of, read_link
from cluster._experiments.execution.source import version
from tests.cluster.entrances.browser import commands, stories
from tests.cluster.entrances.browser.tab import opened
from tests.proc.harness import PATIENCE, Shell
from tests.proc.test_ui import MARKUP, Tab

pytestmark = pytest.mark.proc
MODEL = "import('./assets/model.js')"
MARKS = itertools.count()
LESSONS = {
    "partition": ("three timers", "has won", "has overwritten"),
    "lost-node": ("still calls it Ready", "stays Terminating", "stays empty"),
    "daemonset": ("How many pods", "leaves out worker-1", "has got its pod"),
}


@pytest.fixture(scope="module")
def site_folder(tmp_path_factory):
    if not shutil.which("npm"):
        pytest.skip("needs npm")
    from cluster._entrances.browser.site import write_site

    folder = tmp_path_factory.mktemp("site")
    write_site(folder / "course")
    return folder


@pytest.fixture(scope="module")
def site(site_folder):
    with served(site_folder) as server:
        yield server


@pytest.fixture(scope="module")
def tab(site, tmp_path_factory):
    with Tab(tmp_path_factory.mktemp("profile"), 3 * PATIENCE) as found:
        found.size(1366, 768)
        found.open(f"{site.address}/course/", FIRST_PICTURE)
        yield found
        assert found.errors == []


def enter(tab, line):
    tab.type("#line", line)
    tab.ask("document.querySelector('#line').form.requestSubmit()")


def test_a_folder_with_other_files_is_refused(tmp_path):
    (tmp_path / "index.html").write_text("mine")
    assert "has other files" in Shell(tmp_path).run("ui", "--static", ".", status=2)


def test_no_file_has_a_type_that_a_common_web_server_lacks(site_folder):
    """nginx, Apache and IIS all know these, as they are installed."""
    known = {".html", ".css", ".js", ".json", ".svg", ".txt", ".bin"}
    assert {path.suffix for path in (site_folder / "course").rglob("*") if path.is_file()} <= known


def click_through(tab, lesson):
    first, second, last = LESSONS[lesson]
    tab.press(f"#lesson-{lesson}")
    tab.sees("#said", first)
    tab.type("#lesson input", MARKUP)
    tab.press("#go-on")
    tab.type("#time-speed", "max")
    tab.sees("#said", second)
    tab.sees("#lesson bdi", MARKUP)
    tab.press("#go-on")
    tab.sees("#said", last)


@pytest.mark.soak  # tests/cluster/entrances/browser/test_page.py plays each lesson without a browser
def test_all_lessons_can_be_clicked_through_one_after_another(tab):
    for lesson in LESSONS:
        click_through(tab, lesson)


def test_a_lesson_can_be_clicked_through_and_tried_otherwise(tab):
    click_through(tab, "daemonset")
    tab.press("#otherwise")
    tab.sees("#said", "How many pods")
    enter(tab, "isolate worker-2")
    tab.sees("#lesson", "You have changed")
    enter(tab, "time step 3s")
    tab.sees("[data-name=worker-2] .is-lacking", "no pod of log-agent")
    tab.press("#time-compare")
    tab.sees("#comparison", "isolate worker-2")
    tab.key("Escape")


def test_it_loads_little_and_nothing_at_a_second_visit(site, tab):
    assert sum(site.sent.values()) < 9_000_000, site.sent
    site.sent.clear()
    tab.open("about:blank", "true")
    tab.open(f"{site.address}/course/", FIRST_PICTURE)
    assert site.sent.keys() <= {"/course/offline.js"}


@pytest.mark.soak(story=list(range(1, 20)))
@pytest.mark.parametrize("story", range(20))
def test_a_link_from_cpython_leads_to_the_same_journal(tab, tmp_path, story):
    with opened(tmp_path, version()) as author:
        link = stories.play(author, story)
    tab.ask(f"location.hash = '{link}'")
    tab.sees("#time-now", f"{read_link(link).time:.3f} s")
    tab.until("!document.querySelector('#progress')")
    enter(tab, "time show")
    tab.sees("#transcript", f"digest {read_link(link).digest}")
    assert not tab.ask("Boolean(document.querySelector('#warning'))")


def test_a_host_is_written_in_the_page_and_its_link_asks_before_it_runs(tab):
    tab.press("#view-files")
    tab.type("#file-text", f"# {MARKUP}\n" + tab.ask("document.querySelector('#file-text').value"))
    tab.press("#file-run")
    tab.sees("[data-name=node-2]")
    enter(tab, "kill node-1")
    tab.sees("#events", "suspect")
    tab.press("#time-stop")
    tab.press("#share")
    tab.sees("#notice", "leads to this moment")
    link = tab.ask("location.hash")
    tab.ask(f"location.hash = '{link_of(Moment(time=0.5, release=MARKUP))}'")
    tab.sees("#warning", "<img src=x")
    tab.ask(f"location.hash = '{link}'")
    tab.sees("#consent pre", "</div>\\u{202e}")
    assert not tab.ask("Boolean(document.querySelector('[data-name=node-2]'))")
    tab.press("#agree")
    tab.sees("[data-name=node-1]", "down")
    tab.sees("#events", "suspect")
    assert not tab.ask("Boolean(document.querySelector('#warning'))")


def run_host(tab, statement):
    text = f"import asyncio, queue\nasync def run(host):\n    {statement}\n"
    tab.press("#view-files")
    tab.type("#file-text", text)
    tab.press("#file-run")
    return text


def test_a_host_that_fails_at_its_start_leaves_the_error_and_the_prompt(tab):
    run_host(tab, "print(host.nmae)")
    tab.sees("#mistakes", "node-2 ended: node.py:3: AttributeError")
    enter(tab, "status")
    tab.sees("#transcript", "node-2 has ended by itself")
    tab.type("#line", "restart no")
    tab.press("#view-files")
    tab.press("#view-cluster")
    assert tab.ask("document.querySelector('#line').value") == "restart no"


@pytest.mark.soak  # each waits out a limit; tests/cluster/entrances/browser/test_mistakes.py has the parts
@pytest.mark.parametrize(
    ("statement", "verdict"),
    [
        ("queue.Queue().get()", "node-0 blocks at node.py:3"),
        ("await asyncio.sleep(1); __import__('re').match('(a+)+$', 60 * 'a' + 'b')", "node-0 blocks at node.py:3"),
        ("sum(range(10**15))", "cannot see in which line"),
    ],
)
def test_a_host_that_blocks_is_given_up_and_its_file_is_kept(tab, statement, verdict):
    text = run_host(tab, statement)
    tab.sees("#mistakes", verdict)
    tab.until(FIRST_PICTURE)
    tab.sees("#transcript", verdict)
    assert tab.ask(f"{MODEL}.then(({{ model }}) => model.live.files['node.py'])") == text
    assert "worker-2" in typing_into(tab)("get nodes")[1]
    enter(tab, "status")
    tab.until("!document.querySelector('#mistakes')")


def typing_into(tab):
    def typed(line):
        asked = f"{MODEL}.then(({{ ask }}) => ask('type', {{ text: {json.dumps(line)} }}))"
        status = tab.ask(asked)["status"]
        mark = f"# {next(MARKS)}"  # the state is sent later than the answer
        tab.ask(f"{MODEL}.then(({{ ask }}) => ask('type', {{ text: '{mark}' }}))")
        tab.sees("#transcript", f"$ {mark}\n")
        transcript = tab.ask("document.querySelector('#transcript').textContent")
        return status, transcript.rpartition(f"$ {mark}\n")[0].rpartition(f"$ {line}\n")[2]

    return typed


@pytest.mark.soak  # tests/cluster/entrances/browser/test_commands.py does the same without a browser
def test_each_command_works_or_is_refused(tab):
    tab.press("#view-cluster")
    commands.check_commands(typing_into(tab))


@pytest.mark.soak
def test_each_action_works_or_is_refused(tab):
    tab.press("#view-cluster")
    commands.check_strikes(typing_into(tab), commands.strikes(is_whole=False))
