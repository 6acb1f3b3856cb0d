"""Clients and a server on a network that loses, repeats and delays."""

from __future__ import annotations

from collections import Counter, defaultdict
from functools import partial
from math import inf

from cluster.labs.shells import Object
from cluster.labs.shells.once import Client, ClientShell, ServerShell, receipt
from cluster.labs.simulation import Simulation

RULES = {
    "all-answered": ("Every operation gets its result in the end", "the lab's text"),
    "executed-once": ("An operation takes effect once", "Raft thesis 6.3"),
    "right-answer": ("A client gets the result of its own operation, once", "Raft thesis 6.3"),
    "bounded-memory": ("The server remembers one answer for each client", "Raft thesis 6.3"),
    "retries-in-time": ("A request is repeated after the agreed time", "the lab's text"),
}
CLIENTS, OPERATIONS, PATIENCE = 3, 12, 60


class Service:
    def __init__(self, sim: Simulation) -> None:
        self.sim, self.shell = sim, sim.start("server", ServerShell)
        self.asked: Counter[str] = Counter()
        self.effects: dict[str, list[tuple[float, str]]] = defaultdict(list)
        """By operation: times and results."""
        self.arrived = self._executed = 0
        self.shell.boot()

    def receive(self, caller: Caller, message: Object) -> None:
        sim = self.sim
        self.arrived += 1
        step = self.shell.step(caller.name, message, sim.now)
        for operation in step.executed:
            self._executed += 1
            effects = self.effects[operation]
            when = f"at {effects[-1][0]:.3f} s and again at {sim.now:.3f} s" if effects else "unasked"
            text = f"server executed {operation!r} {when}"
            sim.require(len(effects) < self.asked[operation], "executed-once", text, f"{caller.name} pays twice")
            effects.append((sim.now, receipt(self._executed)))
        if step.reply is not None:
            sim.send("server", caller.name, "once.reply", step.reply, caller.receive)


class Caller:
    """`operation`: under way, or ""."""

    def __init__(self, service: Service, name: str) -> None:
        self.sim, self.service, self.name = service.sim, service, name
        self.operation = ""
        self.waits: list[float] = []
        self._deadline, self._sent = inf, 0.0
        self._shell = self.sim.start(name, ClientShell)
        self._shell.boot()

    def work(self, goal: int) -> None:
        self._goal, self._since = goal, self.sim.now
        self.operation = f"{self.name} pays {len(self.waits) * 2 // 3}" if len(self.waits) < goal else ""
        if self.operation:
            self.service.asked[self.operation] += 1
            self._take(self._shell.ask(self.operation, self.sim.now))

    def receive(self, message: Object) -> None:
        self._take(self._shell.step(message, self.sim.now))

    def _tick(self, deadline: float) -> None:
        if deadline != self._deadline:
            return
        sim, agreed = self.sim, self.sim.parameters.get("retry_seconds", 0.1)
        step, waited = self._shell.tick(sim.now), sim.now - self._sent
        sim.require_later(self.name, step.deadline, sim.now)
        if step.message is not None:
            text = f"{self.name} sent its request again after {waited:.3f} s, not {agreed:g} s"
            sim.require(abs(waited - agreed) < agreed / 10, "retries-in-time", text)
        self._take(step)

    def _take(self, step: Client) -> None:
        sim = self.sim
        if step.deadline != self._deadline:
            self._deadline = step.deadline
            sim.later(step.deadline - sim.now + 1e-9, self._tick, step.deadline)
        if step.message is not None:
            self._sent = sim.now
            sim.send(self.name, "server", "once.request", step.message, partial(self.service.receive, self))
        if step.result is not None:
            results = [result for time, result in self.service.effects[self.operation] if time >= self._since]
            text = f"{self.name} returned {step.result!r} for {self.operation or 'no operation'!r}, which has {results}"
            sim.insist(step.result in results, "right-answer", text, f"{self.name} got another operation's result")
            self.waits.append(sim.now - self._since)
            self.work(self._goal)


def once(sim: Simulation) -> None:
    service = Service(sim)
    callers = [Caller(service, f"client-{number}") for number in range(CLIENTS)]
    sim.scene("the network loses, repeats and delays a fifth of all messages", "loss")
    sim.loss = sim.duplicates = sim.late = 0.2
    sizes = []
    for goal in (2, OPERATIONS):
        for caller in callers:
            caller.work(goal)
        sim.run(PATIENCE, lambda: not any(caller.operation for caller in callers))
        sim.run(2)
        for caller in callers:
            text = f"{caller.name} still waits for the result of {caller.operation!r}"
            sim.insist(not caller.operation, "all-answered", text, f"no answer in {PATIENCE} s")
        sizes.append(service.shell.memory())
    total = CLIENTS * OPERATIONS
    text = f"server holds {sizes[1]} values after {total} operations, and held {sizes[0]} after {2 * CLIENTS}"
    sim.require(sizes[1] - sizes[0] < total / 2, "bounded-memory", text)
    longest = round(max(wait for caller in callers for wait in caller.waits), 2)
    sim.figures |= {"requests": sim.sent["once.request"], "copies": service.arrived - total, "longest-wait": longest}


TRIALS = {"once": once}
