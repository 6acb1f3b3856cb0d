"""Tells the user where the shell reaches a cluster whose pod network is private."""

import asyncio
import sys
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress

from capstan.cli import output as out
from capstan.connection.exposed_ports import ExposedPort, exposed_ports, reachable
from capstan.connection.running_cluster import RunningCluster
from capstan.doctor.blocked import check_blocked
from capstan.manifests.kinds import ResourceTarget, api_kind
from cluster.addons.ingress import GATEWAY_OF
from cluster.api import meta
from cluster.api.meta import Object
from cluster.base.errors import StatusError, UsageError
from cluster.base.program import program
from cluster.config.addresses import PORT_SHIFT
from cluster.config.spec import ClusterSpec
from cluster.proc.layout import Layout
from cluster.proc.network.blocked_ports import BlockedPort, blocked_ports
from cluster.proc.network.ports import local_port, unprivileged_start
from cluster.topology import workers


def ways_in(spec: ClusterSpec) -> Iterator[str]:
    """Yields the lines that `up` prints, when no Service is known yet."""
    plan = spec.addresses
    yield "the pod network is private; this shell reaches"
    for machine in workers(spec)[:1]:
        ip = plan.machine_ip(machine)
        others = ", and those of the other workers likewise" if spec.workers > 1 else ""
        yield f"  the NodePorts and hostPorts of {machine} ({ip}) at {plan.as_shell_reaches(ip)}{others}"
    if spec.cloud:
        first = plan.load_balancer_cidr.removesuffix("/24")
        inside, outside = (ip.removesuffix("0") for ip in (first, plan.as_shell_reaches(first)))
        yield f"  the LoadBalancer {inside}N at {outside}N"
    if spec.ingress:
        exposed = plan.ingress_on_loopback
        yield f"  Ingresses at http://{exposed}:{local_port(80)} and https://{exposed}:{local_port(443)}"
    if local_port(80) != 80:
        yield f"  ports below {unprivileged_start()} at a port that is {PORT_SHIFT} higher"
    yield f"  ClusterIPs and pods only through {_detours()}"


def _detours() -> str:
    return f"`{program()} run-on` or `kubectl port-forward`"


async def ports_now(
    running: RunningCluster, limit: float, blocked: Iterable[BlockedPort] = ()
) -> list[ExposedPort] | None:
    """Returns the exposed ports of all Services, or None if no apiserver answers within `limit` seconds."""
    with suppress(StatusError, UsageError, TimeoutError):
        async with asyncio.timeout(limit):
            ports = exposed_ports(running.spec, (await (await running.client()).list("Service"))["items"])
            return reachable(ports, blocked)
    return None


async def blocked_now(running: RunningCluster, limit: float) -> list[BlockedPort]:
    """Returns the blocked ports, or none if the data path does not answer within `limit` seconds."""
    with suppress(TimeoutError):
        async with asyncio.timeout(limit):
            return await blocked_ports(Layout.of(running.folder))
    return []


def table(ports: Sequence[ExposedPort]) -> str:
    """Returns a row for each kind of way to a port. Of its NodePorts it shows that of the first worker."""
    first: dict[object, ExposedPort] = {}
    for port in ports:
        first.setdefault((port.service, port.port, port.protocol, port.type), port)
    rows = [[p.service, f"{p.port}/{p.protocol}", p.type, p.in_cluster, p.address] for p in first.values()]
    return out.render_table(["SERVICE", "PORT", "TYPE", "IN THE CLUSTER", "FROM THIS SHELL"], rows)


async def explain_ways_in(
    running: RunningCluster, wanted: Sequence[ResourceTarget], namespace: str, labels: str, fields: str
) -> None:
    """Prints notes after a table of Services, Ingresses or Gateways. The last three arguments are those of `get`."""
    targets = [target for target in wanted if target.kind.kind in ("Service", "Ingress", "Gateway")]
    if not targets:
        return
    client, shown = await running.client(), list[tuple[str, Object]]()
    with suppress(StatusError):
        for target in targets:
            found = (await client.list(api_kind(target.kind), namespace, labels=labels, fields=fields))["items"]
            shown += [(target.kind.kind, obj) for obj in found if target.name in ("", meta.name_of(obj))]
        blocked = await blocked_ports(Layout.of(running.folder))
        for note in notes(running.spec, shown, (await client.list("Service"))["items"], blocked):
            print(f"note: {note}", file=sys.stderr)


def notes(
    spec: ClusterSpec,
    shown: Iterable[tuple[str, Object]],
    services: Sequence[Object],
    blocked: Sequence[BlockedPort] = (),
) -> Iterator[str]:
    """Yields where the shell reaches each object that is shown, given with its kind, and where it does not."""
    inside_only = False
    for kind, obj in shown:
        first: dict[tuple[int, str], ExposedPort] = {}
        ports = exposed_ports(spec, _services_of(kind, obj, services))
        for port in reachable(ports, blocked):
            first.setdefault((port.port, port.protocol), port)
        if first:
            places = ", ".join(f"{p.address} (port {p.port}/{p.protocol})" for p in first.values())
            yield f"this shell reaches {kind.lower()}/{meta.name_of(obj)} at {places}"
        own = {(port.in_cluster, port.protocol) for port in ports}
        yield from map(str, check_blocked(port for port in blocked if (port.in_cluster, port.protocol) in own))
        inside_only |= kind == "Service" and not ports and obj["spec"].get("type") != "ExternalName"
    if inside_only:
        yield f"the pod network is private, so this shell reaches ClusterIPs only through {_detours()}"


def _services_of(kind: str, obj: Object, services: Sequence[Object]) -> list[Object]:
    """Returns the Services through which an object is reached. An Ingress may be another controller's."""
    if kind == "Service":
        return [obj]
    if kind == "Gateway":
        return [each for each in services if meta.annotations_of(each).get(GATEWAY_OF) == meta.key_of(obj)]
    addresses = _balanced_at(obj)
    return [each for each in services if addresses & {each["spec"].get("clusterIP"), *_balanced_at(each)}]


def _balanced_at(obj: Object) -> set[str]:
    points = ((obj.get("status") or {}).get("loadBalancer") or {}).get("ingress") or ()
    return {point["ip"] for point in points if point.get("ip")}
