"""Solutions of labs 13 and 14 with other designs than the references keep their points."""

import os

import pytest

from capstan.course.labs import grading
from capstan.course.labs.definition import edited, shipped_lab
from capstan.course.labs.process.client import SolutionProcess
from capstan.course.labs.simulation import Solution

pytestmark = pytest.mark.slow

SEEDS = int(os.environ.get("CAPSTAN_LAB_SEEDS", "1"))
"""The first seed plays every variant of every case. More seeds, which play all trials, are for work on the cases."""


def subclass(*bodies):
    """Returns the change that puts subclasses with these bodies in the place of the reference's Raft."""
    end = "ready.entries[-1].index\n            self.count_copies()\n"
    return {end: end + "".join(f"\nclass Node(Node):{body}" for body in bodies)}


PIPELINES = """
    def replicate(self, peer):
        prev = self.tried.get(peer, self.last())
        if prev < self.snapshot.index and self.now >= self.next_snapshot[peer]:
            s, self.next_snapshot[peer] = self.snapshot, self.now + 0.8
            fields = (s.index, s.term, s.configuration, 0, len(s.data), s.data, True)
            self.work.immediate.append(InstallSnapshot(self.config.id, peer, self.term, *fields))
        if prev < self.snapshot.index:
            return self.send(Append, peer, self.snapshot.index, self.snapshot.term, (), self.commit)
        self.send(Append, peer, prev, self.term_at(prev), tuple(self.after(prev)), self.commit)
        self.tried[peer] = self.last()
    def broadcast(self, now):
        self.now = now
        super().broadcast(now)
    def on_refusal(self, message, now):
        if message.index > self.match[message.src]:
            self.tried[message.src] = max(message.hint_index, self.match[message.src])
            if self.tried[message.src] >= self.snapshot.index:
                self.replicate(message.src)
"""
PREFERS_ITS_LOG = """
    def step(self, message, now):
        if isinstance(message, InstallSnapshot) and message.term == self.term:
            if message.index <= self.commit or self.term_at(message.index) == message.snap_term:
                self.follow(message.src, now)
                self.commit = max(self.commit, message.index)
                return self.send(SnapshotReply, message.src, message.index, 0, True)
        super().step(message, now)
    def on_append(self, message):
        if message.prev_index < self.snapshot.index:
            return self.send(AppendReply, message.src, self.commit)
        super().on_append(message)
"""
DISCARDS_LATER = """
    def compact(self, index, data):
        super().compact(index, data)
        self.work.discard = 0
    def advance(self, ready):
        if ready.snapshot:
            self.work.discard = max(0, ready.snapshot.index - 10)
        super().advance(ready)
"""
CHECKS_ITS_QUORUM = """
    def lead(self, now):
        self.seen, self.since = {}, now
        super().lead(now)
    def step(self, message, now):
        super().step(message, now)
        if self.role == "leader" and message.term == self.term:
            self.seen[message.src] = now
    def tick(self, now):
        recent = now - self.config.election_seconds
        if self.role != "leader" or self.since > recent:
            return super().tick(now)
        if self.is_quorum([self.config.id, *(name for name, time in self.seen.items() if time > recent)]):
            return super().tick(now)
        self.role, self.leader = "follower", ""
        self.restart_timer(now)
"""
LEAVES_WITH_ITS_NEXT_HEARTBEAT = """
    def count_copies(self):
        super().count_copies()
        self.role, self.leader = "leader", self.config.id
    def change_members(self, voters, now):
        if self.may_lead() or self.config.id in voters:
            super().change_members(voters, now)
    def broadcast(self, now):
        due = self.due
        super().broadcast(now)
        if not self.may_lead():
            self.due = due
    def tick(self, now):
        if self.role != "leader" or self.may_lead():
            return super().tick(now)
        self.role, self.leader = "follower", ""
        self.restart_timer(now)
"""
JOINT_WITH_LEARNERS = """
    wish = None
    def __init__(self, config, stored, rng, now):
        super().__init__(config, stored, rng, now)
        self.loyal_until = now + config.election_seconds
    def whole(self, index):
        found = [(e.index, decode(e.data)) for e in self.log if e.kind == CONFIGURATION and e.index <= index]
        return found[-1] if found else (self.snapshot.index, self.snapshot.configuration)
    def configuration_at(self, index):
        at, configuration = self.whole(index)
        return at, configuration.voters + configuration.outgoing
    def others(self, *more):
        return [name for name in self.whole(self.last())[1].members if name != self.config.id]
    def is_quorum(self, names):
        names, latest = set(names), self.whole(self.last())[1]
        return all(2 * len(names & set(group)) > len(group) for group in (latest.voters, latest.outgoing) if group)
    def compact(self, index, data):
        self.adopt(Snapshot(index, self.term_at(index), data, self.whole(index)[1]))
    def lead(self, now):
        self.wish, self.goals = None, {}
        super().lead(now)
    def change_members(self, voters, now):
        if 0 < len(voters) <= MOST_VOTERS:
            self.wish = tuple(sorted(voters))
            self.goals = {name: self.goals.get(name, self.commit) for name in voters}
            self.go_on(now)
    def step(self, message, now):
        super().step(message, now)
        self.go_on(now)
    def go_on(self, now):
        index, latest = self.whole(self.last())
        if self.role != "leader" or index > self.commit:
            return
        wish = self.wish or latest.voters
        new = tuple(name for name in wish if name not in latest.voters)
        if latest.outgoing:
            following = Configuration(latest.voters)
        elif self.term_at(self.commit) != self.term:
            return
        elif new != latest.learners:
            following = Configuration(latest.voters, new)
        elif set(wish) != set(latest.voters) and all(self.match[name] >= self.goals[name] for name in new):
            following = Configuration(wish, (), latest.voters)
        else:
            return
        self.log.append(Entry(self.term, self.last() + 1, encode(following), CONFIGURATION))
        self.broadcast(now)
"""
RIGHT = {
    "13-snapshots": {
        "pipelines-and-prefers-its-log": subclass(PIPELINES, PREFERS_ITS_LOG),
        "discards-later-and-checks-its-quorum": subclass(DISCARDS_LATER, CHECKS_ITS_QUORUM),
    },
    "14-members": {
        "joint-with-learners": subclass(JOINT_WITH_LEARNERS),
        "pipelines-and-checks-its-quorum": subclass(
            PIPELINES, PREFERS_ITS_LOG, CHECKS_ITS_QUORUM, LEAVES_WITH_ITS_NEXT_HEARTBEAT
        ),
    },
}


@pytest.fixture(scope="module")
def process():
    with SolutionProcess(grading.cpu_seconds(100 * SEEDS)) as started:
        yield started


@pytest.mark.fast(
    design=["joint-with-learners", "discards-later-and-checks-its-quorum", "pipelines-and-checks-its-quorum"]
)
@pytest.mark.parametrize(("name", "design"), [(name, design) for name in RIGHT for design in RIGHT[name]])
def test_another_design_keeps_its_points(name, design, process):
    lab = shipped_lab(name)
    trials = lab.trials if SEEDS > 1 else lab.trials[:2]
    for seed in range(SEEDS):
        parameters = lab.parameters_of(str(seed))
        files = edited(lab.files("reference", parameters), RIGHT[name][design], design)
        for sim in grading.play(Solution(lab, files, parameters, process, hidden=True), seed, trials=trials):
            assert (sim.error, sim.failures) == ("", {})
            assert sim.judged or seed
