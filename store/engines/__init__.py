"""Storage engines. An engine consists of the component that each store member runs, and a client for it.

The cluster's spec names the engine. docs/course/cap.md compares what they guarantee.
"""

import importlib.util
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from importlib.machinery import ModuleSpec
from types import TracebackType
from typing import Any, Protocol

from cluster.base import libraries
from cluster.base.errors import UsageError
from cluster.base.program import command_line
from cluster.bus.rpc import Rpc
from cluster.config.spec import REPAIRED_RAFTOS, Etcd, Timing
from cluster.world.host import Address
from store.client.client import Conflicts, MemberStatus, StoreClient
from store.mvcc.values import Compare, Op, RangeResult, TxnResult, WatchBatch

INSTALL_RAFTOS = "`capstan install raftos`"


class WatchStream(Protocol):
    """An async context manager and iterator of `WatchBatch`; see `StoreClient.watch`."""

    @property
    def member(self) -> Address: ...

    async def __aenter__(self) -> WatchStream: ...

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None: ...

    def __aiter__(self) -> WatchStream: ...

    async def __anext__(self) -> WatchBatch: ...


class KeySpace(Protocol):
    """What the apiserver needs from a store. `StoreClient` documents the methods. An engine that cannot do something,
    such as linearizable reads, raises StatusError."""

    @property
    def members(self) -> tuple[Address, ...]: ...

    async def range(
        self,
        key: bytes,
        end: bytes | None = None,
        *,
        revision: int = 0,
        limit: int = 0,
        read: str = "linearizable",
        keys_only: bool = False,
        count_only: bool = False,
        timeout: float | None = None,
        member: Address | None = None,
    ) -> RangeResult: ...

    async def txn(
        self,
        compares: Sequence[Compare],
        success: Sequence[Op],
        failure: Sequence[Op] = (),
        *,
        timeout: float | None = None,
    ) -> TxnResult: ...

    async def revision(self, *, timeout: float | None = None) -> int: ...

    async def compact(self, revision: int, *, timeout: float | None = None) -> None: ...

    def watch(
        self,
        key: bytes,
        end: bytes | None = None,
        *,
        revision: int = 0,
        prev: bool = False,
        progress: bool = True,
        member: Address | None = None,
    ) -> WatchStream: ...


class Store(KeySpace, Protocol):
    """What operators and experiments need besides: single writes, and the state of each member."""

    async def put(
        self, key: bytes, value: bytes, *, prev: bool = False, lease: int = 0, timeout: float | None = None
    ) -> TxnResult: ...

    async def delete(
        self, key: bytes, end: bytes | None = None, *, prev: bool = False, timeout: float | None = None
    ) -> TxnResult: ...

    async def status(self, member: Address, *, timeout: float | None = None) -> MemberStatus: ...

    async def hash(self, member: Address, revision: int = 0, *, timeout: float | None = None) -> tuple[int, str]: ...

    async def conflicts(self, member: Address, limit: int = 0, *, timeout: float | None = None) -> Conflicts: ...


PROMISES: Mapping[str, str] = {
    "linearizable": "reads and writes of a key are linearizable, whatever fails",
    "transactions": "compares and writes are atomic: of two conflicting transactions at one member one succeeds",
    "concurrent": "concurrent writes are all answered",
    "failover": "writes work again after a restart of the leader or of all members",
    "durable": "acknowledged writes survive a power failure of all members",
    "history": "old revisions can be read until they are compacted",
    "shared": "a revision means the same state on every member",
    "leases": "keys with a lease are deleted when the lease expires, and not before",
    "minority": "a member without a majority accepts writes",
}
"""What an engine may guarantee. Each lists its own in `promises`; tests/store/engines/test_conformance.py tests
them."""


class Engine(Protocol):
    """An implementation of the store. `target` is the component that each member runs, as in `Spec`, and `config` is
    its configuration. The target "" means that the members are not Capstan's components."""

    @property
    def name(self) -> str: ...

    @property
    def target(self) -> str: ...

    @property
    def promises(self) -> frozenset[str]: ...

    @property
    def warning(self) -> str:
        """A warning to print when a cluster is started with this engine, or ""."""

    @property
    def profile(self) -> str:
        """The fastest timing profile (`cluster.config.spec.PROFILES`) whose rate of writes the engine can handle."""

    def config(self, members: Sequence[Address], timing: Timing) -> Mapping[str, Any]: ...

    def client(self, rpc: Rpc, members: Sequence[Address], prefer: Address | None, timeout: float = 1.0) -> Store: ...

    async def maintain(self, store: Store) -> None:
        """Maintenance that apiservers have to do, such as compaction. Runs until cancelled, or returns at once."""


class SelfMaintained:
    """Engines whose members do their own maintenance."""

    __slots__ = ()

    async def maintain(self, store: Store) -> None:
        """Do nothing."""


@dataclass(frozen=True, slots=True)
class RaftEngine(SelfMaintained):
    """The Raft store of this project: consistent during partitions (CP)."""

    name: str = "raft"
    target: str = "store.member:run"
    promises: frozenset[str] = frozenset(PROMISES) - {"minority"}
    warning: str = ""
    profile: str = "fast"

    def config(self, members: Sequence[Address], timing: Timing) -> Mapping[str, Any]:
        return {
            "members": list(members),
            "heartbeat": timing.raft_heartbeat,
            "election": timing.raft_election,
            "keepalive": timing.watch_keepalive,
        }

    def client(self, rpc: Rpc, members: Sequence[Address], prefer: Address | None, timeout: float = 1.0) -> Store:
        return StoreClient(rpc, members, prefer=prefer, timeout=timeout)


@dataclass(frozen=True, slots=True)
class EventualEngine(SelfMaintained):
    """A replicated store that is available during partitions (AP). Each replica has its own revisions, so a client that
    uses revisions gets only one replica as `members`."""

    name: str = "eventual"
    target: str = "store.engines.eventual.member:run"
    promises: frozenset[str] = frozenset(PROMISES) - {"linearizable", "shared", "leases"}
    warning: str = ""
    profile: str = "fast"

    def config(self, members: Sequence[Address], timing: Timing) -> Mapping[str, Any]:
        return {"members": list(members), "keepalive": timing.watch_keepalive}

    def client(self, rpc: Rpc, members: Sequence[Address], prefer: Address | None, timeout: float = 1.0) -> Store:
        return StoreClient(rpc, members, prefer=prefer, timeout=timeout)


@dataclass(frozen=True, slots=True)
class EtcdEngine:
    """A real etcd cluster: consistent during partitions (CP). It cannot be used in the simulator, which has no
    sockets."""

    name: str = "etcd"
    target: str = ""
    etcd: Etcd | None = None
    promises: frozenset[str] = frozenset(PROMISES) - {"minority"}
    warning: str = ""
    profile: str = "fast"

    def config(self, members: Sequence[Address], timing: Timing) -> Mapping[str, Any]:
        return {}

    def client(self, rpc: Rpc, members: Sequence[Address], prefer: Address | None, timeout: float = 1.0) -> Store:
        """The URLs determine the members; `members` is ignored. UsageError in the simulator, for unusable certificate
        or password files, or without the package hpack."""
        if self.etcd is None:
            raise UsageError("engine etcd needs a member's URL", place="cluster.etcd", remedy="`up --etcd URL`")
        try:
            from store.engines.etcd.client import EtcdClient
        except ModuleNotFoundError as error:
            if error.name != "hpack":
                raise
            raise UsageError(
                "engine etcd needs the package hpack", remedy=libraries.install_command(["etcd"])
            ) from None
        return EtcdClient(rpc.host, self.etcd, prefer=prefer, timeout=timeout)

    async def maintain(self, store: Store) -> None:
        """Compact periodically, until cancelled."""
        from store.engines.etcd.client import EtcdClient
        from store.engines.etcd.compaction import keep_compacting

        assert isinstance(store, EtcdClient)
        await keep_compacting(store)


@dataclass(frozen=True, slots=True)
class RaftosEngine(SelfMaintained):
    """The PyPI package raftos with its algorithm unchanged, as an object of study. It guarantees very little
    (docs/course/cap.md)."""

    name: str = "raftos"
    target: str = "store.engines.raftos.member:run"
    promises: frozenset[str] = frozenset({"shared"})
    warning: str = (
        "engine raftos is for experiments only: it answers only one of several concurrent writes, may accept none "
        "after a failover, and loses acknowledged writes (docs/course/cap.md)"
    )
    profile: str = "kubernetes"

    def config(self, members: Sequence[Address], timing: Timing) -> Mapping[str, Any]:
        """With the JSON serializer: with msgpack, the default, a byte 0x0A in a record breaks the log."""
        return {"members": list(members), "keepalive": timing.watch_keepalive, "serializer": "json"}

    def client(self, rpc: Rpc, members: Sequence[Address], prefer: Address | None, timeout: float = 1.0) -> Store:
        return StoreClient(rpc, members, prefer=prefer, timeout=timeout)


@dataclass(frozen=True, slots=True)
class _RepairedRaftosEngine(RaftEngine):
    """The package raftos with the repairs of store/engines/raftos_repaired, under Capstan's own key space."""

    name: str = REPAIRED_RAFTOS
    target: str = "store.engines.raftos_repaired.member:run"

    def config(self, members: Sequence[Address], timing: Timing) -> Mapping[str, Any]:
        """The election timeout of raftos does not grow on a busy machine, so it begins longer."""
        return {**RaftEngine.config(self, members, timing), "election": max(timing.raft_election, 0.4)}


def published() -> ModuleSpec:
    """The import spec of the package raftos, which is no dependency of this project. UsageError if it is not
    installed."""
    found = importlib.util.find_spec("raftos")
    if found is None or found.origin is None or not found.submodule_search_locations:
        remedy = f"`{command_line('install', 'raftos')}`"
        raise UsageError("the package raftos is not installed", place="engine raftos", remedy=remedy)
    return found


ENGINES: Mapping[str, Engine] = {
    engine.name: engine
    for engine in (RaftEngine(), EventualEngine(), EtcdEngine(), RaftosEngine(), _RepairedRaftosEngine())
}


def engine(name: str, etcd: Etcd | None = None) -> Engine:
    """The engine of that name. `etcd`: addresses and credentials for the engine `etcd`. UsageError for an unknown name
    or a missing package."""
    if name not in ENGINES:
        raise UsageError(f"unknown engine {name!r}", remedy=f"one of {', '.join(ENGINES)}")
    if name in ("raftos", REPAIRED_RAFTOS):
        published()
    return EtcdEngine(etcd=etcd) if name == "etcd" else ENGINES[name]
