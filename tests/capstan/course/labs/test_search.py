"""The search alone finds mistakes that need a rare order, raises no false alarm, and its orders can be replayed."""

import re
import webbrowser
from dataclasses import replace
from pathlib import Path

import pytest

from capstan.course.labs import explain, grading
from capstan.course.labs.definition import edited, shipped_lab
from capstan.course.labs.process.client import OutOfCpuError, SolutionProcess
from capstan.course.labs.search import explore
from capstan.course.labs.simulation import Solution
from tests.capstan.course.labs.folders import change, solve
from tests.capstan.course.labs.test_raft_labs import RAFTS

pytestmark = pytest.mark.slow

BOOT = "        self.config, self.rng = config, rng\n"
ACKS_LOG_LENGTH = {"message.src, matched,": "message.src, len(self.log),"}


@pytest.fixture(scope="module")
def solution():
    with SolutionProcess(3000) as process:

        def make(number, changes, **fields):
            lab = replace(shipped_lab(number), **fields)
            parameters = lab.parameters_of("ada")
            changes = lab.wrong[changes].replace if isinstance(changes, str) else changes
            return Solution(lab, edited(lab.files("reference", parameters), changes, "test"), parameters, process)

        yield make


@pytest.mark.soak(number="3")
@pytest.mark.fast(changes=["any-reply-taken", "forget-term"])
@pytest.mark.parametrize(
    ("number", "changes", "rule", "steps"),
    [
        ("3", "reply-of-older-term-counted", "committed-by-quorum", 8),
        ("3", "acknowledges-log-length", "committed-by-quorum", 3),
        ("3", "heartbeat-unchecked", "same-order", 6),
        ("1", "late-copy-taken-for-new", "executed-once", 6),
        ("1", "any-reply-taken", "right-answer", 5),
        ("2", "old-votes-counted", "elected-by-quorum", 3),
        ("4", "forget-term", "term-never-back", 2),
        ("4", "own-copy-before-sync", "committed-by-quorum", 4),
    ],
)
def test_the_search_alone_finds_a_mistake_within_its_default_bound(solution, number, changes, rule, steps):
    found = explore.search(solution(number, changes), 1).found
    assert (found.rule, len(found.steps)) == (rule, steps)


@pytest.mark.fast
def test_a_search_for_some_rules_goes_on_past_an_exception(solution):
    raises = {"self.heartbeat(now)\n            case Append": "1 / 0\n            case Append"}
    both = solution("2", shipped_lab("2").wrong["vote-twice"].replace | raises)
    assert explore.search(both, 1).found.rule == "no-exception"
    assert explore.search(both, 1, ["one-vote-per-term"]).found.rule == "one-vote-per-term"


@pytest.mark.parametrize(
    ("number", "changes"),
    [
        *((number, {}) for number in "25"),
        ("1", {"self.number += 1": "self.number = now"}),
        *(("4", RAFTS[name]) for name in ("votes-resent", "pipelines", "batches-for-10-ms")),
    ],
)
def test_a_right_solution_breaks_no_rule(solution, number, changes):
    outcome = explore.search(solution(number, changes), 0.04)
    assert (outcome.found, outcome.doubt) == (None, "")
    assert max(coverage.depth for coverage in outcome.covered) >= 2


@pytest.mark.fast
def test_the_bound_is_a_count(solution):
    first, again, further = (explore.search(solution("3", {}), factor).covered for factor in (0.01, 0.01, 0.03))
    assert first == again
    assert all(less.states < more.states for less, more in zip(first, further, strict=True))


@pytest.mark.fast
@pytest.mark.parametrize(
    "changes",
    [
        {
            BOOT: f"{BOOT}        import threading; self.lock, self.now_in = threading.Lock(), lambda: self.term\n",
            "== self.term\n        match": "== self.now_in()\n        match",
        },
        {BOOT: f"{BOOT}        self.numbers = (number for number in range(9))\n"},
        {"def weight(names):\n": "CALLS = []\ndef weight(names):\n    CALLS.append(1); print('x' * 999)\n"},
        # A copy has an equal list, but not the same one, so only the copies raise.
        {
            "def weight(": "MARK = []\ndef weight(",
            BOOT: f"{BOOT}        self.mark = MARK\n",
            "def tick(self, now):\n": "def tick(self, now):\n        assert self.mark is MARK\n",
        },
    ],
    ids=["lock and closure", "generator", "global", "identity"],
)
def test_a_state_that_is_hard_to_copy_is_searched_all_the_same(solution, changes):
    found = explore.search(solution("3", changes | ACKS_LOG_LENGTH), 1).found
    assert (found.rule, len(found.steps)) == ("committed-by-quorum", 3)


@pytest.mark.parametrize(
    ("changes", "check"),
    [
        (ACKS_LOG_LENGTH, "committed-by-quorum"),
        ({"        prev = message.prev_index\n": "        prev = message.prev_index; 1 / now\n"}, "other-rules"),
    ],
)
def test_a_failure_costs_its_check_and_no_more(solution, changes, check):
    wrong = solution("3", changes, trials=["log-run"])
    plain, searched = (grading.grade(wrong, "ada", [0], {}, search) for search in (0, 1))
    assert [after.name for before, after in zip(plain.scores, searched.scores, strict=True) if before != after] == [
        check
    ]
    (score,) = (score for score in searched.scores if score.name == check)
    assert plain.points - searched.points == score.most
    assert re.search(
        r"(?s)\n1\. store.*again:  capstan lab check \. --order elect", explain.score_text(searched, score)
    )


def test_the_again_line_replays_the_order(lab, monkeypatch):
    lab("start 1 mine --student ada")
    solve("mine", "1", "ada", "no-memory")
    shown = lab("check mine --seeds 1 --search 1", 1).split("\n\n")[-2].split(":\n", 1)[1]
    assert re.findall(r"(?m)^(\S+) ", shown) == ["1.", "2.", "3.", "seen:", "when:", "broken:", "rule:", "again:"]
    opened, again = [], shown.rpartition(" lab ")[2]
    monkeypatch.setattr(webbrowser, "open", opened.append)
    assert shown in lab(again, 1)
    assert "report.html#t=" in opened[0]
    for file in ("trace.txt", "report.html"):
        assert "3. A copy of the request" in Path("mine", file).read_text()
    solve("mine", "1", "ada")
    assert "no rule is broken in this order" in lab(again)
    for step in ("arrive.7", "arive.0", "arrive"):
        text = lab(f"check mine --order ask.0,{step}", 2)
        assert f"step 2, {step}, is not possible" in text
        assert "no rule is broken" not in text
    assert re.search(r"search: no rule is broken within \d+ states.*\n.*up to \d steps", lab("check mine --seeds 1", 1))
    assert "search:" not in lab("check mine --seeds 1 --search 0", 1)


@pytest.mark.fast
def test_the_end_of_the_cpu_time_in_the_last_replay_is_no_exception_of_the_student(solution, monkeypatch):
    def call(*args):
        raise OutOfCpuError("once.py:3: too slow: all runs together may take 70 s of CPU")

    monkeypatch.setattr(explore.ReplayedHosts, "call", call)
    with pytest.raises(OutOfCpuError, match="too slow"):
        explore.search(solution("1", {}), 0.01)
    sim, _ = explore.replay(solution("1", {}), "ask.0")
    assert (sim.failures, "too slow" in sim.error) == ({}, True)


def test_a_process_that_has_used_up_its_cpu_time_ends_the_search(solution):
    sound = solution("1", {})
    files = {name: f"{text}\nwhile True:\n    pass\n" for name, text in sound.files.items()}
    with SolutionProcess(0) as process, pytest.raises(OutOfCpuError, match="too slow"):
        explore.search(replace(sound, files=files, process=process), 0.01)


@pytest.mark.fast
@pytest.mark.parametrize(
    ("number", "options", "text"),
    [
        ("2", "--order elect.x", "not an order of steps"),
        ("2", "--order " + ",".join(["write.0"] * 101), "at most 100 steps"),
        ("2", "--order start --seed 1", "not both"),
        ("2", "--order start --search 2", "go without them"),
        ("2", "--search nan", "not a number"),
        ("11", "--search 2", "has no search"),
        ("11", "--order start", "has no search"),
    ],
)
def test_bad_options_are_refused(lab, number, options, text):
    lab(f"start {number} mine --student ada")
    assert text in lab(f"check mine {options}", 2)
    assert not Path("mine/trace.txt").exists()


@pytest.mark.fast
def test_a_lab_names_a_search_that_exists(lab):
    lab("new own --template 2")
    change("own/lab.yaml", "search: elections", "search: everything")
    assert "no search 'everything'; one of once, elections, log" in lab("start own", 2)
