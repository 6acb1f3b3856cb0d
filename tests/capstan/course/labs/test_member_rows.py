"""The search of lab 14 tries its rules in each role of a member, and on the logs of the solution's own leader."""

import pytest

from capstan.course.labs.process.client import SolutionProcess
from tests.capstan.course.labs.test_core_labs import JOINT_WITH_LEARNERS, subclass
from tests.capstan.course.labs.test_sweep import broken, solution

pytestmark = pytest.mark.slow

ONLY_ACCEPTED_APPENDS_COUNT = """
    def step(self, message, now):
        before = self.loyal_until
        super().step(message, now)
        if any(isinstance(reply, AppendReply) and reply.rejected for reply in self.work.messages):
            self.loyal_until = before
"""
EARLIER_TERMS_COUNT = """
    def step(self, message, now):
        if isinstance(message, Append):
            self.loyal_until = now + self.config.election_seconds
        super().step(message, now)
"""
LEADER_IGNORES_STRANGERS = """
    def step(self, message, now):
        if self.role != "leader" or message.src in self.others(*self.joining):
            super().step(message, now)
"""
CONTRADICTED_CHANGE_SURVIVES = """
    def __init__(self, config, stored, rng, now):
        super().__init__(config, stored, rng, now)
        self.stale = [e for e in stored.entries if e.kind and self.snapshot.index < e.index and e not in self.log]
    def configuration_at(self, index):
        found = [(e.index, decode(e.data).voters) for e in self.stale if e.index <= index]
        return found[-1] if found else super().configuration_at(index)
"""
OUTGOING_NEVER_CAMPAIGNS = """
    def tick(self, now):
        voters = self.whole(self.commit)[1].voters + self.whole(self.last())[1].voters
        if self.role == "leader" or self.config.id in voters:
            return super().tick(now)
        self.restart_timer(now)
"""
LEARNER_CAMPAIGNS = """
    def may_lead(self):
        return super().may_lead() or self.config.id in self.whole(self.last())[1].learners
"""
LEAVES_AT_A_TICK_THAT_WRITES_POSTPONE = """
    def count_copies(self):
        super().count_copies()
        self.role = "leader"
    def tick(self, now):
        if not self.may_lead():
            self.role = "follower"
        super().tick(now)
"""
IGNORED_VOTES_COUNT = """
    def step(self, message, now):
        if isinstance(message, Vote) and now < self.loyal_until:
            self.loyal_until = now + self.config.election_seconds
        super().step(message, now)
"""
ANY_WRITE_MAKES_THE_TERM_DURABLE = """
    def advance(self, ready):
        super().advance(ready)
        self.durable_term = self.term
"""
ONE_NEW_MEMBER_IS_ENOUGH = JOINT_WITH_LEARNERS.replace("all(self.match[name] >=", "any(self.match[name] >=")


@pytest.fixture(scope="module")
def process():
    with SolutionProcess(300) as started:
        yield started


@pytest.mark.fast
@pytest.mark.parametrize(
    ("design", "mistake", "order", "rule"),
    [
        ((), ONLY_ACCEPTED_APPENDS_COUNT, "loyal.0.3", "no-disruption"),
        ((), EARLIER_TERMS_COUNT, "loyal.0.1", "unknown-senders"),
        ((), LEADER_IGNORES_STRANGERS, "stranger.0.13", "unknown-senders"),
        ((), CONTRADICTED_CHANGE_SURVIVES, "lost.0.15", "change-undone"),
        ((), LEAVES_AT_A_TICK_THAT_WRITES_POSTPONE, "steady.0.1", "leader-leaves"),
        ((), IGNORED_VOTES_COUNT, "steady.0.10", "unknown-senders"),
        ((), ANY_WRITE_MAKES_THE_TERM_DURABLE, "single.0.2", "same-order"),
        ((JOINT_WITH_LEARNERS,), OUTGOING_NEVER_CAMPAIGNS, "own.0.10", "only-voters-campaign"),
        ((JOINT_WITH_LEARNERS,), LEARNER_CAMPAIGNS, "own.0.5", "only-voters-campaign"),
        ((JOINT_WITH_LEARNERS,), ONE_NEW_MEMBER_IS_ENOUGH, "slow.0.1", "catch-up-first"),
    ],
    ids=["refusal", "earlier-term", "stranger", "power", "writes", "votes", "term", "outgoing", "learner", "straggler"],
)
def test_a_case_tells_a_mistake_from_its_design(process, design, mistake, order, rule):
    assert broken(solution(process, "14", subclass(*design, mistake)), order) == [rule]
    assert broken(solution(process, "14", subclass(*design)), order) == []
