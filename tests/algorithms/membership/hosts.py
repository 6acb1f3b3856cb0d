"""SWIM: members probe each other, suspect those that do not answer, and spread the news on their probes.

Only a member itself raises its incarnation, to refute a rumor. News is repeated only a few times, so members also
exchange their whole views now and then, which brings back those that were taken for dead.
"""

import asyncio
import itertools

PERIOD = 0.3
PING_TIMEOUT = 0.1
SUSPICION = 1.5
EXCHANGE = 1.0
RELAYS = 2
REPEATS = 6
RANK = {"alive": 0, "suspect": 1, "dead": 2}


class Member:
    def __init__(self, host):
        self.host = host
        self.incarnation = int(host.disk.read("incarnation") or 0)
        self.view = {name: [0, "alive"] for name in host.peers}
        self.news = {}  # It says how many more messages will carry the entry of a member.
        self.deadlines = {}
        self.refuting = asyncio.Lock()
        self.update(host.name, self.incarnation, "alive")

    def update(self, name, incarnation, status):
        self.view[name] = [incarnation, status]
        self.news[name] = REPEATS
        self.deadlines.pop(name, None)
        if status == "suspect":
            self.deadlines[name] = self.host.monotonic() + SUSPICION
        self.host.show(boot=self.host.boot, incarnation=self.incarnation, view=self.view)

    def gossip(self):
        entries = {name: self.view[name] for name in self.news}
        self.news = {name: left - 1 for name, left in self.news.items() if left > 1}
        return entries

    def consider(self, name, incarnation, status):
        known, known_status = self.view[name]
        if (incarnation, RANK[status]) > (known, RANK[known_status]):
            self.update(name, incarnation, status)

    async def merge(self, entries):
        for name, (incarnation, status) in entries.items():
            if name != self.host.name:
                self.consider(name, incarnation, status)
            elif status != "alive":
                await self.refute(incarnation)

    async def refute(self, incarnation):
        async with self.refuting:
            if incarnation == self.incarnation:
                await self.host.disk.replace("incarnation", b"%d" % (incarnation + 1))
                self.incarnation += 1
            self.update(self.host.name, self.incarnation, "alive")

    async def ask(self, name, kind, timeout, **body):
        """Send a message with the news, and say whether it was answered in time."""
        try:
            answer = await self.host.call(name, kind, {"entries": self.gossip(), **body}, timeout=timeout)
        except TimeoutError:
            return False
        await self.merge(answer.body)
        return True

    def living(self):
        return [name for name in self.host.peers if self.view[name][1] != "dead"]

    async def probe(self, target):
        incarnation = self.view[target][0]
        if await self.ask(target, "ping", PING_TIMEOUT):
            return
        others = [name for name in self.living() if name != target]
        relays = self.host.random.sample(others, min(RELAYS, len(others)))
        asked = [self.ask(relay, "ping-req", PERIOD - PING_TIMEOUT, target=target) for relay in relays]
        if not any(await asyncio.gather(*asked)):
            self.consider(target, incarnation, "suspect")

    async def keep_probing(self):
        targets = []
        while True:
            if not targets:
                targets = self.living()
                self.host.random.shuffle(targets)
            probes = [self.probe(targets.pop())] if targets else []
            await asyncio.gather(asyncio.sleep(PERIOD), *probes)
            for name, deadline in list(self.deadlines.items()):
                if self.host.monotonic() >= deadline:
                    self.update(name, self.view[name][0], "dead")

    async def keep_exchanging(self):
        for peer in itertools.cycle(self.host.random.sample(self.host.peers, len(self.host.peers))):
            await asyncio.sleep(EXCHANGE)
            await self.ask(peer, "exchange", PERIOD, entries=self.view)

    async def answer(self, message):
        await self.merge(message.body["entries"])
        if message.kind == "exchange":
            message.reply(self.view)
        elif message.kind == "ping" or await self.ask(message.body["target"], "ping", PING_TIMEOUT):
            message.reply(self.gossip())


async def run(host):
    member = Member(host)
    async with asyncio.TaskGroup() as tasks:
        tasks.create_task(member.keep_probing())
        tasks.create_task(member.keep_exchanging())
        while True:
            tasks.create_task(member.answer(await host.receive("ping", "ping-req", "exchange")))
