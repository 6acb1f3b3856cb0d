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
