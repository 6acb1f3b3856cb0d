- name: figure-8
  what: The leader commits an entry of an earlier term by counting its replicas.
  source: Raft paper, Figure 8 and section 5.4.2
  replace:
  - {old: "if self.is_majority(copies) and self.term_at(index) == self.term:", new: "if self.is_majority(copies):"}
  by_hand:
    seed: 1
    duration: 8s
    timeline:
    - {loss: 100%, from: server-1, kinds: request_vote}
    - {loss: 100%, from: server-2, kinds: request_vote, name: muted}
    - await: shown:role=leader is server-0
    - wait: 500ms
    - {isolate: server-0, name: first}
    - {loss: 100%, from: server-2, kinds: append}
    - heal: muted
    - await: hosts shown:role=leader = 2
    - wait: 500ms
    - {isolate: server-2, name: second}
    - heal: first
    - await: hosts shown:role=leader = 1
    - await: hosts shown:role=leader = 2
    - wait: 20ms
    - isolate: server-0
    - heal: second
    - wait: 4s

- name: forget-vote
  what: A server does not keep its vote on the disk, so it can vote twice in a term after a restart.
  source: Raft paper, Figure 2 (persistent state)
  replace:
  - {old: "json.dumps([self.term, self.voted_for, self.log])", new: "json.dumps([self.term, None, self.log])"}
  by_hand:
    seed: 1
    duration: 3s
    timeline:
    - partition: server-0 | server-2
    - {loss: 100%, from: server-1, kinds: request_vote}
    - {loss: 100%, kinds: append}
    - {restart: server-1, when: shown:role=leader exists}

- name: heartbeat-clears-vote
  what: A server clears its vote whenever it hears from a leader, although the term has not changed.
  source: Raft paper, section 5.2 (at most one vote in a term)
  replace:
  - old: "        self.role = \"follower\"\n        self.reset_election_timer()\n"
    new: "        self.role, self.voted_for = \"follower\", None\n        self.reset_election_timer()\n"
  by_hand:
    seed: 1
    duration: 3s
    timeline:
    - partition: server-0 | server-2
    - {loss: 100%, from: server-1, kinds: request_vote}

- name: count-old-votes
  what: A candidate counts a vote that was granted for one of its earlier terms.
  source: MIT 6.5840, Students' Guide to Raft (term confusion)
  replace:
  - {old: 'self.role == "candidate" and term == self.term and granted', new: 'self.role == "candidate" and granted'}
  by_hand:
    seed: 1
    duration: 5s
    timeline:
    - {delay: 3s, to: server-0, kinds: vote}
    - {loss: 100%, from: "server-1, server-2", kinds: request_vote, for: 1s}
    - wait: 1s
    - isolate: server-0
      direction: out
    - {loss: 100%, to: server-0, kinds: "append, request_vote"}

- name: longest-log-wins
  what: A voter compares only the lengths of the logs, and not the terms of their last entries.
  source: Raft paper, section 5.4.1; MIT 6.5840, Students' Guide to Raft
  replace:
  - old: "(last_term, last_index) >= (self.term_at(len(self.log)), len(self.log))"
    new: "last_index >= len(self.log)"
  by_hand:
    seed: 1
    duration: 10s
    timeline:
    - {loss: 100%, from: server-1, kinds: request_vote}
    - {loss: 100%, from: server-2, kinds: request_vote, name: muted}
    - await: shown:role=leader is server-0
    - {isolate: server-0, name: first}
    - wait: 3s
    - heal: muted
    - await: hosts shown:role=leader = 2
    - wait: 300ms
    - isolate: server-2
    - heal: first
    - wait: 4s

- name: always-truncate
  what: A follower cuts off its log after the previous index of every append, even if no entry conflicts.
  source: MIT 6.5840, Students' Guide to Raft (the importance of details)
  replace:
  - old: "        for index, entry in enumerate(entries, prev + 1):\n"
    new: "        del self.log[prev:]\n        for index, entry in enumerate(entries, prev + 1):\n"
  by_hand:
    seed: 1
    duration: 4s
    timeline:
    - await: shown:role=leader exists
    - {reorder: 30%, window: 500ms, kinds: append}

- name: match-is-log-length
  what: At a successful reply, the leader assumes that the follower has all that the leader's log holds by now.
  source: MIT 6.5840, Students' Guide to Raft (term confusion)
  replace:
  - {old: "max(self.match_index[peer], index)", new: "len(self.log)"}
  by_hand:
    seed: 1
    duration: 5s
    timeline:
    - await: shown:role=leader exists
    - {delay: 400ms, kinds: append_reply}
    - wait: 400ms
    - {isolate: "shown:role=leader", direction: out}

- name: skip-previous-term
  what: A follower checks that it has an entry at the previous index, but not that entry's term.
  source: Raft paper, Figure 2 (AppendEntries, step 2)
  replace:
  - {old: "if prev > len(self.log) or self.term_at(prev) != prev_term:", new: "if prev > len(self.log):"}
  by_hand:
    seed: 1
    duration: 9s
    timeline:
    - {loss: 100%, from: "server-1, server-2", kinds: request_vote, name: muted}
    - await: shown:role=leader is server-0
    - {isolate: server-0, name: first}
    - wait: 3s
    - heal: muted
    - await: hosts shown:role=leader = 2
    - wait: 300ms
    - restart: server-1, server-2
    - await: hosts shown:role=leader = 2
    - heal: first
    - wait: 1s

- name: obey-old-leader
  what: A server accepts entries from the leader of an earlier term.
  source: Raft paper, Figure 2 (AppendEntries, step 1)
  replace:
  - old: "        if term < self.term:\n            self.send(leader, \"append_reply\", success=False, index=prev)\n            return\n"
    new: ""
  by_hand:
    seed: 1
    duration: 5s
    timeline:
    - await: shown:role=leader exists
    - {isolate: "shown:role=leader", direction: in}
    - {isolate: "shown:role=leader", direction: out, for: 2s}

- name: send-before-save
  what: A server sends its answers before the state that they promise is on the disk.
  source: Raft paper, Figure 2 (persistent state is updated before responding)
  replace:
  - {old: "            await self.save()\n", new: "            self.flush()\n            await self.save()\n"}
  by_hand:
    seed: 1
    duration: 6s
    timeline:
    - {loss: 100%, from: "server-1, server-2", kinds: request_vote, name: muted}
    - await: shown:role=leader is server-0
    - wait: 500ms
    - {loss: 100%, from: server-0, to: server-2}
    - {loss: 100%, from: server-0, to: server-1, for: 250ms, blocking: true}
    - {killAfter: server-1, kinds: append_reply, restart: 300ms}
    - wait: 200ms
    - isolate: server-0
    - heal: muted
    - wait: 2s

- name: local-read
  what: A leader answers reads from its own registers, without making sure that it still leads.
  source: Raft paper, section 8
  replace:
  - old: "        self.log.append([self.term, request.kind,"
    new: "        if request.kind == \"read\":\n            request.reply({\"type\": \"ok\", \"value\": self.registers.get(request.body[\"key\"])})\n            return\n        self.log.append([self.term, request.kind,"
  by_hand:
    seed: 1
    duration: 6s
    timeline:
    - await: shown:role=leader exists
    - isolate: shown:role=leader

- name: answer-by-index
  what: A server tells a client that its operation has succeeded when any entry is applied at that operation's index.
  source: MIT 6.5840, Students' Guide to Raft (re-appearing indices)
  replace:
  - old: "                if asked_in == term:\n"
    new: "                if asked_in <= term:\n"
  by_hand:
    seed: 1
    duration: 8s
    timeline:
    - await: shown:role=leader exists
    - {isolate: "shown:role=leader", for: 850ms, every: 2s, repeat: 3}
