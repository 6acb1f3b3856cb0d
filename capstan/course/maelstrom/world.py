"""The simulated world with a real process behind each node: killing or pausing the host does it to the process.

Nodes that take turns run on virtual time. For all others the simulator is held to the pace of the wall clock.
"""

import asyncio
import json
import math
import signal
import time
from collections.abc import Sequence
from functools import partial
from pathlib import Path

from capstan.course.maelstrom.node import Node
from capstan.course.maelstrom.post import Post
from capstan.course.maelstrom.process import NodeProcess, Patience, exchange, home_of
from capstan.course.maelstrom.protocol import Body, ProtocolError, parse_line
from capstan.course.maelstrom.services import SERVICES
from capstan.course.maelstrom.settings import Settings
from cluster.faults.rules import Delay
from cluster.proc.remove_tree import remove_tree
from cluster.sim.host import SimHost
from cluster.sim.world import SimWorld
from cluster.world.host import Address, Envelope, Host

MAX_BEHIND = 0.1
"""Seconds that the simulator catches up with. More is left out: clients would time out without having waited."""
_WINDOW = 0.5


class NodeWorld(SimWorld):
    def __init__(self, settings: Settings, folder: Path) -> None:
        super().__init__(settings.seed)
        self.in_turns = False
        self.has_initialized = False
        """Whether any node has answered `init`; known once the world is closed."""
        self._settings, self._folder = settings, folder
        self._nodes: dict[Address, Node] = {}
        self._pace_known = asyncio.Event()
        self._origin = math.inf
        """The reading of the machine's clock that stands for time 0. It is infinite while no pace is kept."""
        self._left_out = 0.0
        self.delays: dict[int, float] = {}
        """The longest that this process or a node was kept waiting by the machine, in each `_WINDOW` of the run."""
        self._deadline = time.monotonic() + settings.wall_limit

    async def boot(self, post: Post, setup: Sequence[Body]) -> None:
        """Start services and nodes; the first line of a node decides which time they run on."""
        await self._set_latency()
        for name in SERVICES:
            self.add(name, name, partial(_serve, post))
        for name in self._settings.nodes:
            self.add(name, name, partial(self._run_node, post, setup))
        await asyncio.sleep(0.001)
        first = Patience(self._settings.node_timeout).wait_for_line(self._processes())
        if first is None:
            raise self._nodes[self._settings.nodes[0]].silence()
        self.in_turns = self._settings.turns and _accepts_turns(first)
        self._pace_known.set()
        if not self.in_turns:
            self._origin = time.monotonic() - self.time()
            self.loop.call_soon(self._keep_pace)
        await self.wait_ready()
        self._left_out = 0.0  # programs that start side by side are slow, and nothing has been measured yet
        self.delays.clear()

    def _note_delay(self, now: float) -> None:
        window, late = int(now / _WINDOW), time.monotonic() - self._origin - now
        if window not in self.delays:
            self.delays[window] = max((process.cpu_wait() for process in self._processes()), default=0.0)
        self.delays[window] = max(self.delays[window], late)

    def behind(self) -> float:
        """Returns the seconds that the nodes' clocks have run ahead of the run's, and gives up catching up on them."""
        late = max(0.0, time.monotonic() - self._origin - self.time() - MAX_BEHIND)
        self._origin, self._left_out = self._origin + late, self._left_out + late
        return self._left_out

    async def wait_ready(self) -> None:
        while True:
            await asyncio.sleep(0.01)
            if all(node.ready for node in self._nodes.values()):
                return

    async def _set_latency(self) -> None:
        mean, distribution = self._settings.latency, self._settings.latency_dist
        if mean and distribution == "constant":
            self.network.latency = (mean, mean)
        elif mean:
            servers = (*self._settings.nodes, *SERVICES)
            await self.fault(Delay(servers, servers, seconds=mean, jitter=mean, distribution=distribution))

    async def _run_node(self, post: Post, setup: Sequence[Body], host: Host) -> None:
        process = NodeProcess(host.name, self._settings.argv, self._folder, self._deadline, self._settings.jail)
        node = self._nodes[host.name] = Node(host, process, post, self._settings, setup)
        await self._pace_known.wait()
        await node.run(self.in_turns)

    def _processes(self) -> list[NodeProcess]:
        return [node.process for node in self._nodes.values()]

    def _keep_pace(self) -> None:
        """Whenever the simulator would jump to its next timer, wait for that time or for a line."""
        for node in self._nodes.values():
            if node.process.lines:
                node.due.set()
        if self.loop.ready:
            self.loop.call_soon(self._keep_pace)
            return
        now, timers = self.time(), self.loop.heap
        self._note_delay(now)
        self.behind()
        due = min(timers[0][0], now + MAX_BEHIND) if timers else now + MAX_BEHIND
        exchange(self._processes(), self._origin + due - time.monotonic())
        self.loop.call_at(max(now, min(due, time.monotonic() - self._origin)), self._keep_pace)

    def hosts(self) -> Sequence[Address]:
        """No fault reaches the services."""
        return self._settings.nodes

    async def pause(self, name: Address) -> None:
        await super().pause(name)
        if name in self._nodes:
            self._nodes[name].process.group.signal(signal.SIGSTOP)

    async def resume(self, name: Address) -> None:
        if name in self._nodes:
            self._nodes[name].process.group.signal(signal.SIGCONT)
        await super().resume(name)

    async def restart(self, name: Address, *, wipe: bool = False) -> None:
        await self.crash(name)
        if wipe:
            remove_tree(home_of(self._folder, name))
        await super().restart(name)

    def _kill(self, host: SimHost, event: str, *, unsynced: str = "any", rule: str = "") -> None:
        self._end(host.name)
        super()._kill(host, event, unsynced=unsynced, rule=rule)

    def _end(self, name: Address) -> None:
        if node := self._nodes.pop(name, None):
            self.has_initialized |= node.initialized
            node.process.group.kill()

    def close(self) -> None:
        try:
            super().close()
        finally:
            for name in list(self._nodes):
                self._end(name)


def _accepts_turns(process: NodeProcess) -> bool:
    try:
        return parse_line(process.lines[0], process.name).body.get("turns") is True
    except ProtocolError:
        return False  # its node reports it


async def _serve(post: Post, host: Host) -> None:
    service = SERVICES[host.name](host.rng)

    def answer(envelope: Envelope) -> None:
        request = json.loads(envelope.body)["body"]
        if request.get("type") != "error":
            post.send(host, envelope.src, {**service(envelope.src, request), "in_reply_to": request.get("msg_id")})

    host.bus.listen(answer)
    await asyncio.Event().wait()
