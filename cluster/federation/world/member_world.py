"""A world under the names of one member of a federation, so that what acts on a cluster acts on that member."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any

from cluster.config import cluster_names as names
from cluster.faults.held.listing import faults_in
from cluster.faults.power import CrashProgress, PowerCut, VolumeLoss
from cluster.faults.rules import Rule
from cluster.faults.ruleset import Count
from cluster.federation.world.member_host import as_member
from cluster.journal.records import DELIVER, DROP, SEND, Record
from cluster.world.host import Address, Disk, Host
from cluster.world.interface import HostStatus, Spec, World


class MemberWorld:
    """A `World` that only renames. The hosts of the other clusters are in it too, as `hub.store-0` and so on.

    Its status has only the faults that name the member, and `heal` without an ID ends only those rules."""

    def __init__(self, whole: World, cluster: str) -> None:
        self.whole = whole
        self.cluster = cluster
        self._outward = partial(names.in_world, cluster)
        self._inward = partial(names.seen_from, cluster)

    async def start(self, name: Address, machine: str, spec: Spec) -> None:
        await self.whole.start(self._outward(name), self._outward(machine), spec)

    async def crash(self, name: Address, *, lose_unsynced: bool = False, keep_unsynced: bool = False) -> None:
        await self.whole.crash(self._outward(name), lose_unsynced=lose_unsynced, keep_unsynced=keep_unsynced)

    async def restart(self, name: Address, *, wipe: bool = False) -> None:
        await self.whole.restart(self._outward(name), wipe=wipe)

    def disk_of(self, name: Address) -> Disk:
        return self.whole.disk_of(self._outward(name))

    async def replace_disks(
        self, names: Sequence[Address], files: Mapping[str, bytes], beside: Mapping[str, bytes]
    ) -> str:
        return await self.whole.replace_disks([self._outward(name) for name in names], files, beside)

    async def remove(self, name: Address) -> None:
        await self.whole.remove(self._outward(name))

    async def pause(self, name: Address) -> None:
        await self.whole.pause(self._outward(name))

    async def resume(self, name: Address) -> None:
        await self.whole.resume(self._outward(name))

    async def skew(self, machine: str, *, offset: float = 0.0, rate: float = 1.0, holds: bool = False) -> None:
        await self.whole.skew(self._outward(machine), offset=offset, rate=rate, holds=holds)

    async def drift(self, machine: str, rate: float, *, holds: bool = False) -> None:
        await self.whole.drift(self._outward(machine), rate, holds=holds)

    async def poweroff(self, machine: str, cut: PowerCut | None = None) -> Sequence[VolumeLoss]:
        return await self.whole.poweroff(self._outward(machine), cut)

    async def disable(self, mechanisms: Sequence[str]) -> None:
        await self.whole.disable(mechanisms)

    async def sync_volumes(self) -> None:
        await self.whole.sync_volumes()

    async def crash_points(self) -> Mapping[str, CrashProgress]:
        found = await self.whole.crash_points()
        return {id: replace(each, machine=each.machine and self._inward(each.machine)) for id, each in found.items()}

    async def poweron(self, machine: str) -> None:
        await self.whole.poweron(self._outward(machine))

    async def fault(self, rule: Rule, *, duration: float = 0.0) -> str:
        return await self.whole.fault(renamed(rule, self._outward), duration=duration)

    async def faults(self, rules: Sequence[Rule], *, duration: float = 0.0) -> list[str]:
        return await self.whole.faults([renamed(rule, self._outward) for rule in rules], duration=duration)

    async def heal(self, rule_id: str | None = None) -> None:
        if rule_id:
            await self.whole.heal(rule_id)
            return
        for row in faults_in(await self.call("status")):
            if "parts" not in row:
                await self.whole.heal(row["id"])

    async def call(self, op: str, **fields: Any) -> Any:
        fields |= {key: self._outward(fields[key]) for key in ("name", "machine") if key in fields}
        if op == "keep":
            fields["targets"] = [self._outward(target) for target in fields["targets"]]
        answer = await self.whole.call(op, **fields)
        if op != "status":
            return answer
        held = self._own_rules(answer["held"])
        held = [{**fault, "hosts": [self._inward(name) for name in fault["hosts"]]} for fault in held]
        off = list(map(self._inward, answer["off"]))
        return {**answer, "rules": self._own_rules(answer["rules"]), "held": held, "off": off}

    def _own_rules(self, rules: list[dict[str, Any]]) -> list[dict[str, Any]]:
        return [
            {**rule, **{side: [self._inward(end) for end in rule[side]] for side in ("src", "dst")}}
            for rule in rules
            if self.cluster in map(names.cluster_of, _named_ends(rule))
        ]

    def is_connected(self) -> bool:
        return self.whole.is_connected()

    async def rules_in_force(self) -> Sequence[Rule]:
        return [renamed(rule, self._inward) for rule in await self.whole.rules_in_force()]

    async def join(self, name: Address, machine: str) -> Host:
        return as_member(await self.whole.join(self._outward(name), self._outward(machine)))

    async def leave(self, name: Address) -> None:
        await self.whole.leave(self._outward(name))

    async def host_statuses(self) -> Mapping[Address, HostStatus]:
        found = (await self.whole.host_statuses()).items()
        return {self._inward(name): replace(status, machine=self._inward(status.machine)) for name, status in found}

    async def wait_ended(self, name: Address) -> None:
        await self.whole.wait_ended(self._outward(name))

    async def fault_counts(self) -> Mapping[str, Sequence[Count]]:
        """Returns the counts under the world's names, since a row may also name a folder, a user or a verb."""
        return await self.whole.fault_counts()

    async def latest_peer(self, name: Address, pattern: str) -> Address:
        return self._inward(await self.whole.latest_peer(self._outward(name), self._outward(pattern)))

    async def journal(self) -> Sequence[Record]:
        return [self._record(record) for record in await self.whole.journal()]

    def _record(self, record: Record) -> Record:
        if record[4] in (SEND, DELIVER, DROP):
            record = (*record[:6], self._inward(record[6]), *record[7:])
        return (*record[:2], self._inward(record[2]), *record[3:])

    def note_fault(self, event: str, data: Mapping[str, Any]) -> None:
        self.whole.note_fault(event, {**data, "cluster": self.cluster})

    def hosts(self) -> Sequence[Address]:
        return sorted(map(self._inward, self.whole.hosts()))

    def running(self, name: Address) -> bool:
        return self.whole.running(self._outward(name))

    def time(self) -> float:
        return self.whole.time()


def renamed(rule: Rule, rename: Callable[[str], str]) -> Rule:
    beside = tuple((client, rename(pod), rename(machine)) for client, pod, machine in rule.beside)
    return replace(rule, src=tuple(map(rename, rule.src)), dst=tuple(map(rename, rule.dst)), beside=beside)


def _named_ends(rule: Mapping[str, Any]) -> list[str]:
    """Returns a rule's ends without a side that stands for all others, unless both sides do."""
    sides = [side for side in ("src", "dst") if side not in rule.get("outside", ())] or ["src", "dst"]
    return [end for side in sides for end in rule[side]]
