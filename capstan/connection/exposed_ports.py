"""Says at which addresses and ports of the user's machine the Services of a cluster are reached."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING, Literal

from cluster.api import meta, views
from cluster.api.meta import Object
from cluster.config.spec import ClusterSpec
from cluster.proc.network.ports import local_port
from cluster.topology import workers

if TYPE_CHECKING:
    from cluster.proc.network.blocked_ports import BlockedPort

Way = Literal["LoadBalancer", "ClusterIP", "ExternalIP", "NodePort"]


@dataclass(frozen=True, slots=True)
class ExposedPort:
    """One way from the user's machine to the port `port` of the Service "namespace/name".

    Programs connect to `address`, which is "IP:PORT" on loopback. It stands for `in_cluster`, which is what the API's
    objects show. Connections are refused while the Service has no ready endpoint."""

    service: str
    port: int
    protocol: str
    type: Way
    address: str
    in_cluster: str


def exposed_ports(spec: ClusterSpec, services: Iterable[Object]) -> list[ExposedPort]:
    """Returns the ways to each port, the load balancer first and the workers last. Simulated pods have none."""
    if spec.runtime == "simulated":
        return []
    plan = spec.addresses
    nodes = [plan.machine_ip(machine) for machine in workers(spec)]
    return [
        ExposedPort(meta.key_of(service), port.port, port.protocol, way, f"{exposed}:{local_port(at)}", f"{ip}:{at}")
        for service in services
        for port in views.service_ports(service)
        if port.protocol in ("TCP", "UDP") and service["spec"].get("clusterIP", "None") != "None"
        for way, ip, at in _addresses(service, port, nodes)
        if (exposed := plan.exposed_at(ip, meta.key_of(service)))
    ]


def reachable(ports: Iterable[ExposedPort], blocked: Iterable[BlockedPort]) -> list[ExposedPort]:
    """Returns the ports without those at whose address something else would answer."""
    lost = {(port.in_cluster, port.protocol) for port in blocked}
    return [port for port in ports if (port.in_cluster, port.protocol) not in lost]


def _addresses(service: Object, port: views.ServicePort, nodes: Iterable[str]) -> Iterator[tuple[Way, str, int]]:
    points = ((service.get("status") or {}).get("loadBalancer") or {}).get("ingress") or ()
    if service["spec"].get("type") == "LoadBalancer":
        yield from (("LoadBalancer", p.get("ip") or "", port.port) for p in points if p.get("ipMode") != "Proxy")
    yield "ClusterIP", service["spec"]["clusterIP"], port.port
    yield from (("ExternalIP", ip, port.port) for ip in service["spec"].get("externalIPs") or ())
    yield from (("NodePort", ip, port.node_port) for ip in nodes if port.node_port)
