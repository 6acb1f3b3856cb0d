"""Decides when the hosts of a simulation skip their routine (cluster/_world/routine.py).

Some hosts skip the routine among them while all of them run and no rule concerns them. From the moment of a fault until
`RECOVERY` seconds after its end they do all of it. So they notice the fault, and what it has lost, by their own means.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from contextvars import Context, copy_context
from itertools import permutations
from math import inf

from cluster._world.faults import ApiFault, DiskFault, Link
from cluster._world.host import Address
from cluster._world.routine import Routine, RoutineTimer
from cluster._world.sim.host import SimHost, SimNetwork

RECOVERY = 30.0
"""This is longer than a stream needs to break, and than a leader needs to lose its Lease, in every profile."""


class RoutineTimers:
    """The timers of one world. One that `has_standbys` has several masters."""

    def __init__(self, network: SimNetwork, *, has_standbys: bool = False) -> None:
        self.network = network
        self.has_standbys = has_standbys
        self._timers: dict[tuple[Address, ...], _SkippingTimer] = {}

    def among(self, hosts: Sequence[Address]) -> RoutineTimer:
        key = tuple(sorted(hosts))
        if key not in self._timers:
            self._timers[key] = _SkippingTimer(self.network, is_faulty=self._is_faulty(key))
        return self._timers[key]

    def update(self) -> None:
        """Call it whenever a process or a rule has changed."""
        for hosts, timer in self._timers.items():
            timer.update(is_faulty=self._is_faulty(hosts))

    def _is_faulty(self, names: Sequence[Address]) -> bool:
        network, rules = self.network, self.network.rules.rules
        if network.loop.drifting or not all(_runs(network.hosts.get(name)) for name in names):
            return True
        if any(isinstance(rule, ApiFault | DiskFault) for rule in rules):
            return True
        ends = [(name, network.hosts[name].machine.name) for name in names]
        return any(rule.matches_link(Link(*src, *dst)) for rule in rules for src, dst in permutations(ends, 2))


def _runs(host: SimHost | None) -> bool:
    return host is not None and host.boot is not None and host.boot.parked is None


class SkippedRoutine(Routine):
    may_be_skipped = True

    def __init__(self, timers: RoutineTimers, host: SimHost) -> None:
        self._timers = timers
        self._host = host

    def with_peer(self, peer: Address) -> RoutineTimer:
        return self._timers.among((self._host.name, peer))

    def on_machine(self) -> RoutineTimer:
        if self._timers.has_standbys:  # a standby would take the Lease of a leader that skips its renewals
            return super().on_machine()
        hosts = (each for each in self._timers.network.hosts.values() if each.machine is self._host.machine)
        return self._timers.among([each.name for each in hosts if not each.is_client])


class _SkippingTimer(RoutineTimer):
    def __init__(self, network: SimNetwork, *, is_faulty: bool) -> None:
        self._loop = network.loop
        self._skips_from = inf if is_faulty else -inf
        self._skipped_until = -inf
        self._waiting: list[tuple[float, float, Callable[[], object], Context]] = []

    def update(self, *, is_faulty: bool) -> None:
        now = self._loop.now
        if not is_faulty:
            self._skips_from = min(self._skips_from, now + RECOVERY)
            return
        if self.is_skipping():
            self._skipped_until = now
        self._skips_from = inf
        waiting, self._waiting = self._waiting, []
        for since, period, callback, context in waiting:
            self._loop.call_later(period - (now - since) % period, callback, context=context)

    def is_skipping(self) -> bool:
        return self._loop.now >= self._skips_from

    def skipped_until(self) -> float:
        ago = 0.0 if self.is_skipping() else self._loop.now - self._skipped_until
        return self._loop.time() - ago

    def call_later(self, period: float, callback: Callable[[], object]) -> None:
        if self.is_skipping():
            self._waiting.append((self._loop.now, period, callback, copy_context()))
        else:
            self._loop.call_later(period, callback)

    async def sleep(self, period: float) -> None:
        due = asyncio.Event()
        self.call_later(period, due.set)
        await due.wait()
