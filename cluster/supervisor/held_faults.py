"""Adds to the record of faults (`cluster/faults/held`) what only processes need.

Stopping and booting a process takes time, and a fault in the cluster's store outlasts all processes.
"""

import asyncio
from collections.abc import Awaitable, Callable, Collection, Sequence
from dataclasses import asdict

from cluster.faults.held.machines import Machines, Work
from cluster.faults.held.service import HeldFaults
from cluster.faults.power import PowerCut
from cluster.supervisor.control_protocol import STATES, Message
from cluster.supervisor.registry import HostRecord
from cluster.supervisor.stored_faults import StoredFault, StoredFaults
from cluster.supervisor.supervisor import Supervisor
from cluster.world.interface import HostStatus


class _Processes:
    """The supervisor's hosts, and the changes of their states that are under way."""

    def __init__(self, supervisor: Supervisor) -> None:
        self._supervisor = supervisor
        self._changing: dict[asyncio.Future[None], Collection[str]] = {}

    def as_machines(self, spawn: Callable[[Work], object]) -> Machines:
        supervisor, faults = self._supervisor, self._supervisor.faults
        return Machines(
            time=supervisor.time,
            note=supervisor.event_log.add,
            spawn=spawn,
            together=lambda work: asyncio.gather(*work),
            names=lambda: [record.name for record in supervisor.registry.sorted()],
            hosts_on=self._hosts_on,
            status=self._status,
            settled=self._settled,
            log=supervisor.boot_logs.read,
            crash=lambda name, unsynced: self._change([name], supervisor.crash(name)),
            restart=lambda name, wipe: self._change([name], supervisor.restart(name, wipe=wipe)),
            wipe=lambda name: self._change([name], supervisor.wipe(name)),
            pause=lambda name: self._change([name], supervisor.pause(name)),
            resume=supervisor.resume,
            poweroff=self._poweroff,
            poweron=lambda machine, hosts: self._change(hosts, supervisor.poweron(machine, hosts)),
            skew=faults.skew,
            drift=faults.drift,
            rules=lambda: faults.rules.rules,
            add_rules=faults.add,
            remove_rules=faults.remove,
            announce=faults.announce,
        )

    def _hosts_on(self, machine: str) -> list[str]:
        return [record.name for record in self._supervisor.registry.on_machine(machine)]

    def _status(self, name: str) -> HostStatus:
        record = self._supervisor.registry.get(name)
        return HostStatus(record.machine, STATES.get(record.state, "down"), record.boot)

    async def _poweroff(self, machine: str, cut: PowerCut) -> Sequence[Message]:
        return await self._change(self._hosts_on(machine), self._supervisor.poweroff(machine, asdict(cut)))

    async def _change[T](self, hosts: Collection[str], work: Awaitable[T]) -> T:
        """Awaits work that stops or boots hosts. A fault that ended during a kill would find its host still running,
        and not boot it. Two faults that ended during one boot would both find it down."""
        done: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self._changing[done] = hosts
        try:
            return await work
        finally:
            del self._changing[done]
            done.set_result(None)

    async def _settled(self, hosts: Collection[str]) -> None:
        while changes := [done for done, changed in self._changing.items() if any(name in changed for name in hosts)]:
            await asyncio.wait(changes)


class SupervisedFaults(HeldFaults):
    """The faults of a cluster of processes. Those in its store pass to the healer, and outlast the cluster."""

    def __init__(self, supervisor: Supervisor, spawn: Callable[[Work], object]) -> None:
        super().__init__(_Processes(supervisor).as_machines(spawn))
        self.stored = StoredFaults(supervisor.layout)
        self.heal_stored = self.stored.heal
        supervisor.on_change = self._follow
        supervisor.faults.on_expiry = self.rules_expired
        for left in self.stored.load():
            fault = self.record.add(left.key, left.type, None, supervisor.time())
            fault.targets, fault.holder, fault.is_stored = left.targets, left.holder, True
            fault.is_due = True
        if any(self.record):
            spawn(self.stored.heal())

    def _follow(self, record: HostRecord, event: str) -> None:
        if event == "remove":
            self.host_removed(record.name)
        elif event == "exited" and not record.is_client:
            self.host_exited(record.name, record.code, record.restart_after)

    def _stored_faults_changed(self) -> None:
        stored = (fault for fault in self.record if fault.is_stored)
        self.stored.save([StoredFault(fault.key, fault.type, fault.targets, fault.holder) for fault in stored])
