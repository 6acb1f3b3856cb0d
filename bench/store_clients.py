"""The clients of a load process of `bench store`, and those of this project's own engines.

Each client is a task that sends its next request when the last one was answered. As in an apiserver, many share one
store client.
"""

import asyncio
import time
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from itertools import count, cycle
from typing import Any

from bench.store_load import Outcome
from bench.store_workload import EVENTS, MIX, PREFIX, VALUE, Deliveries, Phase, event_key, event_of, event_value
from cluster.base.errors import StatusError
from cluster.bus.rpc import Rpc
from cluster.config.spec import PROFILES
from cluster.proc.world import ProcWorld
from store.engines import Store, WatchStream, engine
from store.mvcc.values import Compare, Put, Range, prefix_end

TIMEOUT = 5.0
GAP = 0.005
"""Seconds between an event's acknowledgement and the next event, when it is the events that are measured."""

Step = Callable[[], Awaitable[bool]]
"""One operation; whether it did what it was meant to."""


class Clients:
    """`Driver`, but for what differs between systems: the methods down to `close`. They raise StatusError."""

    def __init__(self) -> None:
        self._revisions: dict[bytes, int] = {}
        """Last known mod revision of each key, for guarded updates."""
        self._outcome = Outcome()
        self._events = count()
        self.seen = Deliveries()

    async def connect(self, target: Any, clients: int) -> None:
        """To the member that leads, for so many clients. What is connected already may stay so."""
        raise NotImplementedError

    async def put(self, key: bytes, value: bytes) -> None:
        raise NotImplementedError

    async def get(self, key: bytes, *, serializable: bool) -> int:
        """Read it: its mod revision, 0 if there is no such key."""
        raise NotImplementedError

    async def update(self, key: bytes, known: int) -> int:
        """Put, if the key's mod revision is `known`, else read it. The new revision; 0 if nothing was written."""
        raise NotImplementedError

    async def revisions(self) -> Mapping[bytes, int]:
        """Mod revisions of all keys with `PREFIX`."""
        raise NotImplementedError

    async def watch(self, watchers: int) -> None:
        """From now on so many watchers of `EVENTS` report to `seen`; earlier ones have ended."""
        raise NotImplementedError

    async def close(self) -> None:
        raise NotImplementedError

    # ── orders ───────────────────────────────────────────────────────────────────────────────────────────────

    async def prepare(self, phase: Phase, target: Any) -> None:
        await self.connect(target, max(1, len(phase.numbers)))
        if phase.kind == "txns":
            self._revisions = dict(await self.revisions())
        self.seen = Deliveries()
        await self.watch(phase.watchers)

    async def go(self, phase: Phase, at: float) -> Outcome:
        self._outcome = outcome = Outcome()
        steps = [self._step(phase, client) for client in phase.numbers]
        await asyncio.sleep(max(0.0, at - time.monotonic()))
        outcome.began = time.monotonic()
        end = outcome.began + phase.seconds
        gap = GAP if phase.kind == "watch" else 0.0
        limit = len(phase.keys(0)) if phase.kind == "fill" else 1 << 62
        # On a busy machine a short load could end before any operation, or before the put that watchers wait for.
        least = len(MIX) if phase.kind == "mixed" else 1
        await asyncio.gather(*(self._run(step, end, gap, least, limit) for step in steps))
        outcome.ended = time.monotonic()
        return outcome

    def deliveries(self) -> Deliveries:
        return self.seen

    # ── clients ──────────────────────────────────────────────────────────────────────────────────────────────

    async def _run(self, step: Step, end: float, gap: float, least: int, limit: int) -> None:
        outcome, now = self._outcome, time.monotonic
        latencies = outcome.latencies
        for number in range(limit):
            began = now()
            if began >= end and number >= least:
                return
            try:
                succeeded = await step()
            except StatusError:
                succeeded = False
                await asyncio.sleep(0.01)
            if succeeded:
                latencies.append(now() - began)
            else:
                outcome.errors += 1
            if gap:
                await asyncio.sleep(gap)

    def _step(self, phase: Phase, client: int) -> Step:
        keys = cycle(phase.keys(client))
        if phase.kind in ("puts", "fill"):
            return lambda: self._put(next(keys))
        if phase.kind in ("gets", "serializable"):
            serializable = phase.kind == "serializable"
            return lambda: self._get(next(keys), serializable)
        if phase.kind == "txns":
            return lambda: self._update(next(keys))
        if phase.kind == "watch":
            return lambda: self._event(client)
        return self._mixed(phase, client)

    def _mixed(self, phase: Phase, client: int) -> Step:
        keys, letters = cycle(phase.keys(client)), cycle(MIX)
        key = b""

        async def step() -> bool:
            nonlocal key
            letter = next(letters)
            if letter == "E":
                return await self._event(client)
            if letter == "U":
                return await self._update(key)
            key = next(keys)
            return await self._get(key, False)

        return step

    async def _put(self, key: bytes) -> bool:
        await self.put(key, VALUE)
        return True

    async def _get(self, key: bytes, serializable: bool) -> bool:
        self._revisions[key] = revision = await self.get(key, serializable=serializable)
        return revision > 0

    async def _update(self, key: bytes) -> bool:
        revision = await self.update(key, self._revisions.get(key, 0))
        if revision:
            self._revisions[key] = revision
        return revision > 0

    async def _event(self, client: int) -> bool:
        await self.put(event_key(client), event_value(time.monotonic(), client, next(self._events)))
        self._outcome.events += 1
        return True


async def open_driver(setup: dict[str, Any], name: str) -> StoreClients:
    """`setup`: folder of the tree of processes, members, engine."""
    world = await ProcWorld.connect(setup["folder"])
    host = await world.join(name, name)
    return StoreClients(world, Rpc(host, keepalive=PROFILES["fast"].watch_keepalive), setup)


class StoreClients(Clients):
    """Of any engine that runs on the cluster's bus."""

    def __init__(self, world: ProcWorld, rpc: Rpc, setup: dict[str, Any]) -> None:
        super().__init__()
        self._world = world
        self._rpc = rpc
        self._members = tuple(setup["members"])
        self._engine = setup["engine"]
        self._target = ""
        self._store: Store
        self._watches: list[asyncio.Task[None]] = []

    async def connect(self, target: Any, clients: int) -> None:
        if target != self._target:
            self._target = target
            self._store = engine(self._engine).client(self._rpc, self._members, target, TIMEOUT)

    async def put(self, key: bytes, value: bytes) -> None:
        await self._store.put(key, value)

    async def get(self, key: bytes, *, serializable: bool) -> int:
        found = await self._store.range(key, read="serializable" if serializable else "linearizable")
        return found.kvs[0].mod_revision if found.kvs else 0

    async def update(self, key: bytes, known: int) -> int:
        result = await self._store.txn((Compare(key, "mod", "=", known),), (Put(key, VALUE),), (Range(key),))
        return result.revision if result.succeeded else 0

    async def revisions(self) -> Mapping[bytes, int]:
        found = await self._store.range(PREFIX, prefix_end(PREFIX), keys_only=True)
        return {kv.key: kv.mod_revision for kv in found.kvs}

    async def watch(self, watchers: int) -> None:
        for task in self._watches:
            task.cancel()
        await asyncio.gather(*self._watches, return_exceptions=True)
        self._watches.clear()
        if not watchers:
            return
        revision = await self._store.revision() + 1
        for _ in range(watchers):
            watch = self._store.watch(EVENTS, prefix_end(EVENTS), revision=revision, member=self._target)
            self._watches.append(asyncio.create_task(self._follow(watch)))
        await asyncio.sleep(0.1)

    async def _follow(self, watch: WatchStream) -> None:
        """Until it is cancelled; the events of a watch that breaks are missing in the result."""
        seen, now = self.seen, time.monotonic
        with suppress(StatusError):
            async with watch:
                async for batch in watch:
                    for event in batch.events:
                        seen.saw(now(), *event_of(event.kv.value))

    async def close(self) -> None:
        await self.watch(0)
        await self._world.close()
