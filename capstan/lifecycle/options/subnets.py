"""Finds the addresses 127.SUBNET.x.y for a new cluster."""

import os
import socket
import time
import zlib
from collections.abc import Collection
from contextlib import suppress

from cluster.base.errors import UsageError
from cluster.config.addresses import machine_ip
from cluster.proc.platform import IS_LINUX
from cluster.proc.platform.endpoints import FIRST_PORT, LOCALHOST, api_endpoint, claim_endpoint, port_block
from cluster.topology import PORTS

CLAIM_SECONDS = 60.0
"""How long a subnet is kept for the cluster that chose it: longer than that takes to bind its ports."""

_claims: dict[int, tuple[str, float, int]] = {}
"""By subnet: the cluster for which this process has claimed it, when, and the descriptor that holds the claim."""


def free_subnet(name: str, taken: Collection[int] = ()) -> int:
    """Returns the second octet of addresses that are not in use; the same one for the same cluster if possible.

    `taken` are the subnets of clusters that count although their processes may not run now."""
    for subnet, (owner, since, _) in list(_claims.items()):
        if (owner == name or time.monotonic() > since + CLAIM_SECONDS) and (claim := _claims.pop(subnet, None)):
            os.close(claim[2])
    first = zlib.crc32(os.fsencode(name)) % 200
    subnets = [20 + (first + step) % 200 for step in range(200) if 20 + (first + step) % 200 not in taken]
    found = next((subnet for subnet in subnets if _is_unused(subnet) and _claim(subnet, name)), 0)
    found = found or next(filter(_is_unused, subnets), 0)  # where nothing can be claimed
    if not found:
        raise UsageError("no subnet of 127/8 is free", place="up", remedy="stop another cluster with `down`", status=1)
    return found


def _is_unused(subnet: int) -> bool:
    from cluster.supervisor.registry import default_address, is_free

    if not IS_LINUX:
        return all(is_free(LOCALHOST, port) for port in port_block(subnet) if port != claim_endpoint(subnet)[1])
    if not is_free(default_address("added", subnet), FIRST_PORT):  # a cluster of added hosts has no master
        return False
    if not is_free(*api_endpoint(subnet)):  # a simulated cluster has no port on the bus
        return False
    return all(is_free(machine_ip(subnet, m), port) for m in ("master-0", "worker-0") for port in PORTS.values())


def _claim(subnet: int, name: str) -> bool:
    """Keeps two clusters that start at the same time from both finding the same ports unused."""
    with suppress(OSError), socket.socket() as claim:
        claim.bind(claim_endpoint(subnet))
        _claims[subnet] = name, time.monotonic(), claim.detach()
        return True
    return False
