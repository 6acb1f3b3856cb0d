"""Bursts of events of every kind, drawn from the seed, reach one member while its disk is busy.

Each answer is compared with the disk at the moment when it leaves. Once the disk is idle, it must have all that the
burst has brought, and the requests of the latest term must have their answers.
"""

from collections.abc import Callable, Sequence
from typing import cast

from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.raft.case import SLACK, Case, EndCase, case, seatings
from capstan.course.labs.trials.raft.member import Member
from cluster.labs.raft import Ready
from store.raft.messages import Append, AppendReply, Entry, InstallSnapshot, Message, Vote, VoteReply

SYNC_SECONDS = 0.03
"""About five messages arrive during one write, and a burst ends before an election timer can."""
BURSTS, EVENTS = 6, 6
"""These are the bursts of a seed, and the events of each."""
_MOST_WRITES = 4 * EVENTS

Event = Callable[[], None]


def _end(log: Sequence[Entry]) -> tuple[int, int]:
    return (log[-1].term, len(log)) if log else (0, 0)


class BusyCase(Case):
    """In this case `a` and `b` lead by turns. Neither they nor the member may be the tie breaker.

    Each leader's log is the beginning of the one before, with at least all that is committed, and then its own entries.
    """

    def __init__(self, sim: Simulation, seating: Sequence[str] = ()) -> None:
        super().__init__(sim, seating)
        self._term = self._commit = 0
        self._leader, self._log = self.a, list[Entry]()
        """These are the latest leader and its log. The term `_term` may have no leader yet."""
        self._logs: dict[int, list[Entry]] = {}
        """This holds the log of each term's leader."""
        self._own: list[Entry] = []
        """This is the log that the member must have by now, on its disk or not."""
        self._disks: list[list[Entry]] = [[]]
        """This holds each log that the member's disk has had."""
        self._voted = 0
        self._followed = 0
        """This is the latest term whose leader has reached the member since its start."""
        self._behind: set[tuple[str, int]] = set()
        self._letters: list[Message] = []
        self._owed: list[tuple[Callable[[Message], bool], str, str]] = []
        """Each answer that is still due has a test for it, its rule, and a sentence for its absence."""

    def play_bursts(self) -> None:
        rng = self.sim.rng
        self.member.sync_seconds = SYNC_SECONDS
        for _ in range(BURSTS):
            self.end_at_next_campaign()
            if rng.random() < 0.2:
                self._lead()
            else:
                self._bring_entries()
            for event in rng.choices(self._events(), k=EVENTS - 1):
                event()
            if rng.random() < 0.2:
                self._lose_power()
            self._require_settled()

    def _events(self) -> list[Event]:
        appends = [self._bring_entries, self._commit_all, self._skip_entry, self._replace_entries, self._resend]
        return [*appends, self._ask_for_vote, self._ask_from_behind, self._give_reply, self._repeat, self._pause]

    # ── what is judged ───────────────────────────────────────────────────────────────────────────────────────

    def _observe(self, member: Member, ready: Ready) -> None:
        super()._observe(member, ready)
        if member.log != self._disks[-1]:
            self._disks.append(list(member.log))
        if member.is_writing and any(type(message) is Append for message in ready.messages):
            self.require(False, "writes-in-parallel", "put an Append into Ready.messages while its disk was writing")

    def _send(self, message: Message) -> None:
        super()._send(message)
        self._owed = [owed for owed in self._owed if not owed[0](message)]
        if type(message) is AppendReply and not message.rejected:
            self._require_written(message)
        elif type(message) is VoteReply and message.granted:
            text = f"voted for {message.dst} in term {message.term}, whose log lacks an entry that it had taken"
            self.require((message.dst, message.term) not in self._behind, "vote-for-current-log", text)

    def _require_written(self, reply: AppendReply) -> None:
        entries = self._logs.get(reply.term, [])[: reply.index]
        text = f"acknowledged entry {reply.index} in term {reply.term}"
        self.insist(
            len(entries) == reply.index,
            "ack-what-matches",
            f"{text}, which no leader of that term has sent",
            unsafe=True,
        )
        written = any(disk[: reply.index] == entries for disk in (self.member.log, *self._disks))
        self.require(written, "ack-durable", f"{text}, but its disk has never had that leader's entry")

    def _await_disk(self) -> None:
        for _ in range(_MOST_WRITES):
            self._wait(SYNC_SECONDS, lambda: not self.member.is_writing)
            if self.member.is_writing:
                continue
            self._wait(SLACK, lambda: self.member.is_writing)
            if not self.member.is_writing:
                return
        raise EndCase

    def _require_settled(self) -> None:
        self.sim.scene("the disk completes its writes")
        self._await_disk()
        for _, rule, text in self._owed:
            self.insist(False, rule, f"{text}, though its disk is idle again")
        member = self.member
        stored, due = ([entry.term for entry in log] for log in (member.log, self._own))
        text = f"has entries of the terms {stored} on its idle disk, but its leaders have given it {due}"
        self.insist(member.log == self._own, "ack-what-matches", text)
        if self._followed == self._term:
            view = member.node.role, member.node.term, member.node.leader
            text = f"has the (role, term, leader) {view}, after {self._leader} has reached it in term {self._term}"
            self.insist(view == ("follower", self._term, self._leader), "leader-known", text)
        text = f"is in term {member.node.term}, but its idle disk has term {member.hard.term}"
        self.insist(member.hard.term == member.node.term, "term-never-back", text)
        applied, committed = member.applied, self._log[: self._commit]
        text = f"has applied {len(applied)} entries, which are not the first of the {len(committed)} committed ones"
        self.insist(applied == committed[: len(applied)], "commit-what-matches", text, unsafe=True)

    # ── the peers ────────────────────────────────────────────────────────────────────────────────────────────

    def _tell(self, text: str, message: Message) -> None:
        self.sim.scene(f"{text}{' while the disk is busy' * self.member.is_writing}")
        self._letters.append(message)
        if message.term == self._term and type(message) in (Append, InstallSnapshot):
            self._followed = self._term
        self.give(message)

    def _next_term(self) -> None:
        self._term += 1
        self._owed.clear()  # The text does not say that a member still answers a term that is over.

    def _add_entry(self) -> None:
        index = len(self._log) + 1
        data = b"%d.%d" % (self._term, index) if _end(self._log)[0] == self._term else b""
        self._log.append(Entry(self._term, index, data))

    def _elect_peer(self, kept: int) -> None:
        """Makes a peer the leader of `_term`, with the first `kept` entries of the last leader."""
        others = [peer for peer in (self.a, self.b) if peer != self._leader or kept == len(self._log)]
        self._leader = self.sim.rng.choice(others)
        self._log = self._logs[self._term] = self._log[:kept]
        self._add_entry()

    def _ensure_leader(self) -> None:
        if not self._term or (self._leader == self.name and self._term in self._logs):
            self._next_term()
        if self._term not in self._logs:
            self._elect_peer(len(self._log))

    def _depose(self) -> None:
        """Elects a peer that lacks some of the entries that are not committed, if there are any."""
        self._next_term()
        most = max(self._commit, len(self._log) - 1)
        self._elect_peer(self.sim.rng.choice((self._commit, most)))

    def _common(self) -> int:
        return sum(own == theirs for own, theirs in zip(self._own, self._log, strict=False))

    def _append_after(self, prev: int) -> Append:
        prev_term, _ = _end(self._log[:prev])
        return Append(self._leader, self.name, self._term, prev, prev_term, tuple(self._log[prev:]), self._commit)

    def _replicate(self, what: str) -> None:
        append, last = self._append_after(self._common()), len(self._log)
        self._own, due = list(self._log), (append.term, last, False)

        def acknowledges(reply: Message) -> bool:
            return type(reply) is AppendReply and (reply.term, reply.index, reply.rejected) == due

        self._owed.append((acknowledges, "requests-answered", f"has not acknowledged entry {last} to {append.src}"))
        self._tell(f"{append.src} {what} in term {append.term}, up to entry {last},", append)

    def _bring_entries(self) -> None:
        self._ensure_leader()
        self._add_entry()
        self._replicate("sends entries")

    def _commit_all(self) -> None:
        self._ensure_leader()
        self._commit = len(self._log)
        self._replicate("commits its log")

    def _replace_entries(self) -> None:
        self._depose()
        self._commit = self.sim.rng.choice((self._commit, self._commit, len(self._log)))
        self._replicate("is elected, and sends its own log")

    def _skip_entry(self) -> None:
        self._ensure_leader()
        self._add_entry()
        append = self._append_after(len(self._log))

        def refuses(reply: Message) -> bool:
            return type(reply) is AppendReply and reply.rejected and reply.term == append.term

        text = f"has not refused an Append after entry {append.prev_index}, which it lacked"
        self._owed.append((refuses, "requests-answered", text))
        self._tell(f"a heartbeat of {append.src} overtakes its entry {append.prev_index}", append)

    def _resend(self) -> None:
        """Gives an Append with only entries that the member has taken, which a snapshot may cover by now."""
        self._ensure_leader()
        last = self.sim.rng.choice((self._common(), min(self._common(), self._commit)))
        append = Append(self._leader, self.name, self._term, 0, 0, tuple(self._log[:last]), 0)

        def accepts(reply: Message) -> bool:
            return type(reply) is AppendReply and not reply.rejected and reply.term == append.term

        self._owed.append((accepts, "requests-answered", "has not accepted a late Append after entry 0"))
        self._tell(f"a late Append of {append.src} in term {append.term} brings the first {last} entries", append)

    def _ask_for_vote(self) -> None:
        if self._term in self._logs or self.sim.rng.random() < 0.3:
            self._next_term()
        last_term, last_index = _end(self._log)
        vote = Vote(self.sim.rng.choice(self.peers), self.name, self._term, last_index, last_term)
        self._behind.discard((vote.src, vote.term))

        def grants(reply: Message) -> bool:
            return type(reply) is VoteReply and reply.granted and reply.term == vote.term

        if self._voted < vote.term:
            self._owed.append((grants, "vote-granted", f"has not given {vote.src} its free vote of term {vote.term}"))
        self._voted = vote.term
        self._tell(f"{vote.src} asks for the vote of term {vote.term}", vote)

    def _ask_from_behind(self) -> None:
        if not self._own:
            return
        self._next_term()
        last_term, last_index = _end(self._own[:-1])
        vote = Vote(self.sim.rng.choice(self.peers), self.name, self._term, last_index, last_term)
        self._behind.add((vote.src, vote.term))
        self._tell(f"{vote.src} lacks entry {last_index + 1}, and asks for the vote of term {vote.term}", vote)

    def _refusals(self) -> list[Message]:
        return [VoteReply(self.a, self.name, self._term, False), AppendReply(self.a, self.name, self._term, 0, True)]

    def _give_reply(self) -> None:
        self._next_term()
        reply = self.sim.rng.choice(self._refusals())
        self._tell(f"a refusal brings term {reply.term}", reply)

    def _repeat(self) -> None:
        if not self._letters:
            return
        message = self.sim.rng.choice(self._letters[-self.sim.rng.choice((1, EVENTS)) :])
        if type(message) is Append:
            text = f"has not answered the copy of an Append of {message.src}"
            self._owed.append((lambda m: type(m) is AppendReply and m.dst == message.src, "requests-answered", text))
        self._tell(f"a copy of the {type(message).__name__} of {message.src} in term {message.term} arrives", message)

    def _pause(self) -> None:
        self._wait(SYNC_SECONDS)

    def _lose_power(self) -> None:
        self._wait(self.sim.rng.uniform(0, 3 * SYNC_SECONDS))
        self.sim.scene(f"{self.name} loses power, and restarts", "poweroff", 0)
        self._owed.clear()
        self._letters.clear()
        self._behind.clear()
        self.restart()
        self._own, self._followed = list(self.member.log), 0

    # ── the member as a leader ───────────────────────────────────────────────────────────────────────────────

    def _lead(self) -> None:
        """Elects the member, lets it write and commit, and leaves it with a write under way."""
        self._commit_all()
        self._require_settled()
        self.sim.scene(f"{self.name} is elected, and takes writes with a slow disk")
        self._term, self._leader = self.elect(), self.name
        self._log = self._logs[self._term] = list(self._log)
        self._add_entry()
        followers = self.sim.rng.choice((self.peers, self.fewest()))
        self._refuse(self.peers[len(followers) :])
        self._acknowledge(followers)
        self._wait(SLACK)
        self._acknowledge(followers)
        self._write()
        for event in self.sim.rng.choices(self._events_of_a_leader(), k=EVENTS):
            event()
        self._write()
        if not self.member.is_writing:
            self._await_disk()  # It collects writes for a while, and may drop those when it is deposed.
        self.end_at_next_campaign()

    def _events_of_a_leader(self) -> list[Event]:
        return [self._write, self._pause, lambda: self._acknowledge(self.fewest())]

    def _write(self) -> None:
        self._add_entry()
        self._own = list(self._log)
        self.propose(self._log[-1].data)

    def _last_appends(self, peers: Sequence[str]) -> list[Append]:
        appends = {m.dst: m for m in self.sent if type(m) is Append and m.term == self._term and m.dst in peers}
        return list(appends.values())

    def _refuse(self, peers: Sequence[str]) -> None:
        """Lets these peers lack the entry that their last Append follows."""
        for append in self._last_appends(peers):
            if prev := append.prev_index:
                hint_term, hint = _end(self._log[: prev - 1])
                self.give(AppendReply(append.dst, self.name, append.term, prev, True, hint, hint_term, append.round))

    def _acknowledge(self, peers: Sequence[str]) -> None:
        """Lets these peers, which have all entries of earlier terms, accept the last Append that each was sent."""
        appends = self._last_appends(peers)
        for append in appends:
            self._commit = max(self._commit, append.prev_index + len(append.entries))
        self.acknowledge(appends)


def busy_disk(sim: Simulation, kind: type[BusyCase] = BusyCase) -> None:
    with case(sim, "messages of every kind arrive while the disk is busy", seatings(sim)[-1], kind=kind) as c:
        cast(BusyCase, c).play_bursts()
