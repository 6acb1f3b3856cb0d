"""Ends a host before what it piles up fills the memory: messages, files, tasks, and records of the journal.

Each pile has a limit for one host. Simulated hosts share one process, so a hundred of them could fill it within their
limits. A host therefore also ends if all hosts of its process together have twice the limit, and it has more than an
even share of that. For example, twenty simulated hosts leave messages unreceived at the same rate. Together they pass
128 MiB when each has 6.4 MiB, and so they end then. If only one of them does it, it ends at 64 MiB, as a process would.
"""

import asyncio
from collections.abc import Mapping
from typing import NamedTuple
from weakref import WeakKeyDictionary

from cluster.own_hosts.guard import Guard
from cluster.world.host import MESSAGE_OVERHEAD, Host

MIB = 1 << 20


class Limit(NamedTuple):
    """The `most` that one host may have of something."""

    name: str
    most: int

    def is_exceeded(self, host: str, amounts: Mapping[str, int], hosts: int) -> bool:
        """Takes the `amounts` of the hosts in this process, and the number of the user's `hosts` in the cluster."""
        own, of_all = amounts.get(host, 0), 2 * self.most
        if own > self.most:
            return True
        return own > of_all / hosts and sum(amounts.values()) > of_all


UNRECEIVED = Limit("unreceived", 64 * MIB)
IN_FLIGHT = Limit("in flight", 64 * MIB)
DISK = Limit("disk", 64 * MIB)
TASKS = Limit("tasks", 25_000)
RECORDS = Limit("records", 16 * MIB)
WRITES = Limit("writes", 16 * MIB)
_FREE_IN_A_SECOND = {RECORDS: 256 << 10, WRITES: 64 << 10}
"""Nothing takes these away again, but a host may run for days. So only what goes beyond these bytes piles up."""
_RECORD_OVERHEAD = 256
_SENT_PER_LOOK = MIB
"""The world is asked for the messages in flight only after so many bytes, since it has to search for them."""
_AMOUNTS: WeakKeyDictionary[asyncio.AbstractEventLoop, dict[Limit, dict[str, int]]] = WeakKeyDictionary()
"""What each host has of each pile. The hosts of one world share a loop."""


class Piles:
    """What one boot has piled up. The methods that add to a pile raise UsageError, and end the host."""

    def __init__(self, host: Host, guard: Guard, hosts: int) -> None:
        self._host, self._guard, self._hosts = host, guard, max(hosts, 1)
        self._amounts = _AMOUNTS.setdefault(asyncio.get_running_loop(), {})
        for amounts in self._amounts.values():
            amounts.pop(host.name, None)
        self._added_at: dict[Limit, float] = {}
        self._sent_since_look = 0

    def update(self, limit: Limit, amount: int) -> bool:
        """Takes the present size of a pile, and returns whether that is too much."""
        amounts = self._amounts.setdefault(limit, {})
        amounts[self._host.name] = amount
        return limit.is_exceeded(self._host.name, amounts, self._hosts)

    def add_sent(self, kind: str, size: int) -> None:
        self._sent_since_look += size + MESSAGE_OVERHEAD
        if self._sent_since_look < _SENT_PER_LOOK:
            return
        self._sent_since_look = 0
        amounts = self._host.in_flight()
        if IN_FLIGHT.is_exceeded(self._host.name, amounts, self._hosts):
            pile = in_mib(amounts[self._host.name])
            text = f"this host sends a further message of the kind {kind!r} while {pile} of its messages are in flight"
            self._guard.refuse(text, "look for a loop without a pause, or wait for a reply before you send more")

    def add_record(self, size: int) -> None:
        """Counts a decision, a change of the state or a line of the log."""
        self._guard.count_output()
        if pile := self._add(RECORDS, size + _RECORD_OVERHEAD):
            text = f"this host has made {in_mib(pile)} of decisions, shown states and printed lines in a short time"
            self._guard.refuse(text, "record less, or less often")

    def add_write(self, size: int) -> None:
        """Counts a write to the store or the API."""
        if pile := self._add(WRITES, size):
            text = f"this host has written {in_mib(pile)} to the store in a short time"
            self._guard.refuse(text, "write less, or less often")

    def set_tasks(self, count: int) -> None:
        if self.update(TASKS, count):
            remedy = "look for a loop that starts tasks faster than they end"
            self._guard.refuse(f"this host has {count:,} tasks that have not ended", remedy)

    def set_disk(self, size: int) -> None:
        if self.update(DISK, size):
            remedy = "write less, or shorten a file with host.disk.replace()"
            self._guard.refuse(f"the files of this host would have {in_mib(size)}", remedy)

    def _add(self, limit: Limit, size: int) -> int:
        """Returns the pile if it is too large, and else 0."""
        now = self._host.clock.monotonic()
        free = int((now - self._added_at.get(limit, now)) * _FREE_IN_A_SECOND[limit])
        self._added_at[limit] = now
        pile = size + max(0, self._amounts.get(limit, {}).get(self._host.name, 0) - free)
        return pile if self.update(limit, pile) else 0


def in_mib(size: int) -> str:
    return f"{size / MIB:.1f} MiB"
