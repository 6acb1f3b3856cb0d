ack-before-sync:
  check: ack-durable
  says: acknowledged entry \d+, but its disk has \d+
  replace: {kind is Append: "kind in (Append, AppendReply)"}
vote-before-sync:
  check: vote-durable
  says: sent its vote for store-. in term 2, but its disk has term 0
  replace: {kind is Append: "kind in (Append, VoteReply)"}
forget-vote:
  check: one-vote-per-term
  says: took back its vote
  replace: {stored.hard.vote: '""'}
forget-term:
  check: term-never-back
  says: went back from term 2 to term 0
  replace: {stored.hard.term: "0"}
own-copy-before-sync:
  check: committed-by-quorum
  says: known to be durable on
  replace: {"self.reached(self.match)": "self.reached({**self.match, self.config.id: len(self.log)})"}
torn-tail-kept:
  check: records-kept
  says: recovered \d+ of \d+ acknowledged records
  replace: {"self.disk.truncate(at)": pass}
no-checksums:
  check: no-torn-records
  says: which was never written
  replace: {" or crc32(data[at + 4 : end]) != int.from_bytes(data[at : at + 4])": ""}
sync-tried-again:
  check: failed-sync-is-final
  says: though a sync had failed
  replace: {"self.disk.sync()": "try: self.disk.sync()\n        except OSError: self.disk.sync()"}
sync-for-each-record:
  check: one-sync-a-batch
  says: synced \d times
  replace: {"self.disk.sync()": "    self.disk.sync()"}
length-in-16-bits:
  check: records-kept
  says: recovered 1 of 3 acknowledged records
  replace: {"len(record).to_bytes(4)": "(len(record) % 65536).to_bytes(4)"}
log-stored-again:
  check: state-restored
  says: put entries that the disk already has
  replace: {"self.saved = len(self.log)\n": "self.saved = 0\n"}
commits-to-log-end:
  check: other-rules
  says: only 1 is known to match|has applied \d+ entries after an Append with commit \d+ that matches up to
  replace: {"min(message.commit, matched)": "min(message.commit, len(self.log))"}
reads-at-most-4-mib:
  check: records-kept
  says: recovered 41 of 47 acknowledged records
  replace: {"self.disk.read(), 0": "self.disk.read()[: 4 << 20], 0"}
syncs-after-each-mib:
  check: one-sync-a-batch
  says: synced \d+ times for \d+ records
  replace: {"for record in records:": "for number, record in enumerate(records, 1):\n            if len(record) > 1000 and number % 11 == 0:\n                self.disk.sync()"}
sync-tried-again-after-a-signal:
  check: failed-sync-is-final
  says: though a sync had failed
  replace: {"self.disk.sync()": "try: self.disk.sync()\n        except InterruptedError: self.disk.sync()"}
zeros-stripped:
  check: records-kept
  says: recovered \d+ of \d+ acknowledged records
  replace: {"self.disk.read(), 0": "self.disk.read().rstrip(bytes(1)), 0"}
empty-batch-ends-the-log:
  check: records-kept
  says: recovered \d+ of \d+ acknowledged records
  replace: {"self.disk.sync()": "self.disk.append(bytes(0 if records else 8))\n        self.disk.sync()"}
