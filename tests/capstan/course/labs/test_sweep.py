"""The search of labs 12 to 15: held messages and exceeded bounds. `test_course.py` has it find the labs' mistakes."""

from pathlib import Path
from random import Random

import msgpack
import pytest

from capstan.course.labs.definition import edited, shipped_lab
from capstan.course.labs.process.client import SolutionProcess
from capstan.course.labs.search import explore
from capstan.course.labs.search.holding import MOST_MESSAGES
from capstan.course.labs.simulation import Solution
from capstan.course.labs.trials.bounds import ID_BITS, ID_SAMPLES, variety
from cluster.base.errors import UsageError
from tests.capstan.course.labs.folders import solve

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def process():
    with SolutionProcess(600) as started:
        yield started


def solution(process, number, changes=None):
    lab = shipped_lab(number)
    parameters = {**lab.settings, **{name: choices[0] for name, choices in lab.parameters.items()}}
    return Solution(lab, edited(lab.files("reference", parameters), changes or {}, "test"), parameters, process)


def broken(solution, order):
    sim, _ = explore.replay(solution, order)
    assert sim.error == ""
    return list(sim.failures)


@pytest.mark.fast(
    wrong=[
        "deposed-by-a-late-reply",
        "reads-take-no-lock",
        "steps-kept-for-the-other-shard",
        "change-outlives-its-log",
        "hundred-sessions-in-a-snapshot",
        "late-requests-kept-by-followers",
        "change-sought-among-the-last-entries",
        "covered-change-counts-after-a-restart",
        "ids-of-32-bits",
        "contradiction-judged-by-the-last-entry",
    ]
)
@pytest.mark.parametrize(
    ("number", "wrong", "order"),
    [
        ("12", "get-waits-for-an-earlier-command", "put.0.3"),
        ("12", "ids-of-32-bits", "twins.0.1"),
        ("12", "late-requests-kept-by-followers", "memory.29.2"),
        ("13", "hundred-sessions-in-a-snapshot", "clients.0.2"),
        ("13", "contradiction-judged-by-the-last-entry", "restart.0.5"),
        ("14", "covered-change-counts-after-a-restart", "restart.0.7"),
        ("14", "change-outlives-its-log", "undone.0.22"),
        ("14", "deposed-by-a-late-reply", "removed.0.1"),
        ("14", "change-sought-among-the-last-entries", "entries.0.3"),
        ("15", "reads-take-no-lock", "reads.2.3"),
        ("15", "steps-kept-for-the-other-shard", "memory.29.1"),
    ],
)
def test_a_case_tells_a_mistake_from_the_reference(process, number, wrong, order):
    lab = shipped_lab(number)
    (rule,) = broken(solution(process, number, lab.wrong[wrong].replace), order)
    assert explore.check_of(lab, rule) == lab.wrong[wrong].check
    assert broken(solution(process, number), order) == []


@pytest.mark.fast
@pytest.mark.parametrize(
    ("number", "wrong", "order", "rule"),
    [
        ("12", "failed-cas-not-recorded", "miss.5.1", "one-order"),
        ("12", "barriers-counted-anew-after-a-restart", "get.6.1", "one-order"),
        ("12", "stays-with-the-old-leader", "split.9.1", "answers-resume"),
        ("12", "put-of-the-same-value-skips-the-log", "alone.21.2", "minority-silent"),
        ("15", "lock-ends-after-an-hour", "writes.10.2", "strictly-serializable"),
        ("15", "lock-stays-behind", "writes.12.3", "strictly-serializable"),
    ],
)
def test_an_upheaval_shows_a_mistake(process, number, wrong, order, rule):
    assert broken(solution(process, number, shipped_lab(number).wrong[wrong].replace), order) == [rule]


def first_failure(solution, row):
    """Plays a row up to its first failure, and returns the broken rules."""
    return broken(solution, ",".join(f"{row}.{number}" for number in range(1, MOST_MESSAGES + 1)))


MISTAKES = {
    "a late get moves the session back": (
        "12",
        "mixed.30",
        "one-order",
        {"or number > self.sessions[client][0]:": "or number > self.sessions[client][0] or operation[0] == 'get':"},
    ),
    "a snapshot omits the sessions that end in a get": (
        "13",
        "mixed.30",
        "one-order",
        {"self.data, self.sessions]": "self.data, {c: s for c, s in self.sessions.items() if type(s[1]) is not str}]"},
    ),
    "a snapshot strips the values": (
        "13",
        "texts.0",
        "own-answer",
        {"return [self.data,": "return [{key: value.strip() for key, value in self.data.items()},"},
    ),
    "the sessions of readers do not move": (
        "15",
        "mixed.30",
        "answers-resume",
        {
            "            self.leaving[index] = [": "            kept = self.shards[index]['sessions'].items()\n"
            "            self.shards[index]['sessions'] = {c: s for c, s in kept if None in s[1]}\n"
            "            self.leaving[index] = ["
        },
    ),
    "a lock lets reads pass if its last step in the shard is a get": (
        "15",
        "shape.31",
        "strictly-serializable",
        {
            'if shard["lock"]:\n                return': 'held = [s[0] for s in (shard["lock"] or [[]])[-1] if '
            "shard_of(s[1]) == index]\n"
            '            reads = all(s[0] == "get" and shard_of(s[1]) == index for s in steps)\n'
            '            if held and not (reads and held[-1] == "get"):\n                return'
        },
    ),
    "a hint resets the client's way through the servers": (
        "12",
        "reach.31",
        "answers-resume",
        {
            "self.targets = host.servers": "self.targets = host.servers[:1]",
            "self.targets = self.host.servers": "self.targets = [self.host.servers[self.host.servers.index("
            "self.targets[0]) - 3]]",
            "        number, result = message\n": "        if type(message) is str:\n"
            "            self.targets = [message]\n"
            "            return self.operation and self.send()\n"
            "        number, result = message\n",
            "        self.host.propose(": "        if self.host.leader and not self.host.leads:\n"
            "            self.host.send(src, self.host.leader)\n"
            "        self.host.propose(",
        },
    ),
    "an old request is recognized only before it is proposed": (
        "12",
        "lagging.30",
        "one-order",
        {
            "        self.host.propose(": "        if message[0] >= self.sessions.get(src, [0])[0]:\n"
            "            self.host.propose(",
            "number > self.sessions[client][0]": "number != self.sessions[client][0]",
        },
    ),
    "an old shard is recognized only before it is proposed": (
        "15",
        "lagging.30",
        "strictly-serializable",
        {
            "        self.host.propose(message)": "        if message[0] == 'take' and message[3] <= "
            "self.arrived.get(message[1], -1):\n"
            "            return self.send(message[2], ['drop', message[1], message[3]])\n"
            "        self.host.propose(message)",
            "index not in self.arrived or number > self.arrived[index]": "index not in self.shards",
        },
    ),
    "a lock that arrives with its shard waits for an election": (
        "15",
        "orphan.30",
        "answers-resume",
        {
            "        self.host = host\n": "        self.host, self.foreign = host, []\n",
            "    def role_changed(self):\n": "    def role_changed(self):\n        self.foreign = []\n",
            'if shard["lock"]:\n                self.pass_on': 'if shard["lock"] and shard["lock"] not in '
            "self.foreign:\n                self.pass_on",
            "= shard, number\n": "= shard, number\n            self.foreign.append(shard['lock'])\n",
        },
    ),
    "a shard moves with a hundred keys": (
        "15",
        "texts.0",
        "own-answer",
        {
            "        if index not in self.arrived": "        shard['data'] = dict([*shard['data'].items()][:100])\n"
            "        if index not in self.arrived"
        },
    ),
}


@pytest.mark.fast
@pytest.mark.parametrize("mistake", MISTAKES)
def test_a_row_without_raft_shows_a_mistake(process, mistake):
    number, row, rule, changes = MISTAKES[mistake]
    assert first_failure(solution(process, number, changes), row) == [rule]


@pytest.mark.parametrize(
    ("number", "row"),
    [
        ("12", "mixed.30"),
        ("12", "reach.31"),
        ("13", "mixed.30"),
        ("13", "lagging.30"),
        ("15", "shape.31"),
        ("15", "texts.0"),
        ("15", "lagging.30"),
        ("15", "orphan.30"),
    ],
)
def test_the_reference_passes_a_row_without_raft(process, number, row):
    assert first_failure(solution(process, number), row) == []


@pytest.mark.fast
def test_the_steps_show_the_answer_of_a_client_that_has_waited(process):
    changes = shipped_lab("12").wrong["barriers-counted-anew-after-a-restart"].replace
    _, steps = explore.replay(solution(process, "12", changes), "get.6.1")
    waits = next(place for place, step in enumerate(steps) if step.endswith("it waits"))
    assert any("client-1 gets '' for ['get', 'y']" in step for step in steps[waits:])


@pytest.mark.fast
def test_a_restore_that_keeps_an_emptied_key_is_found(process):
    changes = {
        "return [self.data,": "return [{key: value for key, value in self.data.items() if value},",
        "self.data, self.sessions = state": "self.data, self.sessions = self.data | state[0], state[1]",
    }
    assert broken(solution(process, "13", changes), "clear.8.2") == ["one-order"]


@pytest.mark.fast
@pytest.mark.parametrize(
    ("number", "order", "held"), [("13", "snapshot.1.2", "InstallSnapshot"), ("14", "remove.0.1", "Append")]
)
def test_the_messages_of_a_snapshot_and_of_a_change_are_held(process, number, order, held):
    sim, steps = explore.replay(solution(process, number), order)
    assert (sim.error, sim.failures) == ("", {})
    assert any(f"the {held} from" in step for step in steps)


def test_ids_of_64_random_bits_are_enough(process):
    changes = shipped_lab("12").wrong["ids-of-32-bits"].replace
    changes = {old: new.replace("getrandbits(32)", "getrandbits(64)") for old, new in changes.items()}
    sim, steps = explore.replay(solution(process, "12", changes), "twins.0.1")
    assert (sim.error, sim.failures) == ("", {})
    assert "the servers take the two for one" in steps[-1]


@pytest.mark.fast
@pytest.mark.parametrize("spell", [int, str, hex, lambda number: number.to_bytes(5)])
def test_the_fewest_ids_that_the_text_allows_are_measured_as_enough(spell):
    rng = Random(0)
    samples = [msgpack.packb([spell(rng.getrandbits(ID_BITS)), 1]) for _ in range(ID_SAMPLES)]
    assert variety(samples) >= 2 ** (ID_BITS - 1)


@pytest.mark.fast
def test_a_session_that_ends_after_an_hour_is_found(process):
    changes = {
        "self.sessions = host, {}, {}": "self.sessions, self.seen = host, {}, {}, {}",
        "        if client not in": "        age = self.host.now - self.seen.setdefault(client, self.host.now)\n"
        "        if age > 3600 or client not in",
    }
    assert broken(solution(process, "12", changes), "day.0.1") == ["applied-once"]


@pytest.mark.fast
@pytest.mark.parametrize("order", ["start", "put", "put.0", "put.9.1", "elect.0.1", "put.0.1,get.0.1", "put.0.1.0.0"])
def test_an_order_of_no_row_is_refused(process, order):
    with pytest.raises(UsageError, match="not an order of the search of lab 12-kv"):
        explore.replay(solution(process, "12"), order)


def test_the_command_of_a_failure_replays_it(lab):
    lab("start 12 mine --student ada")
    solve("mine", "12", "ada", "five-hundred-sessions")
    text = lab("check mine --order clients.0.3", 1)
    assert "--order clients.0.3 --open" in text
    assert "1,100 other clients come" in Path("mine/trace.txt").read_text()


@pytest.mark.soak
@pytest.mark.parametrize("name", ["kv", "shards"])
def test_another_design_passes_the_whole_search(process, name):
    ours = solution(process, name)
    design = (Path(__file__).with_name("other_designs") / f"{name}.py").read_text()
    outcome = explore.search(Solution(ours.lab, {**ours.files, f"{name}.py": design}, ours.parameters, process), 1)
    assert (outcome.found, outcome.doubt) == (None, "")
    assert sum(outcome.cases.values()) > 50
