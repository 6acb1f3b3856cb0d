"""Chain replication of registers: updates enter at the head, and the tail answers them and all reads.

The master never fails. It removes silent servers from the chain, and adds them behind the tail when they return.
It may take a living server for dead, so the tail answers reads only while it has a lease.
"""

import json

MASTER = "chain-master-0"
TICK = 0.1
LEASE = 0.5
SILENCE = 0.7  # It is longer than a lease, so the lease of a server has ended when the master removes it.


async def master(host):
    epoch = 0
    chain = dict.fromkeys(host.hosts("server"), 0)  # From head to tail, it has the epoch in which each was added.
    joining = None  # This tail has not yet reported that it has a copy of the history.
    heard = dict.fromkeys(chain, host.monotonic())
    while True:
        if ping := await host.receive("ping", timeout=TICK):
            heard[ping.sender] = host.monotonic()
            if ping.sender == joining and ping.body["joined"] == chain[joining]:
                joining = None
            elif ping.sender not in chain and joining is None:
                epoch += 1
                chain[ping.sender], joining = epoch, ping.sender
        for name in list(chain):
            copies = [other for other in chain if other not in (name, joining)]
            if host.monotonic() - heard[name] > SILENCE and copies:
                epoch += 1
                del chain[name]
                if name == joining:
                    joining = None
        host.show(epoch=epoch, chain=list(chain.items()))
        if ping:
            host.send(ping.sender, "config", {"epoch": epoch, "chain": list(chain.items()), "ping": ping.body})


class Server:
    def __init__(self, host):
        self.host = host
        self.epoch, self.chain, self.lease = -1, {}, float("-inf")
        self.waiting = {}
        self.joined, history = json.loads(host.disk.read("state") or "[0, []]")
        self.restore(history)
        self.show()

    def restore(self, history):
        self.history, self.values, self.latest = history, {}, {}
        for update in history:
            self.apply(update)

    def apply(self, update):
        self.latest[update["client"]] = update["id"]
        key, value = update["key"], update["value"]
        if update["f"] == "write":
            self.values[key] = value
            return None
        matches = self.values.get(key) == value[0]
        if matches:
            self.values[key] = value[1]
        return matches

    def show(self):
        history = [f"{update['client']}/{update['id']}" for update in self.history]
        self.host.show(epoch=self.epoch, joined=self.joined, history=history)

    async def save(self):
        await self.host.disk.replace("state", json.dumps([self.joined, self.history]).encode())

    def neighbor(self, step):
        names = list(self.chain)
        place = names.index(self.host.name) + step
        return names[place] if 0 <= place < len(names) else None

    def has_copy(self):
        """Say whether this server is in the chain, and has got its history since it was last added."""
        return self.chain.get(self.host.name) == self.joined

    def tick(self):
        self.host.send(MASTER, "ping", {"boot": self.host.boot, "at": self.host.monotonic(), "joined": self.joined})
        if self.host.name in self.chain and (predecessor := self.neighbor(-1)):
            length = len(self.history) if self.has_copy() else 0
            self.host.send(predecessor, "status", {"epoch": self.epoch, "length": length, "copy": self.has_copy()})

    async def on_config(self, message):
        ping = message.body["ping"]
        if ping["boot"] == self.host.boot and message.body["epoch"] >= self.epoch:
            self.epoch, self.chain = message.body["epoch"], dict(message.body["chain"])
            self.lease = max(self.lease, ping["at"] + LEASE)
            self.host.show(epoch=self.epoch)

    async def on_request(self, message):
        if not self.chain:
            message.reply({"type": "fail", "error": "the chain is not known yet"})
            return
        self.waiting[message.sender] = message
        request = {"value": None, **message.body, "client": message.sender, "origin": self.host.name}
        if message.kind == "read":
            self.host.send(list(self.chain)[-1], "query", request)
        else:
            self.host.send(next(iter(self.chain)), "submit", request)

    on_read = on_write = on_cas = on_request

    def answer(self, request, value):
        self.host.send(request["origin"], "result", {"client": request["client"], "id": request["id"], "value": value})

    async def on_result(self, message):
        client = message.body["client"]
        if client in self.waiting and self.waiting[client].body["id"] == message.body["id"]:
            self.waiting.pop(client).reply({"type": "ok", "value": message.body["value"]})

    async def on_query(self, message):
        is_tail = self.has_copy() and self.neighbor(1) is None
        if is_tail and self.host.monotonic() < self.lease:
            self.answer(message.body, self.values.get(message.body["key"]))

    async def on_submit(self, message):
        is_head = self.has_copy() and self.neighbor(-1) is None
        if is_head and message.body["id"] > self.latest.get(message.body["client"], -1):
            await self.extend([message.body])

    async def extend(self, updates):
        first = len(self.history)
        self.history += updates
        results = [self.apply(update) for update in updates]
        await self.save()
        self.show()
        if successor := self.neighbor(1):
            self.pass_on(successor, first)
        else:
            for update, result in zip(updates, results, strict=True):
                self.answer(update, result)

    def pass_on(self, successor, first):
        self.host.send(successor, "update", {"epoch": self.epoch, "first": first, "updates": self.history[first:]})

    async def on_status(self, message):
        lacks = message.body["length"] < len(self.history) or not message.body["copy"]
        if message.body["epoch"] == self.epoch and self.has_copy() and lacks:
            self.pass_on(message.sender, message.body["length"])

    async def on_update(self, message):
        if message.body["epoch"] != self.epoch:
            return
        first, updates = message.body["first"], message.body["updates"]
        if self.has_copy():
            if first <= len(self.history) < first + len(updates):
                await self.extend(updates[len(self.history) - first :])
        elif first == 0:
            self.joined = self.chain[self.host.name]
            self.restore(updates)
            await self.save()
            self.show()


async def server(host):
    state = Server(host)
    next_tick = host.monotonic()
    while True:
        if host.monotonic() >= next_tick:
            next_tick = host.monotonic() + TICK
            state.tick()
        if message := await host.receive(timeout=TICK / 2):
            await getattr(state, f"on_{message.kind}")(message)
