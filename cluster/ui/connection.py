"""The page's connection to a running cluster: feeds a picture from its supervisor, journals, members and API."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from cluster._admin.context import LiveContext
from cluster._admin.session import Session, hides_faults
from cluster.addresses import split_machine
from cluster.errors import StatusError, UsageError
from cluster.rpc import Rpc
from cluster.scenario.model import ClusterShape
from cluster.scenario.semantics import POD_ADDONS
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


class Connection:
    """Keeps a picture of one running cluster up to date, for as long as a page shows it.

    `publish` is called with the time whenever the picture may have changed, and `on_end` when a click's fault ends."""

    def __init__(
        self, session: Session, rpc: Rpc, picture: Picture, publish: Callable[[float], None], on_end: Callable[[], None]
    ) -> None:
        self.session = session
        self.rpc = rpc
        self.world = session.world
        self.context = LiveContext(session)
        self.strikes = Strikes(self.context, self.world, on_end)
        self.clients = Clients(self.context, picture)
        self.watches = Watches(self.context.api_client(rpc), picture, session.spec.timing, self.world.time)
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
        """Returns a new cluster like this one, in which the simulator can repeat the clicks."""
        spec, numbers = self.context.spec, [split_machine(name)[1] for name in self.context.workers_ever]
        masters, engine = max(spec.masters, len(self.context.members)), "raft" if spec.etcd else spec.engine
        addons = tuple(name for name in spec.addons if name not in POD_ADDONS)
        return ClusterShape(
            "cluster", masters, max(numbers, default=-1) + 1, spec.zones, spec.profile, engine, addons=addons
        )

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
                self.context.reload()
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
