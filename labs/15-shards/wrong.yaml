sessions-stay-behind:
  check: applied-once
  says: more than once
  replace: {"self.host.group, number, shard])": 'self.host.group, number, {**shard, "sessions": {}}])'}
lock-stays-behind:
  check: all-or-nothing
  says: "that appended .*, but not"
  replace: {"self.host.group, number, shard])": 'self.host.group, number, {**shard, "lock": None}])'}
old-copy-of-a-shard-taken:
  check: appends-kept
  says: whose append was answered
  replace: {"if index not in self.arrived or number > self.arrived[index]:": "if index not in self.shards:"}
old-receipt-deletes:
  check: answers-resume
  says: still waits
  replace: {" and self.leaving[index][1] == number": ""}
never-deleted:
  check: old-owner-deletes
  says: bytes more than before
  replace: {"            del self.leaving[index]": "            self.arrived[-1 - index] = self.leaving.pop(index)"}
shards-never-move:
  check: owner-serves
  says: still waits
  replace:
    "        self.owners = owners\n": "        self.owners = self.owners if number else owners\n"
    "        self.number, self.owners = number, owners\n": "        self.number, self.owners = number, self.owners if number else owners\n"
group-stops-during-a-move:
  check: others-go-on
  says: still waits
  replace: {"        if not shard:\n": "        if not shard or self.leaving:\n"}
lock-ignored-by-one-shard:
  check: strictly-serializable
  says: fits no order
  replace: {"            if shard[\"lock\"]:\n                return": "            if shard[\"lock\"] and index < max(shards_of(steps)):\n                return"}
locks-in-any-order:
  check: answers-resume
  says: still waits
  replace:
    "first = min(shards_of(self.steps))": "first = shards_of(self.steps)[0]"
    "if index < max(shards_of(steps)):": "if {index} != set(shards_of(steps)) and index == shards_of(steps)[0]:"
    "first = min(shards_of(steps))\n        if index > first:": "first = shards_of(steps)[0]\n        if index != first:"
    "last = max(shards_of(steps))": "last = (set(shards_of(steps)) - {shards_of(steps)[0]}).pop()"
only-the-client-repeats:
  check: answers-resume
  says: still waits
  replace:
    "            if shard[\"lock\"]:\n                self.pass_on(*shard[\"lock\"])\n": ""
    "            if shard[\"lock\"]:\n                return": |2-
                  if shard["lock"]:
                      if shard["lock"][0] == client:
                          self.pass_on(*shard["lock"])
                      return
lock-times-out:
  check: all-or-nothing
  says: "that appended .*, but not"
  replace:
    "                self.pass_on(*shard[\"lock\"])\n": |2
                      self.pass_on(*shard["lock"])
                      if self.locks.get(index) == shard["lock"]:
                          self.host.propose(["abort", index, self.locks.pop(index)])
                      else:
                          self.locks[index] = shard["lock"]
    "        self.host = host\n": "        self.host, self.locks = host, {}\n"
    "    def on_drop(": |2-
          def on_abort(self, index, lock):
              if index in self.shards and self.shards[index]["lock"] == lock:
                  self.shards[index]["lock"] = None

          def on_drop(
shard-in-every-answer:
  check: byte-budget
  says: bytes for a transaction on one shard
  replace:
    "[self.host.group, *shard[\"sessions\"][client]]": "[self.host.group, *shard[\"sessions\"][client], shard]"
    "group, number, results = message": "group, number, results, _ = message"
impatient:
  check: message-budget
  says: budget
  replace: {"self.steps])\n        self.host.set_timer(RETRY_SECONDS)": "self.steps])\n        self.host.set_timer(0.002)"}
old-request-gets-half-of-the-results:
  check: own-answer
  says: gave the answer
  replace: {"        if number < last:\n            return\n": ""}
reads-take-no-lock:
  check: strictly-serializable
  says: fits no order
  search: true
  replace:
    "            if index < max(shards_of(steps)):\n": |2
                  if index < max(shards_of(steps)) and all(step[0] == "get" for step in steps):
                      seen = {key: shard["data"].get(key, "") for _, key in steps if shard_of(key) == index}
                      higher = max(shards_of(steps))
                      return self.send(self.owners[higher], ["read", higher, client, number, steps, seen])
                  if index < max(shards_of(steps)):
    "    def on_done(": |2-
          def on_read(self, index, client, number, steps, seen):
              if self.host.leads and index in self.shards and not self.shards[index]["lock"]:
                  values = self.shards[index]["data"] | seen
                  self.host.send(client, [self.host.group, number, [values.get(key, "") for _, key in steps]])

          def on_done(
hundred-sessions-move:
  check: applied-once
  says: after a day and 150 clients and found .* more than once
  search: true
  replace: {"self.host.group, number, shard])": 'self.host.group, number, {**shard, "sessions": dict([*shard["sessions"].items()][-100:])}])'}
lock-ends-after-an-hour:
  check: strictly-serializable
  says: fits no order
  search: true
  replace:
    "                self.pass_on(*shard[\"lock\"])\n": |2
                      self.pass_on(*shard["lock"])
                      if self.host.now > self.since.setdefault(str(shard["lock"]), self.host.now) + 3600:
                          self.host.propose(["abort", index, shard["lock"]])
    "        self.host = host\n": "        self.host, self.since = host, {}\n"
    "    def on_drop(": |2-
          def on_abort(self, index, lock):
              if index in self.shards and self.shards[index]["lock"] == lock:
                  self.shards[index]["lock"] = None

          def on_drop(
reads-in-one-group-ignore-a-lock:
  check: strictly-serializable
  says: fits no order
  search: true
  replace:
    "            if index < max(shards_of(steps)):\n": |2
                  higher = max(shards_of(steps))
                  if index < higher and higher in self.shards and all(step[0] == "get" for step in steps):
                      self.execute(higher, client, number, steps, [None] * len(steps))
                      self.execute(index, client, number, steps, self.shards[higher]["sessions"][client][1])
                      return self.answer(shard, client)
                  if index < higher:
one-shard-leaves-at-a-time:
  check: others-go-on
  says: still waits for the answer
  search: true
  replace: {"        if index in self.shards and number >": "        if not self.leaving and index in self.shards and number >"}
new-leader-drops-the-move:
  check: answers-resume
  says: still waits for the answer
  search: true
  replace:
    "        self.host = host\n": "        self.host, self.followed = host, set()\n"
    "        for index in self.leaving:\n": "        for index in sorted(self.leaving.keys() - self.followed):\n"
    "self.shards.pop(index)]\n": |2
      self.shards.pop(index)]
                  self.followed = self.followed - {index} if self.host.leads else self.followed | {index}
steps-kept-for-the-other-shard:
  check: old-owner-deletes
  says: bytes more than before
  search: true
  replace:
    "        self.host = host\n": "        self.host, self.passed = host, {}\n"
    "        last = max(shards_of(steps))\n": "        last, self.passed[client, number] = max(shards_of(steps)), steps\n"
