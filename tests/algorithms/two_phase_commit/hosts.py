"""Two-phase commit with presumed abort. The coordinator starts one transaction after the other."""

import asyncio
import itertools
import zlib

COORDINATOR = "coordinator-0"
VOTE_TIMEOUT = 0.5
ASK_INTERVAL = 0.5
PAUSE = 0.2
WILLINGNESS = 0.9  # the chance that a participant can do its part


class Log:
    """The durable state of each transaction. A record has a checksum, because a crash may tear it."""

    def __init__(self, disk):
        self.disk = disk
        self.states = {}

    async def recover(self):
        whole = b""
        for line in self.disk.read("log").split(b"\n"):
            checksum, _, record = line.partition(b" ")
            if checksum == b"%d" % zlib.crc32(record) and record:
                transaction, state = record.decode().split()
                self.states[transaction] = state
                whole += line + b"\n"
        # This drops a torn record, and makes durable what has survived without a sync.
        await self.disk.replace("log", whole)

    async def write(self, transaction, state):
        record = f"{transaction} {state}".encode()
        self.disk.append("log", b"%d %s\n" % (zlib.crc32(record), record))
        await self.disk.sync("log")
        self.states[transaction] = state


async def all_vote_yes(host, transaction):
    participants = host.hosts("participant")
    for name in participants:
        host.send(name, "prepare", transaction)
    agreed = []
    deadline = host.monotonic() + VOTE_TIMEOUT
    while len(agreed) < len(participants):
        vote = await host.receive("vote", timeout=max(0, deadline - host.monotonic()))
        if vote is None:
            return False
        if vote.body["transaction"] != transaction:
            continue
        if not vote.body["yes"]:
            return False
        if vote.sender not in agreed:
            agreed.append(vote.sender)
    return True


async def coordinator(host):
    log = Log(host.disk)
    await log.recover()
    undecided = set()

    async def answer_inquiries():
        while True:
            inquiry = await host.receive("inquire")
            if inquiry.body not in undecided:
                host.send(inquiry.sender, log.states.get(inquiry.body, "abort"), inquiry.body)

    async def run_transactions():
        for number in itertools.count(1):
            await asyncio.sleep(PAUSE)
            transaction = f"t{host.boot}.{number}"
            undecided.add(transaction)
            outcome = "commit" if await all_vote_yes(host, transaction) else "abort"
            if outcome == "commit":
                await log.write(transaction, "commit")
            undecided.remove(transaction)
            host.decide(outcome, transaction)
            for name in host.hosts("participant"):
                host.send(name, outcome, transaction)

    await asyncio.gather(answer_inquiries(), run_transactions())


async def participant(host):
    log = Log(host.disk)
    await log.recover()
    in_doubt = {transaction: 0 for transaction, state in log.states.items() if state == "prepared"}  # -> when to ask

    async def prepare(transaction):
        if transaction not in log.states:
            await log.write(transaction, "prepared" if host.random.random() < WILLINGNESS else "abort")
        state = log.states[transaction]
        if state == "prepared":
            in_doubt[transaction] = host.monotonic() + ASK_INTERVAL
            host.decide("prepared", transaction)
        elif state == "abort":
            host.decide("abort", transaction)
        host.send(COORDINATOR, "vote", {"transaction": transaction, "yes": state != "abort"})

    async def finish(transaction, outcome):
        if log.states.get(transaction) == "prepared":
            host.decide(outcome, transaction)
            await log.write(transaction, outcome)
            in_doubt.pop(transaction, None)

    while True:
        for transaction, due in list(in_doubt.items()):
            if host.monotonic() >= due:
                in_doubt[transaction] = host.monotonic() + ASK_INTERVAL
                host.send(COORDINATOR, "inquire", transaction)
        message = await host.receive("prepare", "commit", "abort", timeout=ASK_INTERVAL)
        if message is not None and message.kind == "prepare":
            await prepare(message.body)
        elif message is not None:
            await finish(message.body, message.kind)
