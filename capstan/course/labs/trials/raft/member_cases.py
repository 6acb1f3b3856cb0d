"""In these cases one member leads a change of membership, or learns of one, among peers that the trial plays."""

from collections.abc import Callable, Collection, Sequence
from dataclasses import replace
from itertools import product

from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.raft.case import SLACK, thorough, variants
from capstan.course.labs.trials.raft.changing_member import (
    HOSTS,
    ChangingMember,
    describe,
    electorates,
    has_quorum,
    names,
)
from capstan.course.labs.trials.raft.member import ELECTION, HEARTBEAT, member_names
from capstan.course.labs.trials.raft.snapshot_cases import SnapshotCase
from cluster.labs.raft import (
    CONFIGURATION,
    Append,
    AppendReply,
    Configuration,
    Entry,
    InstallSnapshot,
    SnapshotReply,
    Vote,
    VoteReply,
    decode,
    encode,
)
from store.raft.messages import Message

CHANGE_SECONDS, ASK_SECONDS = 30.0, 0.25
CHANGE_ENTRIES = 4
"""A leader may append this many configuration entries for each voter that it adds or removes."""

RULES = {
    "change-completes": ("A change that is asked for again and again is committed", "Raft thesis 4.1"),
    "latest-quorum": ("Quorums are those of the last configuration in the log, committed or not", "Raft thesis 4.1"),
    "quorums-overlap": ("A configuration differs from the last by one voter, or is joint", "Raft thesis 4.1, 4.3"),
    "one-change-at-a-time": ("A configuration is committed before the next is appended", "Raft thesis 4.1"),
    "own-term-first": ("A leader commits an entry of its term before it begins a change", "Ongaro, raft-dev, 2015"),
    "change-undone": ("A configuration that leaves the log no longer counts", "Raft thesis 4.1"),
    "catch-up-first": ("A new member gets its vote only after it has caught up", "Raft thesis 4.2.1"),
    "leader-leaves": ("A leader that is removed leads until that is committed, and no longer", "Raft thesis 4.2.2"),
    "only-voters-campaign": ("A member campaigns if, and only if, it may still be a voter", "Raft thesis 4.2.2"),
    "unknown-senders": ("Appends and Votes count also if the log does not name their sender", "Raft thesis 4.1"),
    "no-disruption": ("A removed member does not depose a leader", "Raft thesis 4.2.3"),
    "members-in-snapshot": ("A snapshot and a restart keep the configuration", "Raft thesis 5.1"),
    "only-what-is-asked": ("A leader makes only the changes that a valid request asks for", "the lab's text"),
    "few-changes": (f"Adding or removing a voter takes at most {CHANGE_ENTRIES} entries", "the lab's text"),
}

Item = int | Sequence[str]


def log_of(*items: Item, term: int = 1, after: Sequence[Entry] = ()) -> list[Entry]:
    """Returns a log in which a number stands for so many writes, and a list of names for a configuration."""
    log = list(after)
    for item in items:
        if isinstance(item, int):
            log += [Entry(term, index, b"%d.%d" % (term, index)) for index in range(len(log) + 1, len(log) + item + 1)]
        else:
            log.append(Entry(term, len(log) + 1, encode(Configuration(tuple(item))), CONFIGURATION))
    return log


class MemberCase(SnapshotCase):
    """This case has the founders `name`, `a`, `b` and `c`, and the further hosts `spare`, of which `x` is the first.

    A peer in `limits` stores no entry beyond that index. One in `holding` stops before the next change of voters.
    One in `terms` has reached that later term, and refuses every Append.
    """

    member_type = ChangingMember
    member: ChangingMember

    def __init__(self, sim: Simulation, seating: Sequence[str] = ()) -> None:
        super().__init__(sim, seating)
        self.c = self.peers[2]
        self.founders = list(member_names(sim))
        self.spare = [name for name in sim.rng.sample(HOSTS, len(HOSTS)) if name not in (self.name, *self.founders)]
        self.x = self.spare[0]
        self.limits: dict[str, int] = {}
        self.holding: set[str] = set()
        self.terms: dict[str, int] = {}
        self._answered: dict[str, float] = {}
        self.logs |= {name: [] for name in self.spare}

    def answer(self, message: Message) -> Message | None:
        if message.dst in self.terms and type(message) is Append:
            return AppendReply(message.dst, self.name, self.terms[message.dst], message.prev_index, True)
        if message.dst in self.holding and type(message) is Append:
            settled = electorates(self.member.configuration_of(self.member.applied))
            for entry in message.entries:
                pending = entry.kind == CONFIGURATION and entry.index > len(self.member.applied)
                if pending and electorates(decode(entry.data)) != settled:
                    self.limits.setdefault(message.dst, entry.index - 1)
        limit = self.limits.get(message.dst)
        if limit is not None and type(message) is InstallSnapshot and message.index > limit:
            return None
        if limit is not None and type(message) is Append and message.entries and message.entries[-1].index > limit:
            if message.prev_index <= len(self.logs[message.dst]) == limit:
                # To answer each time would invite the leader to send the rest again at once, without end.
                if self.sim.now < self._answered.get(message.dst, 0) + HEARTBEAT / 2:
                    return None
                self._answered[message.dst] = self.sim.now
            message = replace(message, entries=message.entries[: max(0, limit - message.prev_index)])
        return super().answer(message)

    def require_electorate(self, voters: Sequence[str], rule: str) -> None:
        """Requires that the member campaigns, and wins with the first quorum of these voters and no sooner."""
        self.require_election(Configuration(tuple(voters)), rule)

    def require_election(self, configuration: Configuration, rule: str, last: Collection[str] = ()) -> list[str]:
        """Requires a campaign that the first quorum wins, and returns its votes in their order.

        Those that have no vote answer first, and the voters in `last` answer last.
        """
        member, term = self.member, self.member.node.term
        known = f"its log names {describe(configuration)}"
        self.sent.clear()
        began = self.sim.run(3 * ELECTION, lambda: member.node.term > term)
        self.insist(began, rule, f"did not campaign in {3 * ELECTION:g} s; {known}")
        self.sim.run(SLACK)
        asked = list(dict.fromkeys(message.dst for message in self.sent if type(message) is Vote))
        missing = {*configuration.voters, *configuration.outgoing} - {self.name, *asked}
        self.insist(not missing, rule, f"sent no Vote to {names(missing)}; {known}")
        self.sim.rng.shuffle(asked)
        granted = [self.name]
        for peer in ["", *sorted(asked, key=lambda name: (configuration.votes(name), name in last))]:
            if peer:
                self.give(VoteReply(peer, self.name, term + 1, True))
                granted.append(peer)
            wins = has_quorum(configuration, granted)
            text = f"{'does not lead' if wins else 'leads'} with the votes of {names(granted)}"
            self.insist(member.leads == wins, rule, f"{text}; {known}", unsafe=not wins)
            if wins:
                break
        return granted

    def require_leaving(self) -> None:
        """Requires that a leader that has just committed its own removal steps down in time."""
        left = self.serve(ELECTION, lambda: not self.member.leads)
        self.insist(left, "leader-leaves", f"still leads {ELECTION:g} s after it has committed its own removal")

    def take_over(self, log: Sequence[Entry], commit: int | None = None) -> None:
        """Makes the member the leader after `a`, whose log all its voters have."""
        self.offer(self.a, log[-1].term, log, commit=len(log) if commit is None else commit)
        voters = self.member.configuration.voters
        self.logs |= {name: list(log) for name in voters}
        self.require_electorate(voters, "latest-quorum")

    def ask_for(
        self,
        voters: Sequence[str],
        seconds: float,
        until: Callable[[], object] = bool,
        silent: Collection[str] = (),
    ) -> bool:
        """Repeats a request while the peers follow. Returns whether `until` came true."""
        end = self.sim.now + seconds
        while self.sim.now < end and not until() and self.member.leads:
            self.member.change_members(self.sim.rng.sample(voters, len(voters)))
            self.serve(ASK_SECONDS, until, silent=silent)
        return bool(until())

    def change_to(self, voters: Sequence[str], silent: Collection[str] = ()) -> None:
        member = self.member
        differing, first = set(member.configuration.voters) ^ set(voters), len(member.written)
        done = self.ask_for(voters, CHANGE_SECONDS, lambda: member.has_reached(voters), silent)
        if not done and not member.leads:
            rule = "change-completes" if self.name in voters else "leader-leaves"
            self.insist(False, rule, f"gave up the lead before it had committed the voters {names(voters)}")
        self.insist(done, "change-completes", f"has not committed the voters {names(voters)} in {CHANGE_SECONDS:g} s")
        self.ask_for(voters, 2 * ASK_SECONDS, silent=silent)
        used = sum(entry.kind == CONFIGURATION for entry in member.written[first:])
        text = f"appended {used} configuration entries on its way to the voters {names(voters)}"
        self.require(used <= CHANGE_ENTRIES * max(1, len(differing)), "few-changes", text)

    def require_write(self, answering: Collection[str], rule: str) -> None:
        """Requires that a write is committed while only these peers answer."""
        self.insist(self.member.leads, "steady-leader", "gave up the lead, though its peers answer")
        self.propose(b"write")
        last, silent = len(self.member.written), set(HOSTS) - set(answering)
        done = self.serve(3 * ELECTION, lambda: len(self.member.applied) >= last, silent=silent)
        self.insist(done, rule, f"did not commit a write that {names([self.name, *answering])} would store")

    def require_quorum(self, voters: Sequence[str]) -> None:
        """Requires that a write waits for a majority of these voters, which include the member, and for no more."""
        others = [name for name in voters if name != self.name][::-1][: len(voters) // 2]
        if others:
            self.propose(b"early")
            self.serve(HEARTBEAT + SLACK, silent=set(voters) - set(others[1:]))
        self.require_write(others, "latest-quorum")


_case = MemberCase.play


def _change_cases(sim: Simulation) -> None:
    for compacts in variants(sim, (False, True)):
        with _case(sim, f"a leader{' with a snapshot' * compacts} adds a voter, and then removes two in turn") as c:
            c.take_over(log_of(14))
            if compacts:
                c.compact(14)
            for voters in ([*c.founders, c.x], [c.name, c.a, c.b, c.x], [c.name, c.a, c.x]):
                c.change_to(voters)
                c.require_quorum(voters)
            term = c.member.node.term
            c.give(AppendReply(c.b, c.name, term, 14))
            c.give(AppendReply(c.c, c.name, term, 14, True, 3))
            c.give(SnapshotReply(c.c, c.name, term, 14, 0, True))
            c.require_write([c.x], "latest-quorum")
    with _case(sim, "an idle leader is asked to remove a voter") as c:
        c.take_over(log_of(1))
        c.require_write(c.peers, "writes-answered")
        c.serve(SLACK)
        last = len(c.member.written)
        began = c.ask_for([c.name, c.a, c.b], CHANGE_SECONDS, lambda: len(c.member.written) > last)
        c.insist(began, "change-completes", f"has appended no entry to remove {c.c} in {CHANGE_SECONDS:g} s")
        sim.run(SLACK)
        sent = any(type(m) is Append and m.entries and m.entries[-1].index > last for _, m in c.history)
        c.require(sent, "entries-sent", f"did not send its new entry {last + 1} at once")
    for kept, added in variants(sim, ((3, 1), (1, 2), (2, 0), (4, 1))):
        with _case(sim, f"one request keeps {kept} of 4 voters, and adds {added}") as c:
            c.take_over(log_of(2))
            voters = [c.name, *c.peers[: kept - 1], *c.spare[:added]]
            c.change_to(voters)
            c.require_quorum(voters)
    with _case(sim, "a leader becomes the only voter, restarts, and is replaced by a new member") as c:
        c.take_over(log_of([c.name, c.a, c.b], [c.name, c.a]))
        c.change_to([c.name])
        c.require_write([], "latest-quorum")
        if sim.rng.random() < 0.5:
            c.compact(len(c.member.applied))
        c.restart()
        c.require_electorate([c.name], "members-in-snapshot")
        c.change_to([c.x])


def _limit_case(sim: Simulation) -> None:
    most = sim.parameters.get("most_voters", 5)
    with _case(sim, f"requests ask for no voter, for {most + 1} and then for {most}") as c:
        c.take_over(log_of(1))
        for voters in ([], [*c.founders, *c.spare][: most + 1]):
            c.ask_for(voters, 4 * ASK_SECONDS)
        c.change_to([*c.founders, *c.spare][:most])


def _waiting_cases(sim: Simulation) -> None:
    for adds in variants(sim, (False, True)):
        with _case(sim, "the followers store no entry of a new leader's term, and a change is asked for") as c:
            log = log_of(3)
            c.limits = dict.fromkeys(c.peers, len(log))
            c.take_over(log, commit=sim.rng.choice((0, 3)))
            voters = [*c.founders, c.x] if adds else [c.name, c.a, c.b]
            c.ask_for(voters, 3 * ASK_SECONDS)
            c.limits = {}
            c.change_to(voters)
    for adds in variants(sim, (False, True)):
        with _case(sim, "the followers do not store a change yet, and another one is asked for") as c:
            five = [*c.founders, c.spare[1]]
            c.take_over(log_of(five, 1))
            c.require_write(five, "writes-answered")
            first = [*five, c.x] if adds and sim.parameters.get("most_voters", 6) > 5 else c.founders
            c.holding = {*five, c.x}
            began = c.ask_for(first, CHANGE_SECONDS, lambda: c.limits)
            c.insist(began, "change-completes", f"has sent no entry for the voters {names(first)}")
            c.ask_for([name for name in first if name != c.a], 3 * ASK_SECONDS)
            for peer in [c.spare[1], *c.peers, c.x]:
                c.holding.discard(peer)
                c.limits.pop(peer, None)
                c.serve(HEARTBEAT + SLACK, lambda: len(c.member.applied) == len(c.member.written))
            c.change_to([name for name in c.founders if name != c.a])
    for has in variants(sim, (None, 0, 4, 7)):
        how = "does not answer" if has is None else f"stores only {has} entries"
        with _case(sim, f"one of three voters is down, and a new member {how}") as c:
            c.take_over(log_of([c.name, c.a, c.b], 6))
            c.require_write([c.a], "writes-answered")
            silent = [c.b, c.x] if has is None else [c.b]
            c.limits[c.x] = has or 0
            c.ask_for([c.name, c.a, c.b, c.x], 5 * ASK_SECONDS, silent=silent)
            c.require_write([c.a], "catch-up-first")
            c.change_to([c.name, c.a], silent)


def _lagging_case(sim: Simulation) -> None:
    with _case(sim, "writes go on, and a new member answers each message only after the next write") as c:
        c.take_over(log_of(1))
        voters, end, seen = [*c.founders, c.x], sim.now + CHANGE_SECONDS, 0
        while sim.now < end and c.member.leads and not c.member.has_reached(voters):
            c.member.change_members(voters)
            for _ in range(2):
                late, seen = [message for _, message in c.history[seen:] if message.dst == c.x], len(c.history)
                c.propose(b"steady")
                c.serve(ASK_SECONDS / 2, silent=[c.x])
                for reply in filter(None, map(c.answer, late)):
                    c.give(reply)
        text = f"has not committed the voters {names(voters)} in {CHANGE_SECONDS:g} s of steady writes"
        c.insist(c.member.leads, "steady-leader", "gave up the lead, though its peers answer")
        c.require(c.member.has_reached(voters), "change-completes", f"{text}, though {c.x} is only a little behind")


def _second_lead_case(sim: Simulation) -> None:
    with _case(sim, "a leader is asked for a new member, loses the lead, and is asked again in a later term") as c:
        c.take_over(log_of(1))
        voters, term = [*c.founders, c.x], c.member.node.term + 1
        c.ask_for(voters, ASK_SECONDS, silent=[c.x])
        c.limits[c.x] = len(c.member.written)
        c.take_over(log_of(2, term=term, after=c.member.written))
        c.ask_for(voters, 4 * ASK_SECONDS)


def _shrinking_cases(sim: Simulation) -> None:
    name, *peers = sim.rng.sample(member_names(sim), len(member_names(sim)))
    for down in peers[:2]:
        with _case(sim, f"{down} is down, and the leader of three shall become the only voter", [name, *peers]) as c:
            c.take_over(log_of([c.name, c.a, c.b]))
            c.require_write({c.a, c.b} - {down}, "writes-answered")
            c.serve(2 * ELECTION, silent=[down])
            c.change_to([c.name], silent=[down])
    with _case(sim, "a leader that is removing itself is asked to stay") as c:
        c.take_over(log_of(1))
        c.require_write(c.peers, "writes-answered")
        c.holding = set(c.peers)
        c.ask_for(c.peers, CHANGE_SECONDS, lambda: c.limits)
        c.ask_for(c.founders, ASK_SECONDS)
        c.holding, c.limits = set(), {}
        # It may step down once its removal is committed, or add itself again at once.
        c.serve(HEARTBEAT + SLACK, lambda: len(c.member.applied) == len(c.member.written))
        c.ask_for(c.founders, ASK_SECONDS)
    with _case(sim, "a follower becomes the only voter while its disk still writes entries that were replaced") as c:
        common = log_of([c.name, c.a, c.b], [c.name, c.a])
        c.offer(c.a, 1, common, commit=2)
        c.member.sync_seconds = 2.1 * ELECTION
        c.offer(c.a, 1, log_of(5, after=common), after=2, commit=2)
        c.member.sync_seconds = 0
        c.offer(c.a, 2, log_of(1, [c.name], term=2, after=common), after=2, commit=2)
        sim.run(2.1 * ELECTION)


def _leaving_cases(sim: Simulation) -> None:
    for size in variants(sim, (2, 4)):
        with _case(sim, f"the leader of {size} voters is asked to remove itself") as c:
            rest = c.peers[: size - 1]
            c.take_over(log_of(1) if size == 4 else log_of([c.name, c.a, c.b], [c.name, c.a]))
            c.require_write(c.peers, "writes-answered")
            c.ask_for(rest, 2 * ASK_SECONDS, silent=rest[size // 4 :])
            c.change_to(rest)
            c.require_leaving()
            sim.run(2.1 * ELECTION)


def _follower_cases(sim: Simulation) -> None:
    for how in variants(sim, ("is not committed", "outlasts a restart", "is compacted", "comes in a snapshot")):
        for adds in variants(sim, (False, True)):
            with _case(sim, f"a follower has a change that {how}, and campaigns") as c:
                three = [c.name, c.a, c.b]
                voters = [*three, c.x] if adds else [c.name, c.a]
                log = log_of(1, three, 2, voters, sim.rng.randrange(2))
                if "snapshot" in how:
                    if sim.rng.random() < 0.5:
                        c.offer(c.a, 1, log[:2], commit=1)
                    c.require_installed(1, log)
                else:
                    c.offer(c.a, 1, log, commit=len(log) if "compacted" in how else 4)
                if "compacted" in how:
                    for index in (1, 2, 4, 5):
                        c.compact(index)
                if "restart" in how or ("committed" not in how and sim.rng.random() < 0.5):
                    c.restart()
                c.require_electorate(voters, "latest-quorum" if "committed" in how else "members-in-snapshot")
    with _case(sim, "a snapshot ends before a change that the follower has in its log") as c:
        log = log_of([c.name, c.a, c.b], 3, [c.name, c.a])
        c.offer(c.a, 1, log, commit=sim.rng.choice((0, 4)))
        c.compact(3) if c.member.applied else c.require_installed(1, log[:3])
        c.require_electorate([c.name, c.a], "members-in-snapshot")
    for how in variants(sim, ("an entry", "an entry before it", "a snapshot")):
        for settled in variants(sim, (False, True)):
            with _case(sim, f"a new leader replaces a follower's last change by {how}") as c:
                voters = [c.name, c.a, c.b] if settled else c.founders
                common = log_of(1, voters) if settled else log_of(2)
                lost = [c.name, c.a] if settled else [c.name, c.a, c.b]
                c.offer(c.b, 1, log_of(int("before" in how), lost, after=common), commit=2)
                if settled and sim.rng.random() < 0.5:
                    c.compact(2)
                log = log_of(1, term=2, after=common)
                c.require_installed(2, log) if "snapshot" in how else c.offer(c.a, 2, log, after=2)
                c.require_electorate(voters, "change-undone")
    for restart in variants(sim, (False, True)):
        with _case(sim, "a follower has the entry that removes it, and does not know that it is committed") as c:
            c.offer(c.a, 1, log_of(1, c.peers), commit=1)
            if restart:
                c.restart()
            c.require_electorate(c.peers, "only-voters-campaign")
    for later, restart in variants(sim, ((0, False), (1, False), (0, True))):
        with _case(sim, f"a follower learns that its removal is committed{', compacts and restarts' * restart}") as c:
            log = log_of(1, c.peers, later)
            c.offer(c.a, 1, log, commit=len(log))
            if restart:
                c.compact(2)
                c.restart()
            sim.run(2.1 * ELECTION)
            c.offer(c.a, 1, log_of(c.peers[:2], after=log), after=len(log), commit=len(log))
            sim.run(2.1 * ELECTION)


def _outsider_cases(sim: Simulation) -> None:
    founders = sim.rng.sample(member_names(sim), len(member_names(sim)))
    for removed in variants(sim, (False, True)):
        text = f"a new member starts with an empty log, and is added{' and removed again' * removed}"
        with _case(sim, text, [HOSTS[-1], *founders]) as c:
            sim.run(2.1 * ELECTION)
            term = c.member.node.term + 1
            text = f"refused its vote to {c.x}, which its log does not name, though it has no leader"
            c.require(c.ask_vote(c.x, term, 9, 1), "unknown-senders", text)
            log = log_of(2, [*founders, c.name], founders)
            reply = c.offer(c.x, term, log[:2], commit=2)
            text = f"did not accept an Append from {c.x}, which its log does not name"
            c.insist(reply and not reply.rejected, "unknown-senders", text)
            sim.run(2.1 * ELECTION)
            c.offer(c.x, c.member.node.term + 1, log[: 3 + removed], after=2, commit=2)
            c.require_electorate(founders if removed else [*founders, c.name], "only-voters-campaign")
    for snapshot in variants(sim, (False, True)):
        with _case(
            sim, f"a removed member campaigns 0.95 s after a leader's {'snapshot' if snapshot else 'Append'}"
        ) as c:
            log = log_of(1, [c.name, c.a, c.b])
            sim.run(0.9 * ELECTION)
            c.require_installed(1, log) if snapshot else c.offer(c.a, 1, log, commit=2)
            sim.run(c.arrived + 0.95 * ELECTION - sim.now)
            since = c.arrived
            c.give(Vote(c.c, c.name, 5, 1, 1))
            c.insist(c.member.node.term == 1, "no-disruption", f"took the term of the removed {c.c}, and has a leader")
            sim.run(since + 1.06 * ELECTION - sim.now)
            text = f"refused its vote to {c.x}, which its log does not name, though its leader is silent for 1.06 s"
            c.require(c.ask_vote(c.x, 7, 9, 6), "unknown-senders", text)


def _late_refusal_case(sim: Simulation) -> None:
    with _case(sim, "a leader removes a voter, which then refuses a late Append in a later term") as c:
        c.take_over(log_of(1))
        c.change_to([c.name, c.a, c.b])
        term = c.member.node.term
        c.give(AppendReply(c.c, c.name, term + 1, 1, True))
        text = f"left term {term} for the AppendReply of the removed {c.c}"
        c.require(c.member.leads and c.member.node.term == term, "no-disruption", text)


def _restarted_follower_case(sim: Simulation, last: str, pause: float) -> None:
    with _case(sim, f"a follower restarts {pause:g} s after its leader's {last}") as c:
        log = log_of(1, [c.name, c.a, c.b], 1)
        if last == "snapshot":
            c.require_installed(1, log)
        else:
            c.offer(c.a, 1, log, commit=len(log))
        if last == "heartbeat":
            c.compact(2)
            sim.run(0.9 * ELECTION)
            c.offer(c.a, 1, log, len(log), len(log))
        since = c.arrived
        sim.run(pause)
        c.restart()
        sim.scene(f"the removed {c.c} campaigns at once, and again 0.95 s after that {last}")
        for term, at in ((5, sim.now), (6, since + 0.95 * ELECTION)):
            sim.run(at - sim.now)
            c.give(Vote(c.c, c.name, term, 1, 1))
            text = f"took the term of the removed {c.c} {c.arrived - since:.2f} s after its leader's {last}"
            c.insist(c.member.node.term == 1, "no-disruption", text)


def returning_member(sim: Simulation) -> None:
    with _case(sim, "a leader twice removes a member, and adds it again under the same name") as c:
        voters = [c.name, c.a, c.b]
        c.take_over(log_of(voters))
        for wanted in 2 * [voters[:2], voters]:
            c.change_to(wanted)
            c.require_quorum(wanted)


def long_log_of_changes(sim: Simulation, count: int) -> None:
    """Plays the cases in which a bound on the number of entries would show."""
    for compacts in (False, True):
        then = "compacts them and restarts" if compacts else "campaigns"
        with _case(sim, f"a follower has {count:,} entries after its last change, and {then}") as c:
            voters = [c.name, c.a]
            log = log_of(1, [*voters, c.b], voters, count)
            c.require_all_applied(1, log, "ack-what-matches")
            if compacts:
                c.compact(len(log))
                c.restart()
            c.require_electorate(voters, "members-in-snapshot" if compacts else "latest-quorum")
    with _case(sim, f"a new member stores all but the last of {count:,} committed entries") as c:
        c.take_over(log_of(count))
        # A leader that sends its whole log in small pieces may take longer, which breaks no rule.
        if not c.serve(ELECTION, lambda: len(c.member.applied) > count):
            return
        c.limits[c.x] = count - 1
        c.logs[c.x] = c.member.written[: count - 1]
        c.ask_for([*c.founders, c.x], 4 * ASK_SECONDS)


def member_cases(sim: Simulation) -> None:
    _change_cases(sim)
    _waiting_cases(sim)
    _leaving_cases(sim)
    _follower_cases(sim)
    _outsider_cases(sim)
    if thorough(sim):
        _limit_case(sim)
        _second_lead_case(sim)
        _shrinking_cases(sim)
        _lagging_case(sim)
        _late_refusal_case(sim)
        for last, pause in product(("Append", "heartbeat", "snapshot"), (0.01, 0.8)):
            _restarted_follower_case(sim, last, pause)


TRIALS = {"member-cases": member_cases}
