"""The page's connection to a running cluster: feeds a picture from its supervisor, journals, members and API."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from cluster._admin.live_cluster import CommandContext
from cluster._admin.session import API_TIMEOUT, Session, hides_faults, load_spec
from cluster.client.client import Client
from cluster.errors import StatusError, UsageError
from cluster.rpc import Rpc
from cluster.scenario.model import ClusterShape, Scenario
from cluster.topology import apiservers
from cluster.ui.clients import Clients
from cluster.ui.network import Fault
from cluster.ui.picture import Picture
from cluster.ui.strikes import Strikes
from cluster.ui.watches import Watches
from cluster.world.proc.journal_tail import JournalTail
from cluster.world.proc.world import STATES

TICK = 0.1
"""Seconds between two looks at the journals."""
STATUS_TIMEOUT = 1.0


class _Context(CommandContext):
    """A command's client knows only the apiservers that ran when it began."""

    def __init__(self, session: Session, rpc: Rpc) -> None:
        super().__init__(session, Scenario("ui", "ui", "ui"), 0)
        self.api = Client(rpc, apiservers(session.spec), timeout=API_TIMEOUT, user="admin")

    async def client(self) -> Client:
        return self.api


class Connection:
    """`publish`: called with the time when the picture may have changed. `on_end`: as for `Strikes`."""

    def __init__(
        self, session: Session, rpc: Rpc, picture: Picture, publish: Callable[[float], None], on_end: Callable[[], None]
    ) -> None:
        self.session = session
        self.rpc = rpc
        self.world = session.world
        self.context = _Context(session, rpc)
        self.strikes = Strikes(self.context, self.world, on_end)
        self.clients = Clients(self.context, picture)
        self.watches = Watches(self.context.api, picture, session.spec.timing, self.world.time)
        self._picture = picture
        self._publish = publish
        self._tail = JournalTail()
        self._journals: list[Path] = []
        self._counting = False
        self._leash = ""

    @property
    def in_gym(self) -> bool:
        return hides_faults(self.session.folder)

    def shape(self) -> ClusterShape:
        spec, machines = self.context.spec, self._picture.machine_of.values()
        workers = max((int(m.removeprefix("worker-")) + 1 for m in machines if m.startswith("worker-")), default=0)
        masters, engine = max(spec.masters, len(self.context.members)), "raft" if spec.etcd else spec.engine
        return ClusterShape("cluster", masters, workers, tuple(spec.zones), spec.profile, engine)

    async def run(self) -> None:
        """Until it is cancelled, or the cluster ends. Either way the faults of clicks are undone."""
        try:
            _, seen = await self.world.events()
            await self.refresh()
            await self._ask_members()
            self._picture.put("problem", None)
            async with asyncio.TaskGroup() as group:
                group.create_task(self._follow_supervisor(seen))
                for work in (self._follow_journals, self._each_second, self._expire, self.watches.run):
                    group.create_task(work())
                group.create_task(self.clients.run())
        finally:
            self._tail.close()
            with suppress(StatusError, UsageError, OSError):
                await self.world.call("leash", end="")
                if not self.in_gym:
                    await self.strikes.heal_each(list(self.strikes.active))
                await self.clients.clean_up()

    async def refresh(self) -> list[Fault]:
        """Ask the supervisor for processes and faults. Returns those in force."""
        picture = self._picture
        async with self.strikes.lock:
            status = await self.world.status()
            faults, now, hosts = self.strikes.in_force(status), self.world.time(), status["hosts"]
        picture.concealed = self.in_gym
        picture.engine = self.context.spec.engine
        picture.put("cluster", {"name": self.session.name, "engine": picture.engine, "gym": picture.concealed})
        picture.faults(now, faults)
        for name in picture.machine_of.keys() - hosts:
            picture.remove_host(name)
        for name, host in hosts.items():
            picture.host(now, name, host["machine"], STATES.get(host["state"], "down"))
        picture.clients = {name: seat["machine"] for name, seat in status["seats"].items()}
        self._journals = [self.world.layout.journal(name, host["boot"]) for name, host in hosts.items()]
        self._tail.follow(self._journals)
        self._counting = bool(status["rules"] or self.strikes.active)
        self._publish(now)
        leash = "heal" if self.strikes.active and not picture.concealed else ""
        if leash != self._leash:  # for the case that this process is killed
            self._leash = leash
            await self.world.call("leash", end=leash)
        return faults

    async def _follow_supervisor(self, seen: int) -> None:
        """`refresh` wakes every process, so it is not called while nothing happens."""
        while True:
            events, seen = await self.world.events(seen, 1.0)
            if events:
                self.context.spec = load_spec(self.session.folder)
            if events or self._counting or self.in_gym != self._picture.concealed:
                await self.refresh()

    async def _follow_journals(self) -> None:
        while True:
            now = self.world.time()
            self._picture.records(now, self._tail.read())
            self._picture.put("clients", bool(self.clients.wanted))
            self._publish(now)
            await asyncio.sleep(TICK)

    async def _each_second(self) -> None:
        while True:
            began = self.world.time()
            await asyncio.sleep(1.0)
            await self._ask_members()
            self._tail.follow(self._journals)
            self._picture.records(self.world.time(), self._tail.read())
            self._picture.count_traffic(self.world.time() - began)

    async def _expire(self) -> None:
        while True:
            await asyncio.sleep(TICK if self.strikes.active else 1.0)
            await self.strikes.expire()

    async def _ask_members(self) -> None:
        store, picture = await self.context.store(), self._picture

        async def ask(name: str) -> None:
            fields = {"role": "silent"}
            if picture.values.get(f"host/{name}", {}).get("state", "running") == "running":
                with suppress(StatusError):
                    fields = (await store.status(name, timeout=STATUS_TIMEOUT))._asdict()
                    del fields["name"]
            picture.records(self.world.time(), self._tail.read())  # what is older than the answer comes first
            picture.member(self.world.time(), name, **fields)

        own = [name for name in picture.machine_of if name.startswith("store-")]
        for name in own or self.context.members:
            picture.member(self.world.time(), name)
        await asyncio.gather(*map(ask, own or self.context.members))
