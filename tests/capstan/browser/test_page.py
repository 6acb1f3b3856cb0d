"""The page without a server, in this Python. tests/proc/test_static_page.py has it in a browser."""

import random
import time  # noqa: TID251  (the page runs in real time, which a test makes stall)

import pytest

from capstan.browser.moments import COMMAND, Input, Moment, link_of, read_link
from capstan.simulation.server.control_server import ControlServer
from tests.capstan.browser import stories
from tests.capstan.browser.presenter import give_lessons, stops_of
from tests.capstan.browser.tab import opened
from tests.proc.transcripts import missing_lines, steps_of

pytestmark = pytest.mark.slow
WRITES_A_FILE = "open('ran', 'w').close()\n\nasync def run(host):\n    await host.receive('never')\n"
EARLIER_LINK = (
    "eNqFkcFugzAMhl8l8qUXWiUpEEDaXqSaptCYKiIQlIS1VcW7z6yXqVrXm2399vfbvsE8QXP4yKCzDiM0tyUDO05zovhwg2QHhIbveFmXMs8lrwrO"
    "9zVXGfR2NNDA0Q-DpiiDhJe0FgLqhMzg5Px1wDGxM7Zsu7WDPiEbT3a8kNjGz5j8NCHNSGHGJfsFU1JWuRRClCKvKymfw9YWNo_JOrZ5IOovbZ1u"
    "HbL3NyY2L5hCVkLlRcWF4Fyp4p8FJ3_G4LuOnX3oMWz5i9Hy-Whnjz11j3pVQkzB9kh5682VXgG0SvgJbPSOjkqaQcdETEGqzgcqiAjL8ocBeund"
    "gHg0UGZg7AnjuktZGpRtVSmpW5SF6lpT080Nr43iRbsnTECHOq5sutKO38GDpm6xfAMzybC9"
)
"""The release 140a2955 made it, of a write, `time until`, a typed fault and a clicked one, which starts the clients."""
EARLIER_LINK_WITHOUT_CLIENTS = (
    "eNqtks9uwyAMxl8FceklrYD8IYm0vUg1TTQxFQqBCMjaqsq7z1kvVbWulx2QjPXZv8-YK50n2u4_MqqNhUjb65JR46Y5Yby_0mRGoC3bsaqpRFEI"
    "VpeM5Q2TGR2M62lLOz-OCqOMJjinNRFAJSA9TNZfRnCJnOBAtlszqiMQdzTujGITP2Py0wTYI4UZluwOJoWoC8E5r3jR1EI8h60lZHbJWLJ5IKov"
    "Zaw6WCDvb4RvXjC5qLksyppxzpiU5R8DTv4EwWtNTj4MELbsRWvxvLU13YDVTq3K9YrmIyYOvr_gLqh3tNXKRlj-CRFTMAPcERAYfgITvcW9oWZU"
    "MeFYHFXaB0zwSJffDOCvuRngjwaqjPbmCHF9rlxWuuMN6ELmZa_xQA6s6LSEugbeISaABRVXNi5ix27gUWE1X74Blt3Puw"
)
"""The same release made it of the same inputs, with the page's clients switched off."""
EARLIER_LINK_BEFORE_AN_EXIT = (
    "eNqtksFuwyAMhl8FceklnYDQJETaXqSaJpI4HQqBCMjaqsq7z9k0qarW9bKbsX77-21zofNE6_1rRntjIdL6smTUuGlOGO8vNJkRaM2eWKEKIaVg1Y"
    "6xXLEyo4NxHa1p68dRY5TRBKe0JgLoBKSDyfrzCC6RIzRkuzWjPgBxB-NOKDbxLSY_TYA9Uphhya5gpRCVFJzzgktVCXEftpaQ2SVjyeaGqD-0sbqx"
    "QF6eCd88YHJR8VLuKsY5Y2W5-2PAyR8h-L4nRx8GCFv2oLW439qadsBqp1fl-kTzERON7854C-odrXttIyz_hIgpmAGuCAgMX4GJ3uLdUDPqmHAsjq"
    "reB0zwSJffDOCv-TFQ3BjIaGcOENd1aQWyFYUShYBOVXkv87JTTSV43nKZK8QEsKDjyk7vJn5zR43FfPkEtRHPlQ"
)
"""The same again, but it ends before the leaders that are cut off lose their Leases. They did not exit then."""


@pytest.fixture
def tab(tmp_path):
    with opened(tmp_path) as found:
        found.ask("open")
        yield found


@pytest.mark.soak(story=list(range(1, 20)))
@pytest.mark.parametrize("story", range(20))
def test_a_link_and_going_back_repeat_the_run(tab, story):
    link = stories.play(tab, story)
    first = tab.time()
    assert read_link(link).digest == first["digest"]
    tab.type(f"time back --at {first['time'] / 2:.3f}s")
    tab.ask("type", text="isolate worker-0")
    tab.type("time redo")
    assert tab.time()["digest"] == first["digest"]
    tab.ask("open", text=link)
    assert (tab.time()["time"], tab.time()["digest"], tab.state["warning"]) == (first["time"], first["digest"], "")


def test_one_undo_takes_back_one_command_or_click_and_no_file(tab):
    tab.type("time stop")
    steps = (
        lambda: tab.type("create deployment web --image nginx"),
        lambda: tab.type("poweroff worker-0"),
        lambda: tab.ask("strike", entry={"isolate": "worker-1", "for": "1h"}),
        lambda: tab.ask("strike", entry={"pause": "proxy-2", "for": "1h"}),
        lambda: tab.ask("heal"),
        lambda: tab.type("node add"),
    )
    logs = []
    for step in steps:
        logs.append(tab.type("time log"))
        step()
        tab.type("get nodes")
    tab.ask("file", name="kept.yaml", text="mine")
    assert len({*logs, tab.type("time log")}) == len(steps) + 1
    for log in reversed(logs):
        tab.type("time back")
        assert tab.type("time log") == log
    assert tab.state["files"] == {"kept.yaml": "mine"}


@pytest.mark.parametrize(
    "link",
    [EARLIER_LINK, EARLIER_LINK_WITHOUT_CLIENTS, EARLIER_LINK_BEFORE_AN_EXIT],
    ids=["other pace", "a leader exits", "before an exit"],
)
def test_a_link_of_an_earlier_release_that_plays_otherwise_today_opens_with_a_warning(tab, link):
    tab.ask("open", text=link)
    assert tab.time()["time"] == pytest.approx(read_link(link).time)
    assert "It has not led to the same state" in tab.state["warning"]
    assert tab.state["host/kubelet-0"]["state"] == "down"


def test_a_command_that_is_typed_during_a_start_is_answered_after_it(tab):
    early = tab.when_starting("type", text="get nodes")
    assert tab.typed("up --workers 1")[0] == 0
    tab.until(early.done)
    assert early.result() == {"result": {"status": 0}}


def test_the_readme_can_be_typed(tab):
    first, *steps, _down, cap, _, survive = steps_of("README.md")
    assert "is up" in tab.type(first.command)
    tab.type("time stop")
    for step in steps:
        if waited := step.command.partition("# after ")[2]:
            tab.type(f"time step {waited.split()[0]}s")
        assert missing_lines(step, tab.type(step.command)) == [], step.command
    assert "a browser cannot run `cap -f`" in tab.type(cap.command, status=2)
    assert "a browser cannot run `cap -f`" in tab.type("cap -fk8s", status=2)
    assert "a browser cannot run 'survive'" in tab.type(survive.command, status=2)


def test_a_watch_is_interrupted_and_a_mistake_leaves_the_cluster_as_it_is(tab):
    watching = tab.begin("type", text="get nodes -w")
    tab.until(lambda: "worker-2" in tab.state.get("transcript", ""))
    assert "another command still runs" in tab.type("get pods", status=2)
    tab.ask("interrupt")
    tab.until(watching.done)
    tab.type("time stop")
    before = tab.time()
    for line in ("up --workers 500", "up --world proc", "up --add x=scenarios/x.py:run", "up --nonsense", "get 'pods"):
        assert "error: " in tab.type(line, status=2)
    assert tab.time() == before


def test_the_code_of_a_link_runs_only_after_its_reader_has_agreed(tab, tmp_path):
    up = ("--only", "hosts", "--add", "node=node.py:run")
    link = link_of(Moment(up, {"node.py": WRITES_A_FILE}, time=1.0, release="earlier"))
    assert tab.ask("open", text=link) == {"code": [["node.py", WRITES_A_FILE]]}
    assert not (tmp_path / "node.py").exists()
    tab.ask("open", text=link, on=True)
    tab.until(lambda: "another release (earlier)" in tab.state["warning"])
    assert (tmp_path / "ran").exists()


def test_a_link_can_name_no_other_code_and_no_other_command(tab, tmp_path):
    (tmp_path / "other.py").write_text(WRITES_A_FILE)
    assert "none of your files" in tab.attempt("open", text=link_of(Moment(("--add", "x=other.py:run"))))["error"]
    typed = ("up --add x=other.py:run", "time save made.py", "run other.py")
    tab.ask("open", text=link_of(Moment(inputs=tuple(Input(1.0, COMMAND, text=line) for line in typed), time=1.5)))
    assert {path.name for path in tmp_path.iterdir()} == {".capstan", "other.py", "scenarios"}


def test_a_link_repeats_a_lesson_on_a_computer_that_stalls(tab, monkeypatch, tmp_path):
    give_lessons(monkeypatch, tmp_path, "lesson-cap")
    stops = stops_of(tab, "lesson-cap")
    next(stops), next(stops), next(stops)
    link, real, stalls, rng = tab.ask("link")["link"], time.monotonic, [0.0], random.Random(0)

    def stalling():
        stalls[0] += 0.05 * (rng.random() < 0.02)
        return real() + stalls[0]

    monkeypatch.setattr(time, "monotonic", stalling)
    tab.ask("open", text=link)
    assert tab.time()["digest"] == read_link(link).digest


def test_a_stall_just_before_the_timers_of_two_programs_keeps_their_order(tab, monkeypatch):
    # Whether two timers fall due together depends on the instants of the inputs, so those are not left to real time.
    clients = Input(0.5, "click", "clients", "", {"on": True}, is_stopped=True)
    cap = Input(0.6, "command", "", "cap --seconds 2", {}, is_stopped=True)
    tab.ask("open", text=link_of(Moment((), {}, (clients, cap), 3.2, "")))
    link, real, stalls, advance = tab.ask("link")["link"], time.monotonic, [], ControlServer._advance

    def stalling(server, goal):
        has_output = advance(server, goal)
        if sum(each.next_timer <= server.simulation.now for each in server.pace.followers.values()) > 1:
            stalls.append(60)  # every timer of real time is then due
        return has_output

    monkeypatch.setattr(ControlServer, "_advance", stalling)
    monkeypatch.setattr(time, "monotonic", lambda: real() + sum(stalls))
    tab.ask("open", text=link)
    assert stalls
    assert tab.time()["digest"] == read_link(link).digest


def test_a_step_is_not_cut_short_by_the_next_command(tab):
    tab.type("time stop")
    since, step = tab.time()["time"], tab.begin("type", text="time step 5s")
    assert "still runs" in tab.type("time step 1s", status=2)
    tab.until(step.done)
    assert tab.time()["time"] == pytest.approx(since + 5)
