"""Raft with a log. Begin with your solution of the lab before; README.md has the rules."""

from math import inf

from cluster.labs.raft import Append, AppendReply, Entry, HardState, Ready, Vote, VoteReply

TIE_BREAKER = "store-0"


class Node:
    def __init__(self, config, stored, rng, now):
        self.config, self.rng = config, rng
        self.peers = [name for name in config.members if name != config.id]
        self.role, self.term, self.vote, self.leader = "follower", 0, "", ""
        self.outbox, self.written = [], stored.hard
        self.log = []  # entry n is self.log[n - 1]
        self.saved = 0  # so many entries were given to the shell; lower it when you cut the log
        self.commit = 0
        self.applied = 0

    def deadline(self):
        return inf

    def tick(self, now):
        """The deadline has come."""

    def step(self, message, now):
        """A message has arrived."""

    def propose(self, datas, now):
        """Append an entry for each of these bytes, and send them."""

    def ready(self):
        hard = HardState(self.term, self.vote)
        ready = Ready(
            hard=hard if hard != self.written else None,
            entries=self.log[self.saved :],
            messages=self.outbox,
            committed=self.log[self.applied : self.commit],
        )
        self.written, self.outbox, self.saved, self.applied = hard, [], len(self.log), self.commit
        return ready

    def advance(self, ready):
        """What that Ready wrote is on the disk. Not needed before lab 4."""
