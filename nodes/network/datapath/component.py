"""The process of the data path, and its requests on run/network.sock (frames of `control_protocol.py`).

    program {node, mode, revision, whole, set, removed, objects, lab?, cluster?}    from a proxy (programmer.py)
    balancers {balancers}                                           from the cloud (nodes/cloud/balancers.py)
    pods {pods: [origin], cookie}   unreached {why}                 from the interceptor
    poweroff {machine}   off {machines}                             from it too; `off` has all that lack power now
    open {protocol, from: ip, to: [ip, port], port?, workload?} -> {errno}, or where to connect:
        {port, handshake, ip?, cookie?, leaves?}
    dials {protocol, from, to, workload}    says, on a private network, that a workload's client is about to connect
    expect {protocol, from, to, port, host, confined}    says the same of a host; on loopback `open` takes the last two
    trace {protocol, from, to} -> see trace.py                      status {} -> {connections, unreached, ...}
    member {from: [ip, port], to: ip} -> {member} of a federation in which that recent TCP connection ended
    blocked {} -> {ports: [BlockedPort]} for which it cannot listen on the machine
    contacts {} -> see contacts.py                                  forget-contacts {}    when a run begins

A proxy or the interceptor has the supervisor start it whenever none runs. It is no target of faults.
"""

import asyncio
import errno
import os
import signal
from collections.abc import Callable, Iterable
from dataclasses import asdict, dataclass, replace
from pathlib import Path

from cluster.config.address_plan import AddressPlan, is_private, to_private
from cluster.config.addresses import BALANCER, DNS_PORT, PORT_SHIFT, host_ip
from cluster.config.cluster_names import HUB, cluster_of, in_world, split
from cluster.faults.protocol_rules import PROTOCOL_RULES
from cluster.faults.rules import Rule
from cluster.proc.host import ProcLinks
from cluster.proc.layout import NETNS_SOCKET
from cluster.proc.network import seccomp
from cluster.proc.network.client import has_started
from cluster.supervisor.control_protocol import FrameProtocol, Message, encode_frame, error_body
from cluster.world.host import Host
from nodes.network.datapath.contacts import ContactBook
from nodes.network.datapath.datagrams import Datagrams
from nodes.network.datapath.exposure import Claim, Exposure
from nodes.network.datapath.first_queries import FirstQueries
from nodes.network.datapath.private.arrivals import Arrivals
from nodes.network.datapath.private.fabric import Fabric
from nodes.network.datapath.private.handshakes import Handshakes
from nodes.network.datapath.private.wire import PrivateWire
from nodes.network.datapath.proxy_choice import ProxyChoice
from nodes.network.datapath.relay import Readers
from nodes.network.datapath.routing import End, LoadBalancer, Route, Router
from nodes.network.datapath.shaping import BACK, FORTH, Flow, TrafficFaults
from nodes.network.datapath.streams import Streams
from nodes.network.datapath.trace import describe, trace
from nodes.network.datapath.wire import Wire
from nodes.network.ports import local_port
from nodes.proxy.table import ServiceAddress

TIDY_SECONDS = 2.0
MAX_REASONS = 10
_FIRST_PROGRAMS_WITHIN = 5.0
"""Seconds that the pods of a starting cluster wait for their node's policies. A replaced proxy may never send any."""
_MACHINES = ("master-", "worker-", BALANCER)
"""The names of a cluster's own machines begin with one of these. Observers and commands have other machines."""
PATHS_PER_RULE = 3
"""Different ways of connections that it hit, which the journal gets for the report."""


@dataclass(frozen=True, slots=True)
class Config:
    socket: str
    container_socket: str


async def run(host: Host, config: Config) -> None:
    """Runs for ever."""
    netns = Path(config.socket).with_name(NETNS_SOCKET)
    path = DataPath(host, netns if has_started(netns) else None)
    if not has_started(Path(config.socket)):  # or an earlier data path had policies, which this one has to wait for
        for cluster in {HUB, *path.clusters}:
            path.begin(cluster)
    # The supervisor looks only now and then whether this process is stopped, and would miss a short stop.
    asyncio.get_running_loop().add_signal_handler(signal.SIGCONT, host.note, "standstill", {"pid": os.getpid()})
    os.umask(0o177)
    await asyncio.get_running_loop().create_unix_server(path.serve, config.socket, backlog=1024)
    _, fork_server = await asyncio.open_unix_connection(config.container_socket)
    fork_server.write(encode_frame({"op": "announce-pods"}))
    fork_server.close()
    while True:
        await asyncio.sleep(TIDY_SECONDS)
        path.tidy()


class DataPath:
    """`netns` is the socket of the process that holds the namespaces, if the pod network is private."""

    def __init__(self, host: Host, netns: Path | None = None) -> None:
        assert isinstance(host.links, ProcLinks)
        self._host = host
        self._network = host.links.network
        self._router = Router(host.rng, enforces=not seccomp.unavailable())
        self._router.bus = host.bus
        self._router.proxies = ProxyChoice(self._network.rules.rules)
        self._first_queries = FirstQueries(self._router)
        self._faults = TrafficFaults(self._network.rules, host.rng)
        self._faults.on_hit = self._note_path
        self._noted: dict[str, set[tuple[End, ...]]] = {}
        readers = Readers()
        self._fabric = Fabric(netns, readers) if netns else None
        self._wire = PrivateWire(readers, self._fabric, self._router) if self._fabric else Wire(readers)
        self._streams = Streams(readers, self._router, self._faults, self._wire)
        self._datagrams = Datagrams(readers, self._router, self._faults, self._wire)
        self._arrivals: Arrivals | None = None
        if self._fabric is not None and isinstance(self._wire, PrivateWire):
            takers = Handshakes(readers, self._fabric, self._streams), self._datagrams, self._first_queries
            self._arrivals = Arrivals(self._fabric, self._wire, self._router, *takers)
        self._unreached = {seccomp.unavailable()} - {""}
        self._exposure = Exposure({"TCP": self._streams.listeners, "UDP": self._datagrams.listeners})
        self._verbs: dict[str, Callable[[Message], Message | None]] = {
            "program": self._program,
            "balancers": self._balancers,
            "pods": self._pods,
            "poweroff": self._poweroff,
            "off": self._off,
            "unreached": lambda message: self._note_unreached(message["why"]),
            "open": self._open,
            "dials": self._dials,
            "expect": self._expect,
            "trace": self._trace,
            "member": lambda message: {"member": self._streams.members.get((*message["from"], message["to"]), "")},
            "status": self._status,
            "blocked": lambda message: {"ports": [asdict(port) for port in self._exposure.blocked()]},
            "contacts": self._contacts,
            "forget-contacts": self._forget_contacts,
        }
        self._network.on_rules(self._rules_changed)
        self._network.on_peers(self._peer_changed)
        self._router.awaited.update(self._machines_with("proxy"))
        self.clusters = set(map(cluster_of, self._router.awaited))
        """The clusters whose start has been noticed."""
        self._starting: set[str] = set()
        """The clusters whose pods still wait for the first policies of their nodes."""
        for name in self._network.peers:
            self._peer_changed(name)
        self._early: list[Callable[[], None]] | None = []
        """Requests to open a connection that came before the first list of pods, without which every pod would seem to
        be outside of the cluster. None once the list is there."""

    def serve(self) -> FrameProtocol:
        def receive(message: Message) -> None:
            if message.get("op") not in ("open", "expect"):
                answer(message)
            elif self._early is not None:
                self._early.append(lambda: receive(message))
            elif not self._holds(message, lambda: answer(message)):
                answer(message)

        def answer(message: Message) -> None:
            try:
                result = {"ok": self._verbs[message["op"]](message)}
            except (KeyError, TypeError, ValueError) as error:
                result = {"error": error_body(error)}
            protocol.send({"req": message.get("req", 0), **result})

        protocol = FrameProtocol(receive, lambda: None)
        return protocol

    def _holds(self, message: Message, go_on: Callable[[], None]) -> bool:
        match message:
            case {"to": [str(), int(port)], "from": str(), "protocol": str()} if port == DNS_PORT:
                return self._first_queries.holds(*self._ends(message), go_on)
        return False

    def tidy(self) -> None:
        self._streams.expire()
        self._datagrams.expire()
        if self._arrivals is not None:
            self._arrivals.expire()
        self._publish(list(self._exposure.failed))

    def _note_path(self, rule: Rule, route: Route) -> None:
        noted = self._noted.setdefault(rule.id, set())
        if len(noted) < PATHS_PER_RULE and route.hops not in noted:
            noted.add(route.hops)
            self._host.note("path", describe(self._router, self._faults, route.hops[0], route, route.protocol))
            if self._fabric is None and route.protocol == "TCP" and self._is_cut_one_way(route):
                self._host.note("acknowledged", {"rule": rule.id})

    def _is_cut_one_way(self, route: Route) -> bool:
        flow = Flow(self._faults, route.links, "TCP")
        return flow.is_cut(FORTH, count=False) != flow.is_cut(BACK, count=False)

    def _rules_changed(self) -> None:
        self._streams.silence.poll()
        self._noted = {rule.id: self._noted.get(rule.id, set()) for rule in self._network.rules.rules}
        self._faults.rules_changed()
        self._router.proxies = ProxyChoice(self._network.rules.rules)
        self._streams.rules_changed()
        self._datagrams.rules_changed()
        self._note_missed_rules()
        for rule, why in self._router.on_host_network(self._network.rules.rules).items():
            self._host.note("unreached", {"rules": [rule], "why": why})

    def _note_missed_rules(self) -> None:
        """For the evidence of a run: the rules that should hold for pods whose connections may pass by."""
        if not self._unreached:
            return
        self._note_unenforced()
        named = {name for rule in self._network.rules.rules for name in (*rule.src, *rule.dst)}
        pods = {pod.name if pod.name in named else pod.machine: pod for pod in self._router.pods.values()}.values()
        pairs = [(pod, other) for pod in pods for other in (*pods, *self._router.machines.values())]
        ids = {rule.id for pair in pairs for way in self._faults.along(pair, "tcp") for rule, _ in way}
        ids |= {rule.id for rule in self._network.rules.rules if rule.TYPE in PROTOCOL_RULES}
        if ids:
            self._host.note("unreached", {"rules": sorted(ids), "why": min(self._unreached)})

    def _note_unenforced(self) -> None:
        """Tells the verdict of a run that there are NetworkPolicies, and pods whose connections may pass them by."""
        if self._unreached and any(node.policies.objects["NetworkPolicy"] for node in self._router.nodes.values()):
            self._host.note("unenforced", {"why": min(self._unreached)})

    def _machines_with(self, component: str) -> list[str]:
        peers = self._network.peers.items()
        return [peer.machine for name, peer in peers if split(name)[1].startswith(f"{component}-")]

    def begin(self, cluster: str) -> None:
        """Begins the period in which a starting cluster's pods wait for their nodes' policies and for kube-dns."""

        def end() -> None:
            self._starting.discard(cluster)
            self._router.awaited -= {node for node in self._router.awaited if cluster_of(node) == cluster}

        self._starting.add(cluster)
        self._first_queries.begin(cluster)
        asyncio.get_running_loop().call_later(_FIRST_PROGRAMS_WITHIN, end)

    def _follow_member(self, cluster: str) -> None:
        """Notices the start of a member of a federation, which may come long after that of this process."""
        nodes = [machine for machine in self._machines_with("proxy") if cluster_of(machine) == cluster]
        if nodes and cluster not in self.clusters:
            self.clusters.add(cluster)
            self.begin(cluster)
        if cluster in self._starting:
            self._router.awaited.update(node for node in nodes if node not in self._router.nodes)

    def _forget_member(self, cluster: str) -> None:
        """Forgets a member whose hosts have all been removed. Its addresses may be another cluster's from now on."""
        machines = (split(peer.machine) for peer in self._network.peers.values())
        if any(member == cluster and machine.startswith(_MACHINES) for member, machine in machines):
            return
        self.clusters.discard(cluster)
        for node in [node for node in self._router.nodes if cluster_of(node) == cluster]:
            self._poweroff({"machine": node})
        for ends in (self._router.machines, self._router.pods, self._router.hosts):
            for ip in [ip for ip, end in ends.items() if cluster_of(end.machine) == cluster]:
                del ends[ip]

    def _peer_changed(self, name: str) -> None:
        peer, (member, host) = self._network.peers.get(name), split(name)
        if peer is None:
            self._exposure.release(name)
        elif not peer.pack:
            self._exposure.reserve(name, peer.ip, peer.port)
        if member and peer is None:
            self._forget_member(member)
        elif member and host.startswith("proxy-"):
            self._follow_member(member)
        if peer is not None and split(peer.machine)[1].startswith(_MACHINES):
            for ip in self._addresses(peer.ip):
                self._router.machines[ip] = End(ip, peer.machine)
            if own := host_ip(int(peer.ip.split(".")[1]), host):
                self._router.hosts.update({ip: End(ip, peer.machine, host=name) for ip in self._addresses(own)})
        if name == "observer" and peer is not None:  # a run begins, and reads only what is noted from now on
            self._note_unenforced()
        if host.startswith("apiserver-"):
            self._faults.masters = self._machines_with("apiserver")

    def _addresses(self, ip: str) -> tuple[str, ...]:
        """Returns an address on loopback, and the private one that stands for it."""
        return (ip, to_private(ip, self._fabric.subnet)) if self._fabric else (ip,)

    def _program(self, message: Message) -> None:
        changed = self._router.program(message)
        if message["objects"]:
            self._note_unenforced()
        self._publish(changed)
        self._streams.routes_changed()
        self._first_queries.routes_changed()

    def _balancers(self, message: Message) -> Message:
        self._router.balancers = {
            ServiceAddress(each["ip"], port, protocol): LoadBalancer(
                node_port, tuple(each["nodes"].values()), each["sticky"], tuple(each["sources"])
            )
            for each in message["balancers"]
            for protocol, port, node_port in each["ports"]
        }
        return {}

    def _poweroff(self, message: Message) -> None:
        self._streams.poweroff(message["machine"])
        node = self._router.nodes.pop(message["machine"], None)
        if node is not None:
            self._publish(node.rules)

    def _off(self, message: Message) -> None:
        self._streams.silence.poll()
        self._router.off = set(message["machines"])
        self._streams.rules_changed()

    def _publish(self, addresses: Iterable[ServiceAddress]) -> None:
        for address in addresses:
            if address.protocol not in ("TCP", "UDP"):
                continue
            failed_before = address in self._exposure.failed
            if claim := self._claim(address):
                self._exposure.claim(claim)
            else:
                self._exposure.withdraw(address)
            if not failed_before and (port := self._exposure.failed.get(address)):
                error = (
                    port.by if port.cause == "error" else f"{port.address} belongs to {port.by or 'another program'}"
                )
                self._host.note("listen-failed", {"ip": address.ip, "port": address.port, "error": error})

    def _claim(self, address: ServiceAddress) -> Claim | None:
        """Returns the claim to this address, if any. A hostPort comes first, as it does for the router."""
        service, is_served = "", False
        for rule in (node.rules[address] for node in self._router.nodes.values() if address in node.rules):
            service, is_served = rule.service, bool(rule.endpoints or rule.all_endpoints)
            if is_served:
                break
        to_pod = self._router.host_ports.get(address)
        if not (service or to_pod) or not (ip := self._wire.exposed_at(address, service)):
            return None
        return Claim(f"pod/{to_pod[0].pod}", address, ip) if to_pod else Claim(f"svc/{service}", address, ip, is_served)

    def _pods(self, message: Message) -> None:
        if self._fabric is None:
            self._wire.cookie = message["cookie"]
        for pod in message["pods"]:
            self._router.add_pod(End(pod["ip"], pod["machine"], pod["pod"]))
            self._note_unreached(pod["unreached"])
            self._forward_host_ports(self._router.pods[pod["ip"]], pod.get("host_ports", ()))
        if self._arrivals is not None:
            self._arrivals.pods_changed()
        early, self._early = self._early or [], None
        for answer in early:
            answer()
        self._first_queries.routes_changed()

    def _forward_host_ports(self, pod: End, ports: Iterable[tuple[str, int, int, str]]) -> None:
        """Takes the ports of the pod that now has this address, in place of those of the last one."""
        known, local = self._router.host_ports, self._router.localhost_ports
        for key in [key for key, (end, _) in local.items() if end.ip == pod.ip]:
            del local[key]
        changed = [address for address, (end, _) in known.items() if end.ip == pod.ip]
        for address in changed:
            del known[address]
        for protocol, port, target, localhost in ports:
            node = AddressPlan.around(pod.ip).machine_ip(split(pod.machine)[1])
            if localhost:
                local[node, ServiceAddress(localhost, port, protocol)] = pod, target
            else:
                changed.append(ServiceAddress(node, port, protocol))
                known[changed[-1]] = pod, target
        self._publish(changed)

    def _note_unreached(self, why: str) -> None:
        if why and len(self._unreached) < MAX_REASONS:
            self._unreached.add(why)
            self._note_missed_rules()

    def _ends(self, message: Message) -> tuple[End, ServiceAddress]:
        ip, port = message["to"]
        to = ServiceAddress(ip, port, message["protocol"])
        shifts = not is_private(message["from"])
        if shifts and port > PORT_SHIFT and local_port(port - PORT_SHIFT) == port and not self._router.is_service(to):
            low = ServiceAddress(ip, port - PORT_SHIFT, to.protocol)  # the client knows which port stands for it
            to = to if self._router.leaves(low) else low
        source = self._router.end(message["from"])
        if "host" in message:
            host = message["host"] and in_world(cluster_of(source.machine), message["host"])
            source = replace(source, host=host, confined=message["confined"])
        return replace(source, client=message.get("client", "")), to

    def _open(self, message: Message) -> Message:
        source, to = self._ends(message)
        if source.confined and not self._router.is_own_server(source, to.ip):
            return {"errno": errno.ECONNREFUSED}
        leaves = self._router.leaves(to)
        reply = to.protocol == "UDP" and (to.ip, to.port) in self._datagrams.reply_addresses
        own = to.ip == source.ip and not self._router.is_service(to)
        if reply or own or (leaves and self._router.may_leave(source, to)):
            return {"port": local_port(to.port), "leaves": leaves and not reply}
        if workload := message.get("workload"):
            self._router.contacts.note_client(workload, source.machine, f"{to.ip}:{to.port}")
        try:
            if to.protocol == "TCP":
                listener, handshake = self._streams.open(source, to, message["port"] if source.client else 0)
            elif leaves:
                return dict(zip(("ip", "port"), self._datagrams.nowhere(), strict=True))
            else:
                listener, handshake = self._datagrams.listeners.to(to), 0.0
        except OSError as error:
            return {"errno": error.errno or errno.ECONNREFUSED}
        if leaves:
            return {"ip": listener.address.ip, "port": listener.port}
        if "port" in message:
            listener.origins[message["port"]] = source.ip
        if to.protocol == "UDP":
            return {"port": listener.port, "cookie": self._wire.cookie}
        return {"port": listener.port, "handshake": handshake}

    def _dials(self, message: Message) -> None:
        source, to = self._ends(message)
        if not self._router.leaves(to):
            self._router.contacts.note_client(message["workload"], source.machine, f"{to.ip}:{to.port}")

    def _expect(self, message: Message) -> Message:
        if self._arrivals is None:
            return {"errno": errno.ENETUNREACH}
        source, to = self._ends(message)
        self._arrivals.expect(source, message["port"], (to.ip, to.port))
        return {"port": to.port}

    def _trace(self, message: Message) -> Message:
        return trace(self._router, self._faults, *self._ends(message), asyncio.get_running_loop().time())

    def _contacts(self, message: Message) -> Message:
        book = self._router.contacts.to_data(asyncio.get_running_loop().time())
        return {**book, "unreached": min(self._unreached, default="")}

    def _forget_contacts(self, message: Message) -> None:
        """Begins a new book with the connections that are open: a pool keeps its own for longer than a run takes."""
        self._router.contacts, now = ContactBook(), asyncio.get_running_loop().time()
        routes = (*self._streams.relays.values(), *self._datagrams.routes())
        for route in (each for each in routes if not each.leaves):
            to = route.rule.key if route.rule else ServiceAddress(route.hops[-1].ip, route.port, route.protocol)
            self._router.note_contact(route.hops[0], to, route, now)

    def _status(self, message: Message) -> Message:
        return {
            "pid": os.getpid(),
            "connections": len(self._streams.relays),
            "unreached": sorted(self._unreached),
            "missed": sorted({*self._router.on_host_network(self._network.rules.rules).values()}),
            "nodes": sorted(self._router.nodes),
        }
