no-memory:
  check: executed-once
  says: and again at
  replace: {client not in self.replies: "True"}
new-number-at-retry:
  check: executed-once
  says: and again at
  replace: {self.due = now: "self.number += 1; self.due = now"}
late-copy-taken-for-new:
  check: executed-once
  says: and again at
  replace: {number > self: number != self}
memory-only-grows:
  check: bounded-memory
  says: holds \d+ values
  replace: {'number = message["number"]': 'number = message["number"]; client = (client, number)'}
any-reply-taken:
  check: right-answer
  says: returned 'receipt
  replace: {' and message["number"] == self.number': ""}
never-retries:
  check: all-answered
  says: still waits
  replace: {now + RETRY_SECONDS: "1e9"}
impatient:
  check: retries-in-time
  says: sent its request again after 0.020 s
  replace: {now + RETRY_SECONDS: now + 0.02}
