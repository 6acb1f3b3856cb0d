"""In a case, one raft member whose core is the student's lives among peers that the trial plays."""

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from itertools import pairwise

from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.raft.member import Member, is_quorum, member_names
from capstan.course.labs.trials.rationing import among_first
from cluster.labs.raft import Ready
from store.raft.messages import Append, AppendReply, Entry, Message, PreVote, Vote, VoteReply

THOROUGH_EVERY = 10
"""A seed that is a multiple of this plays every variant of a case, and the cases of the earlier labs."""
SLACK = 0.05
"""A solution may be this many seconds late, so that it can batch its work or poll its timers."""


class EndCase(Exception):
    """This is raised when the rest of a case cannot be judged. The next case begins."""


def thorough(sim: Simulation) -> bool:
    return sim.seed % THOROUGH_EVERY == 0


def _seeds_of_its_kind(sim: Simulation) -> list[int]:
    return [seed for seed in sim.solution.seeds if (seed % THOROUGH_EVERY == 0) == thorough(sim)]


def variants[T](sim: Simulation, items: Sequence[T]) -> Sequence[T]:
    """Returns all items in a thorough seed, and one of them in the others."""
    return items if thorough(sim) else [sim.rng.choice(items)]


def sampled(trial: Callable[[Simulation], None]) -> Callable[[Simulation], None]:
    """Returns a trial that plays only the thorough seeds of a lab that lists it in the setting `earlier_trials`.

    The setting `most_seeds` may give it a number: it then plays only so many thorough seeds, and so many others.
    """

    def play(sim: Simulation) -> None:
        if not thorough(sim) and sim.trial in sim.parameters.get("earlier_trials", ()):
            return
        most = sim.parameters.get("most_seeds", {}).get(sim.trial)
        if most is None or among_first(sim, most, thorough(sim), _seeds_of_its_kind(sim)):
            trial(sim)

    return play


def only_once(trial: Callable[[Simulation], None]) -> Callable[[Simulation], None]:
    """Returns a trial that plays only the first thorough seed of a check or a grade."""

    def play(sim: Simulation) -> None:
        if thorough(sim) and among_first(sim, 1, planned=_seeds_of_its_kind(sim)):
            trial(sim)

    return play


def seatings(sim: Simulation) -> Sequence[Sequence[str]]:
    """Returns orders of the members, with the tie breaker as the member itself, as its first peer and as its last."""
    names = sim.rng.sample(member_names(sim), len(member_names(sim)))
    double = sim.parameters.get("tie_breaker", names[0])
    plain = [name for name in names if name != double]
    return [[double, *plain], [plain[0], double, *plain[1:]], [*plain, double]] if double in names else [names]


def entries_of(terms: Sequence[int]) -> list[Entry]:
    return [Entry(term, index, b"%d.%d" % (term, index)) for index, term in enumerate(terms, 1)]


def is_ahead(end: tuple[int, int], other: tuple[int, int]) -> bool:
    """Returns whether a log that ends at this index and term is more up to date than the other."""
    return end[::-1] > other[::-1]


def accepts(reply: AppendReply | None) -> bool:
    return reply is not None and not reply.rejected


class Case:
    """A case has a member and its peers, the first two of which are `a` and `b`. `seating` names all, in order.

    `sent` holds the member's messages since it was last cleared, and `history` all of them with their times.
    """

    def __init__(self, sim: Simulation, seating: Sequence[str] = ()) -> None:
        self.sim = sim
        self.sent: list[Message] = []
        self.history: list[tuple[float, Message]] = []
        names = seating or sim.rng.sample(member_names(sim), len(member_names(sim)))
        self.name, self.peers = names[0], list(names[1:])
        self.member = self._new_member()
        self.a, self.b = self.peers[:2]
        self.logs: dict[str, list[Entry]] = {peer: [] for peer in self.peers}
        """These are the logs of the peers that `follow` plays."""
        self.acknowledged: Counter[str] = Counter()
        """This is the highest index that each of these peers has acknowledged, in any term."""
        self.stored: Counter[Entry] = Counter()
        self.read_states: list[tuple[int | None, ...]] = []
        self.arrived = self._promised = sim.now
        """This is the time at which the last message reached the member."""
        self._may_campaign = False
        self._campaigned = 0
        self.sticky = bool(sim.parameters.get("reads") or sim.parameters.get("sticky"))
        """This says whether the member may ignore Votes while it leads, and for a time after an Append or its start."""

    def _new_member(self) -> Member:
        return Member(self.sim, self.name, self._send, self._observe)

    def _send(self, message: Message) -> None:
        self.sent.append(message)
        self.history.append((self.sim.now, message))
        if type(message) is Append:
            self._promised = self.sim.now
        self.sim.send(self.name, message.dst, f"raft.{type(message).__name__}", message, lambda _: None)

    def _observe(self, member: Member, ready: Ready) -> None:
        self.stored.update(ready.entries)
        if member.node.role == "candidate":
            self._campaigned = member.node.term
        self.read_states += ready.read_states

    def _arrive(self, message: Message) -> None:
        self.arrived = self.sim.now
        if type(message) is Append:
            self._promised = self.sim.now
        self.member.receive(message)

    def post(self, message: Message) -> None:
        """Sends the member a message, and does not wait for its arrival."""
        self.sim.send(message.src, self.name, f"raft.{type(message).__name__}", message, self._arrive)

    def give(self, message: Message) -> None:
        self.post(message)
        self._wait(0.006)

    def _wait(self, seconds: float, until: Callable[[], object] = bool) -> None:
        """Lets time pass, and ends the case if the member's timer rightly ends in between."""
        before = self._campaigned
        self.sim.run(seconds, until)
        if self._may_campaign and self._campaigned > before:
            raise EndCase

    def ask[T](self, request: Message, kind: type[T]) -> T | None:
        """Gives a request, and returns the member's reply of that kind."""
        self.sent.clear()
        self.give(request)
        self._wait(SLACK, lambda: self._replies(request, kind))
        return next(reversed(self._replies(request, kind)), None)

    def _replies[T](self, request: Message, kind: type[T]) -> list[T]:
        return [message for message in self.sent if message.dst == request.src and isinstance(message, kind)]

    def require(self, holds: object, rule: str, sentence: str, *, unsafe: bool = False) -> None:
        self.sim.require(holds, rule, f"{self.name} {sentence}", unsafe=unsafe)

    def insist(self, holds: object, rule: str, sentence: str, *, unsafe: bool = False) -> None:
        """Requires what the rest of the case builds on."""
        self.require(holds, rule, sentence, unsafe=unsafe)
        if not holds:
            raise EndCase

    def restart(self) -> None:
        self.member.crash()
        self._promised = self.sim.now
        self.member.boot()

    def with_self(self, peers: Sequence[str]) -> bool:
        """Returns whether these peers and the member are a quorum."""
        return is_quorum(self.sim, [self.name, *peers])

    def fewest(self) -> list[str]:
        """Returns as many of the first peers as the member needs for a quorum."""
        return next(self.peers[:n] for n in range(1, len(self.peers) + 1) if self.with_self(self.peers[:n]))

    # ── the member as a follower ─────────────────────────────────────────────────────────────────────────────

    def log_end(self) -> tuple[int, int]:
        """Returns the index and the term of the last stored entry."""
        log = self.member.log
        return len(log), log[-1].term if log else 0

    def end_at_next_campaign(self) -> None:
        """Makes the case end if the member's timer ends while it gets a message."""
        self._may_campaign = True

    def outlast_promise(self) -> None:
        """Waits until the member must consider a Vote. Its timer can end from then on, which ends the case."""
        if self.sticky:
            member, self._may_campaign = self.member, True
            self._wait(max(0.0, self._promised + member.election_seconds * (1 + member.clock_error) - self.sim.now))
            if member.leads:
                raise EndCase

    def ask_vote(self, src: str, term: int, last_index: int = 0, last_term: int = 0) -> bool:
        reply = self.ask(Vote(src, self.name, term, last_index, last_term), VoteReply)
        return bool(reply and reply.granted)

    def append(self, src: str, term: int, terms: Sequence[int] = (), after: int = 0, commit: int = 0) -> None:
        """Gives the Append of a leader whose log has entries of `terms`, with those that follow the first `after`."""
        entries = tuple(entries_of(terms)[after:])
        self.give(Append(src, self.name, term, after, terms[after - 1] if after else 0, entries, commit))

    # ── the member as a candidate ────────────────────────────────────────────────────────────────────────────

    def campaigns(self, after: int = 0) -> bool:
        """Returns whether a Vote for a term later than `after` was sent. A Vote that is sent again is no campaign."""
        return any(type(message) is Vote and message.term > after for message in self.sent)

    def campaign(self) -> int:
        """Waits for the member's next campaign, and returns its term."""
        member, limit = self.member, 3 * self.member.election_seconds
        term, self._may_campaign = member.node.term, False
        self.sent.clear()
        began = self.sim.run(limit, lambda: self.campaigns(term))
        text = f"sent no Vote{' for a new term' * self.campaigns()} in {limit:g} s without a leader"
        asks_first = member.node.role == "pre-candidate" or any(type(message) is PreVote for message in self.sent)
        if asks_first or (began and member.node.term == term):
            began, text = False, f"asks for votes and stays in term {term}; pre-vote is not part of these labs"
        self.sim.insist(began, "leader-elected", f"{self.name} {text}", "there is no leader to ask")
        return member.node.term

    def await_timer(self, since: float, event: str) -> None:
        """Waits until just before the timer can end, which began at `event`, at the time `since`."""
        term, least = self.member.node.term, self.member.election_seconds
        early = self.sim.run(since + 0.98 * least - self.sim.now, lambda: self.member.node.term > term)
        text = f"campaigned {self.sim.now - since:.3f} s after {event}, with election_seconds {least:g}"
        self.insist(not early, "election-timer", text)

    def elect(self) -> int:
        term = self.campaign()
        for peer in self.peers:
            self.give(VoteReply(peer, self.name, term, True))
        text = f"{self.name} has all votes of term {term}, and its role is {self.member.node.role!r}"
        self.sim.insist(self.member.leads, "leader-elected", text, "there is no leader to ask")
        return term

    # ── the member as a leader ───────────────────────────────────────────────────────────────────────────────

    def propose(self, *datas: bytes) -> None:
        if not self.member.leads:
            raise EndCase
        self.member.take(self.member.shell.propose_all(list(datas), self.member.now()))
        self.sim.run(0.001)

    def take_appends(self) -> list[Append]:
        appends = [message for message in self.sent if type(message) is Append]
        self.sent.clear()
        if self.member.leads and not self.member.sync_seconds:
            self.sim.run(0)
            for append in appends:
                if append.term == self.member.node.term:
                    self._check_append(append)
        return appends

    def _check_append(self, append: Append) -> None:
        log, prev = self.member.log, append.prev_index
        problem = ""
        if not 0 <= prev <= len(log):
            problem = f"prev_index {prev}, but its log has {len(log)} entries"
        elif append.prev_term != (term := log[prev - 1].term if prev else 0):
            problem = f"prev_term {append.prev_term}, but its entry {prev} has term {term}"
        elif list(append.entries) != log[prev : prev + len(append.entries)]:
            problem = f"entries that are not those after index {prev} of its log"
        elif not 0 <= append.commit <= len(self.member.applied):
            problem = f"commit {append.commit}, but it has committed {len(self.member.applied)} entries"
        self.insist(not problem, "true-requests", f"sent {append.dst} an Append with {problem}")

    def next_appends(self) -> list[Append]:
        """Takes the Appends that were sent, after waiting up to a heartbeat for one to each peer."""
        self.sim.run(self.member.heartbeat_seconds + SLACK, lambda: {m.dst for m in self.sent} >= set(self.peers))
        return self.take_appends()

    def acknowledge(self, appends: Sequence[Append], at_most: int = 1 << 30, by: Sequence[str] = ()) -> None:
        """Accepts the Appends; with `by`, only those that were sent to these peers."""
        for append in appends:
            if not by or append.dst in by:
                index = min(at_most, append.prev_index + len(append.entries))
                self.give(AppendReply(append.dst, self.name, append.term, index, round=append.round))

    def follow(self, seconds: float, peers: Sequence[str] = (), until: Callable[[], object] = bool) -> None:
        """Plays these peers, or all, as correct followers with the logs in `logs`. Appends to the others are lost."""
        end = self.sim.now + seconds
        while self.sim.now < end and not until() and self.sim.run(end - self.sim.now, lambda: self.sent):
            for append in self.take_appends():
                if self.sim.now < end + SLACK and (not peers or append.dst in peers):
                    self.give(self.reply_to(append))

    def reply_to(self, append: Append) -> AppendReply:
        """Lets a peer take the Append into its log in `logs`, and returns its reply without sending it."""
        reply = self._reply_to(append)
        if not reply.rejected:
            self.acknowledged[reply.src] = max(self.acknowledged[reply.src], reply.index)
        return reply

    def _reply_to(self, append: Append) -> AppendReply:
        log, prev = self.logs[append.dst], append.prev_index
        if prev > len(log) or append.prev_term != (log[prev - 1].term if prev else 0):
            terms = [0, *(entry.term for entry in log)]
            hint = max((n for n, term in enumerate(terms[:prev]) if term <= append.prev_term), default=0)
            return AppendReply(append.dst, self.name, append.term, prev, True, hint, terms[hint], append.round)
        for entry in append.entries:
            if log[entry.index - 1 : entry.index] != [entry]:
                log[entry.index - 1 :] = [entry]
        return AppendReply(append.dst, self.name, append.term, prev + len(append.entries), round=append.round)

    def append_times(self, peer: str) -> list[float]:
        return [time for time, message in self.history if type(message) is Append and message.dst == peer]

    def require_heartbeats(self, rule: str, when: str = "") -> None:
        """Judges that no peer has waited for longer than a heartbeat since the first Append."""
        period = self.member.heartbeat_seconds
        for peer in self.peers if self.member.leads else ():
            gap = max((b - a for a, b in pairwise([*self.append_times(peer), self.sim.now])), default=0.0)
            text = f"sent {peer} no Append for {gap:.3f} s{when}, with heartbeat_seconds {period:.3f}"
            self.require(gap <= period + SLACK, rule, text)

    def has_all(self, peer: str) -> bool:
        return self.logs[peer] == self.member.log

    def settle(self) -> None:
        """Makes the member the leader, and gives all peers its log."""
        self.elect()
        self.follow(self.member.heartbeat_seconds + SLACK)
        self.follow(4 * self.member.heartbeat_seconds, until=lambda: all(map(self.has_all, self.peers)))
        self.follow(SLACK)
        self.insist(self.member.leads, "steady-leader", "lost the lead, though all peers answered its Appends")


@contextmanager
def case(
    sim: Simulation, text: str, seating: Sequence[str] = (), *, pace: float = 1.0, kind: type[Case] = Case
) -> Iterator[Case]:
    """Plays a case on a new member. A `pace` other than 1 changes all times in its `Config`, each in another way."""
    sim.scene(text)
    sim.reset_steps()
    stage = kind(sim, seating)
    member = stage.member
    member.election_seconds *= pace
    member.heartbeat_seconds *= pace**0.5
    member.clock_error *= pace**2
    member.boot()
    with suppress(EndCase):
        yield stage
    member.crash()
