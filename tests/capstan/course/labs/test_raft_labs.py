"""Unusual right solutions of labs 2 to 5 keep their points, and a few mistakes are named in the right words."""

import re
from dataclasses import replace

import pytest

from capstan.course.labs import grading
from capstan.course.labs.definition import edited, shipped_lab
from capstan.course.labs.process.client import SolutionProcess
from capstan.course.labs.simulation import Simulation, Solution
from capstan.course.labs.trials.raft.case import only_once, sampled
from capstan.course.labs.trials.raft.duties import CoreDuties
from cluster.labs.raft import AppendReply, Entry, HardState, Ready
from store.raft.messages import SnapshotMeta

pytestmark = pytest.mark.slow

SEEDS = [0]
"""This seed plays every variant of every case."""


def subclass(text):
    """Returns the change that puts a subclass with this body in the place of the reference's Raft."""
    end = "ready.entries[-1].index\n            self.count_copies()\n"
    return {end: f"{end}\nclass Node(Node):\n{text}"}


RAFTS = {
    "votes-resent": subclass("""
    again = 0
    def deadline(self):
        return min(self.due, self.again) if self.role == "candidate" else self.due
    def tick(self, now):
        self.again = now + 0.25
        if now >= self.due:
            return super().tick(now)
        for peer in sorted(set(self.peers) - self.voters):
            self.send(Vote, peer, len(self.log), self.term_at(len(self.log)))
"""),
    "polls-its-timer": subclass("""
    polled = 0
    def deadline(self):
        return self.due if self.role == "leader" else max(self.polled + 0.04, self.due - 0.1)
    def tick(self, now):
        self.polled = now
        if now >= self.due:
            super().tick(now)
"""),
    "few-timeouts": {"self.rng.uniform(1, 2)": "(1.01 + self.rng.randrange(10) / 10)"},
    "checks-its-quorum": subclass("""
    def lead(self, now):
        self.seen = dict.fromkeys(self.config.members, now)
        super().lead(now)
    def step(self, message, now):
        super().step(message, now)
        if self.role == "leader" and message.term == self.term:
            self.seen[message.src] = now
    def tick(self, now):
        since = now - self.config.election_seconds
        if self.role != "leader" or self.reached({**self.seen, self.config.id: now}) > since:
            return super().tick(now)
        self.role, self.leader = "follower", ""
        self.restart_timer(now)
"""),
    "pipelines": subclass("""
    def replicate(self, peer):
        super().replicate(peer)
        self.sent[peer] = len(self.log)
    def on_reply(self, message):
        if message.rejected:
            self.sent[message.src] = max(self.match[message.src], message.hint_index)
            return self.replicate(message.src)
        self.match[message.src] = max(self.match[message.src], message.index)
        self.count_copies()
"""),
    "two-entries-at-a-time": {"self.log[prev:]": "self.log[prev : prev + 2]"}
    | subclass("""
    def on_reply(self, message):
        before = self.sent[message.src]
        super().on_reply(message)
        if before < self.sent[message.src] < len(self.log):
            self.replicate(message.src)
"""),
    "probes-first": {"tuple(self.log[prev:])": "tuple(self.log[prev:] if peer in self.found else ())"}
    | subclass("""
    def lead(self, now):
        self.found = set()
        super().lead(now)
    def on_reply(self, message):
        super().on_reply(message)
        if not message.rejected and message.src not in self.found:
            self.found.add(message.src)
            self.replicate(message.src)
"""),
    "batches-for-10-ms": {
        "data))\n        self.broadcast(now)": "data))\n        self.due = min(self.due, now + 0.01)"
    },
    "starts-from-the-first-entry": {"self.peers, len(self.log))": "self.peers, 0)"},
    "hints-at-the-conflicting-term": {
        "while self.term_at(hint) > message.prev_term": "while hint and self.term_at(hint) == self.term_at(prev)"
    },
    "goes-back-at-the-next-heartbeat": {"hint_index\n            self.replicate(peer)": "hint_index"},
    "follows-every-refusal": {"elif message.index == self.sent[peer]:": "else:"},
    "votes-for-its-leader": {
        '"follower", message.src\n': '"follower", message.src\n        self.vote = self.vote or message.src\n'
    },
    "refuses-a-second-copy": {'self.vote in ("", message.src)': "not self.vote"},
    "refuses-votes-in-silence": {"self.send(VoteReply,": "(granted or not current) and self.send(VoteReply,"},
    "refusal-leaves-the-timer": {
        "        self.restart_timer(now)\n        prev =": "        prev =",
        "for entry in message.entries:": "self.restart_timer(now)\n        for entry in message.entries:",
    },
}
READS = {
    "reads-wait-for-the-heartbeat": {
        "self.broadcast(now)\n        self.waiting[context] = self.round": "self.waiting[context] = self.round + 1"
    },
    "rounds-begin-anew-in-each-term": {"super().lead(now)": "self.round = 0\n        super().lead(now)"},
    "leader-ignores-votes": {"self.round += 1": "self.round, self.promised_at = self.round + 1, now"},
    "refuses-early-reads": {
        "context, now):\n": "context, now):\n        if self.term_at(self.commit) != self.term:\n"
        "            return self.work.read_states.append((context, None))\n"
    },
    "shorter-lease": {"/ (1 + self.config.lease_clock_error)": "* (1 - self.config.lease_clock_error)"},
    "hybrid-clock": {"version + 1": "max(version + 1, wall)"},
}
ONE_FRAME_A_BATCH = """
import base64, hashlib, json
class Log:
    def __init__(self, disk):
        self.disk = disk
    def recover(self):
        records, size = [], 0
        for line in self.disk.read().split(b"\\n")[:-1]:
            if hashlib.sha256(line[32:]).hexdigest()[:32].encode() != line[:32]:
                break
            records += map(base64.b64decode, json.loads(line[32:]))
            size += len(line) + 1
        self.disk.truncate(size)
        self.disk.sync()
        return records
    def append(self, records):
        if records:
            body = json.dumps([base64.b64encode(record).decode() for record in records]).encode()
            self.disk.append(hashlib.sha256(body).hexdigest()[:32].encode() + body + b"\\n")
            self.disk.sync()
"""
WITH_A_HEADER = ONE_FRAME_A_BATCH.replace(
    """0
        for line in self.disk.read().split(b"\\n")[:-1]:""",
    """4
        if not self.disk.read():
            self.disk.append(b"WAL1")
        assert self.disk.read()[:4] == b"WAL1"
        for line in self.disk.read()[4:].split(b"\\n")[:-1]:""",
)


@pytest.fixture(scope="module")
def process():
    with SolutionProcess(3000) as started:
        yield started


def findings(process, lab, changes, trials=(), files=None, seeds=SEEDS):
    """Returns the errors and the failures that cost points, with the trial's last scene."""
    found = []
    for seed in seeds:
        parameters = lab.parameters_of(str(seed))
        texts = edited(lab.files("reference", parameters), changes, "test") | (files or {})
        for sim in grading.play(Solution(lab, texts, parameters, process), seed, trials=trials):
            found += [sim.error] * bool(sim.error)
            strict = [f for f in sim.failures.values() if f.rule not in lab.checks or not lab.checks[f.rule].share]
            found += [f"{f.rule}: {f.sentence}; seed {seed}, after: {f.after}" for f in strict]
    return found


def cases_of(lab):
    return [trial for trial in lab.trials if trial.endswith("-cases")]


@pytest.mark.soak(
    name=[
        "votes-resent",
        "polls-its-timer",
        "few-timeouts",
        "pipelines",
        "two-entries-at-a-time",
        "probes-first",
        "votes-for-its-leader",
    ]
)
@pytest.mark.parametrize("name", RAFTS)
def test_an_unusual_raft_keeps_its_points(process, name):
    assert findings(process, shipped_lab("4"), RAFTS[name], [*cases_of(shipped_lab("4")), "log-run"]) == []
    assert findings(process, shipped_lab("5"), RAFTS[name], ["read-cases", "log-histories"]) == []


@pytest.mark.parametrize("name", READS)
def test_unusual_reads_keep_their_points(process, name):
    cases = [*cases_of(shipped_lab("5")), "log-histories"] if name == "leader-ignores-votes" else ["read-cases"]
    assert findings(process, shipped_lab("5"), READS[name], ["replicas", *cases, "log-run"]) == []


def test_a_raft_with_a_log_keeps_its_points_in_the_first_lab(process):
    lab = replace(shipped_lab("3"), checks=shipped_lab("2").checks)
    assert findings(process, lab, RAFTS["votes-resent"], shipped_lab("2").trials) == []


@pytest.mark.fast
@pytest.mark.parametrize(
    ("acknowledged", "broken"), [((2, 2), []), ((2, 1), ["commit-own-term"]), ((1, 1), ["commit-own-term"])]
)
def test_a_leader_may_apply_earlier_entries_first_when_a_quorum_has_its_own(acknowledged, broken):
    found, old = [], Entry(1, 1, b"x")
    duties = CoreDuties(HardState(2, "a"), SnapshotMeta(), [old], lambda rule, _: found.append(rule), {*"abc"}.__eq__)
    duties.ready(1, Ready(entries=[Entry(2, 2, b"")]), 2)
    for peer, index in zip("bc", acknowledged, strict=True):
        duties.received(AppendReply(peer, "a", 2, index))
    duties.ready(2, Ready(committed=[old]), 2)
    assert found == broken


@pytest.mark.parametrize("timeouts", ["1, 1.001", "1.045, 1.08", "1.999, 2"])
def test_no_case_depends_on_a_lucky_timeout(process, timeouts):
    lab = shipped_lab("5")
    assert findings(process, lab, {"uniform(1, 2)": f"uniform({timeouts})"}, [*cases_of(lab), "log-histories"]) == []


@pytest.mark.parametrize(("copies", "broken"), [(1, []), (2, ["few-messages"])])
def test_the_budget_leaves_out_one_append_for_each_new_commit_index(process, copies, broken):
    changes = subclass(f"""
    def count_copies(self):
        before = self.commit
        super().count_copies()
        for peer in self.peers * {copies} * (self.commit > before):
            self.replicate(peer)
""")
    lab = shipped_lab("3")
    parameters = lab.parameters_of("0")
    solution = Solution(lab, edited(lab.files("reference", parameters), changes, "test"), parameters, process)
    (sim,) = grading.play(solution, 0, trials=["log-run"])
    assert (sim.error, list(sim.failures)) == ("", broken)


@pytest.mark.parametrize(
    ("lab", "trial", "changes", "sentence"),
    [
        ("2", "election-cases", {"uniform(1, 2)": "uniform(0.9, 0.97)"}, r"election-timer: store-. campaigned 0\.9"),
        (
            "5",
            "read-cases",
            {
                "return self.reached({**self.answered, self.config.id: self.round})": "rounds = self.answered\n"
                "        same = lambda n: [self.config.id, *(peer for peer in rounds if rounds[peer] == n)]\n"
                "        return max((n for n in rounds.values() if self.is_quorum(same(n))), default=0)"
            },
            "reads-settled: store-. does not serve read 1, though .* and others only a later one",
        ),
    ],
)
def test_a_mistake_is_named(process, lab, trial, changes, sentence):
    assert re.match(sentence, findings(process, shipped_lab(lab), changes, [trial])[0])


@pytest.mark.fast
@pytest.mark.parametrize("text", [ONE_FRAME_A_BATCH, WITH_A_HEADER], ids=["one-frame-a-batch", "with-a-header"])
def test_a_log_in_another_format_keeps_its_points(process, text):
    assert findings(process, shipped_lab("4"), {}, ["wal"], {"wal.py": text}, range(10)) == []


@pytest.mark.fast
@pytest.mark.parametrize(
    "asks", ["self.role = 'pre-candidate'", "self.outbox += [Vote(self.config.id, self.peers[0], 1, 0, 0)]"]
)
def test_pre_vote_is_named(process, asks):
    changes = {"            return\n": f"            return\n        {asks}\n        return self.restart_timer(now)\n"}
    (found,) = findings(process, shipped_lab("2"), changes, ["election-cases"])[-1:]
    assert re.match("leader-elected: store-. asks for votes and stays in term 0; pre-vote is not part of", found)


@pytest.mark.parametrize(
    ("changes", "sentence"),
    [
        (
            {"= message.hint_index": "= message.index"},
            r"quick-catch-up: store-. sent store-. the same Append 60 times in a second, though store-. refused",
        ),
        (
            {"message.index)\n": "message.index)\n            self.replicate(peer)\n"},
            r"steady-leader: store-. sent store-. an Append without a new entry 60 times in a second",
        ),
        (
            {
                "        for entry in message.entries:": "        del self.log[max(prev, self.applied) :]\n"
                "        self.saved = min(self.saved, len(self.log))\n        for entry in message.entries:",
                "= message.hint_index": "= max(message.hint_index, self.match[peer])",
            },
            r"ack-what-matches: store-. acknowledged entry \d+ in term \d+, and then refused what follows it 60 times",
        ),
    ],
)
def test_messages_that_answer_each_other_name_a_rule(process, changes, sentence):
    lab = shipped_lab("3")
    found = (text for seed in range(25) for text in findings(process, lab, changes, ["log-run"], seeds=[seed]))
    assert re.match(sentence, next(text for text in found if re.search("60 times|20,000", text)))


@pytest.mark.parametrize("members", [3, 5])
def test_the_cases_hold_for_other_sizes_without_a_tie_breaker(process, members):
    lab = shipped_lab("5")
    lab = replace(lab, settings=lab.settings | {"members": members}, parameters={})
    assert findings(process, lab, {"2 if name == TIE_BREAKER else 1": "1"}, [*cases_of(lab), "log-histories"]) == []


@pytest.mark.fast
def test_a_later_lab_plays_the_earlier_cases_in_every_tenth_seed(process):
    lab = shipped_lab("5")
    solution = Solution(lab, lab.files("reference", lab.parameters_of("0")), lab.parameters_of("0"), process)
    played = [[sim.trial for sim in grading.play(solution, seed) if sim.judged] for seed in (0, 1)]
    assert played == [lab.trials, ["replicas", "read-cases", "log-histories", "log-run"]]


@pytest.mark.fast
def test_rationed_trials_play_the_first_seeds_of_each_solution_and_play_them_again(process):
    lab = replace(shipped_lab("2"), settings={"most_seeds": {"cases": 2}})

    def played(wrap, seeds):
        found, solution = [], Solution(lab, {}, lab.settings, process)
        for seed in seeds:
            wrap(lambda sim: found.append(sim.seed))(Simulation(solution, "cases", seed, None))
        return found

    assert played(sampled, [7, 30, 3, 5, 10, 20, 7]) == [7, 30, 3, 10, 7]
    assert played(sampled, [5]) == [5]
    assert played(only_once, [7, 30, 10, 30]) == [30, 30]
    assert played(only_once, [10]) == [10]


@pytest.mark.fast
def test_a_log_that_exceeds_the_limits_of_a_call_keeps_its_points(process):
    changes = {"self.disk.sync()": "self.disk.sync(), bytes(1 << 31)"}
    assert findings(process, shipped_lab("4"), changes, ["wal-bounds"]) == []
