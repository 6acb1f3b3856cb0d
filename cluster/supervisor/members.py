"""Takes the members of a federation into the supervisor's world, and out of it."""

import asyncio
import os
from collections.abc import Mapping
from typing import Any

from cluster.config.cluster_names import split
from cluster.config.spec import parse
from cluster.faults.held.service import HeldFaults
from cluster.proc import reason_files
from cluster.proc.journal import journal_files
from cluster.proc.layout import Layout
from cluster.proc.leftovers import clear_leftovers
from cluster.supervisor.registry import HostRecord, ProcConfig
from cluster.supervisor.supervisor import Supervisor


class Members:
    """Holds the lock of each member's folder, so that nothing else starts that cluster or changes its disks."""

    def __init__(self, supervisor: Supervisor, faults: HeldFaults) -> None:
        self._faults = faults
        self._supervisor = supervisor
        self._held: dict[str, tuple[Layout, int]] = {}

    async def attach(self, folder: str, config: Mapping[str, Any]) -> None:
        """Prepares a member's folder and addresses. Raises UsageError if that cluster is up."""
        member, addresses = Layout.of(folder), parse(ProcConfig, config, place="attach")
        lock = member.take_lock()
        try:
            member.check_version()
            member.make_folders()
            self._supervisor.layout.link(member)
        except BaseException:
            os.close(lock)
            raise
        self._held[member.root.name] = member, lock
        self._supervisor.registry.add_member(member.root.name, addresses)

    async def detach(self, name: str) -> bool:
        """Ends a member's hosts and containers, and leaves its folder as that of a cluster that is down.

        Returns False if there is no such member."""
        if name not in self._held:
            return False
        supervisor = self._supervisor
        for record in self._hosts(name):  # an interrupted `join` leaves hosts that have no process to kill yet
            if record.ready is not None:
                await asyncio.shield(record.ready)
        await asyncio.gather(*(supervisor.remove(record.name, keep_disk=True) for record in self._hosts(name)))
        for rule in self._faults.status()["rules"]:  # a later member of this name starts without them
            if any({split(end)[0] for end in rule[side]} == {name} for side in ("src", "dst")):
                await self._faults.heal_rules([rule["id"]])
        for file in journal_files(supervisor.layout.root / "journal"):  # and may count its boots from 1 again
            if split(file.host)[0] == name:
                file.path.unlink(missing_ok=True)
        for host in reason_files.hosts_in(supervisor.layout.reasons):
            if split(host)[0] == name:
                reason_files.forget(supervisor.layout.reasons, host)
        member, lock = self._held.pop(name)
        await asyncio.to_thread(clear_leftovers, member.root)
        supervisor.layout.unlink(member)
        os.close(lock)
        return True

    def _hosts(self, member: str) -> list[HostRecord]:
        return [record for record in self._supervisor.registry.sorted() if split(record.name)[0] == member]
