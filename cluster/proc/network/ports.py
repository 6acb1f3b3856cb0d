"""The ports that this machine lets the cluster bind."""

import errno
import fcntl
import os
import re
import socket
from contextlib import suppress
from functools import cache
from pathlib import Path

from cluster.config.addresses import real_port

_LIMIT = Path("/proc/sys/net/ipv4/ip_unprivileged_port_start")
USUAL_LIMIT = 1024
CONTAINED = "CAPSTAN_CONTAINED"
"""Set for Capstan's own programs in a container. Their uid is not the real one, and the interceptor shifts for them."""
_IP_BIND_ADDRESS_NO_PORT = 24
_CAP_NET_BIND_SERVICE, _NS_GET_USERNS = 10, 0xB701


@cache
def unprivileged_start() -> int:
    """The first port that any user may bind."""
    try:
        return int(_LIMIT.read_text())
    except OSError, ValueError:
        return USUAL_LIMIT


@cache
def ephemeral_ports() -> range:
    """Returns the ports that the kernel gives to clients."""
    try:
        first, last = map(int, _LIMIT.with_name("ip_local_port_range").read_text().split())
    except OSError, ValueError:
        first, last = 32768, 60999
    return range(first, last + 1)


@cache
def _root_binds_low_ports() -> bool:
    """Returns whether root may bind ports below 1024. It may not if it has lost the capability, or is root only in a
    user namespace on the machine's network."""
    try:
        with open("/proc/self/ns/net", "rb") as network:
            os.close(fcntl.ioctl(network, _NS_GET_USERNS))
        [capabilities] = re.findall(rb"^CapEff:\s*(\w+)", Path("/proc/self/status").read_bytes(), re.MULTILINE)
    except OSError as error:
        return error.errno != errno.EPERM  # the network's owner is out of this namespace's sight
    return bool(int(capabilities, 16) >> _CAP_NET_BIND_SERVICE & 1)


def local_port(port: int) -> int:
    """The port to bind or dial on this machine for a pod's `port` (see `addresses.real_port`)."""
    if CONTAINED in os.environ:
        return port
    privileged = os.geteuid() == 0 and _root_binds_low_ports()
    return real_port(port, unprivileged_start(), euid=0 if privileged else 1)


def bind_source(sock: socket.socket, ip: str) -> None:
    """Give a client its address. The port is chosen at connect, which can reuse those of closed connections."""
    sock.setsockopt(socket.IPPROTO_IP, _IP_BIND_ADDRESS_NO_PORT, 1)
    sock.bind((ip, 0))


def is_taken(kind: int, address: tuple[str, int]) -> bool:
    """Returns whether a server has this address. It finds that out by binding, so the server notices nothing."""
    with socket.socket(socket.AF_INET6 if ":" in address[0] else socket.AF_INET, kind) as probe, suppress(OSError):
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, kind == socket.SOCK_STREAM)
        probe.bind(address)
        return False
    return True
