"""Lab 12 in another design: a client that follows hints, commands in batches, and sessions as dataclasses."""

import logging
from collections import deque
from dataclasses import dataclass

SEPARATOR = ","
log = logging.getLogger("kv")


class Client:
    def __init__(self, host):
        self.host, self.request, self.serial = host, None, 0
        self.target = self.turn = host.rng.choice(host.servers)

    def ask(self, operation):
        self.serial += 1
        self.request = {"type": "request", "serial": self.serial, "operation": operation}
        self.send()

    def send(self):
        self.host.send(self.target, self.request)
        self.host.set_timer(0.1)

    def tick(self):
        servers = self.host.servers
        # A hint leaves `turn` alone, or a stale one could keep the client among the servers of a minority.
        self.target = self.turn = servers[(servers.index(self.turn) + 1) % len(servers)]
        self.send()

    def step(self, src, message):
        if not self.request or message["serial"] != self.serial:
            return
        if message["type"] == "result":
            self.request, self.target = None, src
            self.host.set_timer(None)
            self.host.answer(message["result"])
        elif src == self.target and message["leader"]:
            self.target = message["leader"]
            self.send()


@dataclass
class Session:
    serial: int = 0
    result: object = None


class Server:
    def __init__(self, host):
        self.host, self.data, self.sessions = host, {}, {}
        self.batch, self.waiting, self.times = {}, set(), deque(maxlen=100)

    def role_changed(self):
        log.debug("%s follows %s", self.host.name, self.host.leader)
        self.waiting.clear()

    def step(self, src, message):
        serial = message["serial"]
        if self.sessions.get(src, Session()).serial == serial:
            self.reply(src)
        elif not self.host.leads:
            self.host.send(src, {"type": "hint", "serial": serial, "leader": self.host.leader})
        elif (src, serial) not in self.waiting and serial > self.sessions.get(src, Session()).serial:
            if not self.batch:
                self.host.set_timer(0.02)
            self.waiting.add((src, serial))
            self.batch[f"{src} {serial}"] = message["operation"]

    def tick(self):
        self.host.propose(self.batch)
        self.batch = {}

    def apply(self, batch):
        for name, (kind, key, *values) in batch.items():
            client, serial = name.split()[0], int(name.split()[1])
            session = self.sessions.setdefault(client, Session())
            self.times.append(self.host.now)
            if serial > session.serial:
                old = self.data.get(key, "")
                session.serial = serial
                session.result = old if kind == "get" else old == values[0] if kind == "cas" else None
                if kind == "put" or session.result is True:
                    self.data[key] = values[-1]
                elif kind == "append":
                    self.data[key] = SEPARATOR.join([old, *values])
            if (client, serial) in self.waiting:
                self.waiting.remove((client, serial))
                self.reply(client)

    def reply(self, client):
        session = self.sessions[client]
        self.host.send(client, {"type": "result", "serial": session.serial, "result": session.result})
