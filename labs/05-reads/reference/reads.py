"""Linearizable reads: by a round of heartbeats, or under a lease."""

import raft

from cluster.labs.raft import Vote


class Node(raft.Node):
    def __init__(self, config, stored, rng, now):
        super().__init__(config, stored, rng, now)
        self.promised_at, self.waiting = now, {}

    def step(self, message, now):
        if not (isinstance(message, Vote) and now < self.promised_at + self.config.election_seconds):
            super().step(message, now)

    def on_append(self, message, now):
        self.promised_at = now
        super().on_append(message, now)

    def lead(self, now):
        self.answered, self.began = dict.fromkeys(self.peers, 0), {}
        super().lead(now)

    def broadcast(self, now):
        self.round += 1
        self.began[self.round] = now
        super().broadcast(now)

    def on_reply(self, message):
        self.answered[message.src] = max(self.answered[message.src], message.round)
        super().on_reply(message)

    def confirmed(self):
        if self.term_at(self.commit) != self.term:
            return 0
        return self.reached({**self.answered, self.config.id: self.round})

    def read_index(self, context, now):
        self.broadcast(now)
        self.waiting[context] = self.round

    def lease_read(self, now):
        seconds = self.config.election_seconds / (1 + self.config.lease_clock_error)
        confirmed = self.confirmed()
        return self.commit if confirmed and now < self.began[confirmed] + seconds else None

    def ready(self):
        for context, needed in list(self.waiting.items()):
            if self.role != "leader" or self.confirmed() >= needed:
                self.work.read_states.append((context, self.commit if self.role == "leader" else None))
                del self.waiting[context]
        return super().ready()
