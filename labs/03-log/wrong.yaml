count-older-terms:
  check: commit-own-term
  says: committed entry 1 of term 1 by counting, as leader of term 2
  replace: {"if self.term_at(index) == self.term:": "if True:"}
no-log-match-check:
  check: log-matching
  says: appended after its entry 3 of term 1, where store-. has term 2
  replace: {"self.term_at(prev) != message.prev_term": "prev > len(self.log)"}
cut-matching-entries:
  check: cut-only-conflicts
  says: cut its log from 3 to 1 without a conflict
  replace: {"self.term_at(entry.index) != entry.term": "True"}
answered-before-commit:
  check: committed-by-quorum
  says: committed entry \d+, known to be durable on store-.$
  replace: {"self.reached(self.match)": "len(self.log)"}
old-log-elected:
  check: vote-for-current-log
  says: behind its own
  replace: {" and complete": ""}
append-of-older-term:
  check: older-term-refused
  says: took entries from store-. of term 1 in term 3
  replace: {"case Append() if current:": "case Append() if current or message.entries:"}
commits-unmatched-entries:
  check: commit-what-matches
  says: only 1 is known to match
  replace: {"min(message.commit, matched)": "min(message.commit, len(self.log))"}
goes-back-one-by-one:
  check: quick-catch-up
  says: still tries entry 28
  replace: {message.hint_index: "max(0, message.index - 1)"}
reply-of-older-term-counted:
  check: committed-by-quorum
  says: committed entry 2, known to be durable on store-.
  replace: {"case AppendReply() if current and": "case AppendReply() if"}
match-kept-from-older-term:
  check: committed-by-quorum
  says: committed entry 2, known to be durable on store-.
  replace: {"self.match = dict": 'self.match = getattr(self, "match", None) or dict'}
acknowledges-log-length:
  check: ack-what-matches
  says: acknowledged index \d+, though the Append showed that its log matches up to \d
  replace: {"message.src, matched,": "message.src, len(self.log),"}
heartbeat-unchecked:
  check: log-matching
  says: accepted a heartbeat with prev_index \d+ and prev_term \d
  replace: {"self.term_at(prev) != message.prev_term": "prev > len(self.log) or message.entries and self.term_at(prev) != message.prev_term"}
no-empty-entry:
  check: leader-appends
  says: did not add exactly one empty entry
  replace: {'self.propose([b""], now)': "self.propose([], now)"}
entries-wait-for-heartbeat:
  check: entries-sent
  says: did not send its new entry \d+ to store-. at once
  replace: {"data))\n        self.broadcast(now)": "data))\n        datas == [b''] and self.broadcast(now)"}
one-entry-a-heartbeat:
  check: entries-sent
  says: did not send its new entry \d+ to store-. at once
  replace: {"self.log[prev:]": "self.log[prev : prev + 1]"}
whole-log-in-each-append:
  check: few-entries
  says: bytes of entries for writes of 6,000 bytes
  replace: {"prev = self.sent[peer]": prev = 0}
commit-without-tie-breaker:
  check: quorum-commits
  says: did not commit entry \d+ of its term, which is durable on store-., store-.$
  replace: {"self.reached(self.match)": "sorted(self.match.values())[1]"}
refused-vote-restarts-timer:
  check: other-rules
  says: lets (requests|a Vote) that it refuses
  replace: {"    self.restart_timer(now)\n                self.send(VoteReply": "self.restart_timer(now)\n                self.send(VoteReply"}
copy-known-by-its-first-entry:
  check: cut-only-conflicts
  says: has stored the terms
  replace:
    "for entry in message.entries:": "new = message.entries\n        copy = new and new[-1].index <= len(self.log) and self.term_at(prev + 1) == new[0].term\n        for entry in () if copy else new:"
last-term-never-falls:
  check: other-rules
  says: sent a Vote with \(term, last_index, last_term\)
  replace:
    "self.commit = self.applied =": "self.top = self.commit = self.applied ="
    "        matched = prev": "        self.top = max(self.top, self.term_at(len(self.log)))\n        matched = prev"
    "peer, len(self.log), self.term_at(len(self.log)))": "peer, len(self.log), max(self.top, self.term_at(len(self.log))))"
match-remembered-by-leader:
  check: commit-what-matches
  says: has applied \d+ entries after an Append with commit
  replace:
    "self.saved = len(self.log)\n": "self.saved, self.known = len(self.log), {}\n"
    "self.commit = max(self.commit, min(message.commit, matched))": "self.known = {message.src: max(matched, self.known.get(message.src, 0))}\n        self.commit = max(self.commit, min(message.commit, self.known[message.src]))"
commit-looks-64-ahead:
  check: quorum-commits
  says: commits only 0 entries, though all peers have its 1,101
  replace: {"index = self.reached(self.match)": "index = min(self.reached(self.match), self.commit + 64)"}
