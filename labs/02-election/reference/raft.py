"""Raft's elections."""

from cluster.labs.raft import Append, AppendReply, HardState, Ready, Vote, VoteReply

TIE_BREAKER = "store-0"


def weight(names):
    return sum(2 if name == TIE_BREAKER else 1 for name in names)


class Node:
    def __init__(self, config, stored, rng, now):
        self.config, self.rng = config, rng
        self.peers = [name for name in config.members if name != config.id]
        self.role, self.term, self.vote, self.leader = "follower", 0, "", ""
        self.outbox, self.written = [], stored.hard
        self.restart_timer(now)

    def restart_timer(self, now):
        self.due = now + self.config.election_seconds * self.rng.uniform(1, 2)

    def send(self, kind, dst, *fields):
        self.outbox.append(kind(self.config.id, dst, self.term, *fields))

    def deadline(self):
        return self.due

    def tick(self, now):
        if self.role == "leader":
            self.heartbeat(now)
            return
        self.role, self.term, self.vote, self.leader = "candidate", self.term + 1, self.config.id, ""
        self.voters = [self.config.id]
        self.restart_timer(now)
        for peer in self.peers:
            self.send(Vote, peer, 0, 0)

    def heartbeat(self, now):
        self.due = now + self.config.heartbeat_seconds
        for peer in self.peers:
            self.send(Append, peer, 0, 0, (), 0)

    def step(self, message, now):
        if message.term > self.term:
            if self.role == "leader":
                self.restart_timer(now)
            self.role, self.term, self.vote, self.leader = "follower", message.term, "", ""
        current = message.term == self.term
        match message:
            case Vote():
                granted = current and self.vote in ("", message.src)
                if granted:
                    self.vote = message.src
                    self.restart_timer(now)
                self.send(VoteReply, message.src, granted)
            case VoteReply(granted=True) if current and self.role == "candidate":
                self.voters.append(message.src)
                if 2 * weight(set(self.voters)) > weight(self.config.members):
                    self.role, self.leader = "leader", self.config.id
                    self.heartbeat(now)
            case Append():
                if current:
                    self.role, self.leader = "follower", message.src
                    self.restart_timer(now)
                self.send(AppendReply, message.src, 0, not current)

    def ready(self):
        hard = HardState(self.term, self.vote)
        ready = Ready(hard=hard if hard != self.written else None, messages=self.outbox)
        self.written, self.outbox = hard, []
        return ready

    def advance(self, ready):
        pass
