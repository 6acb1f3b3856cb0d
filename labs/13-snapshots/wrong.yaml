log-never-discarded:
  check: small-disk
  says: keeps \d+ entries on its disk that its snapshot at entry \d+ covers
  replace: {"self.work.discard, self.log = snapshot.index, self.after": "self.log = self.after"}
old-snapshots-kept:
  check: small-memory
  says: holds [\d,]+ bytes after it has compacted 300 entries
  replace: {"        self.snapshot = self.work.snapshot = snapshot\n": "        self.snapshot = self.work.snapshot = snapshot\n        self.old = [*getattr(self, 'old', []), snapshot]\n"}
snapshot-with-present-term:
  check: true-snapshot
  says: stores a snapshot with index \d+ and term 3, but that entry has term [12]
  replace: {"Snapshot(index, self.term_at(index), data)": "Snapshot(index, self.term, data)", "if self.term_at(snapshot.index) == snapshot.term:": "if snapshot.index <= self.commit or self.term_at(snapshot.index) == snapshot.term:"}
empty-log-campaigns-with-term-0:
  check: log-after-snapshot
  says: campaigns with the \(index, term\) \(\d+, 0\)
  replace: {"peer, self.last(), self.term_at(self.last()))": "peer, self.last(), self.log[-1].term if self.log else 0)"}
snapshot-is-no-heartbeat:
  check: snapshot-installed
  says: is candidate with the leader '' after a snapshot
  replace: {"                    self.follow(message.src, now)\n                    self.adopt": "                    self.adopt"}
acknowledged-before-written:
  check: snapshot-durable
  says: acknowledged a snapshot at entry \d+, which its disk does not have
  replace: {"if kind is Append else": "if kind in (Append, SnapshotReply) else"}
late-snapshot-installed:
  check: never-back
  says: replaces its snapshot at entry \d+ by one at entry \d+
  replace: {"if snapshot.index <= self.snapshot.index:": "if snapshot.index == self.snapshot.index:"}
late-append-refused:
  check: never-back
  says: did not accept a late Append after entry 0
  replace: {"        prev = message.prev_index\n": "        prev = message.prev_index\n        if prev < self.snapshot.index:\n            return self.send(AppendReply, message.src, prev, True, 0)\n"}
snapshot-drops-whole-log:
  check: entries-kept
  says: discards its entry \d+, but its snapshot ends at entry 1\d and does not contradict it
  replace: {"if self.term_at(snapshot.index) == snapshot.term:": "if snapshot.index <= self.commit:"}
contradicted-log-left-on-disk:
  check: no-stale-entries
  says: keeps entry \d+ on its disk, though its snapshot contradicts
  replace: {"        else:\n            self.work.discard, self.log = self.last(), []": "        else:\n            self.work.discard, self.log = snapshot.index, []"}
removal-not-finished-after-crash:
  check: no-stale-entries
  says: stores entries after its entry 14 of term 2, which its snapshot contradicts
  replace: {"removed.\n            self.work.discard, self.log = self.last(), []": "removed.\n            self.log = []"}
snapshot-sent-once:
  check: catches-up
  says: has brought store-. to only 0 of its
  replace: {"now + 2 * self.config.election_seconds": "float('inf')"}
snapshot-one-too-early:
  check: snapshot-only-if-needed
  says: sent a snapshot, though all have entry 20|which had acknowledged
  replace: {"self.tried[peer] >= snapshot.index": "self.tried[peer] > snapshot.index"}
late-refusal-believed:
  check: snapshot-only-if-needed
  says: sent the snapshot at entry \d+ to store-., which had acknowledged
  replace: {"max(message.hint_index, self.match[peer])": "message.hint_index"}
snapshot-with-every-heartbeat:
  check: few-snapshots
  says: sent \d+ snapshots to store-. in 6 s
  replace: {"elif now >= self.next_snapshot[peer]:": "else:"}
sessions-left-out:
  check: state-in-snapshot
  says: got False for a cas that nothing could have made fail|read '.once.once' from 'x' after the restart
  replace: {"return [self.data, self.sessions]": "return [self.data, {}]"}
results-left-out:
  check: state-in-snapshot
  says: got False for a cas that nothing could have made fail
  replace: {"return [self.data, self.sessions]": "return [self.data, {c: [n, type(r)()] for c, (n, r) in self.sessions.items()}]"}
restore-keeps-old-sessions:
  check: state-in-snapshot
  says: got False for a cas that nothing could have made fail|read '.once.once' from 'x' after the restart
  replace: {"self.data, self.sessions = state": "self.data, self.sessions = state[0], state[1] | self.sessions"}
hundred-sessions-in-a-snapshot:
  check: other-rules
  says: after 150 clients and found .* more than once
  search: true
  replace: {"return [self.data, self.sessions]": "return [self.data, dict([*self.sessions.items()][-100:])]"}
snapshot-for-a-long-way:
  check: snapshot-only-if-needed
  says: sent a snapshot, though all have entry 3
  search: true
  replace: {"if self.tried[peer] >= snapshot.index:": "if self.tried[peer] >= max(snapshot.index, self.last() - 500):"}
pause-doubles-without-end:
  check: catches-up
  says: has brought store-. to only 0 of its \d+ entries in 10 s
  search: true
  replace: {"now + 2 * self.config.election_seconds": "now + 1 + now - vars(self).setdefault('first_sent', now)"}
gives-up-after-thirty-snapshots:
  check: catches-up
  says: has brought store-. to only 0 of its \d+ entries in 10 s
  search: true
  replace:
    "        elif now >= self.next_snapshot[peer]:\n": "        elif now >= self.next_snapshot[peer] and getattr(self, 'tries', 0) < 30:\n            self.tries = getattr(self, 'tries', 0) + 1\n"
contradiction-judged-by-the-last-entry:
  check: entries-kept
  says: discards its entry \d+, but its snapshot ends at entry \d+ and does not contradict it
  search: true
  replace: {"if self.term_at(snapshot.index) == snapshot.term:": "if snapshot.index <= self.commit or self.term_at(snapshot.index) == self.term_at(self.last()) == snapshot.term:"}
late-snapshot-answered-at-once:
  check: snapshot-durable
  says: acknowledged a snapshot at entry \d+, which its disk does not have
  replace:
    "            case InstallSnapshot():\n": "            case InstallSnapshot() if current and message.index <= self.snapshot.index:\n                self.follow(message.src, now)\n                self.work.immediate.append(SnapshotReply(self.config.id, message.src, self.term, message.index, 0, True))\n            case InstallSnapshot():\n"
one-pause-for-all-followers:
  check: catches-up
  says: has given neither store-. nor store-. its log in 10 s
  replace: {"now >= self.next_snapshot[peer]": "now >= max(self.next_snapshot.values())"}
compacting-ends-the-pause:
  check: few-snapshots
  says: sent \d+ snapshots to store-. in 6 s
  search: true
  replace: {"    def compact(self, index, data):\n": "    def compact(self, index, data):\n        self.next_snapshot = dict.fromkeys(self.peers, 0)\n"}
