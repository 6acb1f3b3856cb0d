"""trace: the way of one connection over the data path; policy table: what NetworkPolicies allow between pods."""

import asyncio
import sys
from collections.abc import AsyncIterator, Collection, Mapping
from contextlib import asynccontextmanager, suppress
from dataclasses import asdict
from functools import partial
from ipaddress import IPv4Address, IPv4Network
from typing import Any

import click

from capstan.cli import output as out
from capstan.cli.session import command
from capstan.connection.cluster_folder import load_spec, suggest
from capstan.connection.policies import why_not_enforced
from capstan.connection.running_cluster import RunningCluster
from capstan.doctor.blocked import explain_blocked
from capstan.doctor.running import check_data_path
from cluster.api import addon_hints, meta, network_policy, views
from cluster.api.network_policy import PolicySet
from cluster.base.errors import StatusError, UsageError
from cluster.base.program import program
from cluster.base.units import format_duration, format_share, format_size
from cluster.config.address_plan import AddressPlan, is_in_cluster, is_private, is_users_machine
from cluster.config.addresses import API_PORT, MACHINE_NAME, PORT_SHIFT, on_users_machine, pod_cidr
from cluster.config.cluster_names import HUB, split
from cluster.config.node_hosts import node_of_host
from cluster.faults.rules import OUTSIDE
from cluster.federation.api.names import IMPORTED_SERVICE, imported_service
from cluster.proc.layout import Layout
from cluster.proc.network import client as data_path
from cluster.proc.network import seccomp
from cluster.proc.network.blocked_ports import BlockedPort, blocked_ports
from cluster.proc.network.ports import local_port, unprivileged_start
from cluster.supervisor.control_protocol import call_blocking

Object = Mapping[str, Any]
KINDS = {"pod": "Pod", "pods": "Pod", "po": "Pod", "svc": "Service", "service": "Service", "services": "Service"}
MAX_MATRIX = 60
"""Pods in a table of all pairs."""

namespace_option = click.option(
    "-n", "--namespace", default="default", show_default=True, help="Namespace of the objects."
)
udp_option = click.option("--udp", is_flag=True, help="UDP instead of TCP.")


async def warn_of_unreached(running: RunningCluster) -> None:
    for why in await why_not_enforced(running.folder):
        print(f"note: faults and policies miss connections that pods open: {why}", file=sys.stderr)
    for why in (await data_path.ask(Layout.of(running.folder).network, "status")).get("missed", ()):
        print(f"note: a fault in force misses a pod: {why}", file=sys.stderr)


def explain_low_ports(running: RunningCluster) -> None:
    """At a terminal, for a user without the right to bind them."""
    is_shared = running.spec.runtime != "simulated" and not running.spec.addresses.private
    if local_port(80) != 80 and is_shared and sys.stdout.isatty():
        where = "on this machine" if seccomp.unavailable() else f"outside of pods and `{program()} run-on`"
        shift = f"ports below {unprivileged_start()} are {PORT_SHIFT} higher (80 is {local_port(80)})"
        print(f"note: {where}, {shift}", file=sys.stderr)


async def explain_missing_addons(running: RunningCluster, kinds: Collection[str], namespace: str) -> None:
    """After a table of these kinds."""
    client, notes = await running.client(), set[str]()
    with suppress(StatusError):
        if "Service" in kinds and not running.spec.cloud:
            notes.update(map(addon_hints.without_cloud, (await client.list("Service", namespace))["items"]))
        if "Ingress" in kinds:
            classes, ingresses = await client.list("IngressClass"), await client.list("Ingress", namespace)
            notes.update(addon_hints.without_class(each, classes["items"]) for each in ingresses["items"])
    for note in sorted(notes - {""}):
        print(f"note: {note}", file=sys.stderr)


@click.command("trace")
@click.argument("source", metavar="FROM")
@click.argument("target", metavar="TO[:PORT]")
@namespace_option
@udp_option
@out.as_json
@command
async def trace_command(source: str, target: str, namespace: str, udp: bool, output: str, cluster: str) -> int:
    """Show the way that a connection would take now, there and back: rule, endpoint, policies, faults, and the time
    that delays add. Exit status 1 if it would not arrive.

    \b
    trace pod/client svc/web
    trace worker-0 pod/shop/db-0:5432
    trace outside worker-1:30080
    trace pod/client 192.0.2.7:443

    An end is pod/[NAMESPACE/]NAME or a machine; FROM may be `outside`, TO may be svc/[NAMESPACE/]NAME, which
    from outside is its load balancer if it has one. TO may also be an address outside of the cluster.

    In a federation an end may be another cluster's: east.worker-0, pod/east.NAMESPACE/NAME or svc/east.NAMESPACE/NAME.
    TO may also be NAME[.NAMESPACE].svc.clusterset.local."""
    source, target = (f"pod/{end[4:]}" if end.startswith("pod:") else end for end in (source, target))  # as in faults
    name, colon, given = target.partition(":")
    protocol = "UDP" if udp else "TCP"
    if KINDS.get(source.partition("/")[0]) == "Service":
        raise UsageError("a Service opens no connections", place="FROM", remedy="pod/NAME, a machine, or outside")
    async with RunningCluster.named(cluster) as running:
        layout = Layout.of(running.folder)
        plan = load_spec(layout.world.root).addresses  # that of a hub knows the addresses of its members too
        from_ip = plan.client_ip("") or "127.0.0.1"
        if source != OUTSIDE:
            from_ip = (await _resolve(running, plan, source, namespace, protocol))[0]
        to = name
        if imported := imported_service(name.removeprefix("svc/"), namespace):
            to = await _derived_service(running, _cluster_of_end(running, source), *imported)
        ip, ports = _outer_address(plan, name, source) or await _resolve(
            running, plan, to, namespace, protocol, outside=source == OUTSIDE
        )
        port = int(given) if given.isdecimal() else ports.get(given, 0) if colon else next(iter(ports.values()), 0)
        if not 0 < port < 65536:
            raise UsageError(f"which {protocol} port?", place=target, remedy=f"such as {name}:80")
        dialled, blocked = f"{ip}:{port}", None
        if source == OUTSIDE:
            blocked = {(p.in_cluster, p.protocol): p for p in await blocked_ports(layout)}.get((dialled, protocol))
            if not (dialled := _dialled_from_outside(plan, name, namespace, ip, port)):
                raise _only_inside(name, await _object(running, to, namespace), port, protocol)
        request = {"protocol": protocol, "from": from_ip, "to": [ip, port]}
        way = _blocked_way(blocked) if blocked else await data_path.ask(layout.network, "trace", request)
        if not way:
            for found in check_data_path(running.folder, await running.world.status()):
                raise UsageError(found.problem, remedy=found.remedy, status=1)
            remedy = f"{suggest(running.folder, 'up --runtime container')}, with a worker"
            raise UsageError("this cluster has no data path", remedy=remedy, status=1)
        await warn_of_unreached(running)
    hosts, powered = call_blocking(layout.control, "hosts"), await data_path.ask(layout.network, "status")
    off_at = partial(worker_that_is_off, hosts=hosts, powered=powered.get("nodes", ()))
    if off := off_at(plan.as_shell_reaches(from_ip)):
        raise UsageError(f"{off} is off", place=source, remedy=suggest(running.folder, f"poweron {off}"), status=1)
    if way["outcome"] == "open" and (off := off_at(plan.as_shell_reaches(way["server"][0]))):
        is_past_the_data_path = source == OUTSIDE and way["server"] == [ip, port]
        _end_at_server(way, f"{off} is off", "refused" if is_past_the_data_path else "dropped")
    unserved = plan.private and source == OUTSIDE and way["server"] == [ip, port]
    if way["outcome"] == "open" and not udp and not await _listens(layout, plan, *way["server"], unserved=unserved):
        _end_at_server(way, "it is no NodePort or hostPort" if unserved else "nothing listens there", "refused")
    if output == "json":
        print(out.to_json(way))
    else:
        print(f"{source} ({from_ip}) -> {name} ({dialled}/{protocol})")
        print(out.render_table(["TIME", "STEP", "WHERE", "WHAT"], [_row(hop) for hop in way["hops"]]))
        print(way["outcome"])
    return int(way["outcome"] != "open")


def worker_that_is_off(ip: str, hosts: Mapping[str, Object], powered: Collection[str]) -> str:
    """Returns the worker without power that has this address in 127/8 or gives it to its pods, or "". `powered` are
    those that the data path knows: their pods run on, even if all their hosts were killed."""
    on = {*powered, *(host["machine"] for host in hosts.values() if host["state"] not in ("dead", "exited"))}
    nodes = {host["machine"] for name, host in hosts.items() if node_of_host(split(name)[1])}
    nodes |= {host["machine"] for host in hosts.values() if split(host["machine"])[1].startswith("worker-")}
    for machine, own in {host["machine"]: host["ip"] for host in hosts.values()}.items():
        if machine not in on and machine in nodes:
            pods = IPv4Network(pod_cidr(int(own.split(".")[1]), split(machine)[1]))
            if ip == own or IPv4Address(ip or 0) in pods:
                return str(machine)
    return ""


def _blocked_way(port: BlockedPort) -> dict[str, Any]:
    """Returns the trace of a connection that never enters the data path."""
    why = str(explain_blocked(port))
    hop = {"step": "listener", "place": OUTSIDE, "detail": why, "seconds": 0.0, "faults": [], "stops": "blocked"}
    way = {"client": OUTSIDE, "protocol": port.protocol, "outcome": "blocked", "hops": [hop], "server": None}
    return {**way, "blocked": asdict(port)}


def _end_at_server(way: dict[str, Any], why: str, outcome: str) -> None:
    server = next(hop for hop in way["hops"] if hop["step"] == "server")
    server["detail"] += f"; {why}"
    way["outcome"] = server["stops"] = outcome


def _outer_address(plan: AddressPlan, word: str, source: str) -> tuple[str, dict[str, int]] | None:
    """Returns what `_resolve` does for an address outside of the cluster, or None if the word is no address."""
    try:
        ip = plan.as_pods_reach("127.0.0.1") if word == MACHINE_NAME else str(IPv4Address(word))
    except ValueError:
        return None
    is_inner = is_in_cluster(ip) and not (is_users_machine(ip) if plan.private else on_users_machine(ip) != ip)
    if is_inner or source == OUTSIDE:
        remedy = "name it as pod/NAME, svc/NAME or a machine" if is_inner else "trace from a pod or a machine"
        raise UsageError(
            "an address is traced only from inside of the cluster to the outside", place=word, remedy=remedy
        )
    return ip, {}


def _dialled_from_outside(plan: AddressPlan, name: str, namespace: str, ip: str, port: int) -> str:
    """Returns the address and port that the user's shell dials, or "" for a ClusterIP that it cannot. Raises
    UsageError for a pod, to which no connection of the shell passes the data path."""
    kind, _, rest = name.partition("/")
    remedy = f"trace from a machine, and connect with `{program()} run-on`"
    if KINDS.get(kind) == "Pod":
        how = (
            "is not reached on a private pod network"
            if plan.private
            else "is reached directly, past faults and policies"
        )
        raise UsageError(f"from outside a pod {how}", remedy=remedy)
    if kind not in KINDS:
        return f"{plan.as_shell_reaches(ip)}:{local_port(port)}"
    own, _, service = rest.rpartition("/")
    owner = AddressPlan.around(ip)
    exposed = (owner if owner.member else plan).exposed_at(ip, f"{own.rpartition('.')[2] or namespace}/{service}")
    return exposed and f"{exposed}:{local_port(port)}"


def _only_inside(name: str, service: Object, port: int, protocol: str) -> UsageError:
    """Returns the error for a ClusterIP that is traced from outside. It advises a NodePort only if there is one."""
    remedy = f"trace from a machine, and connect with `{program()} run-on` or `kubectl port-forward`"
    for each in views.service_ports(service):
        if each.node_port and (each.port, each.protocol) == (port, protocol):
            remedy = f"trace to its NodePort, as in worker-0:{each.node_port}; or {remedy}"
    return UsageError("from outside a ClusterIP is not reached on a private pod network", place=name, remedy=remedy)


async def _object(running: RunningCluster, word: str, namespace: str) -> Object:
    """Returns the pod or the Service that an end names."""
    kind, _, rest = word.partition("/")
    own, _, name = rest.rpartition("/")
    async with _connect_to(running, _cluster_of_end(running, word), word) as home:
        return await (await home.client()).get(KINDS[kind], name, own.rpartition(".")[2] or namespace)


async def _resolve(
    running: RunningCluster, plan: AddressPlan, word: str, namespace: str, protocol: str, outside: bool = False
) -> tuple[str, dict[str, int]]:
    """The address of an end, and its ports by name."""
    kind, _, rest = word.partition("/")
    if kind not in KINDS or not rest.rpartition("/")[2]:
        machines = {host["machine"]: host["ip"] for host in (await running.world.call("hosts")).values()}
        if word not in machines:
            raise UsageError(
                f"{word!r} is no pod, Service or machine",
                remedy=f"use pod/NAME, svc/NAME, or one of {', '.join(sorted(machines))}",
            )
        return plan.inside(machines[word]), {}
    obj = await _object(running, word, namespace)
    if KINDS[kind] == "Pod":
        ip, ports, remedy = views.pod_ip(obj), _pod_ports(obj, protocol), "wait until it runs"
    else:
        ip, remedy = obj["spec"].get("clusterIP"), "it is only a name: trace to a pod"
        if outside and (points := ((obj.get("status") or {}).get("loadBalancer") or {}).get("ingress")):
            ip = points[0].get("ip") or ip
        ports = {port.name: port.port for port in views.service_ports(obj) if port.protocol == protocol}
    if not ip or ip == "None":
        raise UsageError("it has no address", place=word, remedy=remedy, status=1)
    return ip, ports


def _cluster_of_end(running: RunningCluster, word: str) -> str:
    """Returns the cluster of a machine or an object. A dot names a cluster only before a namespace, since the name of a
    pod may have dots too."""
    kind, _, rest = word.partition("/")
    name = rest.rpartition("/")[0] if kind in KINDS else word
    return split(name)[0] or Layout.of(running.folder).member or HUB


@asynccontextmanager
async def _connect_to(running: RunningCluster, cluster: str, place: str) -> AsyncIterator[RunningCluster]:
    """Yields the cluster that has the objects. Raises UsageError unless it is one that can have pods."""
    layout = Layout.of(running.folder)
    members = layout.world.members()
    if cluster == (layout.member or HUB) and running.spec.federation is None:
        yield running
    elif cluster in members:
        async with RunningCluster.named(cluster) as other:
            yield other
    else:
        text = "the hub runs no pods" if cluster == HUB else f"there is no member {cluster!r}"
        first = next(iter(members), "")
        remedy = f"name a member ({', '.join(members)}), as in --cluster {first} or pod/{first}.NAMESPACE/NAME"
        raise UsageError(text, place=place, remedy=remedy if members else "pod/NAMESPACE/NAME or svc/NAMESPACE/NAME")


async def _derived_service(running: RunningCluster, cluster: str, namespace: str, name: str) -> str:
    """Returns the end that stands for an imported Service in the client's cluster."""
    async with _connect_to(running, cluster, "TO") as home:
        for service in (await (await home.client()).list("Service", namespace))["items"]:
            if meta.labels_of(service).get(IMPORTED_SERVICE) == name:
                return f"svc/{cluster}.{meta.key_of(service)}"
    remedy = "create a ServiceExport in a member that has the Service, and the namespace in this one"
    raise UsageError(f"the client's cluster has not imported {namespace}/{name}", place="TO", remedy=remedy, status=1)


def _pod_ports(pod: Object, protocol: str) -> dict[str, int]:
    ports = [p for c in views.containers(pod) for p in c.get("ports") or () if (p.get("protocol") or "TCP") == protocol]
    return {p.get("name") or str(p["containerPort"]): p["containerPort"] for p in ports}


async def _listens(layout: Layout, plan: AddressPlan, ip: str, port: int, *, unserved: bool) -> bool:
    """Asks the server's own kernel, past faults and policies. A server outside of this machine is not asked.

    `unserved` says that the shell has dialled a machine's port that the data path does not serve."""
    source = ""
    if plan.private and is_private(ip):
        is_api = port == API_PORT and plan.is_of_machine(ip) and not plan.is_exposed(ip)
        ip, source = (plan.as_shell_reaches(ip), "") if is_api or unserved or is_users_machine(ip) else (ip, ip)
    elif not ip.startswith("127."):
        return True
    try:
        async with asyncio.timeout(2.0):
            (await data_path.connect(on_users_machine(ip), port, source, layout.network)).close()
    except OSError as error:
        return isinstance(error, TimeoutError)
    return True


def _row(hop: Object) -> list[str]:
    what = hop["detail"] or ", ".join(map(_fault, hop["faults"])) or "no fault"
    return [f"{hop['seconds'] * 1000:g} ms", hop["step"], hop["place"], what]


def _fault(rule: Object) -> str:
    words = [f"{rule['id']}:", rule["type"]]
    if "seconds" in rule:
        words.append(format_duration(rule["seconds"]))
    if "probability" in rule:
        words.append(format_share(rule["probability"]))
    if "bytes_per_second" in rule:
        words.append(f"{format_size(rule['bytes_per_second'])}/s")
    return " ".join(words)


@click.group("policy")
def policy_command() -> None:
    """Show what NetworkPolicies allow."""


@policy_command.command("table")
@click.argument("pod", required=False)
@click.option("--port", type=click.IntRange(1, 65535), help="The server's port; default: its first, or 80.")
@click.option("-A", "--all-namespaces", is_flag=True, help="All pairs of the whole cluster.")
@namespace_option
@udp_option
@out.as_json
@command
async def table_command(
    pod: str | None, port: int | None, all_namespaces: bool, namespace: str, udp: bool, output: str, cluster: str
) -> None:
    """List which pods may connect to POD, and why; without POD, all pairs of a namespace.

    This is what the policies say. `trace` shows what the nodes do, which may not have received them."""
    protocol = "UDP" if udp else "TCP"
    async with RunningCluster.named(cluster) as running:
        if running.spec.federation is not None:
            members = ", ".join(running.spec.federation.members)
            raise UsageError("the hub runs no pods", remedy=f"--cluster with one of its members: {members}")
        client = await running.client()
        objects = {kind: (await client.list(kind))["items"] for kind in network_policy.KINDS}
        sources = [p for p in objects["Pod"] if not views.pod_terminal(p)]
        if pod:
            targets = [await client.get("Pod", pod.removeprefix("pod/"), namespace)]
        else:
            targets = sources = [p for p in sources if all_namespaces or meta.namespace_of(p) == namespace]
        await warn_of_unreached(running)
    if len(targets) > MAX_MATRIX:
        raise UsageError(f"{len(targets)} pods, and all pairs are shown for up to {MAX_MATRIX}", remedy="name a POD")
    policies = PolicySet()
    for kind, items in objects.items():
        for obj in items:
            policies.set(kind, meta.key_of(obj), network_policy.essentials(kind, obj))
    table = [[_pair(policies, source, target, port, protocol) for target in targets] for source in sources]
    if output == "json":
        print(out.to_json([pair for row in table for pair in row]))
    elif not table:
        print("No pods.")
    elif pod:
        rows = [[p["from"], f"{p['port']}/{protocol}", "yes" if p["allowed"] else "no", p["why"]] for (p,) in table]
        print(out.render_table(["FROM", "PORT", "ALLOWED", "WHY"], rows))
    else:
        rows = [[row[0]["from"], *("yes" if p["allowed"] else "no" for p in row)] for row in table]
        print(out.render_table(["FROM \\ TO", *(f"{p['to']}:{p['port']}" for p in table[0])], rows))


def _pair(policies: PolicySet, source: Object, target: Object, port: int | None, protocol: str) -> dict[str, Any]:
    port = port or next(iter(_pod_ports(target, protocol).values()), 80)
    allowed, why = network_policy.between_pods(policies, source, target, port, protocol)
    return {"from": meta.key_of(source), "to": meta.key_of(target), "port": port, "allowed": allowed, "why": why}
