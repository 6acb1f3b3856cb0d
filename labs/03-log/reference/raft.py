"""Raft with a log. Labs 4 and 5 build on it, so it has restarts, slow disks and the rounds of reads too."""

from cluster.labs.raft import Append, AppendReply, Entry, HardState, Ready, Vote, VoteReply

TIE_BREAKER = "store-0"


def weight(names):
    return sum(2 if name == TIE_BREAKER else 1 for name in names)


class Node:
    def __init__(self, config, stored, rng, now):
        self.config, self.rng = config, rng
        self.peers = [name for name in config.members if name != config.id]
        self.role, self.term, self.vote, self.leader = "follower", stored.hard.term, stored.hard.vote, ""
        self.log = list(stored.entries)
        self.saved = len(self.log)
        self.commit = self.applied = self.round = 0
        self.work, self.written = Ready(), stored.hard
        self.restart_timer(now)

    def restart_timer(self, now):
        self.due = now + self.config.election_seconds * self.rng.uniform(1, 2)

    def send(self, kind, dst, *fields, **named):
        outbox = self.work.immediate if kind is Append else self.work.messages
        outbox.append(kind(self.config.id, dst, self.term, *fields, **named))

    def term_at(self, index):
        return self.log[index - 1].term if 0 < index <= len(self.log) else 0

    def is_quorum(self, names):
        return 2 * weight(names) > weight(self.config.members)

    def reached(self, numbers):
        """The highest number that a quorum has."""
        return max(n for n in numbers.values() if self.is_quorum(m for m in numbers if numbers[m] >= n))

    def deadline(self):
        return self.due

    def tick(self, now):
        if self.role == "leader":
            self.broadcast(now)
            return
        self.role, self.term, self.vote, self.leader = "candidate", self.term + 1, self.config.id, ""
        self.voters = {self.config.id}
        self.restart_timer(now)
        for peer in self.peers:
            self.send(Vote, peer, len(self.log), self.term_at(len(self.log)))

    def step(self, message, now):
        if message.term > self.term:
            if self.role == "leader":
                self.restart_timer(now)
            self.role, self.term, self.vote, self.leader = "follower", message.term, "", ""
        current = message.term == self.term
        match message:
            case Vote():
                complete = (message.last_term, message.last_index) >= (self.term_at(len(self.log)), len(self.log))
                granted = current and complete and self.vote in ("", message.src)
                if granted:
                    self.vote = message.src
                    self.restart_timer(now)
                self.send(VoteReply, message.src, granted)
            case VoteReply(granted=True) if current and self.role == "candidate":
                self.voters.add(message.src)
                if self.is_quorum(self.voters):
                    self.lead(now)
            case Append() if current:
                self.on_append(message, now)
            case Append():
                self.send(AppendReply, message.src, 0, True)
            case AppendReply() if current and self.role == "leader":
                self.on_reply(message)

    def on_append(self, message, now):
        self.role, self.leader = "follower", message.src
        self.restart_timer(now)
        prev = message.prev_index
        if self.term_at(prev) != message.prev_term:
            hint = min(prev - 1, len(self.log))
            while self.term_at(hint) > message.prev_term:
                hint -= 1
            self.send(AppendReply, message.src, prev, True, hint, round=message.round)
            return
        for entry in message.entries:
            if self.term_at(entry.index) != entry.term:
                self.log[entry.index - 1 :] = [entry]
                self.saved = min(self.saved, entry.index - 1)
        matched = prev + len(message.entries)
        self.commit = max(self.commit, min(message.commit, matched))
        self.send(AppendReply, message.src, matched, round=message.round)

    def lead(self, now):
        self.role, self.leader = "leader", self.config.id
        self.sent = dict.fromkeys(self.peers, len(self.log))
        self.match = dict.fromkeys(self.config.members, 0)
        self.propose([b""], now)

    def propose(self, datas, now):
        for data in datas:
            self.log.append(Entry(self.term, len(self.log) + 1, data))
        self.broadcast(now)

    def broadcast(self, now):
        self.due = now + self.config.heartbeat_seconds
        for peer in self.peers:
            self.replicate(peer)

    def replicate(self, peer):
        prev = self.sent[peer]
        self.send(Append, peer, prev, self.term_at(prev), tuple(self.log[prev:]), self.commit, self.round)

    def on_reply(self, message):
        peer = message.src
        if not message.rejected:
            self.sent[peer] = self.match[peer] = max(self.match[peer], message.index)
            self.count_copies()
        elif message.index == self.sent[peer]:
            self.sent[peer] = message.hint_index
            self.replicate(peer)

    def count_copies(self):
        index = self.reached(self.match)
        if self.term_at(index) == self.term:
            self.commit = max(self.commit, index)

    def ready(self):
        ready, hard = self.work, HardState(self.term, self.vote)
        ready.hard = hard if hard != self.written else None
        ready.entries, ready.committed = self.log[self.saved :], self.log[self.applied : self.commit]
        self.work, self.written, self.saved, self.applied = Ready(), hard, len(self.log), self.commit
        return ready if ready != self.work else None

    def advance(self, ready):
        if self.role == "leader" and ready.entries and ready.entries[-1].term == self.term:
            self.match[self.config.id] = ready.entries[-1].index
            self.count_copies()
