"""What a scenario becomes when it is played, and which ones cannot be."""

import pytest

from capstan.checkers.registry import CHECKS
from capstan.scenario import files, writer
from capstan.simulation.rehearsal import load, rehearse
from cluster.base.errors import UsageError

STORE = (
    "capstan: 1\ntimerPhases: shared\ncluster: {profile: fast, only: store}\n"
    "duration: 1s\nsettle: 100ms\nchecks: [one-leader-per-term]\n"
)
HOSTS = """
import asyncio

async def run(host):
    host.show(role="follower")
    if host.name == "node-0":
        host.show(role="leader")
        while True:
            host.send("node-1", "beat")
            await asyncio.sleep(0.1)
    try:
        while True:
            await asyncio.wait_for(host.receive("beat"), 0.3)
    except TimeoutError:
        host.show(role="leader")
        await asyncio.sleep(60)

def one_leader(states):
    return sum(state["role"] == "leader" for state in states.values()) < 2
"""
FINDING = """
capstan: 1
cluster: {only: hosts, add: {node: {run: hosts.py:run, count: 2}}}
choices: [{isolate: node-0, at: 450ms}]
duration: 2s
checks: [{invariant: {run: hosts.py:one_leader}}]
"""


def write_finding(folder):
    (folder / "hosts.py").write_text(HOSTS)
    (folder / "minimal.yaml").write_text(FINDING)
    return folder


def read(text):
    return files.parse(text, "lesson.yaml", None, CHECKS)


def test_a_finding_stops_after_each_step_and_at_its_verdict(tmp_path):
    lesson = rehearse(load(write_finding(tmp_path)))
    (_, first), *_, (end, last), (judged, verdict) = lesson.sentences
    assert "CHOICE: node-0 is cut off" in first["text"]
    assert (last["lines"], end) == (["role: follower -> leader"], judged)
    assert verdict["text"].startswith("VIOLATED: invariant: one_leader was broken")
    assert lesson.times == [time for time, _ in lesson.sentences]


def test_a_scenario_without_a_sentence_stops_at_its_beginning_and_its_end():
    (began, opening), (ended, closing) = rehearse(read(STORE + "title: Nothing happens")).sentences
    assert (opening["text"], closing["outcome"], ended > began + 1) == ("Nothing happens", "holds", True)


def test_the_entry_after_a_sentence_comes_a_moment_later():
    lesson = rehearse(read(STORE + "timeline: [{say: one}, {say: two}, {kill: store-0}]"))
    assert (lesson.sentences, lesson.times[1] - lesson.times[0]) == ([], pytest.approx(0.001))
    assert [step.after for step in lesson.scenario().timeline] == [0, 0.001, 0.001]


def test_a_question_is_written_as_it_was_read():
    scenario = read(STORE + "timeline: [{say: {text: 'So?', ask: [Yes, 'No, never', 3], answer: Yes, show: map}}]")
    fields = {"text": "So?", "ask": ("Yes", "No, never", "3"), "answer": "Yes", "show": ("map",)}
    assert scenario.timeline[0].args == read(writer.dump(scenario)).timeline[0].args == fields


@pytest.mark.parametrize(
    ("more", "words"),
    [
        ("timeline: [{say: {text: a, ask: [one]}}]", "2 to 6 answers"),
        ("timeline: [{say: {text: a, ask: one}}]", "a list of texts"),
        ("timeline: [{say: {text: a, ask: [one, one]}}]", "stands twice"),
        ("timeline: [{say: {text: a, ask: [one, two], answer: tow}}]", "did you mean 'two'"),
        ("timeline: [{say: {text: a, answer: two}}]", "list the possible answers"),
        ("timeline: [{say: {text: a, show: [log]}}]", "did you mean 'logs'"),
        ("timeline: [{say: {text: a, ask: [one, two]}}]", "no later sentence"),
        ("nemesis: all", "have not been drawn"),
        ("worlds: [proc]", "needs real processes"),
    ],
)
def test_what_cannot_be_played_is_refused(more, words):
    with pytest.raises(UsageError, match=words):
        rehearse(read(STORE + more))
