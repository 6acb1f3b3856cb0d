"""The folder of `ui --static` in a headless Chromium, served from a subfolder of a plain web server."""

import shutil

import pytest

from bench._harness.static_page import FIRST_PICTURE, served
from cluster._entrances.browser.moments import Moment, link_of, read_link
from cluster._experiments.execution.source import version
from tests.cluster.entrances.browser import stories
from tests.cluster.entrances.browser.tab import opened
from tests.proc.harness import PATIENCE, Shell
from tests.proc.test_ui import MARKUP, Tab

pytestmark = pytest.mark.proc
LESSONS = {
    "partition": ("three timers", "has won", "has overwritten"),
    "lost-node": ("still calls it Ready", "stays Terminating", "stays empty"),
    "daemonset": ("How many pods", "leaves out worker-1", "has got its pod"),
}


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    if not shutil.which("npm"):
        pytest.skip("needs npm")
    from cluster._entrances.browser.site import write_site

    folder = tmp_path_factory.mktemp("site")
    write_site(folder / "course")
    with served(folder) as server:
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
