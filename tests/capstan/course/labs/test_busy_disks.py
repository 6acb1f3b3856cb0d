"""A Raft may keep work back while its disk is busy, but may promise only what that disk has had."""

import re

import pytest

from capstan.course.labs import grading
from capstan.course.labs.definition import shipped_lab
from capstan.course.labs.process.client import SolutionProcess
from capstan.course.labs.simulation import Solution
from capstan.course.labs.trials.raft.duties import CoreDuties
from cluster.labs.raft import Append, Entry, HardState, Ready, Vote, VoteReply
from store.raft.messages import SnapshotMeta

pytestmark = pytest.mark.slow

ONE_WRITE_AT_A_TIME = """
class Node(Node):
    def __init__(self, *args):
        self.batches, self.busy = [], False
        super().__init__(*args)
    def ready(self):
        new = super().ready() or Ready()
        ready, new.immediate = Ready(immediate=new.immediate), []
        if not any(batch.snapshot or batch.committed for batch in self.batches) and not new.snapshot:
            ready.committed, new.committed = new.committed, []
        self.batches.append(new)
        while self.batches and not self.busy:
            batch = self.batches.pop(0)
            if batch.snapshot:
                ready.committed = [entry for entry in ready.committed if entry.index > batch.snapshot.index]
            ready.hard, ready.entries = batch.hard, batch.entries
            ready.snapshot, ready.discard = batch.snapshot, batch.discard
            ready.messages, ready.committed = ready.messages + batch.messages, ready.committed + batch.committed
            self.busy = bool(batch.hard or batch.snapshot or batch.discard or batch.entries)
        return ready
    def advance(self, ready):
        self.busy = False
        super().advance(ready)
"""
ANSWERS_AFTER_ADVANCE = """
class Node(Node):
    def __init__(self, *args):
        self.held, self.free = [], []
        super().__init__(*args)
    def ready(self):
        ready = super().ready() or Ready()
        if ready.hard or ready.snapshot or ready.discard or ready.entries:
            self.held.append([])
        (self.held[-1] if self.held else self.free).extend(ready.messages)
        ready.messages, ready.immediate, self.free = [], ready.immediate + self.free, []
        return ready
    def advance(self, ready):
        self.free += self.held.pop(0)
        super().advance(ready)
"""
ONE_OPEN_BATCH = """
class Node(Node):
    busy = False
    def ready(self):
        if self.busy:
            ready, self.work.immediate = Ready(immediate=self.work.immediate), []
            return ready
        ready = super().ready() or Ready()
        self.busy = bool(ready.hard or ready.entries)
        return ready
    def advance(self, ready):
        self.busy = False
        super().advance(ready)
"""
COVERED_APPEND_AT_ONCE = """
class Node(Node):
    def on_append(self, message):
        super().on_append(message)
        if message.prev_index + len(message.entries) <= self.snapshot.index:
            self.work.immediate.append(self.work.messages.pop())
"""
RESENDS_AFTER_THE_WRITE = """
class Node(Node):
    def on_reply(self, message):
        super().on_reply(message)
        self.work.messages, self.work.immediate = self.work.messages + self.work.immediate, []
"""


@pytest.fixture(scope="module")
def process():
    with SolutionProcess(300) as started:
        yield started


def findings(process, number, subclass):
    lab = shipped_lab(number)
    parameters = lab.parameters_of("0")
    files = lab.files("reference", parameters)
    solution = Solution(lab, {**files, "raft.py": files["raft.py"] + subclass}, parameters, process)
    trials = [trial for trial in lab.trials if trial.startswith("busy-")]
    for seed in range(12):
        for sim in grading.play(solution, seed, trials=trials):
            yield from [sim.error] * bool(sim.error)
            yield from (f"{failure.rule}: {failure.sentence}" for failure in sim.failures.values())


@pytest.mark.parametrize("number", ["4", "13"])
@pytest.mark.parametrize("subclass", [ONE_WRITE_AT_A_TIME, ANSWERS_AFTER_ADVANCE], ids=["writes", "answers"])
def test_a_raft_that_keeps_work_back_keeps_its_points(process, number, subclass):
    assert list(findings(process, number, subclass)) == []


@pytest.mark.fast
@pytest.mark.parametrize(
    ("number", "subclass", "sentence"),
    [
        ("4", ONE_OPEN_BATCH, "ack-durable: .* its disk has never had that leader's entry"),
        ("4", RESENDS_AFTER_THE_WRITE, "writes-in-parallel: .* put an Append into Ready.messages"),
        ("13", COVERED_APPEND_AT_ONCE, r"ack-durable: .* acknowledged entry \d+"),
    ],
    ids=["replaced-entry", "late-append", "covered-append"],
)
def test_a_mistake_at_a_busy_disk_is_named(process, number, subclass, sentence):
    assert re.match(sentence, next(findings(process, number, subclass)))


def duties_of(term, log):
    found = []
    return CoreDuties(HardState(term), SnapshotMeta(), log, lambda rule, _: found.append(rule), bool), found


OLD, NEW = Entry(1, 1, b"old"), Entry(2, 1, b"new")


@pytest.mark.fast
@pytest.mark.parametrize(("applied", "broken"), [(NEW, []), (OLD, ["cut-only-conflicts"])])
def test_an_entry_may_be_written_after_it_was_applied_but_not_replaced(applied, broken):
    duties, found = duties_of(2, [OLD])
    duties.received(Append("a", "b", 2, 0, 0, (NEW,), 1))
    duties.ready(1, Ready(committed=[applied]), 0)
    duties.ready(2, Ready(entries=[NEW]), 0)
    assert found == broken


@pytest.mark.fast
@pytest.mark.parametrize(("log", "broken"), [([], []), ([OLD], ["vote-for-current-log"])])
def test_a_vote_is_judged_by_the_log_at_its_first_request(log, broken):
    duties, found = duties_of(1, log)
    duties.received(Vote("a", "b", 2, 0, 0))
    duties.ready(1, Ready(hard=HardState(2, "a"), entries=[NEW]), 0)
    duties.received(Vote("a", "b", 2, 0, 0))
    duties.ready(2, Ready(messages=[VoteReply("b", "a", 2, True)]), 0)
    assert found == broken


@pytest.mark.parametrize(
    "instead", ["[]", "[AppendReply(m.src, m.dst, self.term, m.index, True)]"], ids=["drop", "refuse"]
)
def test_the_acknowledgement_of_a_replaced_entry_may_be_dropped_or_refused(process, instead):
    subclass = f"""{ONE_OPEN_BATCH}
    def step(self, message, now):
        super().step(message, now)
        self.work.messages = [new for m in self.work.messages for new in self.in_place_of(m)]
    def in_place_of(self, m):
        return {instead} if type(m) is AppendReply and not m.rejected and m.term < self.term else [m]
"""
    assert list(findings(process, "4", subclass)) == []
