"""Sends faults, addresses and clock skews to all processes, and waits for their acknowledgements.

`cluster/bus/zeromq/network_state.py` has the messages.
"""

import asyncio
from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping
from dataclasses import replace
from typing import Any

from cluster.base.errors import UsageError
from cluster.bus.zeromq.network_state import VersionPage, WorldTime
from cluster.faults.container_rules import CONTAINER_RULES, any_rule_from_data, why_out_of_reach
from cluster.faults.rules import Rule, to_data
from cluster.faults.ruleset import Count, RuleSet
from cluster.supervisor.control_protocol import Message
from cluster.supervisor.event_log import EventLog
from cluster.supervisor.os_process import is_stopped
from cluster.supervisor.registry import ProcessChannel, Registry

ACK = 2.0
"""Seconds to wait for acknowledgements. A process that does not answer obeys all the same (see `network_state.py`); the
answer names it."""


class Broadcaster:
    """All messages share one counter, `version`."""

    def __init__(self, registry: Registry, page: VersionPage, event_log: EventLog) -> None:
        self.version = 0
        self._registry = registry
        self._page = page
        self._event_log = event_log
        self.to_containers: Callable[[Message], Awaitable[Message]] | None = None
        """Asks the fork server to apply the rules for containers; see `ContainerFaults.update`."""
        self._container_rules: list[Message] = []
        self._telling: asyncio.Task[None] | None = None
        self._evidence: dict[str, dict[str, list[Count]]] = {}
        """By rule, then by boot of a host ("name.boot")."""

    async def send(self, message: Message) -> list[str]:
        """Send it to every process. Returns the names of those that run and did not acknowledge in time."""
        version, telling = self.send_nowait(message), self._telling
        silent = await self.wait_acknowledged(version)
        if telling is not None:
            await asyncio.shield(telling)
        return silent

    def send_nowait(self, message: Message) -> int:
        """Send without waiting. Returns its version, which the page announces first: from then on no process acts on an
        older one."""
        self.version += 1
        self._event_log.lamport += 1
        self._page.raise_to(self.version)
        message = {**message, "version": self.version, "lamport": self._event_log.lamport}
        for channel in self._registry.channels():
            channel.protocol.send(message)
        self._page.mark_sent(self.version)
        had_rules = bool(self._container_rules)
        if message["op"] == "rules":
            self._container_rules = [rule for rule in message["rules"] if rule["type"] in CONTAINER_RULES]
        if message["op"] in ("rules", "poll") and (had_rules or self._container_rules):
            self._telling = asyncio.get_running_loop().create_task(self._tell_containers())
        return self.version

    async def _tell_containers(self) -> None:
        """Returns when the fork server has applied the rules and has reported their counts, or after ACK seconds."""
        loop, request = asyncio.get_running_loop(), {"version": self.version, "rules": self._container_rules}
        end = loop.time() + ACK
        while self.to_containers is not None:
            answer = await self.to_containers(request)
            for rule, rows in answer["counts"].items():
                self._evidence.setdefault(rule, {})["fork-server"] = rows
            if answer["settled"] or loop.time() > end:
                return
            await asyncio.sleep(0.005)

    async def wait_acknowledged(self, version: int) -> list[str]:
        running = [
            channel
            for channel in self._registry.channels()
            if channel.record.state == "running" and not is_stopped(channel.record.pid)
        ]
        waiting = {channel.wait_acknowledged(version): channel.record for channel in running}
        if not waiting:
            return []
        _, late = await asyncio.wait(waiting, timeout=ACK)
        return sorted(waiting[future].name for future in late if not is_stopped(waiting[future].pid))

    def on_ack(self, channel: ProcessChannel, message: Message) -> None:
        """An acknowledgement."""
        record = channel.record
        self._event_log.lamport = max(self._event_log.lamport, message["lamport"])
        for rule, rows in message["evidence"].items():
            self._evidence.setdefault(rule, {})[f"{record.name}.{record.boot}"] = rows
        record.rejected_peers = message.get("unheard", {})
        channel.acknowledge(message["version"])

    def rule_totals(self, rule_id: str) -> Message:
        """Returns {hit, passed} over all boots of all hosts, as last reported. `outOfReach` names what the rule cannot
        act on."""
        rows = self.counts().get(rule_id, [])
        missed = [f"{src} {dst}" for src, dst, _, _ in rows if why_out_of_reach(dst)]
        totals = {"hit": sum(row[2] for row in rows), "passed": sum(row[3] for row in rows)}
        return {**totals, "outOfReach": missed} if missed else totals

    def counts(self) -> dict[str, list[Count]]:
        """By rule, over all boots of all hosts."""
        found: dict[str, list[Count]] = {}
        for rule, boots in self._evidence.items():
            links: dict[tuple[str, str], list[int]] = {}
            for src, dst, hit, passed in (row for rows in boots.values() for row in rows):
                pair = links.setdefault((src, dst), [0, 0])
                pair[0], pair[1] = pair[0] + hit, pair[1] + passed
            found[rule] = [(src, dst, hit, passed) for (src, dst), (hit, passed) in links.items()]
        return found


class FaultRegistry:
    """The rules and clock skews in force."""

    def __init__(self, broadcaster: Broadcaster, event_log: EventLog, time: WorldTime, *, drifting: bool) -> None:
        self.rules = RuleSet()
        self.disabled: set[str] = set()
        """The mechanisms that a control run has switched off."""
        self.skews: dict[str, tuple[float, float, float]] = {}
        """machine -> offset, rate, world time since when the rate applies."""
        self.drifts: dict[str, float] = {}
        """machine -> rate of its processes' monotonic clocks."""
        self.on_expiry: Callable[[float], None] = lambda now: None
        self._drifting = drifting
        self._broadcaster = broadcaster
        self._event_log = event_log
        self._time = time
        self._number = 0

    def build(self, rules: Iterable[Mapping[str, Any]], duration: float) -> list[Rule]:
        """Reads rules, and gives each an ID. Those without an end of their own last for `duration` seconds, or with 0
        until they are healed."""
        built = []
        for data in rules:
            rule = any_rule_from_data(data)
            if not rule.id:
                self._number += 1
                rule = replace(rule, id=f"f{self._number}")
            if duration > 0 and not rule.expires:
                rule = replace(rule, expires=self._time() + duration)
            built.append(rule)
        return built

    def add(self, rules: Iterable[Rule]) -> None:
        """Puts rules in force. The processes learn of them by `announce`."""
        for rule in rules:
            self.rules.install(rule)
            self._event_log.add("fault", {"rule": to_data(rule)})
            if rule.expires:
                left = max(0.0, rule.expires - self._time())
                asyncio.get_running_loop().call_later(left, self._expire, rule.expires)

    def remove(self, ids: Collection[str]) -> list[str]:
        """Takes rules out of force, and returns the IDs of those that were in force."""
        removed = [rule.id for id in ids for rule in self.rules.heal(id)]
        for id in removed:
            self._event_log.add("heal", {"rule": id})
        return removed

    async def announce(self) -> list[str]:
        """Returns when every process that runs obeys the rules, with those that have not acknowledged them."""
        return await self._broadcaster.send(self._message())

    async def fault(self, rules: list[Mapping[str, Any]], duration: float) -> Message:
        """Installs rules that have no owner. Returns {ids, silent}."""
        built = self.build(rules, duration)
        self.add(built)
        return {"ids": [rule.id for rule in built], "silent": await self.announce()}

    async def heal(self, rule_id: str | None) -> Message:
        """Removes one rule or all, whichever fault owns them. Returns {healed: ids, silent: names}."""
        removed = self.remove([rule.id for rule in self.rules.rules if rule_id in (None, rule.id)])
        return {"healed": removed, "silent": await self.announce() if removed else []}

    async def disable(self, mechanisms: list[str]) -> None:
        self.disabled.update(mechanisms)
        await self._broadcaster.send({"op": "disable", "mechanisms": mechanisms})

    async def skew(self, machine: str, offset: float, rate: float) -> None:
        skew = self.skews[machine] = (offset, rate, self._time())
        self._event_log.add("skew", {"machine": machine, "offset": offset, "rate": rate})
        await self._broadcaster.send({"op": "skew", "machine": machine, "skew": list(skew)})

    def check_drift(self, rate: float) -> None:
        """Raises UsageError for an impossible rate, or if the processes were not started for a drift."""
        if not self._drifting:
            remedy = "run it in a cluster of its own, or with --world sim"
            raise UsageError("the clocks of these processes cannot drift", place="clockDrift", remedy=remedy)
        if not 0.01 <= rate <= 100:
            raise UsageError(f"a rate of {rate:g} is not possible", place="clockDrift", remedy="0.01 to 100")

    async def drift(self, machine: str, rate: float) -> None:
        self.check_drift(rate)
        self.drifts[machine] = rate
        self._event_log.add("drift", {"machine": machine, "rate": rate})
        await self._broadcaster.send({"op": "drift", "machine": machine, "rate": rate})

    def skew_of(self, machine: str) -> list[float]:
        return list(self.skews.get(machine, (0.0, 1.0, 0.0)))

    def data(self) -> list[Message]:
        return [to_data(rule) for rule in self.rules.rules]

    def _expire(self, due: float) -> None:
        # A timer can fire up to a millisecond early by the world's clock, and no later one would remove the rule.
        now = max(due, self._time())
        self.on_expiry(now)
        removed = self.rules.expire(now)
        for rule in removed:
            self._event_log.add("expire", {"rule": rule.id})
        if removed:
            self._broadcaster.send_nowait(self._message())

    def _message(self) -> Message:
        return {"op": "rules", "rules": self.data()}
