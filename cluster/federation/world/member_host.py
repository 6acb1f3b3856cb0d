"""The `Host` of a component in a member of a federation. It has the member's own names, so that the component runs as
in a cluster that stands alone."""

from collections.abc import Callable
from dataclasses import replace
from functools import lru_cache, partial
from typing import Any

from cluster.config import cluster_names as names
from cluster.world.host import Address, Bus, Envelope, Host, Links, Ports, Receiver, Refusal

_NAMES_KEPT = 1024


def as_member(host: Host) -> Host:
    """Returns the host under its member's names. A host that belongs to no member is returned as it is."""
    (cluster, name), (of_machine, machine) = names.split(host.name), names.split(host.machine)
    if not cluster or cluster != of_machine:
        return host
    return replace(
        host,
        name=name,
        machine=machine,
        bus=_MemberBus(cluster, name, host.bus),
        links=_MemberLinks(cluster, host.links),
        ports=_MemberPorts(cluster, host.ports),
        power=lambda machine: host.power(names.in_world(cluster, machine)),
        cut_from=lambda peer: host.cut_from(names.in_world(cluster, peer)),
    )


def cluster_of_host(host: Host) -> str:
    """Returns the member that a host belongs to. It is `hub` for all others, in a cluster that stands alone too."""
    return host.bus.cluster if isinstance(host.bus, _MemberBus) else names.HUB


class _MemberBus:
    def __init__(self, cluster: str, name: Address, bus: Bus) -> None:
        self.cluster = cluster
        self._name = name
        self._bus = bus
        self._outward = lru_cache(_NAMES_KEPT)(partial(names.in_world, cluster))
        self._inward = lru_cache(_NAMES_KEPT)(partial(names.seen_from, cluster))

    def send(self, dst: Address, kind: str, body: Any, *, corr: int = 0, timeout: float = 0.0) -> int:
        return self._bus.send(self._outward(dst), kind, body, corr=corr, timeout=timeout)

    def listen(self, receiver: Receiver) -> None:
        def receive(envelope: Envelope) -> None:
            receiver(Envelope(envelope.kind, self._inward(envelope.src), self._name, *envelope[3:]))

        self._bus.listen(receive)

    def defer(self, callback: Callable[[], None]) -> None:
        self._bus.defer(callback)

    def flush(self) -> None:
        self._bus.flush()


class _MemberPorts:
    def __init__(self, cluster: str, ports: Ports) -> None:
        self._cluster = cluster
        self._ports = ports
        self._outward = lru_cache(_NAMES_KEPT)(partial(names.in_world, cluster))

    def refuse(self, dst: Address, kind: str) -> int:
        return self._ports.refuse(self._outward(dst), kind)

    def on_refusal(self, receiver: Callable[[Refusal], None]) -> None:
        def receive(refusal: Refusal) -> None:
            receiver(refusal._replace(peer=names.seen_from(self._cluster, refusal.peer)))

        self._ports.on_refusal(receive)


class _MemberLinks:
    def __init__(self, cluster: str, links: Links) -> None:
        self._cluster = cluster
        self._links = links

    def connected(self, machine: str) -> bool:
        return self._links.connected(names.in_world(self._cluster, machine))

    def on_change(self, callback: Callable[[], None]) -> None:
        self._links.on_change(callback)
