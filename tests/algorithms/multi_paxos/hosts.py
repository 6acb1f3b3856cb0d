"""Multi-Paxos: each server is a proposer, an acceptor and a learner of one log of commands on registers."""

import json
import zlib

TICK = 0.1
RETRY = 0.25
PATIENCE = 1.0
ELECTION = 0.4
STAGGER = 0.2  # Each server waits this much longer than the one before it, so that candidates seldom duel.


class Server:
    def __init__(self, host):
        self.host = host
        self.servers = host.hosts("server")
        self.majority = len(self.servers) // 2 + 1
        self.promised = [0, ""]  # A ballot is a round and the name of its proposer.
        self.accepted = {}  # It has the ballot and the command of each slot. The command None does nothing.
        self.role, self.promises, self.proposals, self.votes, self.next_slot = "follower", {}, {}, {}, 0
        self.chosen, self.log, self.values, self.latest = {}, [], {}, {}
        self.waiting = {}
        self.postpone_election()

    async def recover(self):
        intact = b""
        for line in self.host.disk.read("acceptor").splitlines(keepends=True):
            if line[:8] != b"%08x" % zlib.crc32(line[8:]):
                break
            intact += line
            kind, ballot, slot, command = json.loads(line[8:])
            if kind == "promise":
                self.promised = ballot
            else:
                self.accepted[slot] = [ballot, command]
        await self.host.disk.replace("acceptor", intact)

    def record(self, kind, ballot, slot=None, command=None):
        line = json.dumps([kind, ballot, slot, command]).encode() + b"\n"
        self.host.disk.append("acceptor", b"%08x" % zlib.crc32(line) + line)

    def broadcast(self, kind, **body):
        for server in self.servers:
            self.host.send(server, kind, {"ballot": self.promised, **body})

    def postpone_election(self):
        self.election = self.host.monotonic() + ELECTION + STAGGER * self.servers.index(self.host.name)

    async def promise(self, ballot):
        if ballot > self.promised:
            self.promised, self.role = ballot, "follower"
            self.record("promise", ballot)
            await self.host.disk.sync("acceptor")
            self.postpone_election()

    async def admit(self, message):
        """Follow the sender of a message, unless its ballot is outdated."""
        if message.body["ballot"] < self.promised:
            self.host.send(message.sender, "reject", {"ballot": self.promised})
            return False
        await self.promise(message.body["ballot"])
        self.postpone_election()
        return True

    async def tick(self):
        now = self.host.monotonic()
        if self.role == "leader":
            self.broadcast("heartbeat", chosen=len(self.log))
            for slot, command in self.proposals.items():
                self.broadcast("accept", slot=slot, command=command)
        elif now >= self.election:
            await self.promise([self.promised[0] + 1, self.host.name])
            self.role, self.promises = "candidate", {}
            self.broadcast("prepare", first=len(self.log))
        for request in self.waiting.values():
            if now - request["sent"] >= RETRY and now - request["arrived"] < PATIENCE:
                self.forward(request)

    async def on_request(self, message):
        command = [message.sender, message.body["id"], message.kind, message.body["key"], message.body.get("value")]
        self.waiting[message.sender] = {"message": message, "command": command, "arrived": self.host.monotonic()}
        self.forward(self.waiting[message.sender])

    on_read = on_write = on_cas = on_request

    def forward(self, request):
        request["sent"] = self.host.monotonic()
        if leader := self.promised[1]:
            self.host.send(leader, "forward", request["command"])

    async def on_forward(self, message):
        if self.role == "leader" and message.body not in self.proposals.values():
            self.propose(self.next_slot, message.body)
            self.next_slot += 1

    async def on_prepare(self, message):
        if await self.admit(message):
            accepted = [[slot, *vote] for slot, vote in self.accepted.items() if slot >= message.body["first"]]
            self.host.send(message.sender, "promise", {"ballot": self.promised, "accepted": accepted})

    async def on_promise(self, message):
        if self.role != "candidate" or message.body["ballot"] != self.promised:
            return
        self.promises[message.sender] = message.body["accepted"]
        if len(self.promises) < self.majority:
            return
        ballots, commands = {}, {}
        for accepted in self.promises.values():
            for slot, ballot, command in accepted:
                if slot not in ballots or ballot > ballots[slot]:
                    ballots[slot], commands[slot] = ballot, command
        self.role, self.proposals, self.votes = "leader", {}, {}
        self.next_slot = max(len(self.log), max(commands, default=-1) + 1)
        for slot in range(len(self.log), self.next_slot):
            self.propose(slot, commands.get(slot))

    def propose(self, slot, command):
        self.proposals[slot], self.votes[slot] = command, []
        self.broadcast("accept", slot=slot, command=command)

    async def on_accept(self, message):
        if await self.admit(message):
            slot, command = message.body["slot"], message.body["command"]
            if self.accepted.get(slot) != [self.promised, command]:
                self.accepted[slot] = [self.promised, command]
                self.record("accept", self.promised, slot, command)
                await self.host.disk.sync("acceptor")
            self.host.send(message.sender, "accepted", {"ballot": self.promised, "slot": slot})

    async def on_accepted(self, message):
        slot = message.body["slot"]
        if self.role == "leader" and message.body["ballot"] == self.promised and slot in self.proposals:
            self.votes[slot].append(message.sender)
            if len(set(self.votes[slot])) >= self.majority:
                self.learn(slot, self.proposals.pop(slot))
                self.broadcast("heartbeat", chosen=len(self.log))

    async def on_reject(self, message):
        await self.promise(message.body["ballot"])

    async def on_heartbeat(self, message):
        if not await self.admit(message):
            return
        while (slot := len(self.log)) < message.body["chosen"]:
            if slot not in self.accepted or self.accepted[slot][0] != message.body["ballot"]:
                self.host.send(message.sender, "fetch", slot)
                break
            self.learn(slot, self.accepted[slot][1])

    async def on_fetch(self, message):
        self.host.send(message.sender, "chosen", {"first": message.body, "commands": self.log[message.body :]})

    async def on_chosen(self, message):
        # The heartbeats of a leader vouch for its own proposals, so it must not learn what a later leader has chosen.
        if self.role == "follower":
            for slot, command in enumerate(message.body["commands"], message.body["first"]):
                self.learn(slot, command)

    def learn(self, slot, command):
        self.chosen[slot] = command
        while len(self.log) in self.chosen:
            self.log.append(self.chosen[len(self.log)])
            if self.log[-1] is not None:
                self.execute(*self.log[-1])

    def execute(self, client, number, kind, key, value):
        if number <= self.latest.get(client, -1):
            return
        self.latest[client] = number
        result = None
        if kind == "read":
            result = self.values.get(key)
        elif kind == "write":
            self.values[key] = value
        elif result := self.values.get(key) == value[0]:
            self.values[key] = value[1]
        if client in self.waiting and self.waiting[client]["command"][1] == number:
            self.waiting.pop(client)["message"].reply({"type": "ok", "value": result})


async def run(host):
    server = Server(host)
    await server.recover()
    next_tick = host.monotonic()
    while True:
        if message := await host.receive(timeout=TICK / 2):
            await getattr(server, f"on_{message.kind}")(message)
        if host.monotonic() >= next_tick:
            next_tick = host.monotonic() + TICK
            await server.tick()
        host.show(role=server.role, ballot=server.promised, next_slot=server.next_slot, log=server.log)
