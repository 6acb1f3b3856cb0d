# Mutants of the reference that break no rule of the text.
- place: 'raft.py Node.on_refusal'
  old: 'self.replicate(peer)'
  new:
    - 'pass'
  why: The leader then goes back with its next heartbeat.
- place: 'raft.py Node.on_append'
  old: 'if prev > self.snapshot.index and self.term_at(prev) != message.prev_term:'
  new:
    - 'if prev >= self.snapshot.index and self.term_at(prev) != message.prev_term:'
  why: The snapshot's last entry is committed, so every leader has it with the same term.
- place: 'raft.py Node.on_append'
  old: 'if entry.index > self.snapshot.index and self.term_at(entry.index) != entry.term:'
  new:
    - 'if entry.index >= self.snapshot.index and self.term_at(entry.index) != entry.term:'
  why: The snapshot's last entry is committed, so every leader has it with the same term.
- place: 'raft.py Node.adopt'
  old: 'if snapshot.index <= self.snapshot.index:'
  new:
    - 'if snapshot.index < self.snapshot.index:'
  why: To store the same snapshot again changes nothing.
- place: 'raft.py Node.lead'
  old: 'self.role, self.leader = "leader", self.config.id'
  new:
    - 'self.role, _ = "leader", self.config.id'
  why: No text says what `leader` is on the leader itself.
- place: 'raft.py Node.on_refusal'
  old: 'elif now >= self.next_snapshot[peer]:'
  new:
    - 'elif now > self.next_snapshot[peer]:'
  why: The snapshot is still sent again in time, and within the budget.
- place: 'raft.py Node.on_refusal'
  old: 'self.next_snapshot[peer] = now + 2 * self.config.election_seconds'
  new:
    - 'self.next_snapshot[peer] = now + 1 * self.config.election_seconds'
    - 'self.next_snapshot[peer] = now + 3 * self.config.election_seconds'
    - 'self.next_snapshot[peer] = now + 2 / self.config.election_seconds'
  why: The snapshot is still sent again in time, and within the budget.
- place: 'raft.py Node.advance'
  old: 'if self.role == "leader" and ready.entries and ready.entries[-1].term == self.term:'
  new:
    - 'if self.role == "leader" and ready.entries and ready.entries[-0].term == self.term:'
  why: All entries that a leader appends in one call have its term.
- place: 'raft.py Node.count_copies'
  old: 'self.role, self.leader = "follower", ""'
  new:
    - 'self.role, _ = "follower", ""'
  why: No text says what `leader` is on a member that has been removed.
- place: 'raft.py Node.step'
  old: 'if isinstance(message, Vote) and (self.role == "leader" or now < self.loyal_until):'
  new:
    - 'if isinstance(message, Vote) and (self.role == "leader" or now <= self.loyal_until):'
  why: It differs only at one instant.
- place: 'raft.py Node.change_members'
  old: 'if not 0 < len(voters) <= MOST_VOTERS:'
  new:
    - 'if not 0 != len(voters) <= MOST_VOTERS:'
  why: A length is never negative.
- place: 'raft.py Node.change_members'
  old: 'self.append_voters((*present, ready[0]), now)'
  new:
    - 'self.append_voters((*present, ready[-1]), now)'
  why: The text leaves the order of the steps open.
- place: 'raft.py Node.replicate'
  old: 'prev = max(self.tried.get(peer, 0), self.snapshot.index)'
  new:
    - 'prev = max(self.tried.get(peer, -1), self.snapshot.index)'
    - 'prev = max(self.tried.get(peer, 1), self.snapshot.index)'
  why: A new member's refusal shows where its log ends, wherever the leader begins.
- place: 'raft.py Node.change_members'
  old: 'order = [*sorted(self.others(), key=lambda name: self.last_reply.get(name, 0)), self.config.id]'
  new:
    - 'order = [*sorted(self.others(), key=lambda name: self.last_reply.get(name, -1)), self.config.id]'
    - 'order = [*sorted(self.others(), key=lambda name: self.last_reply.get(name, 1)), self.config.id]'
  why: Replies follow a campaign, which begins at 1 s at the earliest, so a voter that has never answered still comes first.
