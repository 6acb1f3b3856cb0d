"""Where a connection goes: its two ends, the Service's endpoint, the links that it crosses, and what policies say.

Each node decides by what its own proxy has last programmed. In a federation, machines and pods have the world's
names here (cluster/config/cluster_names.py), and a node's policies those of its own cluster.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from ipaddress import ip_address, ip_network
from pkgutil import resolve_name
from random import Random
from typing import Any
from zlib import crc32

from cluster.api.network_policy import Decision, Direction, Peer, PolicySet
from cluster.config.address_plan import is_private, is_users_machine
from cluster.config.addresses import API_PORT, KUBELET_PORT
from cluster.config.cluster_names import HUB, cluster_of, in_world, seen_from, split
from cluster.config.node_hosts import host_on
from cluster.faults.protocol_rules import PROTOCOL_RULES
from cluster.faults.rules import ADDRESS, OUTSIDE, POD, Link, Rule
from cluster.proc.netns.client import LOCALHOST_PREFIX
from cluster.world.host import Bus
from nodes.network.datapath.contacts import ContactBook, Way
from nodes.network.datapath.proxy_choice import ProxyChoice
from nodes.proxy.balance import EndpointBalancer
from nodes.proxy.table import Endpoint, ForwardingRule, ServiceAddress


@dataclass(frozen=True, slots=True)
class End:
    """A pod ("namespace/name"), a host, a machine itself, or with the machine OUTSIDE any other program."""

    ip: str
    machine: str
    pod: str = ""
    host: str = ""
    confined: bool = False
    """Whether this client may reach only the pods and workers of its cluster. An apiserver's proxy is such a client."""
    client: str = ""
    """The name of a workload's client on the machine OUTSIDE. All share one address, and a cut may part them."""

    @property
    def name(self) -> str:
        """What fault rules and their counts call it."""
        return POD + self.pod if self.pod else self.host or self.machine


def client_end(ip: str, machine: str, name: str) -> End:
    """Returns the end of a workload's client, which is outside of the cluster if `machine` is ""."""
    return End(ip, machine) if machine else End(ip, OUTSIDE, client=name)


@dataclass(slots=True)
class NodeState:
    """`revision`: of the latest change that its proxy has seen."""

    name: str
    balancer: EndpointBalancer
    rules: dict[ServiceAddress, ForwardingRule] = field(default_factory=dict)
    policies: PolicySet = field(default_factory=PolicySet)
    revision: int = 0


@dataclass(frozen=True, slots=True)
class Route:
    """`hops`: from the client to the server. `seen_as`: the client as the server sees it. `port`: the server's.
    `node`, `rule`, `endpoint`: for a Service, which node chose what."""

    hops: tuple[End, ...]
    seen_as: End
    port: int
    protocol: str
    node: NodeState | None = None
    rule: ForwardingRule | None = None
    endpoint: Endpoint | None = None
    balancer: str = ""
    """What a load balancer chose before that, in words."""
    leaves: bool = False
    """Whether it leads out of a private network."""

    @property
    def links(self) -> tuple[End, ...]:
        """The hops between which faults act."""
        if not self.leaves:
            return self.hops
        client, server = self.hops
        return client, replace(server, host=f"{ADDRESS}{server.ip}:{self.port}")

    def count_open(self, change: int) -> None:
        if self.node is not None and self.rule is not None and self.endpoint is not None:
            self.node.balancer.count_open(self.rule.key, self.endpoint, change)


@dataclass(frozen=True, slots=True)
class NoRoute:
    """`refused`: the client learns it at once; else its packets are dropped. `hops`: the way to the place of that."""

    reason: str
    refused: bool
    hops: tuple[End, ...] = ()

    @property
    def links(self) -> tuple[End, ...]:
        return self.hops


@dataclass(frozen=True, slots=True)
class LoadBalancer:
    """One port of a balancer of the cloud. `nodes`: addresses of the healthy ones. `sources`: ranges; none: all."""

    node_port: int
    nodes: tuple[str, ...]
    sticky: bool = False
    sources: tuple[str, ...] = ()

    def admits(self, ip: str) -> bool:
        return not self.sources or any(ip_address(ip) in ip_network(each.strip(), False) for each in self.sources)


class Router:
    """`enforces`: whether policies apply; they cannot where pods are not recognised as clients."""

    def __init__(self, rng: Random, enforces: bool = True) -> None:
        self.nodes: dict[str, NodeState] = {}
        self.machines: dict[str, End] = {}
        self.pods: dict[str, End] = {}
        """Both by address."""
        self._host_pods: dict[str, End] = {}
        """The pods with hostNetwork, by their names in fault rules."""
        self.hosts: dict[str, End] = {}
        """The hosts that have an address of their own, by that address."""
        self.host_ports: dict[ServiceAddress, tuple[End, int]] = {}
        """The pod and its port, by the port of its node that leads there."""
        self.localhost_ports: dict[tuple[str, ServiceAddress], tuple[End, int]] = {}
        """The same for the ports of a node's localhost, each with the address of that node."""
        self.balancers: dict[ServiceAddress, LoadBalancer] = {}
        self.awaited: set[str] = set()
        """Nodes whose proxies have yet to tell this process their policies. Nothing reaches or leaves their pods."""
        self.off: set[str] = set()
        """The machines that have lost their power."""
        self.proxies = ProxyChoice()
        """Its owner renews it whenever the faults change."""
        self.contacts = ContactBook()
        self._rng = rng
        self.bus: Bus | None = None
        """The bus over which a proxy is stopped when a student's balancer has made a mistake."""
        self._enforces = enforces
        self._outside = NodeState(OUTSIDE, EndpointBalancer("random", rng))

    def node(self, name: str, mode: str = "random") -> NodeState:
        if name not in self.nodes:
            self.nodes[name] = NodeState(name, EndpointBalancer(mode, self._rng))
        return self.nodes[name]

    def program(self, message: Mapping[str, Any]) -> list[ServiceAddress]:
        """Takes the rules and policies that a proxy has sent, and returns the addresses whose rules have changed."""
        cluster = message.get("cluster", HUB)
        node = self.node(in_world(cluster, message["node"]), message["mode"])
        node.revision = message["revision"]
        self.awaited.discard(node.name)
        rules = {rule.key: _in_world(cluster, rule) for rule in map(ForwardingRule.from_data, message["set"])}
        removed = [ServiceAddress(*key) for key in message["removed"]]
        if message["whole"]:
            removed, node.policies = [key for key in node.rules if key not in rules], PolicySet()
        if "lab" in message:
            assert self.bus is not None
            for state in (node, self._outside):
                state.balancer = resolve_name(message["lab"]["balancer"])(message["lab"], self._rng, self.bus)
        for key in removed:
            node.rules.pop(key, None)
            node.balancer.forget(key)
        node.rules.update(rules)
        for kind, name, value in message["objects"]:
            node.policies.set(kind, name, value)
        return [*removed, *rules]

    def add_pod(self, pod: End) -> None:
        self.pods[pod.ip] = pod
        self._host_pods.pop(pod.name, None)
        if pod.ip in self.machines:
            self._host_pods[pod.name] = pod

    def on_host_network(self, rules: Iterable[Rule]) -> dict[str, str]:
        """Returns the IDs of the rules for traffic that name a pod with hostNetwork but not its node, each with why it
        misses that pod."""
        return {
            rule.id: f"{pod.pod} has hostNetwork, so its traffic is its node's; name {pod.machine} in a network fault"
            for rule in rules
            if rule.TYPE in PROTOCOL_RULES or rule.matches_traffic(_some_link(rule))
            for side in (rule.src, rule.dst)
            for name in side
            if (pod := self._host_pods.get(name)) and pod.machine not in side
        }

    def end(self, ip: str, machine: str = "") -> End:
        return self.machines.get(ip) or self.pods.get(ip) or self.hosts.get(ip) or End(ip, machine or OUTSIDE)

    def is_off(self, ip: str) -> bool:
        """Returns whether the address is on a worker that has no power, or whose proxy has not yet spoken."""
        end = self.end(ip)
        return _is_pod_or_worker(end) and end.machine not in self.nodes

    def is_service(self, address: ServiceAddress) -> bool:
        return any(address in node.rules for node in self.nodes.values())

    def leaves(self, to: ServiceAddress) -> bool:
        """Returns whether the address is outside of the cluster."""
        return self.end(to.ip).machine == OUTSIDE and not self.is_service(to)

    def may_leave(self, source: End, to: ServiceAddress) -> bool:
        """Returns whether egress policies let `source` connect to an address outside of the cluster."""
        return self.decide(Route((source, End(to.ip, OUTSIDE)), source, to.port, to.protocol), "Egress").allowed

    def route(self, source: End, to: ServiceAddress, now: float, *, peek: bool = False) -> Route | NoRoute:
        """`peek`: the choice of an endpoint has no effect on later ones, and is no contact."""
        if source.confined and not self.is_own_server(source, to.ip):
            return NoRoute(f"{to.ip} is no pod or worker of this cluster", True)
        if to.ip.startswith(LOCALHOST_PREFIX) and is_private(source.ip) and source.ip in self.machines:
            return self._to_localhost(source, to)
        if is_private(source.ip) and (not is_private(to.ip) or is_users_machine(to.ip)) and self.leaves(to):
            return Route((source, End(to.ip, OUTSIDE)), source, to.port, to.protocol, leaves=True)
        found = self._route(source, to, now, peek)
        # A worker's NodePort leads wherever an Endpoint says, and anyone with a namespace can write one.
        if source.confined and isinstance(found, Route) and not self.is_own_server(source, found.hops[-1].ip):
            found = NoRoute(f"the endpoint {found.hops[-1].ip} is no pod or worker of this cluster", True)
        if not peek:
            self.note_contact(source, to, found, now)
        return found

    def routes(self, source: End, to: ServiceAddress, now: float) -> list[Route | NoRoute]:
        """Returns the route to each endpoint that a new client of this cluster IP may get."""
        node = self.nodes.get(source.machine, self._outside)
        rule = self._rule(source, node, to)
        if rule is None or not rule.endpoints:
            return [self._to_cluster_ip(source, to, now, True)]
        return [self._to_chosen((source,), source, node, rule, endpoint) for endpoint in rule.endpoints]

    def is_own_server(self, source: End, ip: str) -> bool:
        """Returns whether a pod or a worker of the source's cluster has this address on the source's network."""
        end = self.end(ip)
        is_near = split(end.machine)[0] == split(source.machine)[0] and is_private(ip) == is_private(source.ip)
        return is_near and _is_pod_or_worker(end)

    def _to_localhost(self, node: End, to: ServiceAddress) -> Route | NoRoute:
        """Leads to the pod with this hostPort. While that does not run, the machine's localhost must not answer."""
        if (node.ip, to) not in self.localhost_ports:
            return NoRoute(f"no running pod of {node.machine} has the hostPort {to.ip}:{to.port}", True)
        pod, port = self.localhost_ports[node.ip, to]
        return Route((node, pod), node, port, to.protocol)

    def note_contact(self, source: End, to: ServiceAddress, found: Route | NoRoute, now: float) -> None:
        if isinstance(found, Route):
            service, pod = self._service_at(found.rule.key) if found.rule else "", found.hops[-1].pod
        else:
            service, pod = self._service_at(to), ""
        self.contacts.note(Way(source.machine, source.pod, f"{to.ip}:{to.port}", service, pod), now)

    def _service_at(self, to: ServiceAddress) -> str:
        node = next((node for node in self.nodes.values() if to in node.rules), None)
        return in_world(cluster_of(node.name), node.rules[to].service) if node else ""

    def _route(self, source: End, to: ServiceAddress, now: float, peek: bool) -> Route | NoRoute:
        if balancer := self.balancers.get(to):
            if not balancer.admits(source.ip):
                return NoRoute(f"{source.ip} is not in the loadBalancerSourceRanges of {to.ip}", False)
            if source.machine not in self.nodes:  # a node's own rule takes the short way
                return self._through(balancer, source, to, now, peek)
        target = self.end(to.ip)
        # An external IP may be a host's own address. The data path listens there, and would connect to itself for ever.
        if target.machine == OUTSIDE or (target.host and self.is_service(to)):
            return self._to_cluster_ip(source, to, now, peek)
        if source.host and to.port == API_PORT:
            target = _as_host(target, ("master-",), "apiserver")
        elif to.port == KUBELET_PORT and to.protocol == "TCP" and not target.pod:
            target = _as_host(target, ("master-", "worker-"), "kubelet")
        if to in self.host_ports:
            pod, port = self.host_ports[to]
            return Route((source, pod), source, port, to.protocol)
        entry = self.nodes.get(target.machine)
        if entry is None or to not in entry.rules:
            return Route((source, target), source, to.port, to.protocol)
        rule = entry.rules[to]
        if source.machine == target.machine:
            return self._to_endpoint((source,), source, entry, rule.for_any_node(), now, peek)
        return self._to_endpoint((source, target), source if rule.local else target, entry, rule, now, peek)

    def _through(
        self, balancer: LoadBalancer, source: End, to: ServiceAddress, now: float, peek: bool
    ) -> Route | NoRoute:
        if not (nodes := [ip for ip in balancer.nodes if ip in self.machines]):
            return NoRoute(f"the load balancer {to.ip} has no healthy node", True)
        ip = nodes[crc32(source.ip.encode()) % len(nodes)] if balancer.sticky else self._rng.choice(nodes)
        route = self._route(source, ServiceAddress(ip, balancer.node_port, to.protocol), now, peek)
        choice = f"{to.ip}:{to.port} -> {ip}:{balancer.node_port} (1 of {len(nodes)} healthy)"
        return replace(route, balancer=choice) if isinstance(route, Route) else route

    def has_same_ends(self, route: Route) -> bool:
        """Returns whether its addresses are still those of the same pods."""
        return all(end.client or self.end(end.ip, end.machine) == end for end in route.hops)

    def is_current(self, route: Route) -> bool:
        """Whether its endpoint is still one of its Service, and its addresses are still those of the same pods."""
        if not self.has_same_ends(route):
            return False
        if route.node is None or route.rule is None:
            return True
        rule = self._rule(route.hops[0], route.node, route.rule.key)
        return rule is not None and (route.endpoint in rule.endpoints or route.endpoint in rule.all_endpoints)

    def _rule(self, source: End, node: NodeState, to: ServiceAddress) -> ForwardingRule | None:
        """Returns the node's rule. A client without a proxy gets the newest rules on its side of any cut. They
        are those of its own cluster, or of any if the client is outside of all clusters."""
        if node is not self._outside:
            return node.rules.get(to)
        for cluster in self._clusters_with(to):
            if source.machine == OUTSIDE or cluster_of(source.machine) == cluster:
                names = [name for name in self.nodes if cluster_of(name) == cluster]
                own = (self.nodes[name] for name in self.proxies.nodes_for(source.machine, names, source.client))
                newest = max(own, key=lambda n: (n.revision, to in n.rules))  # each cluster counts its own revisions
                if to in newest.rules:
                    return newest.rules[to].for_any_node()
        return None

    def _clusters_with(self, to: ServiceAddress) -> list[str]:
        """Returns the clusters in which a node has a rule for this address."""
        return sorted({cluster_of(node.name) for node in self.nodes.values() if to in node.rules})

    def _to_cluster_ip(self, source: End, to: ServiceAddress, now: float, peek: bool) -> Route | NoRoute:
        node = self.nodes.get(source.machine, self._outside)
        rule = self._rule(source, node, to)
        if rule is None:
            reason, owners = f"{node.name} has no rule for {to.ip}:{to.port}", self._clusters_with(to)
            if owners and source.machine != OUTSIDE and cluster_of(source.machine) not in owners:
                reason = f"{to.ip} is a Service's address in {owners[0]}; other members need a ServiceExport of it"
            return NoRoute(reason, node is self._outside)
        return self._to_endpoint((source,), source, node, rule, now, peek)

    def _to_endpoint(
        self, hops: tuple[End, ...], seen_as: End, node: NodeState, rule: ForwardingRule, now: float, peek: bool
    ) -> Route | NoRoute:
        endpoint = (node.balancer.peek if peek else node.balancer.pick)(rule, hops[0].ip, now)
        if endpoint is None and rule.all_endpoints:
            return NoRoute(f"{rule.service} has the traffic policy Local, and no endpoint on {node.name}", False, hops)
        if endpoint is None:
            return NoRoute(f"{rule.service} has no ready endpoint", True, hops)
        return self._to_chosen(hops, seen_as, node, rule, endpoint)

    def _to_chosen(
        self, hops: tuple[End, ...], seen_as: End, node: NodeState, rule: ForwardingRule, endpoint: Endpoint
    ) -> Route | NoRoute:
        protocol = rule.key.protocol
        if not endpoint.ip.startswith("127.") and not is_private(hops[0].ip):
            return NoRoute(f"the endpoint {endpoint.ip} is not in 127.0.0.0/8", True, hops)
        if self.is_service(ServiceAddress(endpoint.ip, endpoint.port, protocol)):
            return NoRoute(f"the endpoint {endpoint.ip} is a Service itself", True, hops)
        target = self.end(endpoint.ip, endpoint.node)
        return Route((*hops, target), seen_as, endpoint.port, protocol, node, rule, endpoint)

    def decide(self, route: Route, direction: Direction) -> Decision:
        source, target = route.hops[0] if direction == "Egress" else route.seen_as, route.hops[-1]
        own = source if direction == "Egress" else target
        node = self.nodes.get(own.machine)
        from_own_node = not route.hops[0].pod and route.hops[0].machine == target.machine
        if not self._enforces or not own.pod or source == target or from_own_node:
            return Decision(True)
        if own.machine in self.awaited:
            return Decision(False, f"denied until the proxy of {own.machine} has sent its policies")
        if node is None:
            return Decision(True)
        # The name of another cluster's pod is the key of no pod here, so only an ipBlock can match it.
        client, server = (Peer(end.ip, seen_from(cluster_of(node.name), end.pod)) for end in (source, target))
        return node.policies.decide(direction, client, server, route.port, route.protocol)

    def has_power(self, route: Route) -> bool:
        return not self.off or self.off.isdisjoint(hop.machine for hop in route.hops)

    def passes(self, route: Route) -> bool:
        """Returns whether a packet gets along this route, as far as no fault drops it."""
        return self.has_power(route) and self.allows(route)

    def allows(self, route: Route) -> bool:
        return self.decide(route, "Egress").allowed and self.decide(route, "Ingress").allowed


def _is_pod_or_worker(end: End) -> bool:
    return bool(end.pod) or split(end.machine)[1].startswith("worker-")


def _as_host(end: End, roles: tuple[str, ...], component: str) -> End:
    """Names the component that listens on a machine of these roles, so that faults of that host act too."""
    machine = split(end.machine)[1]
    if not machine.startswith(roles):
        return end
    return replace(end, host=in_world(cluster_of(end.machine), host_on(machine, component)))


def _some_link(rule: Rule) -> Link:
    """Returns a link between the rule's two sides, which it matches if it is about traffic at all."""
    return Link(next(iter(rule.src), ""), "one", next(iter(rule.dst), ""), "another")


def _in_world(cluster: str, rule: ForwardingRule) -> ForwardingRule:
    """Returns a member's rule with the world's names for the nodes of its endpoints."""
    if cluster == HUB:
        return rule
    near, every = (
        tuple(replace(endpoint, node=in_world(cluster, endpoint.node)) for endpoint in found)
        for found in (rule.endpoints, rule.all_endpoints)
    )
    return replace(rule, endpoints=near, all_endpoints=every)
