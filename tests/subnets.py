"""Subnets 127.N and ports for tests: no two test processes on this machine use the same ones."""

import fcntl
import itertools
import socket
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import IO

from cluster.proc.platform.endpoints import bus_ports, claim_endpoint
from cluster.supervisor.registry import default_address

NUMBERS = (*range(1, 20), *range(220, 255))
"""Clusters that choose their subnet by themselves take others: `capstan.lifecycle.options.subnets.free_subnet`."""


def _claim() -> tuple[int, IO[str]]:
    """A number, and the locked file that keeps other processes from it until it is closed."""
    for number in NUMBERS:
        path = Path("/tmp", f"capstan-test-subnet-{number}")  # the same for all accounts, whatever their TMPDIR
        with suppress(FileExistsError):
            path.touch(exist_ok=False)
        file = path.open()  # only for reading, since it may be another account's
        try:
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
            # A test run that was killed may have left its cluster behind.
            socket.create_server((default_address("master-0", number), bus_ports(number)[0])).close()
        except OSError:
            file.close()
        else:
            return number, file
    raise AssertionError("all subnets for tests are in use")


@contextmanager
def free_subnet() -> Iterator[int]:
    number, file = _claim()
    with file:
        yield number


def reserve(subnet: int) -> socket.socket:
    """Keeps other clusters from choosing a subnet while its own cluster is down, until the socket is closed."""
    claim = socket.socket()
    claim.bind(claim_endpoint(subnet))
    return claim


SUBNET, _first = _claim()
"""For the cluster that the tests of a module share."""
OTHER_SUBNET, _second = _claim()
"""For a cluster that one test brings up beside it."""
_ports = itertools.cycle(range(12_000 + 40 * SUBNET, 12_040 + 40 * SUBNET))


def free_ports(count: int) -> list[int]:
    """Returns ports of 127.0.0.1 for servers that cannot choose their own.

    They lie below those that the kernel gives to connections, so they stay free while a server starts or is down."""
    found = []
    for port in itertools.islice(_ports, 40):
        with suppress(OSError), socket.create_server(("127.0.0.1", port)):
            found.append(port)
        if len(found) == count:
            return found
    raise AssertionError("the ports of this test process are in use")
