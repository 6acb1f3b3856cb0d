"""The cloud's load balancers: their addresses, and the nodes that pass their health checks."""

from collections import Counter
from collections.abc import Collection
from ipaddress import IPv4Network
from typing import Any

from cluster.base.errors import StatusError

Object = dict[str, Any]
UNHEALTHY_AFTER = 2
"""Health checks in a row without an answer."""


class Balancers:
    """`by_id`: the requests of cluster/controllers/cloud/service.py, each with its address."""

    def __init__(self, cidr: str, by_id: dict[str, Object]) -> None:
        self.by_id = by_id
        self._cidr = cidr
        self._misses: Counter[str] = Counter()
        self._serves: dict[str, Collection[str]] = {}

    def ensure(self, wanted: Object, *, pretend: bool = False) -> str:
        """Returns the balancer's address. With `pretend` a new one gets no nodes, and an old one stays as it is.

        `wanted["published"]` has the address in each Service's status, by ID. Those are kept for their Services,
        because a cluster that was restored from a backup has a cloud that knows none of them."""
        wanted = dict(wanted)
        published = wanted.pop("published", {})
        old, had = self.by_id.get(wanted["id"], {}), published.get(wanted["id"])
        kept = {ip for owner, ip in published.items() if owner not in self.by_id} - {had, old.get("ip")}
        taken = kept | {each["ip"] for each in self.by_id.values() if each is not old}
        free = [ip for ip in map(str, IPv4Network(self._cidr).hosts()) if ip not in taken]
        if not free:
            raise StatusError("Forbidden", f"all addresses of {self._cidr} are in use")
        ip: str = wanted["ip"] or old.get("ip") or (had if had in free else free[0])
        if ip not in free:
            raise StatusError("Invalid", f"spec.loadBalancerIP {ip} is not a free address of {self._cidr}")
        if not all(node_port for _, _, node_port in wanted["ports"]):
            raise StatusError("Invalid", "this cloud needs node ports: leave out spec.allocateLoadBalancerNodePorts")
        self.by_id[wanted["id"]] = {**((old or {**wanted, "nodes": {}}) if pretend else wanted), "ip": ip}
        return ip

    def nodes(self) -> list[str]:
        return sorted({node for each in self.by_id.values() for node in each["nodes"]})

    def local_services(self) -> list[str]:
        return [each["service"] for each in self.by_id.values() if each["local"]]

    def checked(self, node: str, serves: Collection[str] | None) -> None:
        """`serves`: those of `local_services` with a ready pod on the node; None: it did not answer."""
        if serves is None:
            self._misses[node] += 1
        else:
            self._misses[node], self._serves[node] = 0, serves

    def in_service(self) -> list[Object]:
        """Each with its healthy nodes only."""
        return [
            {**each, "nodes": {node: ip for node, ip in each["nodes"].items() if self._is_healthy(each, node)}}
            for each in self.by_id.values()
        ]

    def _is_healthy(self, balancer: Object, node: str) -> bool:
        has_pod = not balancer["local"] or balancer["service"] in self._serves.get(node, ())
        return has_pod and self._misses[node] < UNHEALTHY_AFTER
