"""The parts of a store member as 7bdfb46 put them together."""

import asyncio
from typing import Any

from cluster._world.host import Host
from cluster._world.rpc import Rpc
from store import member as today
from store.config import Config
from store.mvcc.lessor import Lessor
from store.raft.messages import SnapshotMeta
from store.raft.node import Role
from store.server.admin_service import AdminService
from store.server.kv_service import KVService
from store.server.state_machine import StateMachine
from store.server.storage import RecoveredState, Storage
from store.server.trace import LogPositionTrace
from store.server.watch_service import WatchService


class Member:
    def __init__(self: Any, host: Host, config: Config, storage: Storage, recovered: RecoveredState) -> None:
        machine = StateMachine(config.watch_chunk, config.quota_bytes)
        today.Member.__init__(self, host, config, storage, recovered, machine, lambda: None)
        if config.trace:
            LogPositionTrace(host, config.trace, self.node, storage.snapshots).start()
        found = {"term": recovered.hard.term, "snapshot": self.applied, "entries": len(recovered.entries)}
        host.note("recovered", {**found, "torn": recovered.torn, "segments": recovered.segments})

    @property
    def upkeep(self: Any) -> Upkeep:
        return Upkeep(self.host, self.config, self._storage, self)


class Upkeep:
    """The maintenance and the snapshots of a member, which the member owns today."""

    def __init__(self, host: Host, config: Config, storage: Storage, member: today.Member) -> None:
        self._member = member
        self.lessor: Lessor = member.lessor

    @property
    def saving(self) -> asyncio.Task[SnapshotMeta] | None:
        return self._member._snapshotter.task

    @property
    def led_since(self) -> float:
        return self._member.role_changed_at

    def look(self) -> None:
        member = self._member
        for operation in member._maintenance.run(member.applied, member.node.role is Role.LEADER):
            member._propose_own(operation)
            member.schedule_turn()
        if self.saving is not None and self.saving.done():
            member._duties.saved(self.saving.result())
        member._snapshotter.run(member.applied, member._applied_bytes)

    def deadline(self) -> float:
        return self._member._maintenance.deadline()

    def role_changed(self, now: float) -> None:
        self._member.role_changed_at = now
        self._member._maintenance.on_role_change(self._member.node.role is Role.LEADER, now)

    def offer_snapshot(self) -> None:
        self._member._snapshotter.offer()

    def installed(self, meta: SnapshotMeta) -> None:
        self._member._snapshotter.on_install(meta, self._member._applied_bytes)


class Service(KVService):
    """Serves keys, leases and watches from the moment it is made."""

    def __init__(self, rpc: Rpc, config: Config, member: today.Member) -> None:
        super().__init__(config, member)
        self._watches = WatchService(member.machine)
        member._publish = self._watches.publish
        self.register(rpc)
        self._watches.register(rpc)

    async def watch(self, *args: Any, **kwargs: Any) -> Any:
        return await self._watches.watch(*args, **kwargs)

    def publish(self, *args: Any, **kwargs: Any) -> None:
        self._watches.publish(*args, **kwargs)


class Admin(AdminService):
    """Serves the requests of administrators from the moment it is made."""

    def __init__(self, rpc: Rpc, config: Config, member: today.Member, storage: Storage) -> None:
        super().__init__(member.host, config, member, member.node, storage)
        self.register(rpc)
