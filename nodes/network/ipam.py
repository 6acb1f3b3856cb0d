"""Allocates a node's addresses to its pods in turn, as the CNI plugin host-local does.

Times are the caller's, in seconds.
"""

from contextlib import suppress
from ipaddress import IPv4Network, ip_address
from itertools import chain

from cluster.base.errors import StatusError


class Pool:
    """The addresses of one CIDR, without the first (network) and the last (broadcast), and with a `gateway` without
    the second.

    An address that was released is not used again for `reuse_after` seconds, because a proxy may not know yet that its
    pod has ended and would send connections to another one. If no other is free, the one that was released first is
    used."""

    def __init__(self, cidr: str, reuse_after: float = 0.0, *, gateway: bool = False) -> None:
        network = IPv4Network(cidr)
        self.cidr = cidr
        self.reuse_after = reuse_after
        self._first = int(network.network_address) + 1 + gateway
        self._last = int(network.broadcast_address) - 1
        self._next = self._first
        """Where the search for a free address begins."""
        self._owners: dict[str, int] = {}
        self._taken: dict[int, str] = {}
        self._resting: dict[int, float] = {}
        """The addresses that were released, each with the time from which it may be used again."""

    def resume_after(self, ip: str) -> None:
        """Goes on after the address that was allocated last before a restart. Ignores what is none of this range."""
        with suppress(ValueError):
            address = int(ip_address(ip))
            if self._first <= address <= self._last:
                self._next = address + 1

    def allocate(self, owner: str, now: float) -> str:
        """The owner's address, a new one if it has none. StatusError TooManyRequests if none is free."""
        held = self._owners.get(owner)
        if held is not None:
            return str(ip_address(held))
        address = self._next_free(now)
        if address is None:
            raise StatusError("TooManyRequests", f"no free address in {self.cidr}")
        self._next = address + 1
        return self._assign(owner, address)

    def restore(self, owner: str, ip: str) -> bool:
        """Record after a restart that the owner has `ip`. False, without any change, if it belongs to another owner or
        not to this range."""
        address = int(ip_address(ip))
        if not self._first <= address <= self._last or self._taken.get(address, owner) != owner:
            return False
        if self._owners.get(owner, address) != address:
            return False
        self._assign(owner, address)
        return True

    def release(self, owner: str, now: float) -> str:
        """Returns the address that the owner had, or ""."""
        address = self._owners.pop(owner, None)
        if address is None:
            return ""
        del self._taken[address]
        self._resting[address] = now + self.reuse_after
        return str(ip_address(address))

    def held(self) -> dict[str, str]:
        """Owner to address."""
        return {owner: str(ip_address(address)) for owner, address in self._owners.items()}

    def _next_free(self, now: float) -> int | None:
        for address in chain(range(self._next, self._last + 1), range(self._first, self._next)):
            if address not in self._taken and self._resting.get(address, now) <= now:
                return address
        return next(iter(self._resting), None)

    def _assign(self, owner: str, address: int) -> str:
        self._resting.pop(address, None)
        self._owners[owner] = address
        self._taken[address] = owner
        return str(ip_address(address))
