"""Raft whose voters change one at a time. `log` holds the entries after `snapshot`."""

from collections import Counter

from cluster.labs.raft import (
    CONFIGURATION,
    Append,
    AppendReply,
    Configuration,
    Entry,
    HardState,
    InstallSnapshot,
    Ready,
    Snapshot,
    SnapshotReply,
    Vote,
    VoteReply,
    decode,
    encode,
)

MOST_VOTERS = 5


class Node:
    def __init__(self, config, stored, rng, now):
        self.config, self.rng = config, rng
        self.role, self.term, self.vote, self.leader = "follower", stored.hard.term, stored.hard.vote, ""
        self.work, self.written = Ready(), stored.hard
        self.durable_term = self.term
        first = Snapshot(configuration=Configuration(config.members))
        self.snapshot = snapshot = stored.snapshot if stored.snapshot.index else first
        self.log = [entry for entry in stored.entries if entry.index > snapshot.index]
        if any(entry.index == snapshot.index and entry.term != snapshot.term for entry in stored.entries):
            # The crash came after a leader's snapshot was stored, and before the log that it replaces was removed.
            self.work.discard, self.log = self.last(), []
        self.saved = self.last()
        self.commit = self.applied = snapshot.index
        # Its leader's last Append may have come just before the restart.
        self.loyal_until, self.last_reply = now + config.election_seconds, {}
        self.restart_timer(now)

    def restart_timer(self, now):
        self.due = now + self.config.election_seconds * self.rng.uniform(1, 2)

    def send(self, kind, dst, *fields):
        # A single voter leads before its term is durable, and could win that term again after a crash.
        early = kind is Append and self.durable_term == self.term
        outbox = self.work.immediate if early else self.work.messages
        outbox.append(kind(self.config.id, dst, self.term, *fields))

    def last(self):
        return self.snapshot.index + len(self.log)

    def after(self, index):
        return self.log[index - self.snapshot.index :]

    def term_at(self, index):
        if index > self.last():
            return None
        return self.after(index - 1)[0].term if index > self.snapshot.index else self.snapshot.term

    def configuration_at(self, index):
        """Returns the index of the last configuration up to `index`, and its voters."""
        for entry in reversed(self.log):
            if entry.kind == CONFIGURATION and entry.index <= index:
                return entry.index, decode(entry.data).voters
        return self.snapshot.index, self.snapshot.configuration.voters

    def voters(self):
        return self.configuration_at(self.last())[1]

    def others(self, *more):
        return sorted({*self.voters(), *more} - {self.config.id})

    def is_quorum(self, names):
        return 2 * len(set(names) & set(self.voters())) > len(self.voters())

    def may_lead(self):
        # Until its removal is committed, a member may be the only one whose log can win.
        index, voters = self.configuration_at(self.last())
        before = self.configuration_at(index - 1)[1]
        return self.config.id in voters or (index > self.commit and self.config.id in before)

    def deadline(self):
        return self.due

    def tick(self, now):
        if self.role == "leader":
            self.broadcast(now)
            return
        self.restart_timer(now)
        if self.may_lead():
            self.role, self.term, self.vote, self.leader = "candidate", self.term + 1, self.config.id, ""
            self.votes = set()
            for peer in self.others():
                self.send(Vote, peer, self.last(), self.term_at(self.last()))
            self.count_vote(self.config.id, now)

    def count_vote(self, voter, now):
        self.votes.add(voter)
        if self.is_quorum(self.votes):
            self.lead(now)

    def step(self, message, now):
        if isinstance(message, Vote) and (self.role == "leader" or now < self.loyal_until):
            return
        if isinstance(message, (VoteReply, AppendReply, SnapshotReply)):
            # A removed member refuses a late message with the term of its own campaigns.
            if message.src not in self.others(*(self.joining if self.role == "leader" else ())):
                return
            self.last_reply[message.src] = now
        if message.term > self.term:
            if self.role == "leader":
                self.restart_timer(now)
            self.role, self.term, self.vote, self.leader = "follower", message.term, "", ""
        current = message.term == self.term
        match message:
            case Vote():
                complete = (message.last_term, message.last_index) >= (self.term_at(self.last()), self.last())
                granted = current and complete and self.vote in ("", message.src)
                if granted:
                    self.vote = message.src
                    self.restart_timer(now)
                self.send(VoteReply, message.src, granted)
            case VoteReply(granted=True) if current and self.role == "candidate":
                self.count_vote(message.src, now)
            case Append() if current:
                self.follow(message.src, now)
                self.on_append(message)
            case Append():
                self.send(AppendReply, message.src, message.prev_index, True)
            case InstallSnapshot():
                if current:
                    self.follow(message.src, now)
                    self.adopt(Snapshot(message.index, message.snap_term, message.data, message.configuration))
                self.send(SnapshotReply, message.src, message.index, 0, current)
            case AppendReply(rejected=True) if current and self.role == "leader":
                self.on_refusal(message, now)
            case AppendReply() | SnapshotReply(done=True) if current and self.role == "leader":
                self.tried[message.src] = self.match[message.src] = max(self.match[message.src], message.index)
                self.count_copies()

    def follow(self, leader, now):
        self.role, self.leader = "follower", leader
        self.loyal_until = now + self.config.election_seconds
        self.restart_timer(now)

    def on_append(self, message):
        prev = message.prev_index
        if prev > self.snapshot.index and self.term_at(prev) != message.prev_term:
            hint = min(prev - 1, self.last())
            while self.term_at(hint) > message.prev_term:
                hint -= 1
            self.send(AppendReply, message.src, prev, True, hint)
            return
        for entry in message.entries:
            if entry.index > self.snapshot.index and self.term_at(entry.index) != entry.term:
                self.log[entry.index - self.snapshot.index - 1 :] = [entry]
                self.saved = min(self.saved, entry.index - 1)
        matched = prev + len(message.entries)
        self.commit = max(self.commit, min(message.commit, matched))
        self.send(AppendReply, message.src, matched)

    def compact(self, index, data):
        self.adopt(Snapshot(index, self.term_at(index), data, Configuration(self.configuration_at(index)[1])))

    def adopt(self, snapshot):
        if snapshot.index <= self.snapshot.index:
            return
        if self.term_at(snapshot.index) == snapshot.term:
            self.work.discard, self.log = snapshot.index, self.after(snapshot.index)
        else:
            self.work.discard, self.log = self.last(), []
        self.snapshot = self.work.snapshot = snapshot
        self.commit = self.applied = max(self.commit, snapshot.index)

    def lead(self, now):
        self.role, self.leader = "leader", self.config.id
        self.tried = dict.fromkeys(self.others(), self.last())
        self.match, self.next_snapshot, self.joining = Counter(), Counter(), {}
        self.propose([b""], now)

    def change_members(self, voters, now):
        """Takes the next step towards these voters, if one is possible now. New members come first."""
        if not 0 < len(voters) <= MOST_VOTERS:
            return
        index, present = self.configuration_at(self.last())
        # Each new member has a fixed entry to reach, since under steady writes it may never have the latest one.
        self.joining = {name: self.joining.get(name, self.last()) for name in voters if name not in present}
        if index > self.commit or self.term_at(self.commit) != self.term:
            return
        ready = [name for name in self.joining if self.match[name] >= self.joining[name]]
        # A voter that is down goes first, since the fewer voters that remain might have no quorum without it.
        order = [*sorted(self.others(), key=lambda name: self.last_reply.get(name, 0)), self.config.id]
        leaving = [name for name in order if name not in voters]
        if ready:
            self.append_voters((*present, ready[0]), now)
        elif leaving and not self.joining:
            self.append_voters(tuple(name for name in present if name != leaving[0]), now)

    def append_voters(self, voters, now):
        self.log.append(Entry(self.term, self.last() + 1, encode(Configuration(voters)), CONFIGURATION))
        self.broadcast(now)

    def propose(self, datas, now):
        for data in datas:
            self.log.append(Entry(self.term, self.last() + 1, data))
        self.broadcast(now)

    def broadcast(self, now):
        self.due = now + self.config.heartbeat_seconds
        for peer in self.others(*self.joining):
            self.replicate(peer)

    def replicate(self, peer):
        # A follower that is further behind refuses this, and only then gets the snapshot.
        prev = max(self.tried.get(peer, 0), self.snapshot.index)
        self.send(Append, peer, prev, self.term_at(prev), tuple(self.after(prev)), self.commit)

    def on_refusal(self, message, now):
        peer, snapshot = message.src, self.snapshot
        self.tried[peer] = max(message.hint_index, self.match[peer])
        if self.tried[peer] >= snapshot.index:
            self.replicate(peer)
        elif now >= self.next_snapshot[peer]:
            self.next_snapshot[peer] = now + 2 * self.config.election_seconds
            whole = (0, len(snapshot.data), snapshot.data, True)
            self.send(InstallSnapshot, peer, snapshot.index, snapshot.term, snapshot.configuration, *whole)

    def count_copies(self):
        for entry in self.after(self.commit):
            if entry.term == self.term and self.is_quorum(n for n in self.match if self.match[n] >= entry.index):
                self.commit = entry.index
        if not self.may_lead():
            self.role, self.leader = "follower", ""

    def ready(self):
        ready, hard = self.work, HardState(self.term, self.vote)
        ready.hard = hard if hard != self.written else None
        ready.entries = self.after(self.saved)
        ready.committed = self.after(self.applied)[: self.commit - self.applied]
        self.work, self.written, self.saved, self.applied = Ready(), hard, self.last(), self.commit
        return ready

    def advance(self, ready):
        if ready.hard:
            self.durable_term = ready.hard.term
        if self.role == "leader" and ready.entries and ready.entries[-1].term == self.term:
            self.match[self.config.id] = ready.entries[-1].index
            self.count_copies()
