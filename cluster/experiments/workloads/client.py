"""A client of a workload: its connection, random numbers and rate, and the recording of its operations.

An operation that fails with an indefinite StatusError may have happened. The client then goes on as a new process, as
in Jepsen.
"""

from __future__ import annotations

import asyncio
import re
import zlib
from collections.abc import Awaitable, Callable, Coroutine, Mapping
from dataclasses import dataclass
from random import Random
from typing import Any

from cluster.errors import StatusError, UsageError
from cluster.experiments.context import RunContext
from cluster.history.record import Kind
from cluster.rpc import Rpc
from cluster.scenario.model import Workload
from cluster.topology import store_machines
from cluster.world.host import Address
from store.client.client import StoreClient
from store.engines import Store


def plain_name(name: str) -> str:
    """A workload's name, which is any text, as a part of the names of hosts."""
    if re.fullmatch(r"[a-zA-Z0-9][a-zA-Z0-9._-]{0,79}", name):
        return name
    return object_name(name)


def object_name(name: str) -> str:
    """The same with the stricter rules for API objects. The checksum keeps different names apart."""
    words = "-".join(re.findall(r"[a-z0-9]+", name.lower()[:60]))
    return name if words == name else f"{words or 'workload'}-{zlib.crc32(name.encode(errors='replace')):08x}"


@dataclass(frozen=True, slots=True)
class OperationResult:
    """The result of an operation, and the store's revision at which it happened (0: unknown)."""

    result: Any = None
    revision: int = 0


@dataclass(slots=True)
class WorkloadClient:
    """`number` counts the clients of one workload from 0. `site`: the machine that it runs on; "" if it is outside of
    the cluster."""

    context: RunContext
    workload: Workload
    number: int
    name: Address
    site: str
    serial: int
    """Its number among all clients of the run."""
    rpc: Rpc
    rng: Random
    shared: dict[str, Any]
    """State that all clients of the workload share."""
    _count: int = 0
    _next: float = 0.0

    def random_key(self) -> str:
        """One of the workload's keys."""
        return f"{self.workload.name or self.workload.type}-{self.rng.randrange(max(1, self.workload.keys))}"

    def unique_value(self) -> int:
        """A value that is written only once in the run."""
        self._count += 1
        return self._count * 10_000 + self.serial

    def option(self, name: str, default: Any) -> Any:
        return self.workload.options.get(name, default)

    def nearest_member(self) -> Address | None:
        """The store member on the client's machine. Without one, clients are spread over all members."""
        members = store_machines(self.context.spec)
        local = next((name for name, machine in members.items() if machine == self.site), None)
        names = list(members)
        return local or (names[self.number % len(names)] if names else None)

    def store(self) -> Store:
        """A new client of the store, which sends requests to `nearest_member` first."""
        return self.context.store_client(self.rpc, self.nearest_member(), self.workload.timeout)

    def raft_store(self) -> StoreClient:
        """A new client of the store with leases. UsageError if the engine has none."""
        store = self.store()
        if self.context.spec.engine != "raft" or not isinstance(store, StoreClient):
            text = f"{self.workload.type} needs leases, and engine {self.context.spec.engine} has none"
            raise UsageError(text, place=self.workload.place, remedy="cluster: {engine: raft}")
        return store

    async def wait_turn(self) -> None:
        """Wait until the next operation may begin, so that there are at most `rate` a second."""
        loop = asyncio.get_running_loop()
        wait = self._next - loop.time()
        if wait > 0:
            await asyncio.sleep(wait)
        if self.workload.rate > 0:
            self._next = loop.time() + self.rng.uniform(1.0, 1.2) / self.workload.rate

    async def perform(
        self, kind: Kind, key: str, value: Any, operation: Callable[[], Awaitable[OperationResult]], mode: str = ""
    ) -> OperationResult | None:
        """Carry out one operation and record it. Returns None if it failed or if its outcome is unknown."""
        log = self.context.log
        recorder, label = log.recorder, self.workload.name or self.workload.type
        invocation = recorder.invoke(self.name, kind, key, value, log.now(), mode=mode, site=self.site)
        try:
            answer = await operation()
        except StatusError as error:
            recorder.failed(invocation, log.now(), definite=error.definite, error=error.reason)
            log.count_operation(label, "failed" if error.definite else "unknown")
            return None
        revision = answer.revision if self.context.spec.engine != "eventual" else 0  # each replica counts its own
        recorder.ok(invocation, log.now(), answer.result, revision)
        log.count_operation(label, "ok")
        return answer


ClientFunction = Callable[[WorkloadClient], Coroutine[Any, Any, None]]
"""Uses the cluster until it is cancelled at the end of the run."""


@dataclass(frozen=True, slots=True)
class WorkloadType:
    """`options`: the default of each option, whose type is also the option's type. `needs`: "store", or "cluster" if it
    uses apiservers. `world_reason`: why it cannot run in all worlds."""

    run_client: ClientFunction
    doc: str
    options: Mapping[str, Any]
    needs: str = "store"
    worlds: tuple[str, ...] = ("sim", "proc")
    world_reason: str = ""
    asks_pods: bool = False
    """Whether pods answer its clients. Checks of its operations then rest on what ran in the containers."""
