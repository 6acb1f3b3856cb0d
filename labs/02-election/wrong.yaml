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
