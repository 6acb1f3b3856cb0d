"""The page's clients: one on each master, and on each side of a cut that has none. All write and read one key."""

import asyncio
from collections.abc import Sequence
from contextlib import suppress
from itertools import product

from capstan.execution.context import RunContext
from capstan.ui.view.ledger import LOCAL_READ, READ, ROWS, WRITE, failure
from capstan.ui.view.picture import Picture
from cluster.base.chance import new_random
from cluster.base.errors import StatusError
from cluster.config.added_hosts import HOSTS, STORE
from cluster.topology import GLOBAL_REVISION_ENGINES, masters, nearest
from store.engines import Store, engine

TURN, WRITE_AT, READ_AT = 0.5, 0.2, 0.3
"""The seconds of a turn, and when in it the write and the reads are sent. Both lie in its middle, so that time which is
stepped by whole seconds stops after the reads have been answered."""
TIMEOUT = 1.0
LONGEST_AGREEMENT = 30.0
"""After a healing, the clients write nothing until their reads agree, but for at most so many seconds."""


def writer_of(turn: int, machines: Sequence[str], sides: Sequence[Sequence[str]]) -> str:
    """Returns whose turn it is to write. The sides alternate, and so do the `machines` with clients within each."""
    groups = [[machine for machine in machines if machine in side] for side in sides]
    groups.append([machine for machine in machines if not any(machine in side for side in sides)])
    groups = [group for group in groups if group]
    rounds, index = divmod(turn, len(groups))
    return groups[index][rounds % len(groups[index])]


def value_of(machine: str, number: int) -> str:
    """Returns a value that names its writer. If master-1 makes the seventh write of all, it writes m1#7."""
    kind, _, index = machine.rpartition("-")
    return f"{kind[:1]}{index}#{number}"


class Clients:
    """In each turn one client writes, and then all read. If all wrote at once, no write would be newer than another,
    and so no read would be stale.

    `wanted`: None until the user has said so, or has made a fault."""

    def __init__(self, context: RunContext, picture: Picture) -> None:
        # The logs of a store that runs alone hold only what its user has written.
        self.wanted: bool | None = False if context.spec.only == STORE else None
        self._context = context
        self._picture = picture
        self._key = f"/ui/{new_random().getrandbits(32):08x}"
        self._writes = 0
        self._on = asyncio.Event()
        self._stores: dict[str, dict[str, Store]] = {}
        """The clients of the store, by machine and row."""

    def switch(self, on: bool) -> None:
        self.wanted = on
        (self._on.set if on else self._on.clear)()

    async def run(self) -> None:
        """Sends each request when it is due. If it waited for answers, a side without any would count for less."""
        if self._context.spec.only == HOSTS:
            return
        async with asyncio.TaskGroup() as group:
            while await self._on.wait():
                await asyncio.sleep(WRITE_AT)
                if self.wanted:
                    await self._take_turn(group)
                await asyncio.sleep(TURN - READ_AT)

    async def _take_turn(self, group: asyncio.TaskGroup) -> None:
        self._picture.renew()
        sides = [side["machines"] for side in self._picture.values.get("sides", ())]
        await self._connect(sides)
        if not self._awaits_agreement():
            machine = writer_of(self._writes, list(self._stores), sides)
            self._writes += 1
            group.create_task(self._write(machine, value_of(machine, self._writes)))
        await asyncio.sleep(READ_AT - WRITE_AT)
        for machine, row in product(self._stores, (READ, LOCAL_READ)):
            group.create_task(self._read(machine, row))

    async def _connect(self, sides: Sequence[Sequence[str]]) -> None:
        context, spec = self._context, self._context.spec
        for machines in (*((master,) for master in masters(spec)), *sides):
            if not machines or any(machine in self._stores for machine in machines):
                continue
            machine, near = machines[0], nearest(spec, len(self._stores))
            rpc = await context.connect(f"ui-{machine}", machine)
            stores = self._stores[machine] = {}
            for row in ROWS:
                asked = (near,) if row == LOCAL_READ and spec.engine != "etcd" else context.members
                stores[row] = engine(spec.engine, context.etcd).client(rpc, asked, near, TIMEOUT)

    def _awaits_agreement(self) -> bool:
        """A new write would hide which write of the cut has survived."""
        cut = self._picture.ledger.cut
        if cut is None or not cut.awaits_agreement:
            return False
        return self._context.world.time() < cut.until + LONGEST_AGREEMENT

    def _if_shared(self, revision: int) -> int:
        return revision if self._context.spec.engine in GLOBAL_REVISION_ENGINES else 0

    async def _write(self, machine: str, value: str) -> None:
        ledger, now = self._picture.ledger, self._context.world.time
        request = ledger.begin(now(), machine, WRITE, self._key)
        try:
            result = await self._stores[machine][WRITE].put(self._key.encode(), value.encode())
        except StatusError as error:
            ledger.count(request, failure(error.reason, definite=error.definite), value)
        else:
            ledger.written(now(), request, value, self._if_shared(result.revision))

    async def _read(self, machine: str, row: str) -> None:
        ledger, mode = self._picture.ledger, "serializable" if row == LOCAL_READ else "linearizable"
        request = ledger.begin(self._context.world.time(), machine, row, self._key)
        try:
            found = await self._stores[machine][row].range(self._key.encode(), read=mode)
        except StatusError as error:
            ledger.count(request, failure(error.reason, definite=error.definite))
        else:
            value = found.kvs[0].value.decode(errors="replace") if found.kvs else None
            ledger.read(request, value, self._if_shared(found.revision))

    async def clean_up(self) -> None:
        if self._stores:
            with suppress(StatusError):
                await (await self._context.store()).delete(self._key.encode(), timeout=2 * TIMEOUT)
