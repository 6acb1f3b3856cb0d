"""One raft member among peers that the trial plays: each known mistake is provoked, in every seed."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from cluster.labs.simulation import Simulation
from cluster.labs.trials.raft_member import CLOCK_ERROR, ELECTION, HEARTBEAT, Member, is_quorum, member_names
from store.raft.messages import Append, AppendReply, Entry, Message, Vote, VoteReply

RULES = {
    "election-timer": (
        "A member campaigns a random 1 to 2 election timeouts after its last campaign, granted vote or valid Append",
        "Raft thesis 3.4",
    ),
    "steps-down": ("A later term, or a leader of its own term, makes a member a follower", "Raft thesis 3.3, 3.4"),
    "commit-what-matches": ("A follower commits only as far as its log is known to match", "Raft thesis, figure 3.1"),
    "quick-catch-up": ("A leader skips what a follower's hint rules out", "Raft thesis 3.5"),
    "writes-in-parallel": ("A leader sends entries while its own disk is still writing them", "Raft thesis 10.2.1"),
    "read-confirmed": (
        "A read waits for a commit in the leader's term, and for a quorum's answer to a later Append",
        "Raft thesis 6.4",
    ),
    "lease-bounded": (
        "A lease runs from the sending of a confirmed Append, for an election timeout less the clock error",
        "Raft thesis 6.4.1",
    ),
    "lease-promised": (
        "A member grants no vote for an election timeout after a leader's Append, and after its own start",
        "Raft thesis 4.2.3, 6.4.1",
    ),
}


class Case:
    """`a`, `b`: two of the peers. `sent`: by the member, since it was last cleared."""

    def __init__(self, sim: Simulation) -> None:
        self.sim = sim
        self.sent: list[Message] = []
        self.name = sim.rng.choice(member_names(sim))
        self.member = Member(sim, self.name, self._send)
        self.peers = sim.rng.sample(self.member.peers, len(self.member.peers))
        self.a, self.b = self.peers[:2]

    def _send(self, message: Message) -> None:
        self.sent.append(message)
        self.sim.send(self.name, message.dst, f"raft.{type(message).__name__}", message, lambda _: None)

    def give(self, message: Message) -> None:
        self.sim.send(message.src, self.name, f"raft.{type(message).__name__}", message, self.member.receive)
        self.sim.run(0.006)

    def ask_vote(self, src: str, term: int, last_index: int = 0, last_term: int = 0) -> bool:
        self.sent.clear()
        self.give(Vote(src, self.name, term, last_index, last_term))
        return any(type(message) is VoteReply and message.granted for message in self.sent)

    def append(self, src: str, term: int, terms: Sequence[int] = (), after: int = 0, commit: int = 0) -> None:
        """From a leader whose log has entries of `terms`: those after the first `after`."""
        entries = tuple(Entry(t, index, b"%d.%d" % (t, index)) for index, t in enumerate(terms, 1))
        self.give(Append(src, self.name, term, after, terms[after - 1] if after else 0, entries[after:], commit))

    def campaigns(self) -> bool:
        return any(type(message) is Vote for message in self.sent)

    def campaign(self) -> int:
        self.sent.clear()
        text = f"{self.name} sent no Vote in {3 * ELECTION:g} s without a leader"
        self.sim.insist(self.sim.run(3 * ELECTION, self.campaigns), "leader-elected", text, "there is no leader to ask")
        return self.member.node.term

    def elect(self) -> int:
        term = self.campaign()
        for peer in self.peers:
            self.give(VoteReply(peer, self.name, term, True))
        text = f"{self.name} has all votes of term {term}, and its role is {self.member.node.role!r}"
        self.sim.insist(self.member.leads, "leader-elected", text, "there is no leader to ask")
        return term

    def take_appends(self) -> list[Append]:
        appends = [message for message in self.sent if type(message) is Append]
        self.sent.clear()
        return appends

    def acknowledge(self, appends: Sequence[Append], at_most: int = 1 << 30) -> None:
        for append in appends:
            index = min(at_most, append.prev_index + len(append.entries))
            self.give(AppendReply(append.dst, self.name, append.term, index, round=append.round))

    def settle(self) -> None:
        """The member leads, and all have its log."""
        self.elect()
        for _ in range(2):
            self.acknowledge(self.take_appends())
            self.sim.run(HEARTBEAT)
        self.acknowledge(self.take_appends())

    def restart(self) -> None:
        self.member.crash()
        self.member.boot()

    def require(self, holds: object, rule: str, sentence: str) -> None:
        self.sim.require(holds, rule, f"{self.name} {sentence}")


@contextmanager
def _case(sim: Simulation, text: str) -> Iterator[Case]:
    sim.scene(text)
    case = Case(sim)
    case.member.boot()
    yield case
    case.member.crash()


def election_cases(sim: Simulation) -> None:
    _timer_cases(sim)
    with _case(sim, "two candidates ask for the vote of one term, and the first wins") as c:
        c.require(c.ask_vote(c.a, 2), "leader-elected", f"did not grant {c.a} its free vote of term 2")
        c.ask_vote(c.b, 2)
        c.append(c.a, 2)
        c.ask_vote(c.b, 2)
    with _case(sim, "requests of term 2 arrive in term 3") as c:
        c.append(c.a, 3)
        c.require(not c.ask_vote(c.b, 2), "older-term-refused", f"granted {c.b} a vote of term 2 in term 3")
        c.append(c.b, 2)
        c.require(c.member.node.leader != c.b, "older-term-refused", f"follows {c.b} of term 2 in term 3")
    with _case(sim, "a candidate gets votes of its last campaign, then each new vote twice") as c:
        old, term = c.campaign(), c.campaign()
        for peer in c.peers:
            c.give(VoteReply(peer, c.name, old, True))
        for count, peer in enumerate(c.peers, 1):
            for _ in range(2):
                c.give(VoteReply(peer, c.name, term, True))
            if is_quorum(sim, voters := [c.name, *c.peers[:count]]):
                c.require(c.member.leads, "leader-elected", f"does not lead with the votes of {', '.join(voters)}")
    with _case(sim, "a leader learns of a later term; then, as a candidate, of a leader") as c:
        term = c.elect()
        c.give(AppendReply(c.a, c.name, term + 1, 0, True))
        c.require(not c.member.leads, "steps-down", f"still leads after a reply of term {term + 1}")
        if not c.member.leads:
            c.append(c.a, c.campaign())
            role = c.member.node.role
            c.require(role == "follower", "steps-down", f"is still {role} after an Append of its own term")


def _timer_cases(sim: Simulation) -> None:
    with _case(sim, "a member starts, and no other answers") as c:
        waits = []
        for _ in range(4):
            since = sim.now
            c.campaign()
            waits.append(round(sim.now - since, 6))
            c.require(ELECTION <= waits[-1] <= 2 * ELECTION, "election-timer", f"campaigned after {waits[-1]:.3f} s")
        c.require(len(set(waits)) > 1, "election-timer", f"waited the same {waits[0]:.3f} s before each campaign")
    with _case(sim, "the leader falls silent, and a candidate of an earlier term keeps asking") as c:
        c.append(c.a, 3)
        for _ in range(5):
            c.give(Vote(c.b, c.name, 1, 0, 0))
            sim.run(ELECTION / 2)
        c.require(c.campaigns(), "election-timer", "lets requests that it refuses put off its campaign")


def log_cases(sim: Simulation) -> None:
    with _case(sim, "a late copy of a shorter Append arrives; then a new leader's, whose log differs") as c:
        c.append(c.a, 1, [1, 1, 1])
        c.require(len(c.member.log) == 3, "writes-answered", f"stored {len(c.member.log)} of a leader's 3 entries")
        c.append(c.a, 1, [1])
        c.append(c.b, 3, [1, 2, 2, 3], after=3)
        c.append(c.b, 3, [1], after=1, commit=3)
        applied = len(c.member.applied)
        c.require(applied <= 1, "commit-what-matches", f"applied entry {applied}, but only 1 is known to match")
        c.append(c.a, 1, [1, 1, 1, 1], after=3)
    with _case(sim, "candidates with a shorter log, and with a longer one of an older term, ask for votes") as c:
        c.append(c.a, 2, [1, 2, 2])
        c.ask_vote(c.b, 3, 2, 2)
        c.ask_vote(c.b, 4, 9, 1)
    with _case(sim, "all acknowledge a new leader's entry of an earlier term, and none of its own") as c:
        c.append(c.a, 1, [1])
        c.elect()
        c.acknowledge(c.take_appends(), at_most=1)
    with _case(sim, "a new leader has 30 entries, and a follower only the first 2") as c:
        c.append(c.a, 1, [1] * 30)
        term, at = c.elect(), 30
        for _ in range(3):
            sim.run(HEARTBEAT)
            at = min([at, *(append.prev_index for append in c.take_appends() if append.dst == c.b)])
            if at > 2:
                c.give(AppendReply(c.b, c.name, term, at, True, 2, 1))
        c.require(at <= 2, "quick-catch-up", f"still tries entry {at} after two refusals with hint_index 2")


def disk_cases(sim: Simulation) -> None:
    with _case(sim, "a member votes, restarts, and is asked by another candidate") as c:
        c.ask_vote(c.a, 2)
        c.restart()
        c.ask_vote(c.b, 2)
    with _case(sim, "a member takes entries, restarts, and is asked by a candidate without them") as c:
        c.append(c.a, 1, [1, 1])
        c.restart()
        c.ask_vote(c.b, 2)
    with _case(sim, "entries arrive twice while the disk is slow") as c:
        c.member.sync_seconds = 0.2
        c.append(c.a, 1, [1, 1])
        c.append(c.a, 1, [1, 1])
    with _case(sim, "followers acknowledge an entry before the leader's slow disk has it") as c:
        c.settle()
        c.member.sync_seconds = 0.2
        c.member.take(c.member.shell.propose(b"x", c.member.now()))
        appends = [append for append in c.take_appends() if append.entries]
        c.require(appends, "writes-in-parallel", "sent a new entry to no follower while its own disk was writing")
        c.acknowledge(appends)


def read_cases(sim: Simulation) -> None:
    with _case(sim, "a read arrives, and then the answers to Appends that were sent before it") as c:
        c.settle()
        sim.run(HEARTBEAT)
        member, earlier = c.member, c.take_appends()
        member.take(member.shell.read_index(1, member.now()))
        c.acknowledge(earlier)
        c.require(member.reads.get(1) is None, "read-confirmed", "served a read that no quorum has confirmed since")
        sim.run(HEARTBEAT)
        c.acknowledge(c.take_appends())
        c.require(member.reads.get(1) is not None, "reads-answered", "does not serve a read that all have confirmed")
    with _case(sim, "a new leader is confirmed, but has committed nothing in its term") as c:
        c.append(c.a, 1, [1])
        c.elect()
        c.member.take(c.member.shell.read_index(1, c.member.now()))
        c.acknowledge(c.take_appends(), at_most=1)
        indexes = (c.member.reads.get(1), c.member.shell.lease_read(c.member.now()))
        c.require(0 not in indexes, "read-confirmed", "served a read at index 0, though entry 1 may be committed")
    with _case(sim, "answers to a heartbeat take 0.2 s, and are the last") as c:
        c.settle()
        c.sent.clear()
        sim.run(HEARTBEAT + 0.01, lambda: c.sent)
        member, sent, appends = c.member, sim.now, c.take_appends()
        sim.run(0.2)
        c.acknowledge(appends)
        c.require(member.shell.lease_read(member.now()) is not None, "lease-bounded", "has no lease, though confirmed")
        sim.run(sent + ELECTION / (1 + CLOCK_ERROR) + 0.001 - sim.now)
        text = f"still has a lease {sim.now - sent:.3f} s after it sent the heartbeat"
        c.require(member.shell.lease_read(member.now()) is None, "lease-bounded", text)
    with _case(sim, "a candidate asks just after a leader's Append, and just after a restart") as c:
        sim.run(0.9 * ELECTION)
        c.append(c.a, 1)
        sim.run(0.9 * ELECTION)
        c.require(not c.ask_vote(c.b, 2), "lease-promised", f"voted for {c.b} while {c.a} may hold a lease")
        c.restart()
        c.require(not c.ask_vote(c.b, 3), "lease-promised", f"voted for {c.b} right after its restart")


TRIALS = {"election-cases": election_cases, "log-cases": log_cases, "disk-cases": disk_cases, "read-cases": read_cases}
