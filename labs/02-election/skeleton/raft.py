"""Raft's elections. README.md has the rules."""

from math import inf

from cluster.labs.raft import Append, AppendReply, HardState, Ready, Vote, VoteReply

TIE_BREAKER = "store-0"


class Node:
    def __init__(self, config, stored, rng, now):
        self.config = config
        self.rng = rng
        self.peers = [name for name in config.members if name != config.id]
        self.role = "follower"  # or "candidate", or "leader"
        self.term = 0
        self.vote = ""  # the candidate that has your vote in this term
        self.leader = ""  # of this term, as far as you know
        self.outbox = []  # append a message to send it
        self.written = stored.hard

    def deadline(self):
        """The time at which `tick` is to be called."""
        return inf

    def tick(self, now):
        """The deadline has come: campaign, send heartbeats, or, if you like, send a Vote again."""

    def step(self, message, now):
        """A message has arrived. It may be late, or a copy."""
        match message:
            case Vote():
                pass
            case VoteReply():
                pass
            case Append():
                pass
            case AppendReply():
                pass

    def ready(self):
        """What is new since the last call."""
        hard = HardState(self.term, self.vote)
        ready = Ready(hard=hard if hard != self.written else None, messages=self.outbox)
        self.written, self.outbox = hard, []
        return ready

    def advance(self, ready):
        """What that Ready wrote is on the disk. Not needed before lab 4."""
