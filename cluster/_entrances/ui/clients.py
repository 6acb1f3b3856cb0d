"""The page's clients: one on each master, and on each side of a cut that has none. All write and read one key."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from itertools import count

from cluster._base.chance import new_random
from cluster._base.errors import StatusError
from cluster._entrances.ui.ledger import LOCAL_READ, ROWS, WRITE, failure
from cluster._entrances.ui.picture import Picture
from cluster._experiments.execution.context import RunContext
from cluster._kubernetes.topology import GLOBAL_REVISION_ENGINES, masters, nearest
from store.engines import Store, engine

PAUSE, TIMEOUT = 0.25, 1.0
"""Seconds between two requests of a kind, and for each."""


class Clients:
    """`wanted`: None until the user has said so, or has made a fault."""

    def __init__(self, context: RunContext, picture: Picture) -> None:
        self.wanted: bool | None = None
        self._context = context
        self._picture = picture
        self._key = f"/ui/{new_random().getrandbits(32):08x}"
        self._values = count(1)
        self._on = asyncio.Event()
        self._machines: set[str] = set()

    def switch(self, on: bool) -> None:
        self.wanted = on
        (self._on.set if on else self._on.clear)()

    async def run(self) -> None:
        context, spec = self._context, self._context.spec
        if spec.only:
            return
        async with asyncio.TaskGroup() as group:
            while await self._on.wait():
                self._picture.renew()
                sides = (side["machines"] for side in self._picture.values.get("sides", ()))
                for machines in (*((master,) for master in masters(spec)), *sides):
                    if not machines or self._machines.intersection(machines):
                        continue
                    machine, near = machines[0], nearest(spec, len(self._machines))
                    self._machines.add(machine)
                    rpc = await context.connect(f"ui-{machine}", machine)
                    for row in ROWS:
                        asked = (near,) if row == LOCAL_READ and spec.engine != "etcd" else context.members
                        store = engine(spec.engine, context.etcd).client(rpc, asked, near, TIMEOUT)
                        group.create_task(self._ask(store, machine, row))
                await asyncio.sleep(PAUSE)

    async def _ask(self, store: Store, machine: str, row: str) -> None:
        """Sends each request when it is due. If it waited for answers, a side without any would count for less."""
        async with asyncio.TaskGroup() as group:
            while await self._on.wait():
                group.create_task(self._ask_once(store, machine, row))
                await asyncio.sleep(PAUSE)

    async def _ask_once(self, store: Store, machine: str, row: str) -> None:
        ledger, now, key = self._picture.ledger, self._context.world.time, self._key.encode()
        shared = self._context.spec.engine in GLOBAL_REVISION_ENGINES
        request = ledger.begin(now(), machine, row, self._key)
        try:
            if row == WRITE:
                value = b"%d" % next(self._values)
                revision = (await store.put(key, value)).revision
                ledger.written(now(), request, value, revision if shared else 0)
            else:
                found = await store.range(key, read="serializable" if row == LOCAL_READ else "linearizable")
                ledger.read(request, found.kvs[0].value if found.kvs else None, found.revision if shared else 0)
        except StatusError as error:
            ledger.count(request, failure(error.reason, definite=error.definite))

    async def clean_up(self) -> None:
        if self._machines:
            with suppress(StatusError):
                await (await self._context.store()).delete(self._key.encode(), timeout=2 * TIMEOUT)
