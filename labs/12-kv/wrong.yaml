copies-recognized-before-the-log:
  check: applied-once
  says: more than once
  replace:
    "client not in self.sessions or number > self.sessions[client][0]": "True"
    "        self.host.propose([src, *message])": |2-
              if message[0] > self.sessions.get(src, [0])[0]:
                  self.host.propose([src, *message])
              elif self.host.leads:
                  self.host.send(src, self.sessions[src])
late-copy-taken-for-new:
  check: applied-once
  says: more than once
  replace: {"number > self.sessions": "number != self.sessions"}
new-number-at-retry:
  check: applied-once
  says: more than once
  replace: {"            self.targets = self.host.servers": "            self.targets, self.number = self.host.servers, self.number + 1"}
sessions-only-at-the-leader:
  check: applied-once
  says: more than once
  replace: {"client not in self.sessions or": "not self.host.leads or client not in self.sessions or"}
answer-before-commit:
  check: appends-kept
  says: whose append was answered
  replace:
    "        self.host.propose([src, *message])": |2-
              self.host.propose([src, *message])
              if self.host.leads and message[1][0] == "append":
                  self.host.send(src, [message[0], None])
leader-reads-alone:
  check: minority-silent
  says: although it reached only
  replace:
    "        self.host.propose([src, *message])": |2-
              if self.host.leads and message[1][0] == "get":
                  self.host.send(src, [message[0], self.execute(*message[1])])
              else:
                  self.host.propose([src, *message])
copy-of-cas-compared-again:
  check: one-order
  says: no order explains
  replace: {"client not in self.sessions or": 'operation[0] == "cas" or client not in self.sessions or'}
put-taken-for-idempotent:
  check: one-order
  says: no order explains
  replace: {"client not in self.sessions or": 'operation[0] == "put" or client not in self.sessions or'}
any-answer-taken:
  check: own-answer
  says: gave the answer
  replace: {" and number == self.number": ""}
stays-with-the-old-leader:
  check: answers-resume
  says: still waits
  replace: {"            self.targets = self.host.servers": "            pass"}
every-result-kept:
  check: small-sessions
  says: after 64 more
  replace: {"        if self.host.leads:": "        self.sessions[client, number] = True\n        if self.host.leads:"}
impatient:
  check: message-budget
  says: budget
  replace: {RETRY_SECONDS = 0.4: RETRY_SECONDS = 0.01}
store-in-every-command:
  check: byte-budget
  says: bytes for an operation
  replace: {"[src, *message]": "[src, *message, self.data]", "operation = command": "operation, _ = command"}
leader-forgotten:
  check: quick-answers
  says: seconds for an operation
  replace: {"None, [src]": "None, [self.host.rng.choice(self.host.servers)]"}
get-waits-for-an-earlier-command:
  check: one-order
  says: no order explains
  search: true
  replace:
    "self.sessions = host, {}, {}": "self.sessions, self.open, self.gets = host, {}, {}, None, {}"
    "        self.host.propose([src, *message])": |2-
              if self.open and message[1][0] == "get":
                  self.gets[src] = message
              elif self.host.leads:
                  self.open = [src, *message]
                  self.host.propose(self.open)

          def role_changed(self):
              self.open, self.gets = None, {}
    "    def execute(": |2-
              if command == self.open:
                  for reader, (serial, get) in self.gets.items():
                      self.host.send(reader, [serial, self.execute(*get)])
                  self.role_changed()

          def execute(
five-hundred-sessions:
  check: applied-once
  says: after 1,100 clients and found .* more than once
  search: true
  replace: {"        if self.host.leads:": "        if len(self.sessions) > 500:\n            del self.sessions[next(iter(self.sessions))]\n        if self.host.leads and client in self.sessions:"}
sessions-expire-with-entries:
  check: applied-once
  says: after 2,200 (clients|operations) and found .* more than once
  search: true
  replace:
    "self.sessions = host, {}, {}": "self.sessions, self.seen, self.index = host, {}, {}, {}, 0"
    "        if client not in self.sessions or": |2-
              self.index += 1
              age, self.seen[client] = self.index - self.seen.get(client, 0), self.index
              if age > 2000 or client not in self.sessions or
ids-of-32-bits:
  check: appends-kept
  says: has only about [\d,]+ IDs
  search: true
  replace:
    "        self.targets = host.servers": "        self.targets, self.id = host.servers, host.rng.getrandbits(32)"
    "[self.number, self.operation]": "[self.id, self.number, self.operation]"
    "client, number, operation = command": "src, client, number, operation = command"
    "self.host.send(client,": "self.host.send(src,"
only-recent-results-kept:
  check: own-answer
  says: with None after 150 clients, not True
  search: true
  replace: {"        if self.host.leads:": "        for old in [*self.sessions.values()][-101:-100]:\n            old[1] = None\n        if self.host.leads:"}
failed-cas-not-recorded:
  check: one-order
  says: no order explains
  search: true
  replace:
    "        if client not in self.sessions or": |2-
              if operation[0] == "cas" and number > self.sessions.get(client, [0])[0] and self.execute("get", operation[1]) != operation[2]:
                  return self.host.send(client, [number, False]) if self.host.leads else None
              if client not in self.sessions or
barriers-counted-anew-after-a-restart:
  check: one-order
  says: no order explains
  search: true
  replace:
    "self.sessions = host, {}, {}": "self.sessions, self.count, self.gets = host, {}, {}, 0, {}"
    "        self.host.propose([src, *message])": |2-
              if message[1][0] != "get":
                  self.host.propose([src, *message])
              elif self.host.leads:
                  self.count += 1
                  self.gets[self.count] = [src, *message]
                  self.host.propose([self.host.name, self.count, None])
    "        if client not in self.sessions or": |2-
              if operation is None:
                  if client == self.host.name and number in self.gets:
                      reader, serial, get = self.gets.pop(number)
                      self.host.send(reader, [serial, self.execute(*get)])
                  return
              if client not in self.sessions or
put-of-the-same-value-skips-the-log:
  check: minority-silent
  says: although it reached only
  search: true
  replace:
    "        self.host.propose([src, *message])": |2-
              name, key, *values = message[1]
              if self.host.leads and name == "put" and [self.data.get(key)] == values:
                  return self.host.send(src, [message[0], None])
              self.host.propose([src, *message])
pause-grows-slowly:
  check: answers-resume
  says: still waits for the answer to .* after a long fault
  search: true
  replace:
    "        self.number += 1\n": "        self.number += 1\n        self.pause = RETRY_SECONDS\n"
    "        self.host.set_timer(RETRY_SECONDS)": "        self.pause += 0.01\n        self.host.set_timer(self.pause)"
late-requests-kept-by-followers:
  check: small-sessions
  says: after 64 more
  search: true
  replace:
    "self.sessions = host, {}, {}": "self.sessions, self.asked = host, {}, {}, set()"
    "        self.host.propose(": "        self.asked.add((src, message[0]))\n        self.host.propose("
    "        if self.host.leads:\n": "        self.asked.discard((client, number))\n        if self.host.leads:\n"
round-through-the-servers-too-slow:
  check: answers-resume
  says: still waits for the answer to .* after a long fault
  search: true
  replace:
    "        self.number += 1\n": "        self.number += 1\n        self.tries = 0\n"
    "            self.targets = self.host.servers\n            self.send()": "            self.tries += 1\n            self.targets = [self.host.servers[self.tries % 4]]\n            self.send()"
    "set_timer(RETRY_SECONDS)": "set_timer(8 if self.tries > 200 else RETRY_SECONDS)"
