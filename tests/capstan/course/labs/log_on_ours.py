"""Lab 3 as a subclass of a sealed lab 2. It uses only the names that the file of `--ours` lists."""

import ours_02_raft

from cluster.labs.raft import Append, AppendReply, Entry, Vote


class Node(ours_02_raft.Node):
    def __init__(self, config, stored, rng, now):
        super().__init__(config, stored, rng, now)
        self.log, self.saved, self.commit, self.applied, self.led = [Entry(0, 0, b"")], 1, 0, 0, 0

    def send(self, kind, dst, *fields):
        super().send(kind, dst, *((self.log[-1].index, self.log[-1].term) if kind is Vote else fields))

    def heartbeat(self, now):
        if self.led != self.term:
            self.led, self.has = self.term, dict.fromkeys(self.peers, 0)
            self.base = dict.fromkeys(self.peers, self.log[-1].index)
            self.log.append(Entry(self.term, len(self.log), b""))
        self.due = now + self.config.heartbeat_seconds
        for peer in self.peers:
            self.offer(peer)

    def offer(self, peer):
        base = self.base[peer]
        self.send(Append, peer, base, self.log[base].term, tuple(self.log[base + 1 :]), self.commit)

    def propose(self, datas, now):
        self.log += [Entry(self.term, len(self.log) + n, data) for n, data in enumerate(datas)]
        self.heartbeat(now)

    def step(self, message, now):
        (self.on_vote if isinstance(message, Vote) else super().step)(message, now)
        if message.term != self.term:
            return
        if isinstance(message, Append):
            self.outbox.pop()
            self.on_append(message)
        elif isinstance(message, AppendReply) and self.role == "leader":
            self.on_reply(message)

    def on_vote(self, message, now):
        if (message.last_term, message.last_index) >= (self.log[-1].term, self.log[-1].index):
            super().step(message, now)
        else:
            super().step(AppendReply(message.src, message.dst, message.term, 0), now)
            self.send(ours_02_raft.VoteReply, message.src, False)

    def on_append(self, message):
        prev = message.prev_index
        if prev >= len(self.log) or self.log[prev].term != message.prev_term:
            hint = max(each.index for each in self.log[:prev] if each.term <= message.prev_term)
            self.send(AppendReply, message.src, prev, True, hint)
            return
        for entry in message.entries:
            if entry.index >= len(self.log) or self.log[entry.index].term != entry.term:
                self.log[entry.index :], self.saved = [entry], min(self.saved, entry.index)
        self.commit = max(self.commit, min(message.commit, prev + len(message.entries)))
        self.send(AppendReply, message.src, prev + len(message.entries))

    def on_reply(self, message):
        peer = message.src
        if message.rejected:
            if message.index == self.base[peer]:
                self.base[peer] = message.hint_index
                self.offer(peer)
            return
        index = self.base[peer] = self.has[peer] = max(self.has[peer], message.index)
        holders = [self.config.id, *(name for name, last in self.has.items() if last >= index)]
        is_quorum = 2 * ours_02_raft.weight(holders) > ours_02_raft.weight(self.config.members)
        if is_quorum and self.log[index].term == self.term:
            self.commit = max(self.commit, index)

    def ready(self):
        ready = super().ready()
        ready.entries, ready.committed = self.log[self.saved :], self.log[self.applied + 1 : self.commit + 1]
        self.saved, self.applied = len(self.log), self.commit
        return ready
