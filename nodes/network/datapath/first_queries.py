"""Holds the DNS queries of a starting cluster's pods until their node has a way to kube-dns.

A refused query fails at once, so the first pod that a person starts would not find its Service. Holding the queries
here spares `up` the wait for kube-dns. Once a node has had a way, its queries meet whatever happens to kube-dns.
"""

import asyncio
from collections.abc import Callable

from cluster.config.address_plan import AddressPlan, is_in_cluster
from cluster.config.addresses import DNS_PORT
from cluster.config.cluster_names import HUB, cluster_of
from cluster.proc.network.link import TIMEOUT
from nodes.network.datapath.routing import End, Router
from nodes.proxy.table import ServiceAddress

STARTS_WITHIN = 15.0
"""Seconds after which no query is held any more, since kube-dns may have been scaled down."""
LONGEST_HOLD = TIMEOUT - 1
"""Seconds for which one query is held at most. After TIMEOUT the interceptor would take the data path to be dead."""


class FirstQueries:
    def __init__(self, router: Router) -> None:
        self._router = router
        self._loop = asyncio.get_running_loop()
        self._until: dict[str, float] = {}
        """The time at which each cluster's period ends."""
        self._served: set[str] = set()
        self._held: dict[Callable[[], None], tuple[End, ServiceAddress]] = {}

    def begin(self, cluster: str = HUB) -> None:
        """Begins the period in which queries are held. It is called when the cluster starts, and not for a data path
        that replaces a dead one."""
        self._until[cluster] = self._loop.time() + STARTS_WITHIN
        self._served = {machine for machine in self._served if cluster_of(machine) != cluster}

    def holds(self, source: End, to: ServiceAddress, go_on: Callable[[], None]) -> bool:
        """Returns True if the request has to wait. Then `go_on` is called later, once."""
        if to.port != DNS_PORT or not source.pod or not _is_kube_dns(to.ip):
            return False
        if self._loop.time() >= self._until.get(cluster_of(source.machine), 0.0) or self._is_served(source, to):
            return False
        self._held[go_on] = source, to
        self._loop.call_later(LONGEST_HOLD, self._release, go_on)
        return True

    def routes_changed(self) -> None:
        for go_on, ends in list(self._held.items()):
            if self._is_served(*ends):
                self._release(go_on)

    def _release(self, go_on: Callable[[], None]) -> None:
        if self._held.pop(go_on, None):
            go_on()

    def _is_served(self, source: End, to: ServiceAddress) -> bool:
        """Returns whether the node of `source` has ever had a route to running pods of kube-dns. Endpoints alone do not
        show that, because the Service keeps them over `down` and `up`."""
        node = self._router.nodes.get(source.machine)
        rule = node.rules.get(to) if node else None
        if rule and rule.endpoints and all(endpoint.ip in self._router.pods for endpoint in rule.endpoints):
            self._served.add(source.machine)
        return source.machine in self._served


def _is_kube_dns(ip: str) -> bool:
    return is_in_cluster(ip) and ip == AddressPlan.around(ip).dns_ip
