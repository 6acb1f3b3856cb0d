"""Looks up the addresses at which pods reach a server outside of the cluster."""

import asyncio

from cluster.base.errors import UsageError
from cluster.config.address_plan import USERS_MACHINE
from cluster.config.addresses import MACHINE_NAME


async def addresses_of(host: str) -> list[str]:
    """Returns those of IPv4, since pods have no others. Raises UsageError if the name is unknown."""
    if host == MACHINE_NAME:
        return [USERS_MACHINE]
    try:
        found = await asyncio.get_running_loop().getaddrinfo(host, None)
    except OSError as error:
        raise UsageError(f"{host} has no address: {error.strerror}", remedy="name its IP address", status=1) from None
    return sorted({str(each[4][0]) for each in found if ":" not in str(each[4][0])})
