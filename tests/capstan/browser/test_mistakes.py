"""What the page without a server shows of a student's mistakes. The soak also has hosts that block a browser."""

import sys

import pytest

from capstan.browser.blocked_hosts import LOOKS, BlockedHosts
from tests.capstan.browser.tab import opened

pytestmark = pytest.mark.slow
UP = "up --only hosts --add node=node.py:run,count=2"
MISTAKES = {"print(host.nmae)": "AttributeError", "while True: pass": "never lets time pass", "exit(3)": "SystemExit"}


def program(*statements):
    """Returns a file whose first statement is in line 3."""
    return "import asyncio, logging\nasync def run(host):\n" + "".join(f"    {line}\n" for line in statements)


@pytest.fixture
def tab(tmp_path):
    with opened(tmp_path) as found:
        found.typed("up --masters 1 --workers 1")
        yield found


def shown_mistake(tab):
    tab.until(lambda: tab.state.get("mistakes") and tab.state.get("headline") and not tab.state.get("repeating"))
    [mistake] = tab.state["mistakes"]
    return mistake


@pytest.mark.soak(statement=["exit(3)"])
@pytest.mark.fast(statement=["while True: pass", "print(host.nmae)"])
@pytest.mark.parametrize("statement", MISTAKES)
def test_a_mistake_at_the_start_or_later_shows_and_the_page_goes_on(tab, statement):
    tab.ask("file", name="node.py", text=program(statement))
    printed = tab.type(UP, status=1)
    assert printed == f"error: {shown_mistake(tab)}\n"
    assert printed.startswith("error: node-0, node-1 ended: node.py:3: ")
    assert MISTAKES[statement] in printed
    tab.ask("file", name="node.py", text=program("await asyncio.sleep(60)", statement))
    tab.type(UP)
    assert tab.state["mistakes"] == []
    tab.type("time step 61s")
    assert shown_mistake(tab).startswith("node-0, node-1 ended: node.py:4: ")
    tab.type("time back 30s")
    assert tab.state["mistakes"] == []


@pytest.mark.fast
def test_a_link_leads_to_a_host_that_has_not_started(tab):
    tab.ask("file", name="node.py", text=program("print(host.nmae)"))
    tab.type(UP, status=1)
    link = tab.ask("link")["link"]
    tab.ask("file", name="node.py", text=program("pass"))
    tab.type(UP)
    tab.ask("open", text=link, on=True)
    assert "node.py:3: AttributeError" in shown_mistake(tab)
    assert tab.state["warning"] == ""


@pytest.mark.fast
def test_a_task_that_has_died_and_logging_show(tab):
    statements = ("logging.warning('careful')", "async def beat(): await host.call(host.peers[0], 'x', timeout=0.1)")
    tab.ask("file", name="node.py", text=program(*statements, "asyncio.create_task(beat())"))
    tab.type(UP)
    tab.type("time step 1s")
    assert shown_mistake(tab).startswith("A task of node-0, node-1 has ended: node.py:4: TimeoutError")
    log = tab.ask("log", id="node-1")["text"]
    assert "careful" in log
    assert "line 4, in beat" in log


@pytest.mark.fast
def test_the_verdict_on_a_turn_that_lasts_names_the_host_and_its_line(tab, monkeypatch):
    verdicts = []
    blocked = BlockedHosts(verdicts.append)

    def look(times):
        blocked.begin_turn()
        for _ in range(times):
            blocked.look(0, sys._getframe())

    monkeypatch.setattr(sys, "look", look, raising=False)
    look(2 * LOOKS)  # Capstan's own code
    statements = ("import sys", f"sys.look({LOOKS - 1})", f"sys.look({LOOKS - 1})", f"sys.look({2 * LOOKS})")
    tab.ask("file", name="node.py", text=program(*statements))
    tab.type(UP)
    assert [verdict.partition(",")[0] for verdict in verdicts] == ["node-0 blocks at node.py:6"]


@pytest.mark.fast
def test_a_new_worker_has_the_files_and_the_transcript_of_the_last(tab, tmp_path):
    files = {"node.py": program("pass")}
    tab.ask("recover", text="error: it has blocked\n", entry=files)
    tab.type(UP)
    assert tab.state["files"] == files
    assert "error: it has blocked\n$ up" in tab.state["transcript"]
    assert "no name for a file" in tab.attempt("recover", entry={"../node.py": ""})["error"]
