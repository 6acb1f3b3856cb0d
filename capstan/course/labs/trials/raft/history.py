"""One member of the student's lives through a history that right peers could have, drawn from the seed.

The peers elect leaders, copy entries and commit by Raft's rules, without the member. Whatever they could have sent it
may arrive at any later time, also twice. Each reaction is compared with what the texts of labs 2 to 5 demand.
"""

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass

from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.raft.case import SLACK, Case, EndCase, case, seatings
from capstan.course.labs.trials.raft.election_cases import await_campaign, view
from capstan.course.labs.trials.raft.log_cases import judge_append, require_commit
from capstan.course.labs.trials.raft.member import is_quorum
from store.raft.messages import Append, AppendReply, Entry, Message, Vote, VoteReply

HISTORIES, REIGNS = 6, 9
"""These are the histories of a seed, and the leaders of each. The member hears about half of these."""


@dataclass(frozen=True, slots=True)
class Letter:
    """This is a message for the member. `log` is that of an Append's sender, as long as it has grown in that term."""

    message: Message
    log: Sequence[Entry] = ()


def _end(log: Sequence[Entry]) -> tuple[int, int]:
    return (log[-1].term, len(log)) if log else (0, 0)


class Watch:
    """Gives the member one event at a time, and judges what it does. `Member` judges the duties besides."""

    def __init__(self, c: Case) -> None:
        self._c = c
        self._taken: set[int] = set()
        """These are the terms in which the member has voted or has followed a leader, so that it may refuse a Vote."""
        self._rounds: Counter[int] = Counter()
        """This is the highest round that it has seen in each term."""
        self._restart_timer("its start", c.sim.now)

    def _restart_timer(self, event: str, time: float) -> None:
        self._event, self._since = event, time
        self._perhaps_since = time
        """This is the time of the last event for which the texts leave open whether it restarts the timer."""

    def pause(self) -> None:
        """Lets time pass in which the timer cannot end, so that a timer that starts at a wrong event shows."""
        c = self._c
        if c.sim.now < self._since + 0.3 * c.member.election_seconds:
            c.sim.run(0.3 * c.member.election_seconds)

    def campaign(self) -> int:
        c = self._c
        await_campaign(c, self._since, self._event, grace=self._perhaps_since - self._since)
        self._restart_timer("its last campaign", c.sim.now)
        self._taken.add(c.member.node.term)
        c.end_at_next_campaign()
        return c.member.node.term

    def restart(self) -> None:
        c, term = self._c, self._c.member.node.term
        c.restart()
        node = c.member.node
        text = f"was in term {term}, and after a restart {view(c)}"
        c.insist((node.role, node.term) == ("follower", term), "state-restored", text)
        self._restart_timer("its start", c.sim.now)

    def give(self, letter: Letter) -> None:
        c, message = self._c, letter.message
        if type(message) is Vote:
            c.outlast_promise()
        before = c.member.node
        if type(message) is Append:
            self._append(message, letter.log)
        elif type(message) is Vote:
            self._vote(message)
        else:
            c.give(message)
        node, term = c.member.node, max(before.term, message.term)
        text = f"{view(c)} after a {type(message).__name__} of term {message.term} in term {before.term}"
        if type(message) is Append and message.term == term:
            c.insist((node.role, node.term) == ("follower", term), "steps-down", text)
            c.require(node.leader == message.src, "leader-known", text)
        elif term > before.term:
            c.insist((node.role, node.term) == ("follower", term), "steps-down", text)
            c.require(not node.leader, "leader-known", text)
        elif before.role == "follower":
            rule = "older-term-refused" if message.term < term else "leader-known"
            c.insist((node.role, node.term, node.leader) == ("follower", term, before.leader), rule, text)
        if before.role == "leader" and term > before.term:
            self._restart_timer("it ceased to lead", c.arrived)

    def _append(self, append: Append, log: Sequence[Entry]) -> None:
        c, term = self._c, max(self._c.member.node.term, append.term)
        reply = judge_append(c, append, log)
        c.require(reply.term == term, "requests-answered", f"is in term {term}, and answered in term {reply.term}")
        if append.term == term:
            self._taken.add(term)
            self._rounds[term] = max(self._rounds[term], append.round)
            self._perhaps_since = c.arrived
        if not reply.rejected:
            self._restart_timer("an Append", c.arrived)
        if c.sim.parameters.get("reads"):
            least = append.round if append.term == term else 0
            text = f"is in term {term}, and answered round {append.round} of term {append.term} with {reply.round}"
            c.require(
                least <= reply.round <= self._rounds[term],
                "rounds-repeated",
                text,
                unsafe=reply.round > self._rounds[term],
            )

    def _vote(self, vote: Vote) -> None:
        c, term = self._c, self._c.member.node.term
        free = vote.term >= term and vote.term not in self._taken
        theirs, own = (vote.last_term, vote.last_index), _end(c.member.log)
        reply = c.ask(vote, VoteReply)
        granted = bool(reply and reply.granted)
        if vote.term < term:
            text = f"did not refuse a Vote of term {vote.term} with its term {term}"
            c.insist(reply and not granted and reply.term == term, "older-term-refused", text, unsafe=granted)
        elif free and theirs >= own:
            text = f"refused {vote.src} its free vote of term {vote.term}"
            c.insist(granted, "vote-granted", f"{text}; their logs end at (term, index) {theirs} and {own}")
        if granted:
            self._taken.add(vote.term)
            self._perhaps_since = c.arrived
        if granted and free:
            self._restart_timer("it granted a vote", c.arrived)


class History:
    """These are the peers, whose logs are those of the case. Without `writes`, their leaders append nothing."""

    def __init__(self, c: Case, *, writes: bool) -> None:
        self._c, self._rng, self._writes = c, c.sim.rng, writes
        self._watch = Watch(c)
        self._term = 0
        self._commits: Counter[str] = Counter()
        self._leader = ""
        self._letters: list[Letter] = []
        """This is all that was sent to the member, whether it has arrived or not."""

    def play(self) -> None:
        c, rng = self._c, self._rng
        c.end_at_next_campaign()
        for _ in range(REIGNS):
            end = _end(c.member.log)
            if not self._reign_of_a_peer():
                continue
            if c.sim.parameters.get("disks") and rng.random() < 0.15:
                self._watch.restart()
            # A campaign shows where the member takes its log to end, which is most in doubt after a cut.
            if rng.random() < (0.8 if _end(c.member.log) < end else 0.2):
                self._campaign_of_the_member()

    def _common(self, log: Sequence[Entry]) -> int:
        return sum(own == theirs for own, theirs in zip(self._c.member.log, log, strict=False))

    def _differs(self, log: Sequence[Entry]) -> bool:
        """Returns whether this log and the member's have different entries at some index."""
        return self._common(log) < min(len(self._c.member.log), len(log))

    def _voters(self, log: Sequence[Entry]) -> list[str]:
        return [peer for peer in self._c.peers if _end(self._c.logs[peer]) <= _end(log)]

    def _post(self, letter: Letter, arrives: float) -> None:
        """Sends a message that arrives now with this probability. An earlier one may follow it."""
        self._letters.append(letter)
        if self._rng.random() < arrives:
            self._give(letter)
        if self._rng.random() < 0.3 * arrives:
            self._give(self._rng.choice(self._letters[-self._rng.choice((4, 100)) :]))

    def _give(self, letter: Letter) -> None:
        c = self._c
        if c.member.leads and c.sticky and type(letter.message) is Vote:
            return  # It may ignore the Vote, or not.
        if not c.member.leads and self._rng.random() < 0.2:
            self._watch.pause()
        self._watch.give(letter)

    # ── a peer leads ─────────────────────────────────────────────────────────────────────────────────────────

    def _reign_of_a_peer(self) -> bool:
        """Returns whether the member could hear this leader. Only that costs calls, so conflicts are preferred."""
        c, rng = self._c, self._rng
        self._term = max(self._term + 1, c.member.node.term) + (rng.random() < 0.2)
        leader = self._leader = self._draw_leader()
        log = c.logs[leader] = list(c.logs[leader])
        has_other_entries = self._common(log) < len(c.member.log)
        without_conflict = 0.2 if has_other_entries else 0.55
        is_reached = rng.random() < (0.9 if self._differs(log) else without_conflict)
        self._post_votes(leader, 0.3 * is_reached)
        # A leader that reaches few peers leaves entries to be replaced. One that reaches all commits other entries
        # at their indexes, which tempts the member to apply its own.
        reaches_all = rng.random() < (0.65 if has_other_entries else 0.15)
        reached = c.peers if reaches_all else rng.sample(c.peers, rng.choice((0, 0, 1)))
        number, end = rng.choice((0, 10 * self._term)), _end(c.member.log)
        for step in range(rng.randint(1, 2)):
            for _ in range(rng.randint(not step, 2) if self._writes else 0):
                data = b"%d.%d" % (self._term, len(log) + 1) if _end(log)[0] == self._term else b""
                log.append(Entry(self._term, len(log) + 1, data))
            self._replicate(leader, reached)
            for _ in range(2):
                number += bool(c.sim.parameters.get("reads"))
                has_fallen = _end(c.member.log) < end
                self._post(Letter(self._draw_append(leader, number), log), is_reached * (0.2 if has_fallen else 0.9))
        c.logs[leader] = list(log)  # Its letters keep the log of this term.
        return is_reached

    def _draw_leader(self) -> str:
        """Returns a peer that can win. The member's last leader is more likely, and so is a log that conflicts."""
        c = self._c
        weights: dict[str, int] = {}
        for peer, log in c.logs.items():
            if not is_quorum(c.sim, self._voters(log)):
                continue
            weights[peer] = 1
            if self._differs(log):
                weights[peer] *= 4
                if peer == c.member.node.leader or _end(log) < _end(c.member.log):
                    weights[peer] *= 4
        return self._rng.choices(list(weights), list(weights.values()))[0]

    def _post_votes(self, leader: str, arrives: float) -> None:
        """Sends the Vote of the term's winner. A peer that it does not need may be its rival."""
        c, rng = self._c, self._rng
        rival = rng.choice(c.peers)
        others = [peer for peer in self._voters(c.logs[leader]) if peer != rival]
        candidates = [leader, rival] if rival != leader and is_quorum(c.sim, others) else [leader]
        for name in rng.sample(candidates, len(candidates)):
            last_term, last_index = _end(c.logs[name])
            self._post(Letter(Vote(name, c.name, self._term, last_index, last_term)), arrives)

    def _replicate(self, leader: str, peers: Sequence[str]) -> None:
        """Gives these peers the leader's log or its beginning, and commits what a quorum of peers has."""
        c, log = self._c, self._c.logs[leader]
        for peer in peers:
            count = len(log) if self._rng.random() < 0.85 else self._rng.randint(0, len(log))
            if c.logs[peer][:count] != log[:count]:
                c.logs[peer] = log[:count]
            self._commits[peer] = max(self._commits[peer], min(count, self._commits[leader]))
        for entry in log[self._commits[leader] :]:
            holders = [peer for peer in c.peers if entry in c.logs[peer]]
            if entry.term == self._term and is_quorum(c.sim, holders):
                self._commits[leader] = entry.index

    def _draw_append(self, leader: str, number: int) -> Append:
        """Returns an Append with any part of the log. Most begin where the member's log matches, or before."""
        c, rng, log = self._c, self._rng, self._c.logs[leader]
        common = self._common(log)
        prev = rng.choice((common, common, rng.randint(0, common), rng.randint(0, len(log))))
        ends = (prev, min(len(log), max(prev, common) + 1), rng.randint(prev, len(log)), len(log))
        last = rng.choices(ends, (5, 3, 1, 1) if self._differs(log) else (1, 1, 1, 4))[0]
        prev_term, _ = _end(log[:prev])
        return Append(leader, c.name, self._term, prev, prev_term, tuple(log[prev:last]), self._commits[leader], number)

    # ── the member campaigns ─────────────────────────────────────────────────────────────────────────────────

    def _campaign_of_the_member(self) -> None:
        c, term = self._c, self._watch.campaign()
        if self._rng.random() < 0.3:
            return  # Its Votes are lost.
        voters = self._voters(c.member.log) if term > self._term else []
        self._term = max(self._term, term)
        if not voters and term < self._term:
            # Only the last leader is certain to be in the latest term.
            self._post(Letter(VoteReply(self._leader, c.name, self._term, False)), 0.5)
        if not c.with_self(voters):
            return
        for peer in self._rng.sample(c.peers, len(c.peers)):
            self._post(Letter(VoteReply(peer, c.name, term, peer in voters)), 1)
        text = f"does not lead term {term} with the votes of {', '.join(voters)}"
        c.insist(c.member.leads, "vote-granted", text)
        self._reign_of_the_member()

    def _reign_of_the_member(self) -> None:
        c, rng = self._c, self._rng
        reached = rng.sample(c.peers, rng.randint(0, len(c.peers)))
        appends: list[Append] = []
        for step in range(2):
            if self._writes:
                c.propose(b"write %d.%d" % (self._term, step))
            appends += [append for append in c.next_appends() if append.dst in reached and append.term == self._term]
            for append in rng.sample(appends, min(len(appends), 3)):
                self._post(Letter(c.reply_to(append)), 0.7)
        if rng.random() < 0.3:
            self._require_agreement()
        if not c.member.leads:
            raise EndCase  # It has missed its quorum, and the start of its timer is not known.
        self._term += 1
        self._post(Letter(AppendReply(rng.choice(c.peers), c.name, self._term, 0, True)), 1)

    def _require_agreement(self) -> None:
        c = self._c
        seconds = (len(c.member.log) + 8) * c.member.heartbeat_seconds
        c.follow(seconds, until=lambda: all(map(c.has_all, c.peers)))
        c.follow(SLACK)
        if c.member.leads:
            text = f"has not given all peers its log in {seconds:.1f} s, though they answer every Append"
            c.insist(all(map(c.has_all, c.peers)), "entries-sent", text)
            c.follow(c.member.heartbeat_seconds + SLACK, until=lambda: c.member.applied == c.member.log)
            require_commit(c, len(c.member.log), c.peers)


def histories(sim: Simulation, *, writes: bool) -> None:
    for _ in range(HISTORIES):
        # As the tie breaker, the member would leave its peers a single quorum, and so few ways to disagree.
        choices = seatings(sim)
        seating = choices[-1] if sim.rng.random() < 0.5 else sim.rng.choice(choices)
        with case(sim, "peers lead one after the other, and their messages are lost, late or repeated", seating) as c:
            History(c, writes=writes).play()
