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
