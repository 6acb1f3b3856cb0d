"""The tasks of the simulated loop: they have an owner, and an order that every run repeats."""

import asyncio
from operator import attrgetter
from typing import Any

from cluster.sim.owner import Owner


class SimTask(asyncio.Task[Any]):
    """Its hash is a serial number of the loop: asyncio keeps tasks in sets, and an order by address is not
    repeatable. `SimLoop.create_task` sets its attributes."""

    serial: int
    owner: Owner | None

    # asyncio hashes each task several times. In this form no Python code runs for it, which is faster.
    __hash__ = property(attrgetter("serial.__hash__"))
