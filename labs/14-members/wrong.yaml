new-member-gets-no-log:
  check: change-completes
  says: has not committed the voters .* in 30 s
  replace: {"self.others(*self.joining)": "self.others()"}
counts-from-the-commit:
  check: latest-quorum
  says: its log names the voters
  replace: {"return self.configuration_at(self.last())[1]": "return self.configuration_at(self.commit)[1]"}
leaving-leader-counts-itself:
  check: latest-quorum
  says: committed entry \d+, known to be durable on
  replace: {"len(set(names) & set(self.voters()))": "len(set(names) & {*self.voters(), self.config.id})"}
all-changes-in-one-entry:
  check: quorums-overlap
  says: as entry \d+, right after the voters
  replace: {"self.append_voters((*present, ready[0]), now)": "self.append_voters(voters, now)", "if name != leaving[0])": "if name in voters)"}
second-change-too-early:
  check: one-change-at-a-time
  says: before it had committed the voters
  replace: {"if index > self.commit or self.term_at": "if self.term_at"}
change-before-own-commit:
  check: own-term-first
  says: before it had committed an entry of its term 2
  replace: {" or self.term_at(self.commit) != self.term:": ":"}
cut-change-stays:
  check: change-undone
  says: its log names the voters
  replace:
    "        return self.configuration_at(self.last())[1]": "        return getattr(self, 'latest', None) or self.configuration_at(self.last())[1]"
    "                self.saved = min(": "                if entry.kind:\n                    self.latest = decode(entry.data).voters\n                self.saved = min("
    "    def append_voters(self, voters, now):\n": "    def append_voters(self, voters, now):\n        self.latest = voters\n"
vote-at-once:
  check: catch-up-first
  says: had acknowledged 0 of the \d+ entries committed
  replace: {" if self.match[name] >= self.joining[name]]": "]"}
waits-for-the-latest-commit:
  check: change-completes
  says: has not committed the voters .* in 30 s of steady writes
  replace: {">= self.joining[name]]": ">= self.commit]"}
removed-leader-stays:
  check: leader-leaves
  says: still leads 1 s after it has committed its own removal
  replace: {"if not self.may_lead():": "if False:"}
new-member-campaigns:
  check: only-voters-campaign
  says: campaigns, though it has applied the voters
  replace: {"if self.may_lead():": "if True:"}
removed-too-early:
  check: only-voters-campaign
  says: did not campaign in 3 s
  replace: {"        if self.may_lead():": "        if self.config.id in self.voters():"}
strangers-ignored:
  check: unknown-senders
  says: refused its vote to store-., which its log does not name
  replace: {"(self.role == \"leader\" or now < self.loyal_until)": "message.src not in self.voters()"}
leader-deposed-by-removed:
  check: no-disruption
  says: lost the lead of term \d+ when the removed store-. came back
  replace: {"(self.role == \"leader\" or now < self.loyal_until)": "now < self.loyal_until"}
snapshot-with-latest-members:
  check: members-in-snapshot
  says: stores a snapshot with the voters .*, but its last entry, \d+, had the voters
  replace: {"Configuration(self.configuration_at(index)[1])": "Configuration(self.voters())"}
no-limit:
  check: only-what-is-asked
  says: no valid request asked to add
  replace: {"0 < len(voters) <= MOST_VOTERS": "voters"}
entry-for-each-request:
  check: few-changes
  says: appended \d+ configuration entries
  replace: {"if name != leaving[0]), now)\n": "if name != leaving[0]), now)\n        else:\n            self.append_voters(present, now)\n"}
removes-in-order-of-names:
  check: change-completes
  says: has not committed the voters store-. in 30 s
  replace: {"sorted(self.others(), key=lambda name: self.last_reply.get(name, 0))": "self.others()"}
replaced-write-counts-as-own-copy:
  check: latest-quorum
  says: committed entry 5, known to be durable on none
  replace: {" and ready.entries[-1].term == self.term:": ":"}
change-sought-among-the-last-entries:
  check: latest-quorum
  says: its log names the voters
  search: true
  replace: {"reversed(self.log)": "reversed(self.log[-1000:])"}
change-outlives-its-log:
  check: change-undone
  says: its log names the voters
  search: true
  replace:
    "reversed(self.log)": "reversed(getattr(self, 'replaced', []) + self.log)"
    "        else:\n            self.work.discard,": "        else:\n            self.replaced = self.after(snapshot.index)\n            self.work.discard,"
deposed-by-a-late-reply:
  check: no-disruption
  says: left term \d+ for the AppendReply of the removed store-.
  replace: {"if message.src not in self.others(*": "if message.term <= self.term and message.src not in self.others(*"}
later-term-of-a-new-member-ignored:
  check: change-completes
  says: in which it can never add store-.
  search: true
  replace: {"if self.role == \"leader\" else ()": "if self.role == \"leader\" and message.term <= self.term else ()"}
removes-the-shortest-log-first:
  check: change-completes
  says: has not committed the voters store-. in 30 s
  search: true
  replace: {"self.last_reply.get(name, 0)": "self.match[name]"}
votes-right-after-a-restart:
  check: no-disruption
  says: took the term of the removed store-. .* after its leader's Append
  replace: {"now + config.election_seconds, {}": "now, {}"}
covered-change-counts-after-a-restart:
  check: latest-quorum
  says: its log names the voters
  search: true
  replace:
    "        self.saved = self.last()\n": "        self.saved, self.covered = self.last(), [e for e in stored.entries if e.index < snapshot.index]\n"
    "reversed(self.log)": "reversed(self.covered + self.log)"
entries-leave-before-the-term-is-durable:
  check: other-rules
  says: before it lost power, and has now written another
  search: true
  replace: {" and self.durable_term == self.term": ""}
