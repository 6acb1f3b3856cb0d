read-without-round:
  check: read-confirmed
  says: served a read that no quorum has confirmed since
  replace: {"self.confirmed() >= needed": "self.confirmed()"}
read-before-own-commit:
  check: read-confirmed
  says: served a read at index 0
  replace: {"self.term_at(self.commit) != self.term": "False"}
lease-without-clock-error:
  check: lease-bounded
  says: still has a lease 0.953 s after
  replace: {" / (1 + self.config.lease_clock_error)": ""}
lease-without-promise:
  check: lease-promised
  says: may hold a lease
  replace: {"self.promised_at = now": pass}
promise-forgotten-at-restart:
  check: lease-promised
  says: right after its restart
  replace: {"= now, {}": "= -9, {}"}
last-writer-by-wall-clock:
  check: later-write-wins
  says: had replaced it
  replace: {version + 1: wall}
own-write-wins-ties:
  check: replicas-agree
  says: have seen the same writes
  replace: {"choose(own, row)": "row if row[0] > own[0] else own"}
read-never-refused:
  check: reads-settled
  says: lost the lead, and its answers to the waiting read 1 are \[\]
  replace: {'self.role != "leader" or self.confirmed()': 'self.role == "leader" and self.confirmed()'}
round-not-in-refusal:
  check: rounds-repeated
  says: refused an Append of round 9 with round 0
  replace: {"hint, round=message.round": hint}
tie-by-value:
  check: tie-by-name
  says: not the '\w+' of replica-.
  replace: {"choose(own, row)": "choose(own, row, key=lambda row: (row[0], row[2]))"}
round-of-an-earlier-term-repeated:
  check: rounds-repeated
  says: repeats the round of an earlier term
  replace: {"message.src, 0, True)": "message.src, 0, True, round=message.round)"}
send-times-in-a-ring:
  check: lease-bounded
  says: has a lease \S+ s after the last answer
  replace: {"self.began[self.round]": "self.began[self.round % 64]", "self.began[confirmed]": "self.began[confirmed % 64]"}
tie-by-length-of-name:
  check: tie-by-name
  says: not the '\w+' of (store-|Zone|area|a?b)
  replace: {"choose(own, row)": "choose(own, row, key=lambda row: (row[0], len(row[1]), row[1]))"}
