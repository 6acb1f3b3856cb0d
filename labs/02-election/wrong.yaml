vote-twice:
  check: one-vote-per-term
  says: voted for store-. and for store-. in term 2
  replace: {' and self.vote in ("", message.src)': ""}
equal-timeouts:
  check: election-timer
  says: waited the same
  replace: {"self.rng.uniform(1, 2)": "1.5"}
timer-reset-by-any-message:
  check: election-timer
  says: lets requests that it refuses put off its campaign
  replace: {"current = message": "self.restart_timer(now); current = message"}
old-leader-stays:
  check: steps-down
  says: still leads after a reply of term
  replace: {"if message.term > self.term:": 'if message.term > self.term and self.role != "leader":'}
copies-counted:
  check: elected-by-quorum
  says: with the votes of .* alone
  replace: {"set(self.voters)": self.voters}
old-votes-counted:
  check: elected-by-quorum
  says: with the votes of store-. alone
  replace: {"if current and self.role": if self.role}
follows-old-leader:
  check: older-term-refused
  says: follows store-. of term 2 in term 3
  replace: {"if current:": "if True:"}
rare-heartbeats:
  check: steady-leader
  says: lost the lead
  replace: {self.config.heartbeat_seconds: "2"}
timer-restarted-by-later-term:
  check: election-timer
  says: lets an? \w+Reply of a later term restart its timer
  replace: {"if self.role == \"leader\":\n                self.restart": "if True:\n                self.restart"}
no-timer-at-granted-vote:
  check: election-timer
  says: campaigned 0\.\d+ s after a Vote that it grants|the same|after each Vote
  replace: {"self.vote = message.src\n                    self.restart_timer(now)": self.vote = message.src}
no-first-heartbeat:
  check: regular-heartbeats
  says: did not send store-. an Append at once
  replace: {"config.id\n                    self.heartbeat(now)": "config.id\n                    self.due = now + 0.3"}
leader-kept-in-later-term:
  check: leader-known
  says: is follower in term \d+ with leader 'store-.'
  replace: {'"follower", message.term, "", ""': '"follower", message.term, "", self.leader'}
leader-kept-in-campaign:
  check: leader-known
  says: after it began a campaign
  replace: {'self.config.id, ""': "self.config.id, self.leader"}
old-leader-not-answered:
  check: requests-answered
  says: did not answer an Append of term \d+ in term \d+
  replace: {"self.send(AppendReply": "    self.send(AppendReply"}
heartbeat-not-answered:
  check: requests-answered
  says: did not answer a heartbeat of its leader
  replace: {"self.send(AppendReply": "current or self.send(AppendReply"}
backs-off-after-many-campaigns:
  check: election-timer
  says: campaigned \S+ s after its campaign number
  replace: {"uniform(1, 2)": "uniform(1, 2.5 if self.role == 'candidate' and self.term > 40 else 2)"}
gives-up-a-silent-peer:
  check: regular-heartbeats
  says: no Append for \d+
  replace:
    "self.outbox, self.written = [], stored.hard": "self.outbox, self.written, self.seen_at = [], stored.hard, {}"
    "        current = ": "        self.seen_at[message.src] = now\n        current = "
    "self.send(Append, peer": "now > self.seen_at.get(peer, now) + 60 or self.send(Append, peer"
equal-vote-taken-for-a-copy:
  check: requests-answered
  says: did not answer store-\d's Vote of term 2
  replace:
    "self.outbox, self.written = [], stored.hard": "self.outbox, self.written, self.asked = [], stored.hard, None"
    "        current = ": "        asked, self.asked = self.asked, (type(message), message.term)\n        current = "
    "case Vote():": "case Vote() if asked != self.asked:"
