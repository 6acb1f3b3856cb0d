"""Labs 12 and 15 leave the design to the student: other designs pass, and a misuse of `host` is named."""

from pathlib import Path

import pytest

from capstan.course.labs import grading
from capstan.course.labs.definition import edited, shipped_lab
from capstan.course.labs.process.client import SolutionProcess
from capstan.course.labs.search import explore
from capstan.course.labs.simulation import Solution

pytestmark = pytest.mark.slow

PARAMETERS = {"members": 4, "disks": True, "tie_breaker": "store-1", "separator": ",", "shard_digit": "first"}


@pytest.fixture(scope="module")
def process():
    with SolutionProcess(300) as started:
        yield started


@pytest.mark.fast
@pytest.mark.parametrize("name", ["kv", "shards"])
def test_another_design_keeps_every_rule(name, process):
    lab = shipped_lab(name)
    design = (Path(__file__).with_name("other_designs") / f"{name}.py").read_text()
    solution = Solution(lab, lab.files("reference", PARAMETERS) | {f"{name}.py": design}, PARAMETERS, process)
    runs = list(grading.play(solution, 0, trials=lab.trials[:2]))
    assert [(sim.error, sim.failures) for sim in runs] == [("", {})] * 2
    assert {rule for sim in runs for rule in sim.judged} >= lab.checks.keys() - {"other-rules"}


@pytest.mark.fast
@pytest.mark.parametrize(
    ("line", "error"),
    [
        ('self.host.send("store-9", 1)', "a message to 'store-9', which is no host (client-0)"),
        ("self.host.send(self.targets, 1)", "kv.py:15: TypeError: a message goes to the name of one host"),
        ('self.host.send("store-0", {1})', "kv.py:15: TypeError: not a plain value"),
        ('self.host.send("store-0", {(1, 2): 3})', "kv.py:15: TypeError: not a plain value"),
        ('self.host.send("store-0", 2**64)', "kv.py:15: TypeError: not a plain value"),
        ("self.host.set_timer(0)", "kv.py:15: ValueError: a timer runs for more than 0 seconds"),
    ],
)
def test_a_misuse_of_the_host_is_named(line, error, process):
    lab = shipped_lab("kv")
    files = edited(lab.files("reference", PARAMETERS), {"= operation\n        self.send()": f"= 1\n        {line}"}, "")
    (sim,) = grading.play(Solution(lab, files, PARAMETERS, process), 1, trials=["kv-run"])
    assert error in sim.error


FORGETS = "        if client not in self.sessions or"
LONG_MISTAKES = {
    "sessions-expire": (
        "applied-once",
        {
            "self.sessions = host, {}, {}": "self.sessions, self.seen = host, {}, {}, {}",
            FORGETS: "        age, self.seen[client] = self.host.now - self.seen.get(client, 0), self.host.now\n"
            f"{FORGETS} age > 60 or",
        },
    ),
    "pause-without-limit": (
        "answers-resume",
        {
            "self.number += 1": "self.number, self.pause = self.number + 1, 0.15",
            "self.host.set_timer(RETRY_SECONDS)": "self.pause *= 2\n        self.host.set_timer(self.pause)",
        },
    ),
}


@pytest.mark.fast(mistake="pause-without-limit")
@pytest.mark.parametrize("mistake", LONG_MISTAKES)
def test_a_long_fault_shows_what_ends_with_time(mistake, process):
    lab, (rule, replace) = shipped_lab("kv"), LONG_MISTAKES[mistake]
    solution = Solution(lab, edited(lab.files("reference", PARAMETERS), replace, ""), PARAMETERS, process)
    (sim,) = grading.play(solution, 6, stop_at=rule, trials=["kv-long-faults"])
    assert (sim.error, list(sim.failures)) == ("", [rule])


@pytest.mark.fast
def test_request_numbers_that_wrap_lose_points_in_a_copy_of_the_lab_without_a_search(process):
    lab, replace = shipped_lab("kv"), {"self.number += 1": "self.number = (self.number + 1) % 256"}
    files = edited(lab.files("reference", PARAMETERS), replace, "")
    (sim,) = grading.play(Solution(lab, files, PARAMETERS, process), 39, trials=["kv-many-operations"])
    assert (sim.error, list(sim.failures)) == ("", ["answers-resume"])
    assert "its operation number 256" in sim.failures["answers-resume"].sentence


def test_a_group_that_gives_up_a_move_loses_points(process):
    lab = shipped_lab("shards")
    replace = {"for index in self.leaving:": "for index in self.leaving if self.host.now < 30 else ():"}
    solution = Solution(lab, edited(lab.files("reference", PARAMETERS), replace, ""), PARAMETERS, process)
    (sim,) = grading.play(solution, 4, trials=["shard-long-fault"])
    assert (sim.error, list(sim.failures)) == ("", ["answers-resume"])


def test_a_trace_shows_commands_as_values(process):
    lab = shipped_lab("kv")
    files = edited(lab.files("reference", PARAMETERS), {"old + SEPARATOR": "old"}, "")
    (sim,) = grading.play(Solution(lab, files, PARAMETERS, process), 1, traced=True, trials=["kv-run"])
    text = "\n".join(sim.trace.lines)
    assert "apply([packed(['client-0', 2, ['get', " in text
    assert "data=packed(['client-0', 1, ['put', 'large', " in text
    assert "\\x9" not in text


@pytest.mark.fast(rule="appends-kept")
@pytest.mark.parametrize(
    ("rule", "order", "shortcut"),
    [
        (
            "answers-resume",
            "move.0.5",
            'if message[0] == "take": self.send(message[2], ["drop", message[1], message[3]])',
        ),
        (
            "appends-kept",
            "get.0.1",
            'if self.host.leads and message[0] == "run" and message[1] in self.shards and len(message[4]) == 1'
            ' and message[4][0][0] == "get": self.host.send('
            'src, [self.host.group, message[3], [self.shards[message[1]]["data"].get(message[4][0][1], "")]])',
        ),
    ],
    ids=["receipt-before-commit", "leader-reads-alone"],
)
def test_a_leader_that_acts_without_its_group_loses_points(rule, order, shortcut, process):
    lab, line = shipped_lab("shards"), "self.host.propose(message)"
    files = edited(lab.files("reference", PARAMETERS), {line: f"{shortcut}\n        {line}"}, "")
    sim, _ = explore.replay(Solution(lab, files, PARAMETERS, process), order)
    assert (sim.error, list(sim.failures)) == ("", [rule])
