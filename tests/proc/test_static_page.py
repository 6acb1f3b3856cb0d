"""The folder of `ui --static` in a headless Chromium, served from a subfolder of a plain web server."""

import itertools
import json
import shutil

import pytest

from bench._harness.static_page import FIRST_PICTURE, served
from capstan.browser.moments import Moment, link_of, read_link
from capstan.execution.source import version
from capstan.scenario.parse_context import SHIPPED
from capstan.simulation.files import seconds_text
from cluster.base.files.listing import matching
from tests.capstan.browser import commands, stories
from tests.capstan.browser.tab import opened
from tests.capstan.simulation.test_rehearsal import write_finding
from tests.proc.harness import PATIENCE, Shell
from tests.proc.test_ui import MARKUP, Tab

pytestmark = pytest.mark.proc
MODEL = "import('./assets/model.js')"
MARKS = itertools.count()
OWN_LESSON = {
    "capstan": 1,
    "title": MARKUP,
    "cluster": {"only": "hosts", "add": {"node": {"run": "hosts.py:run", "count": 2}}},
    "timeline": [
        {"at": "200ms", "say": {"text": MARKUP, "ask": [MARKUP, "It leads"], "answer": "It leads", "show": ["map"]}},
        {"kill": "node-0"},
        {"after": "1s", "say": "node-1 leads."},
    ],
    "checks": ["faults-hit"],
}


@pytest.fixture(scope="module")
def site_folder(tmp_path_factory):
    if not shutil.which("npm"):
        pytest.skip("needs npm")
    from capstan.browser.site import write_site

    folder = tmp_path_factory.mktemp("site")
    source = write_finding(tmp_path_factory.mktemp("lessons"))
    (source / "mine.yaml").write_text(json.dumps(OWN_LESSON))
    write_site(folder / "course", [str(source / "mine.yaml"), str(source)])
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
    assert "is not empty" in Shell(tmp_path).run("ui", "--static", ".", status=2)


def test_no_file_has_a_type_that_a_common_web_server_lacks(site_folder):
    """nginx, Apache and IIS all know these, as they are installed."""
    known = {".html", ".css", ".js", ".json", ".svg", ".txt", ".bin"}
    assert {path.suffix for path in (site_folder / "course").rglob("*") if path.is_file()} <= known


def test_a_wrong_lesson_is_refused_before_anything_is_written(tmp_path):
    (tmp_path / "mine.yaml").write_text(json.dumps(OWN_LESSON))
    assert "hosts.py" in Shell(tmp_path).run("ui", "--static", "site", "--lesson", "mine.yaml", status=2)
    assert not (tmp_path / "site").exists()


def at_stop(tab, number):
    tab.until(f"document.querySelector('#lesson-count')?.textContent.startsWith('{number} of')")
    tab.until("!document.querySelector('#lesson.is-moving, #lesson-happened, #lesson-return, #progress')")


def leave_lesson(tab):
    tab.press("#all-lessons")
    enter(tab, "up")
    tab.until(f"!document.querySelector('#lesson') && {FIRST_PICTURE}")


@pytest.mark.soak  # tests/capstan/browser/test_lessons.py plays lessons without a browser
def test_all_shipped_lessons_follow_one_another(tab):
    tab.press("#lesson-cap")
    for _ in matching(SHIPPED, "lesson-*.yaml"):
        at_stop(tab, 1)
        for number in range(2, 1 + int(tab.ask("document.querySelector('#lesson-count').textContent").split()[-1])):
            tab.key("PageDown")
            at_stop(tab, number)
        tab.key("PageDown")
    assert tab.ask("document.querySelector('#lesson-next').disabled")
    leave_lesson(tab)


def test_a_lecturers_lesson_asks_reveals_goes_back_and_leads_on(tab):
    tab.sees("#lessons button", "<img src=x")
    tab.press("#lesson-of-mine")
    tab.sees(".projector #said", "<img src=x")
    at_stop(tab, 1)
    tab.key("1")
    tab.key("Enter")
    at_stop(tab, 2)
    tab.sees("#lesson-reveal", "The answer: It leads")
    tab.key("PageUp")
    at_stop(tab, 1)
    tab.until("!document.querySelector('#lesson-next').disabled")
    tab.ask(f"{MODEL}.then(({{ ask }}) => ask('choose', {{ text: 'kill: node-1' }}))")
    tab.sees("#lesson-return")
    tab.press("#share")
    tab.until("location.hash")
    address = tab.ask("location.href")
    tab.open("about:blank", "true")
    tab.open(address, "document.querySelector('#lesson-return')")
    tab.sees("[data-name=node-1]", "down")
    tab.press("#lesson-return")
    at_stop(tab, 1)
    tab.until("!document.querySelector('#lesson-next').disabled")
    tab.key("PageDown")
    at_stop(tab, 2)
    tab.press("#lesson-next")
    tab.sees("#said", "CHOICE: node-0 is cut off")
    leave_lesson(tab)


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
    tab.sees("#time-now", seconds_text(read_link(link).time))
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


def test_a_reload_keeps_the_files_and_a_link_asks_for_consent_in_any_view(site, tab):
    tab.press("#view-files")
    tab.type("#file-text", "# mine\nasync def run(host):\n    pass\n")
    tab.press("#file-save")
    tab.sees("#notice", "saved node.py")
    editor = "document.querySelector('#file-text')?.value"
    tab.open("about:blank", "true")
    tab.open(f"{site.address}/course/?view=files", f"{editor}.startsWith('# mine')")
    tab.until("!document.querySelector('#share').disabled")
    assert tab.ask(f"{MODEL}.then(({{ model }}) => model.live.files['node.py'])").startswith("# mine")
    tab.ask(f"location.hash = '{link_of(Moment(files={'theirs.py': '# theirs'}, time=0.5))}'")
    tab.sees("#consent pre", "# theirs")
    tab.press("#agree")
    tab.until(f"{editor} === '# theirs'")
    tab.sees("#files", "node.py")
    tab.ask("document.querySelector('#file-name').value = ''")
    tab.type("#file-name", "node.py")
    tab.press("#view-cluster")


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


@pytest.mark.soak  # each waits out a limit; tests/capstan/browser/test_mistakes.py has the parts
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


@pytest.mark.soak  # tests/capstan/browser/test_commands.py does the same without a browser
def test_each_command_works_or_is_refused(tab):
    tab.press("#view-cluster")
    commands.check_commands(typing_into(tab))


@pytest.mark.soak
def test_each_action_works_or_is_refused(tab):
    tab.press("#view-cluster")
    commands.check_strikes(typing_into(tab), commands.strikes(is_whole=False))


def test_a_second_worker_verifies_an_answer_while_the_cluster_answers(tab):
    enter(tab, "up --seed 5")
    tab.sees("#transcript", "simulated with seed 5")
    tab.press("#time-stop")
    tab.sees("#time-run")
    for line in ("poweroff worker-1", "time step 60s"):  # unlike `enter`, this waits for the command's end
        assert tab.ask(f"{MODEL}.then(({{ask}}) => ask('type', {{text: '{line}'}}))") == {"status": 0}
    link = f"{MODEL}.then(({{ask}}) => ask('link', {{}}))"
    before = tab.ask(link)
    tab.press("[data-name=worker-1]")
    tab.press("#verify")
    assert tab.ask(link) == before
    tab.sees("#verified", "Replaying")
    tab.until("!document.querySelector('#verified progress')")
    assert "confirmed Without the fault" in tab.ask("document.querySelector('#verified').textContent")
    assert tab.ask(link) == before  # it has the inputs, the time and the digest
    tab.key("Escape")

    tab.ask(f"{MODEL}.then(({{ask}}) => ask('lesson', {{id: 'mine'}}))")
    refusal = f"{MODEL}.then(({{ask}}) => ask('verify', {{id: 'node-0'}})).catch((error) => error.message)"
    assert "plays a scenario cannot be replayed" in tab.ask(refusal)
    enter(tab, "up")
    tab.until(f"!document.querySelector('#lesson') && {FIRST_PICTURE}")
