"""Hosts for test_host_clients.py. Host 0 performs all operations and keeps them on its disk; the others forward."""

import asyncio
import json


class Data:
    def __init__(self):
        self.values, self.locks, self.counter = {}, {}, 0

    def perform(self, request, now):
        f, key, value = request["f"], request.get("key"), request.get("value")
        self.now = now
        if f == "read":
            return self.values.get(key)
        return getattr(self, f)(key, value)

    def write(self, key, value):
        self.values[key] = value

    def cas(self, key, value):
        matches = self.values.get(key) == value[0]
        if matches:
            self.values[key] = value[1]
        return matches

    def txn(self, _, steps):
        done = []
        for name, key, value in steps:
            if name != "r":
                self.values[key] = value if name == "w" else [*self.values.get(key, ()), value]
            done.append([name, key, self.values.get(key) if name == "r" else value])
        return done

    def add(self, key, value):
        self.values[key] = self.values.get(key, 0) + value if key.startswith("counter") else self.extended(key, value)

    def extended(self, key, value):
        return [*self.values.get(key, ()), value]

    def init(self, key, balances):
        self.values.setdefault(key, balances)

    def transfer(self, key, value):
        (source, target, amount), balances = value, self.values[key]
        if balances[source] < amount:
            return False
        balances[source] -= amount
        balances[target] += amount
        return True

    def enqueue(self, key, value):
        self.values[key] = self.extended(key, value)

    def dequeue(self, key, _):
        return self.values[key].pop(0) if self.values.get(key) else None

    def acquire(self, key, value):
        if key in self.locks and self.locks[key][1] > self.now:
            return False
        self.locks[key] = (value[0], self.now + value[1])
        return self.generate(key, None)

    def release(self, key, owner):
        return self.locks.get(key, (None,))[0] == owner and bool(self.locks.pop(key))

    def generate(self, *_):
        self.counter += 1
        return self.counter

    def send(self, key, value):
        self.values[key] = self.extended(key, value)
        return len(self.values[key]) - 1

    def poll(self, _, positions):
        return [[key, list(enumerate(self.values.get(key, ())))[offset:]] for key, offset in positions]


async def run(host, mistake="", answer=None):
    if mistake == "stops" and host.boot > 1:
        return
    first = host.hosts()[0]
    if host.name == first:
        await serve(host, mistake, answer)
    while True:
        message = await host.receive()
        if mistake == "only-the-first":
            message.reply({"type": "fail", "error": "not the leader"})
        else:
            asyncio.ensure_future(forward(host, first, message))


async def forward(host, first, message):
    reply = await host.call(first, message.kind, message.body)
    message.reply({**reply.body, "id": message.body["id"]})


async def serve(host, mistake, wrong_answer):
    data = Data()
    for line in host.disk.read("log").split(b"\n")[:-1] if mistake != "forgets" else ():
        data.perform(*json.loads(line))
    while True:
        message = await (host.receive("read", "write") if mistake == "no-cas" else host.receive())
        entry = json.dumps([message.body, host.now()])
        host.disk.append("log", entry.encode() + b"\n")
        await host.disk.sync("log")
        answer = {"type": "ok", "value": data.perform(*json.loads(entry))}
        if mistake == "sends":
            host.send(message.sender, "answer", answer)
        message.reply(wrong_answer if mistake == "answer" else answer)
