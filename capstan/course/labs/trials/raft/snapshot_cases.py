"""In these cases one member compacts, installs, restarts and leads among peers that the trial plays."""

from collections.abc import Callable, Collection, Sequence
from contextlib import AbstractContextManager
from itertools import pairwise
from typing import Self, cast

from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.raft.case import (
    SLACK,
    Case,
    accepts,
    case,
    entries_of,
    is_ahead,
    sampled,
    seatings,
    thorough,
    variants,
)
from capstan.course.labs.trials.raft.member import ELECTION, HEARTBEAT
from capstan.course.labs.trials.raft.snapshot_member import KEPT_ENTRIES, WRITE_STEPS, SnapshotMember
from cluster.labs.raft import Append, AppendReply, Entry, InstallSnapshot, SnapshotReply, Vote, VoteReply
from store.raft.messages import Message

CATCH_UP_SECONDS = 10.0
RESENT, RESENT_SECONDS = 9, 6.0
MEMORY_BYTES = 100_000
LARGE_SNAPSHOT_BYTES = 300_000

RULES = {
    "small-disk": (
        f"A member stores each new snapshot, and keeps at most {KEPT_ENTRIES} entries that it covers",
        "Raft thesis 5.1",
    ),
    "small-memory": ("A member frees the entries and the snapshots that a later snapshot covers", "Raft thesis 5.1"),
    "true-snapshot": ("A snapshot has the index and the term of the last entry that it covers", "Raft thesis 5.1"),
    "snapshot-installed": ("A follower takes the snapshot of its leader, and goes on after it", "Raft thesis 5.1"),
    "snapshot-durable": ("A snapshot is on the disk before it is acknowledged", "Raft thesis 3.8, 5.1"),
    "never-back": ("Late and repeated snapshots and Appends are answered, and undo nothing", "Raft thesis 5.1"),
    "entries-kept": ("Entries after a snapshot stay, unless the snapshot contradicts the log", "Raft thesis 5.1"),
    "no-stale-entries": ("A log that a snapshot contradicts is removed, also after a crash", "Raft thesis 5.1"),
    "log-after-snapshot": ("A compacted log votes, matches and applies as the whole log would", "Raft thesis 5.1"),
    "catches-up": ("A follower that is behind the leader's first entry catches up", "Raft thesis 5.1"),
    "snapshot-only-if-needed": ("A follower that the log can serve gets no snapshot", "the lab's text"),
    "few-snapshots": ("Catching up stays within the budgets of messages and bytes", "the lab's text"),
}


class SnapshotCase(Case):
    """The peers of this case also send and take snapshots. `replies` holds what they have answered in `serve`."""

    member_type = SnapshotMember
    member: SnapshotMember

    def __init__(self, sim: Simulation, seating: Sequence[str] = ()) -> None:
        super().__init__(sim, seating)
        self.replies: list[Message] = []
        self.loses: Callable[[Message], bool] | None = None
        """Says which messages and replies `serve` puts into `lost`, and does not deliver."""
        self.lost: list[Message] = []

    @classmethod
    def play(cls, sim: Simulation, text: str, seating: Sequence[str] = ()) -> AbstractContextManager[Self]:
        return cast(AbstractContextManager[Self], case(sim, text, seating, kind=cls))

    def _new_member(self) -> SnapshotMember:
        return self.member_type(self.sim, self.name, self._send, self._observe)

    # ── the member as a follower ─────────────────────────────────────────────────────────────────────────────

    def offer(self, src: str, term: int, log: Sequence[Entry], after: int = 0, commit: int = 0) -> AppendReply | None:
        """Gives the Append of a leader with this log, with the entries that follow the first `after`."""
        before = log[after - 1].term if after else 0
        return self.ask(Append(src, self.name, term, after, before, tuple(log[after:]), commit), AppendReply)

    def install(self, src: str, term: int, log: Sequence[Entry]) -> SnapshotReply | None:
        """Gives the snapshot of this log."""
        return self.ask(self.offer_of(src, term, log), SnapshotReply)

    def offer_of(self, src: str, term: int, log: Sequence[Entry]) -> InstallSnapshot:
        s = self.member.snapshot_of(log)
        return InstallSnapshot(src, self.name, term, s.index, s.term, s.configuration, 0, len(s.data), s.data, True)

    def require_installed(self, term: int, log: Sequence[Entry], rule: str = "snapshot-installed") -> None:
        reply, index = self.install(self.a, term, log), len(log)
        text = f"did not answer the snapshot at entry {index} with SnapshotReply(src, dst, {term}, {index}, 0, True)"
        self.insist(reply and reply.done and (reply.term, reply.index, reply.offset) == (term, index, 0), rule, text)
        applied = len(self.member.applied)
        self.insist(applied >= index, rule, f"acknowledged the snapshot at entry {index}, and has applied {applied}")

    def require_taken(self, term: int, log: Sequence[Entry], after: int, commit: int, rule: str) -> None:
        reply = self.offer(self.a, term, log, after, commit)
        text = f"did not acknowledge entry {len(log)} for an Append after entry {after}, which matches its log"
        self.insist(reply and not reply.rejected and reply.index >= len(log), rule, text)
        applied = len(self.member.applied)
        self.insist(applied >= commit, rule, f"has applied {applied} entries after an Append with commit {commit}")

    def require_all_applied(self, term: int, log: Sequence[Entry], rule: str) -> None:
        """Gives a long log that is committed, and then heartbeats for as long as each lets the member apply more."""
        self.offer(self.a, term, log, commit=len(log))
        applied = -1
        while applied < len(self.member.applied) < len(log):
            applied = len(self.member.applied)
            self.offer(self.a, term, log, len(log), len(log))
        self.require_taken(term, log, len(log), len(log), rule)

    def require_end(self, log: Sequence[Entry]) -> None:
        """Requires that the member's next campaign names the end of this log."""
        self.campaign()
        vote = next(message for message in self.sent if type(message) is Vote)
        said, end = (vote.last_index, vote.last_term), (len(log), log[-1].term)
        self.require(
            said == end,
            "log-after-snapshot",
            f"campaigns with the (index, term) {said}, not with {end}",
            unsafe=is_ahead(said, end),
        )

    def compact(self, index: int, data: bytes = b"") -> None:
        applied = len(self.member.applied)
        self.insist(applied >= index, "writes-answered", f"has applied {applied} of {index} committed entries")
        self.member.compact(index, data)
        self.sim.run(0.001)

    # ── the member as a leader ───────────────────────────────────────────────────────────────────────────────

    def serve(
        self,
        seconds: float,
        until: Callable[[], object] = bool,
        *,
        silent: Collection[str] = (),
        lose_snapshots: bool = False,
    ) -> bool:
        """Plays all peers but the silent ones as correct followers. Returns whether `until` came true."""
        end = self.sim.now + seconds
        while self.sim.now < end and not until() and self.sim.run(end - self.sim.now, lambda: self.sent or until()):
            sent = [message for message in self.sent if message.dst not in silent]
            self.take_appends()
            for message in sent:
                if not (lose_snapshots and type(message) is InstallSnapshot):
                    self.deliver(message)
        return bool(until())

    def deliver(self, message: Message) -> None:
        """Delivers a peer's reply, or a message of the member and then the reply to it."""
        if self.loses and self.loses(message):
            self.lost.append(message)
        elif message.dst == self.name:
            self.replies.append(message)
            self.give(message)
        elif reply := self.answer(message):
            self.deliver(reply)

    def answer(self, message: Message) -> Message | None:
        """Lets a peer handle a message as a correct follower, and returns its reply."""
        if type(message) is Append:
            return self._reply_to(message)
        if type(message) is InstallSnapshot:
            log, covered = self.logs[message.dst], self.member.written[: message.index]
            if log[: message.index] != covered:
                log[:] = covered
            return SnapshotReply(message.dst, self.name, message.term, message.index, 0, True)
        return None

    def lead(self, log: Sequence[Entry], index: int, behind: Sequence[Entry], data: bytes = b"") -> int:
        """Makes the member the leader of `log` with a snapshot at `index`, where `b` has only the log `behind`."""
        self.offer(self.a, log[-1].term, log, commit=index)
        self.compact(index, data)
        # Without the restart, the member could serve any follower from entries that it still has in memory.
        self.restart()
        self.logs = {peer: list(behind if peer == self.b else log) for peer in self.peers}
        return self.elect()

    def snapshots(self) -> list[InstallSnapshot]:
        return [message for _, message in self.history if type(message) is InstallSnapshot]

    def repeat_replies(self) -> None:
        """Compacts all that is applied, and then gives the first replies of `b` again, in the reverse order."""
        self.serve(SLACK)
        self.compact(len(self.member.applied))
        self.sim.scene(f"the leader compacts, and the replies of {self.b} arrive again")
        for reply in [reply for reply in self.replies if reply.src == self.b][:20][::-1]:
            self.give(reply)
        self.serve(HEARTBEAT + SLACK)

    def require_appends(self, since: float) -> None:
        times = [since, *(time for time in self.append_times(self.b) if time > since), self.sim.now]
        gap = max(later - earlier for earlier, later in pairwise(times))
        text = f"sent {self.b} no Append for {gap:.2f} s while it lacked the snapshot"
        self.require(gap < ELECTION, "catches-up", text)

    def require_few_snapshots(self) -> None:
        count = sum(snapshot.dst == self.b for snapshot in self.snapshots())
        self.require(count <= RESENT, "few-snapshots", f"sent {count} snapshots to {self.b} in {RESENT_SECONDS:g} s")

    def require_caught_up(self) -> None:
        done = self.serve(CATCH_UP_SECONDS, lambda: self.logs[self.b] == self.member.log)
        has = f"{len(self.logs[self.b])} of its {len(self.member.log)} entries"
        self.insist(done, "catches-up", f"has brought {self.b} to only {has} in {CATCH_UP_SECONDS:g} s")


_case = SnapshotCase.play


def _compaction_cases(sim: Simulation) -> None:
    log = entries_of([1] * 6 + [2] * 7 + [3] * 5)
    for index, last, restart in variants(sim, [(i, n, r) for i, n in ((13, 16), (13, 13), (1, 2)) for r in (0, 1)]):
        text = f"a follower with {last} entries compacts at entry {index}{', and restarts' * restart}"
        with _case(sim, text) as c:
            c.offer(c.a, 3, log[:last], commit=max(index, last - 1))
            c.compact(index)
            if restart:
                c.restart()
            reply = c.offer(c.a, 3, log, after=last + 1)
            text = f"did not refuse an Append after entry {last + 1} with the hint {last}"
            c.require(
                reply and reply.rejected and reply.hint_index == last, "log-after-snapshot", text, unsafe=accepts(reply)
            )
            if not c.sticky:
                end = log[last - 1]
                c.ask_vote(c.b, 4, last - 1, end.term)
                granted = c.ask_vote(c.b, 5, last, end.term)
                c.require(granted, "log-after-snapshot", f"refused {c.b} its vote, though their logs end alike")
            c.require_end(log[:last])
            c.require_taken(9, log[: last + 2], last, last + 1, "log-after-snapshot")
    with _case(sim, "a follower compacts twice, and is then asked to compact at an earlier entry") as c:
        c.offer(c.a, 3, log[:17], commit=16)
        for index in (5, 14, 15, 15, 14, 3):
            c.compact(index)
        c.require_taken(3, log, 15, 18, "log-after-snapshot")
        for index in (18, 17):
            c.compact(index)
        c.require_end(log)
    for index in variants(sim, (12, 13)):
        with _case(
            sim, f"a new leader's log differs from a follower's after entry 13; its snapshot is at {index}"
        ) as c:
            c.offer(c.a, 3, log, commit=index)
            c.compact(index)
            other = entries_of([1] * 6 + [2] * 11 + [4])
            reply = c.offer(c.b, 4, other, after=17)
            holds = reply and reply.rejected and reply.hint_index == 13
            c.require(
                holds,
                "log-after-snapshot",
                "did not refuse an Append after entry 17 with the hint 13",
                unsafe=accepts(reply),
            )
            c.require_taken(5, other, 13, 17, "log-after-snapshot")


_OWN_LOGS = {
    "an empty log": [],
    "a shorter log": [1] * 4,
    "a log that lacks only the last entry": [1] * 6 + [3] * 7,
    "just the same log": [1] * 6 + [3] * 8,
    "a longer log that matches": [1] * 6 + [3] * 11,
    "a log as long that differs": [1] * 6 + [2] * 8,
    "a longer log that differs": [1] * 6 + [2] * 9,
    "a much longer log that differs": [1] * 6 + [2] * 14,
}


def _install_cases(sim: Simulation) -> None:
    log = entries_of([1] * 6 + [3] * 11 + [4] * 2)
    crashes = [None, *range(len(WRITE_STEPS))]
    for own, terms in _OWN_LOGS.items():
        for steps in variants(sim, crashes) if "longer" in own else [sim.rng.choice(crashes)]:
            crash = "" if steps is None else f", and crashes when it has written {WRITE_STEPS[steps]}"
            with _case(sim, f"a follower with {own} gets a snapshot at entry 14{crash}") as c:
                if terms:
                    c.offer(c.b, terms[-1], entries_of(terms), commit=3)
                if terms and sim.rng.random() < 0.5:
                    c.compact(3)
                if steps is not None:
                    c.member.sync_seconds = 0.2
                    c.install(c.a, 4, log[:14])
                    c.member.crash(steps)
                    c.member.sync_seconds = 0
                    c.restart()
                c.require_installed(4, log[:14])
                if steps == 2 or sim.rng.random() < 0.5:
                    c.require_end(c.member.written)
                c.require_taken(7, log[:15], 14, 14, "snapshot-installed")
                c.restart()
                c.require_taken(7, log, 15, 19, "log-after-snapshot")


def _slow_disk_case(sim: Simulation) -> None:
    text = "a snapshot replaces a follower's longer log, and it leads with a slow disk"
    with _case(sim, text, seatings(sim)[-1]) as c:
        log = entries_of([1, 2])
        c.offer(c.b, 1, entries_of([1] * 4))
        c.require_installed(2, log)
        c.logs = {peer: list(log) for peer in c.peers}
        term = c.campaign()
        c.member.sync_seconds = HEARTBEAT
        for peer in c.peers:
            c.give(VoteReply(peer, c.name, term, True))
        c.serve(HEARTBEAT, silent=c.peers[len(c.fewest()) :])


def _late_cases(sim: Simulation) -> None:
    log = entries_of([1] * 4 + [2] * 16)
    with _case(sim, "late copies of snapshots and Appends reach a follower with a snapshot at entry 10") as c:
        c.require_installed(2, log[:10])
        c.require_installed(2, log[:10], "never-back")
        c.require_taken(2, log[:16], 10, 13, "snapshot-installed")
        # The snapshot at the commit index comes last, since it would hide that an earlier one has set the member back.
        for index in (*sim.rng.sample((3, 9, 10, 12), 4), 13):
            c.require_installed(2, log[:index], "never-back")
            if index == 12:
                c.require_taken(2, log[:16], 16, 13, "never-back")
        for after, last in ((0, 0), (0, 3), (2, 9), (6, 10), (9, 12), (9, 17), (3, 18)):
            reply = c.offer(c.a, 2, log[:last], after, commit=after)
            text = f"did not accept a late Append after entry {after}, which its snapshot covers"
            c.insist(reply and not reply.rejected, "never-back", text)
            assert reply is not None
            text = f"acknowledged entry {reply.index} for an Append that ends at entry {last}; it has committed 13"
            c.require(
                min(last, 10) <= reply.index <= max(last, 13),
                "never-back",
                text,
                unsafe=reply.index > len(c.member.log),
            )
            text = f"has other entries than its leader after a late Append after entry {after}"
            c.insist(c.member.log == log[: len(c.member.log)], "never-back", text, unsafe=True)
        c.require_taken(2, log, 16, 20, "never-back")
    with _case(sim, "a snapshot of term 2 arrives in term 3") as c:
        c.offer(c.a, 3, log[:2])
        answer = c.install(c.b, 2, log[:10])
        taken = c.member.applied or c.member.node.leader != c.a
        c.require(
            not taken,
            "snapshot-installed",
            f"took a snapshot from {c.b} of term 2 in term 3",
            unsafe=bool(c.member.applied),
        )
        text = "did not answer a snapshot of term 2 with a SnapshotReply of term 3 that is not done"
        c.require(answer and answer.term == 3 and not answer.done, "snapshot-installed", text)
        if answer:
            text = f"refused the snapshot at entry 10 with the index {answer.index}"
            c.require(answer.index == 10, "snapshot-installed", text)
        for _ in range(3):
            sim.run(0.7 * ELECTION)
            c.install(c.b, 2, log[:10])
        text = "did not campaign in 2.1 s, in which it got only snapshots of an earlier term"
        c.require(c.member.node.term > 3, "snapshot-installed", text)
    with _case(sim, "a candidate gets only snapshots from the leader of its term") as c:
        term = c.campaign()
        for index in (2, 4, 4, 3, 4):
            c.require_installed(term, log[:index])
            node = c.member.node
            text = f"is {node.role} with the leader {node.leader!r} after a snapshot from {c.a}"
            c.insist((node.role, node.leader) == ("follower", c.a), "snapshot-installed", text)
            sim.run(0.9 * ELECTION)
            c.insist(c.member.node.term == term, "snapshot-installed", "campaigned within 1 s of a leader's snapshot")


def _leader_cases(sim: Simulation) -> None:
    log = entries_of([1] * 12 + [3] * 12)
    for has in variants(sim, (20, 21, 23)):
        with _case(sim, f"a new leader has a snapshot at entry 20, and a follower has {has} of its 24 entries") as c:
            term = c.lead(log, 20, log[:has])
            c.give(AppendReply(c.b, c.name, term - 1, len(log), True, 0))
            c.require_caught_up()
            c.require(not c.snapshots(), "snapshot-only-if-needed", f"sent a snapshot, though all have entry {has}")
            c.repeat_replies()
    for terms in variants(sim, ([], [1] * 5, [1] * 12 + [3] * 7, [1] * 12 + [2] * 15)):
        with _case(sim, f"a new leader has a snapshot at entry 20, and a follower has {len(terms)} entries") as c:
            c.lead(log, sim.rng.choice((20, 24)), entries_of(terms))
            c.require_caught_up()
            c.repeat_replies()
    with _case(sim, "a follower refuses every Append, and the snapshots to it are lost") as c:
        c.lead(log, 20, [])
        since = sim.now
        for _ in range(4):
            c.propose(b"x")
            c.serve(RESENT_SECONDS / 4, lose_snapshots=True)
        c.require_few_snapshots()
        c.require_appends(since)
        c.require_caught_up()
    for again in variants(sim, (False, True)):
        with _case(sim, f"a leader's snapshot is slow to reach a follower{', and it compacts again' * again}") as c:
            term = c.lead(log, 14, [])
            sent = c.serve(CATCH_UP_SECONDS, c.snapshots, lose_snapshots=True)
            c.insist(sent, "catches-up", f"sent no snapshot to {c.b}, whose log is empty, in {CATCH_UP_SECONDS:g} s")
            c.propose(b"x", b"y")
            c.serve(HEARTBEAT + SLACK, lose_snapshots=True)
            c.give(SnapshotReply(c.b, c.name, term, 14, 0, False))
            if again:
                c.compact(len(c.member.applied))
                c.give(cast(Message, c.answer(c.snapshots()[0])))
            c.require_caught_up()
            c.give(SnapshotReply(c.b, c.name, term + 1, 14, 0, False))
            c.require(not c.member.leads, "steps-down", f"still leads after a SnapshotReply of term {term + 1}")


def _memory_case(sim: Simulation, *, leads: bool) -> None:
    with _case(sim, f"a {'leader' if leads else 'follower'} compacts 300 entries of 1,000 bytes in 15 steps") as c:
        log: list[Entry] = []
        if leads:
            c.elect()
        for _ in range(15):
            datas = [(b"%d" % (len(log) + number)).ljust(1000, b".") for number in range(20)]
            log += [Entry(1, index, data) for index, data in enumerate(datas, len(log) + 1)]
            if leads:
                c.propose(*datas)
                c.serve(5, lambda: c.member.applied == c.member.written, silent=c.peers[len(c.fewest()) :])
            else:
                c.offer(c.a, 1, log, len(log) - 20, len(log))
            c.compact(len(log), (b"%d" % len(log)).ljust(10_000, b"."))
        held = c.member.shell.held_bytes()
        c.require(held <= MEMORY_BYTES, "small-memory", f"holds {held:,} bytes after it has compacted 300 entries")


def _repeated_catch_ups(sim: Simulation) -> None:
    """Plays the cases in which one catch-up could hinder another, of another follower or of the same."""
    log = entries_of([1] * 3)
    with _case(sim, "two followers are behind their leader's snapshot, and those to the first are lost") as c:
        c.lead(log, 3, [])
        c.logs[c.a] = []
        c.loses = lambda message: type(message) is InstallSnapshot and message.dst == c.snapshots()[0].dst
        done = c.serve(CATCH_UP_SECONDS, lambda: c.has_all(c.a) or c.has_all(c.b))
        c.require(done, "catches-up", f"has given neither {c.a} nor {c.b} its log in {CATCH_UP_SECONDS:g} s")
    with _case(sim, "a follower falls behind the snapshot of one leader three times", seatings(sim)[-1]) as c:
        c.lead(log, 3, [])
        for _ in range(2):
            c.require_caught_up()
            c.propose(*[b"x"] * (KEPT_ENTRIES + 2))
            c.serve(ELECTION, lambda: c.member.applied == c.member.written, silent=[c.b])
            c.serve(HEARTBEAT + SLACK, silent=[c.b])
            c.compact(len(c.member.applied))
        c.require_caught_up()


def _candidate_case(sim: Simulation) -> None:
    with _case(sim, "a candidate compacts its whole log, and then wins that campaign") as c:
        log = entries_of([1] * 14)
        c.offer(c.a, 1, log, commit=len(log))
        term = c.campaign()
        c.compact(len(log))
        c.logs = {peer: [] if peer == c.b else list(log) for peer in c.peers}
        for peer in c.peers:
            c.give(VoteReply(peer, c.name, term, True))
        c.insist(c.member.leads, "log-after-snapshot", f"does not lead term {term} with all votes")
        c.require_caught_up()


def _large_snapshot_case(sim: Simulation) -> None:
    with _case(sim, f"a follower is behind its leader's snapshot of {LARGE_SNAPSHOT_BYTES:,} bytes") as c:
        c.lead(entries_of([1] * 3), 2, [], bytes(LARGE_SNAPSHOT_BYTES))
        c.require_caught_up()


def long_log(sim: Simulation, count: int) -> None:
    """Plays the cases in which a bound on the number of entries would show."""
    log = entries_of([1] * 2 + [2] * (count + 2))
    with _case(sim, f"a follower compacts with {count:,} entries after its snapshot, and then compacts those") as c:
        c.require_all_applied(2, log, "log-after-snapshot")
        for index in (2, len(log) - 1):
            c.compact(index)
            c.restart()
            c.require_all_applied(2, log, "log-after-snapshot")
    with _case(
        sim, f"a leader has a snapshot at entry 3, and a follower lacks the {count + 1:,} entries after it"
    ) as c:
        c.lead(log, 3, log[:3])
        c.serve(2 * HEARTBEAT, lambda: c.has_all(c.b))
        c.require(not c.snapshots(), "snapshot-only-if-needed", "sent a snapshot, though all have entry 3")


def snapshot_cases(sim: Simulation) -> None:
    _compaction_cases(sim)
    _install_cases(sim)
    _late_cases(sim)
    _leader_cases(sim)
    if sim.seed % 2 == 0:  # It is costly, and differs little between seeds.
        _memory_case(sim, leads=False)
    if thorough(sim):
        _memory_case(sim, leads=True)
        _slow_disk_case(sim)
        _large_snapshot_case(sim)
        _repeated_catch_ups(sim)
        _candidate_case(sim)


TRIALS = {"snapshot-cases": sampled(snapshot_cases)}
