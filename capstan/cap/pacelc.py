"""The "else" of PACELC (Abadi 2012): how long do writes and reads take without a partition, if the two sides are far
apart?

Every message between the two sides is delayed by `distance` seconds, and none is lost. On each side, one client writes
a key, and others read the key of the other side in each of the engine's read modes.
"""

import asyncio
from itertools import count
from typing import NamedTuple

from capstan.cap.clients import (
    CapSetup,
    connect_sides,
    disconnect_sides,
    run_for,
    wait_target_member,
)
from capstan.history.record import Operation, Recorder
from capstan.report.cap.report import AVAILABLE_ENGINES, SIDES
from cluster.bus.rpc import Rpc
from cluster.faults.rules import Delay
from cluster.world.interface import World

MODES = {"raft": ("linearizable", "lease", "serializable")}
"""Read modes. All other engines have linearizable and serializable reads."""
PAUSE = 0.02
"""Seconds between two writes of a client."""
READ_PAUSE = 0.0147
"""Seconds between two reads. At the writers' pace, reads would fall into step with the writes, and chance would decide
whether most of them come before a write has arrived or after it."""
SECONDS = 3.0
"""How long clients read and write."""
ENGINE_SECONDS = {"raftos": 1.5}
"""Shorter for raftos: after two seconds with a delay of 10 ms, its members truncate their logs and send them again with
every heartbeat, and that would be measured instead (docs/course/cap.md)."""


class LatencyRun(NamedTuple):
    history: tuple[Operation, ...]
    values: list[str]
    """The values of both keys, in the order in which they were written."""
    minority_machine: str
    """The machine on the minority side: the leader's, if the engine has a leader."""


async def run_latency(world: World, setup: CapSetup, *, distance: float = 0.01) -> LatencyRun:
    """Let clients read and write for a few seconds. TimeoutError if the store has no leader in time."""
    observer = setup.client(Rpc(await world.join("cap-scout", "client"), keepalive=setup.keepalive))
    recorder = Recorder()
    rule = ""
    machines: dict[str, str] = {}
    values: list[str] = []
    try:
        leader = (await wait_target_member(observer, setup, leaderless=setup.engine in AVAILABLE_ENGINES)).name
        near = setup.machines[leader]
        others = tuple(dict.fromkeys(m for m in setup.machines.values() if m != near))
        machines = {"minority": near, "majority": others[0]}
        if distance:
            rule = await world.fault(Delay(src=(near,), dst=others, both=True, seconds=distance))
        sides = await connect_sides(world, setup, machines, recorder)
        work = []
        for side, other in zip(SIDES, reversed(SIDES), strict=True):
            numbers = count(1)

            def next_value(side: str = side, numbers: count[int] = numbers) -> str:
                values.append(f"{side}-{next(numbers)}")
                return values[-1]

            work.append(sides[side].keep_writing(_key(side), PAUSE, next_value))
            modes = MODES.get(setup.engine, ("linearizable", "serializable"))
            work += [sides[side].keep_reading(_key(other), READ_PAUSE, mode) for mode in modes]
        await run_for([asyncio.ensure_future(w) for w in work], ENGINE_SECONDS.get(setup.engine, SECONDS))
    finally:
        if rule:
            await world.heal(rule)
        await disconnect_sides(world, tuple(machines))
        await world.leave("cap-scout")
    return LatencyRun(recorder.history(), values, near)


def _key(side: str) -> str:
    return f"/experiments/cap/of-{side}"
