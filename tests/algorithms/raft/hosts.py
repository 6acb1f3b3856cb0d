"""Raft as in Figure 2 of the paper, with registers as its state machine. Reads go through the log too."""

import json

HEARTBEAT = 0.1
ELECTION_TIMEOUT = (0.3, 0.6)


class Server:
    def __init__(self, host):
        self.host = host
        self.saved = host.disk.read("state")
        # An entry of the log is [term, operation, key, value]. Indexes count from 1.
        self.term, self.voted_for, self.log = json.loads(self.saved or "[0, null, []]")
        self.role = "follower"
        self.commit = self.applied = 0
        self.registers = {}
        self.votes = set()
        self.next_index, self.match_index = {}, {}
        self.waiting = {}  # index -> the term of the entry, and the request that it came from
        self.outbox = []
        self.reset_election_timer()

    async def run(self):
        while True:
            message = await self.host.receive(timeout=max(0, self.deadline - self.host.monotonic()))
            if message is not None:
                self.handle(message)
            if message is None or self.host.monotonic() >= self.deadline:
                self.on_timeout()
            await self.save()
            self.host.show(role=self.role, term=self.term, log=self.log, commit=self.commit)
            self.apply()
            self.flush()

    async def save(self):
        state = json.dumps([self.term, self.voted_for, self.log]).encode()
        if state != self.saved:
            await self.host.disk.replace("state", state)
            self.saved = state

    def send(self, to, kind, **body):
        """Messages wait in the outbox until the state that they follow from is on the disk."""
        self.outbox.append((to, kind, {"term": self.term, **body}))

    def flush(self):
        for to, kind, body in self.outbox:
            self.host.send(to, kind, body)
        self.outbox = []

    def term_at(self, index):
        return self.log[index - 1][0] if index else 0

    def is_majority(self, count):
        return 2 * count > len(self.host.peers) + 1

    def reset_election_timer(self):
        self.deadline = self.host.monotonic() + self.host.random.uniform(*ELECTION_TIMEOUT)

    def handle(self, message):
        if message.kind in ("read", "write", "cas"):
            self.on_request(message)
            return
        if message.body["term"] > self.term:
            if self.role == "leader":
                self.reset_election_timer()
            self.term, self.voted_for, self.role = message.body["term"], None, "follower"
        getattr(self, f"on_{message.kind}")(message.sender, **message.body)

    def on_timeout(self):
        if self.role == "leader":
            self.replicate()
            return
        self.term, self.voted_for, self.role = self.term + 1, self.host.name, "candidate"
        self.votes = {self.host.name}
        self.reset_election_timer()
        for peer in self.host.peers:
            self.send(peer, "request_vote", last_term=self.term_at(len(self.log)), last_index=len(self.log))

    def on_request_vote(self, candidate, term, last_term, last_index):
        up_to_date = (last_term, last_index) >= (self.term_at(len(self.log)), len(self.log))
        granted = term == self.term and self.voted_for in (None, candidate) and up_to_date
        if granted:
            self.voted_for = candidate
            self.reset_election_timer()
        self.send(candidate, "vote", granted=granted)

    def on_vote(self, voter, term, granted):
        if self.role == "candidate" and term == self.term and granted:
            self.votes.add(voter)
            if self.is_majority(len(self.votes)):
                self.role = "leader"
                self.next_index = dict.fromkeys(self.host.peers, len(self.log) + 1)
                self.match_index = dict.fromkeys(self.host.peers, 0)
                self.replicate()

    def replicate(self):
        self.deadline = self.host.monotonic() + HEARTBEAT
        for peer in self.host.peers:
            self.send_entries(peer)

    def send_entries(self, peer):
        prev = self.next_index[peer] - 1
        self.send(peer, "append", prev=prev, prev_term=self.term_at(prev), entries=self.log[prev:], commit=self.commit)

    def on_append(self, leader, term, prev, prev_term, entries, commit):
        if term < self.term:
            self.send(leader, "append_reply", success=False, index=prev)
            return
        self.role = "follower"
        self.reset_election_timer()
        if prev > len(self.log) or self.term_at(prev) != prev_term:
            self.send(leader, "append_reply", success=False, index=self.commit)
            return
        for index, entry in enumerate(entries, prev + 1):
            if index > len(self.log) or self.term_at(index) != entry[0]:
                self.log[index - 1 :] = [entry]
        self.commit = max(self.commit, min(commit, prev + len(entries)))
        self.send(leader, "append_reply", success=True, index=prev + len(entries))

    def on_append_reply(self, peer, term, success, index):
        """After a success the logs match up to `index`. After a refusal it says from where to try again."""
        if self.role != "leader" or term != self.term:
            return
        if success:
            self.match_index[peer] = max(self.match_index[peer], index)
            self.next_index[peer] = self.match_index[peer] + 1
            self.advance_commit()
        elif index + 1 < self.next_index[peer]:
            self.next_index[peer] = index + 1
            self.send_entries(peer)

    def advance_commit(self):
        for index in range(self.commit + 1, len(self.log) + 1):
            copies = 1 + sum(match >= index for match in self.match_index.values())
            if self.is_majority(copies) and self.term_at(index) == self.term:
                self.commit = index

    def on_request(self, request):
        if self.role != "leader":
            request.reply({"type": "fail", "error": "not the leader"})
            return
        self.log.append([self.term, request.kind, request.body["key"], request.body.get("value")])
        self.waiting[len(self.log)] = (self.term, request)
        self.replicate()

    def apply(self):
        while self.applied < self.commit:
            self.applied += 1
            term, operation, key, value = self.log[self.applied - 1]
            result = self.execute(operation, key, value)
            if self.applied in self.waiting:
                asked_in, request = self.waiting.pop(self.applied)
                if asked_in == term:
                    request.reply({"type": "ok", "value": result})
                else:
                    request.reply({"type": "fail", "error": "another leader has replaced the entry"})

    def execute(self, operation, key, value):
        if operation == "read":
            return self.registers.get(key)
        if operation == "write":
            self.registers[key] = value
            return None
        matches = self.registers.get(key) == value[0]
        if matches:
            self.registers[key] = value[1]
        return matches


async def run(host):
    await Server(host).run()
