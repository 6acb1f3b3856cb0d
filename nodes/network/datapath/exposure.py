"""Decides which port of the cluster gets a port of the user's machine, and knows why the others have none."""

import errno
import socket
from collections.abc import Mapping
from dataclasses import dataclass

from cluster.config.addresses import API_PORT, ETCD_CLIENT_PORT, ETCD_PEER_PORT, host_ip
from cluster.config.cluster_names import split
from cluster.proc.network.blocked_ports import BlockedPort, Cause
from cluster.proc.network.ports import is_taken
from nodes.network.datapath.listeners import Listeners
from nodes.network.ports import local_port
from nodes.proxy.table import ServiceAddress


@dataclass(frozen=True, slots=True)
class Claim:
    """The wish of a Service or a pod to be reached at `ip` of the machine, which stands for `address`."""

    owner: str
    address: ServiceAddress
    ip: str
    is_served: bool = True

    @property
    def place(self) -> ServiceAddress:
        return ServiceAddress(self.ip, local_port(self.address.port), self.address.protocol)

    def blocked(self, cause: Cause, by: str = "") -> BlockedPort:
        return BlockedPort(self.owner, self.address.protocol, _text(self.address), _text(self.place), cause, by)


def _text(address: ServiceAddress) -> str:
    return f"{address.ip}:{address.port}"


class Exposure:
    """The listeners by which the machine reaches the cluster. `listeners` has those of each protocol."""

    def __init__(self, listeners: Mapping[str, Listeners]) -> None:
        self._listeners = listeners
        self._claims: dict[ServiceAddress, Claim] = {}
        self._holders: dict[ServiceAddress, Claim] = {}
        self._hosts: dict[ServiceAddress, str] = {}
        """Both by their place on the machine."""
        self.failed: dict[ServiceAddress, BlockedPort] = {}
        """The addresses that should have a listener and have none."""

    def reserve(self, host: str, ip: str, bus_port: int) -> None:
        """Keeps a host's ports for it. The kernel does so only while the host runs: it is killed, the next attempt to
        listen succeeds, and the host can never start again."""
        name, places = split(host)[1], [(ip, bus_port)]
        if name.startswith(("apiserver-", "balancer-")):
            places.append((ip, API_PORT))
        if name.startswith("store-") and (own := host_ip(int(ip.split(".")[1]), name)):
            places += [(own, ETCD_CLIENT_PORT), (own, ETCD_PEER_PORT)]
        for place in (ServiceAddress(*each, "TCP") for each in places):
            self._hosts[place] = host
            if place in self._holders:
                self.claim(self._holders[place])

    def release(self, host: str) -> None:
        """Frees the ports of a host that has been removed."""
        self._hosts = {place: name for place, name in self._hosts.items() if name != host}

    def claim(self, claim: Claim) -> None:
        """Listens if it can. A Service without endpoints has no listener, so that the kernel refuses its clients."""
        address, rival = claim.address, self._rival(claim)
        if rival or not claim.is_served or address in self.failed:
            self.withdraw(address)
        self._claims[address] = claim
        if claim.is_served and (failure := rival or self._listen(claim)):
            self.failed[address] = failure

    def withdraw(self, address: ServiceAddress) -> None:
        self._listeners[address.protocol].withdraw(address)
        self.failed.pop(address, None)
        if (claim := self._claims.pop(address, None)) and self._holders.get(claim.place) == claim:
            del self._holders[claim.place]

    def blocked(self) -> list[BlockedPort]:
        """Returns the blocked ports, also of Services without endpoints, whose clients would reach another server."""
        idle = (self._rival(claim) or _probe(claim) for claim in self._claims.values() if not claim.is_served)
        return sorted([*self.failed.values(), *filter(None, idle)], key=lambda port: (port.owner, port.in_cluster))

    def _rival(self, claim: Claim) -> BlockedPort | None:
        if host := self._hosts.get(claim.place):
            return claim.blocked("host", host)
        first = self._holders.get(claim.place, claim).address
        return None if first == claim.address else claim.blocked("collision", _text(first))

    def _listen(self, claim: Claim) -> BlockedPort | None:
        try:
            self._listeners[claim.address.protocol].publish(claim.address, claim.ip)
        except OSError as error:
            return claim.blocked("program") if error.errno == errno.EADDRINUSE else claim.blocked("error", str(error))
        self._holders[claim.place] = claim
        return None


def _probe(claim: Claim) -> BlockedPort | None:
    kind = socket.SOCK_STREAM if claim.address.protocol == "TCP" else socket.SOCK_DGRAM
    return claim.blocked("program") if is_taken(kind, (claim.ip, claim.place.port)) else None
