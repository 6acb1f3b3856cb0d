"""Allocates a node's addresses to its pods: the lowest free one first, and those of deleted pods late.

Times are the caller's, in seconds.
"""

from __future__ import annotations

from collections import deque
from ipaddress import IPv4Network, ip_address

from cluster._base.errors import StatusError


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
        """No address from here on was allocated yet, except those of `restore`."""
        self._owners: dict[str, int] = {}
        self._taken: dict[int, str] = {}
        self._free: list[int] = []
        self._released: deque[tuple[float, int]] = deque()

    def allocate(self, owner: str, now: float) -> str:
        """The owner's address, a new one if it has none. StatusError TooManyRequests if none is free."""
        held = self._owners.get(owner)
        if held is not None:
            return str(ip_address(held))
        self._free_released(now)
        address = self._next_free()
        if address is None:
            raise StatusError("TooManyRequests", f"no free address in {self.cidr}")
        return self._assign(owner, address)

    def restore(self, owner: str, ip: str) -> bool:
        """Record after a restart that the owner has `ip`. False, without any change, if it belongs to another owner or
        not to this range."""
        address = int(ip_address(ip))
        if not self._first <= address <= self._last or self._taken.get(address, owner) != owner:
            return False
        if self._owners.get(owner, address) != address:
            return False
        self._free = [a for a in self._free if a != address]
        self._released = deque((at, a) for at, a in self._released if a != address)
        self._assign(owner, address)
        return True

    def release(self, owner: str, now: float) -> str:
        """Returns the address that the owner had, or ""."""
        address = self._owners.pop(owner, None)
        if address is None:
            return ""
        del self._taken[address]
        self._released.append((now + self.reuse_after, address))
        return str(ip_address(address))

    def held(self) -> dict[str, str]:
        """Owner to address."""
        return {owner: str(ip_address(address)) for owner, address in self._owners.items()}

    def _free_released(self, now: float) -> None:
        while self._released and self._released[0][0] <= now:
            self._free.append(self._released.popleft()[1])

    def _next_free(self) -> int | None:
        if self._free:
            address = min(self._free)
            self._free.remove(address)
            return address
        while self._next <= self._last:
            self._next += 1
            if self._next - 1 not in self._taken and all(a != self._next - 1 for _, a in self._released):
                return self._next - 1
        return self._released.popleft()[1] if self._released else None

    def _assign(self, owner: str, address: int) -> str:
        self._owners[owner] = address
        self._taken[address] = owner
        return str(ip_address(address))
