"""Makes the namespaces of the fabric, of nodes and of pods, and joins them by veth pairs.

The calling process moves from one namespace to the next, and can never return to the machine's.

A node routes, and has no bridge. Only routing checks that a packet comes from its own pod's address (`rp_filter`), so
a container with NET_ADMIN cannot pass for another pod.
"""

import ctypes
import fcntl
import os
import socket
import struct
from collections.abc import Mapping
from contextlib import closing, suppress
from dataclasses import dataclass, field, replace
from itertools import count

from cluster.config.address_plan import ROUTER
from cluster.proc.netns.client import PodNetwork
from cluster.proc.netns.netlink import LOCAL, MAIN, TO_HERE, UNREACHABLE, Netlink, PolicyRule
from cluster.proc.sandbox import kernel
from cluster.proc.sandbox.namespaces import enter_user, map_ids

ADMITTED = 1
"""The mark of a SYN that the data path has let pass, and sends to its own listener."""
MUTED = 2
"""The mark of a socket of the data path whose packets have no route."""
NODE_PORTS = (30000, 32767)
_LO, _ALL, _DETOUR = 1, "0.0.0.0/0", 100
"""The index of lo, every address, and the routing table that leads to the data path."""
_NOWHERE = 101
"""The routing table of muted sockets."""
_NS_GET_USERNS, _SIOCETHTOOL = 0xB701, 0x8946
_NO_IPV6 = {"net.ipv6.conf.default.disable_ipv6": "1"}
_CHECK_SOURCES = {"net.ipv4.conf.all.rp_filter": "0", "net.ipv4.conf.default.rp_filter": "1"}
_AS_IN_CONTAINERD = {"net.ipv4.ip_unprivileged_port_start": "0", "net.ipv4.ping_group_range": "0 0"}


@dataclass(slots=True)
class Node:
    """`fd` is its namespace, and `index` that of the interface which leads to it from the fabric."""

    fd: int
    netlink: Netlink
    index: int
    pod_ranges: set[str] = field(default_factory=set)


class Fabric:
    """The namespace in the middle. Making it moves this process into a new user namespace, which owns all others."""

    def __init__(self) -> None:
        with kernel.doing("make a network namespace"):
            enter_user(0, 0)
            self.user, self.fd = os.open("/proc/self/ns/user", os.O_RDONLY), _new_namespace()
        self._netlink = Netlink()
        self._indexes = count(100)
        self._nodes: dict[str, Node] = {}
        _set({**_NO_IPV6, **_CHECK_SOURCES, "net.ipv4.ip_forward": "0", "net.ipv4.conf.default.route_localnet": "1"})
        with kernel.doing("route by policy"):
            self._netlink.set_up(_LO)
            self._netlink.remove_address(_LO, "127.0.0.1/8")
            # Every packet that comes in is for this namespace. But no address is its own, so the kernel cannot answer.
            self._netlink.set_route(_ALL, _LO, table=_DETOUR, kind=TO_HERE)
            self._netlink.add_rule(PolicyRule(10, _DETOUR, came_in="lo", inverted=True))
            self._netlink.add_rule(PolicyRule(20, _DETOUR, mark=ADMITTED))
            self._netlink.set_route(_ALL, table=_NOWHERE, kind=UNREACHABLE)
            self._netlink.add_rule(PolicyRule(30, _NOWHERE, mark=MUTED))

    def node(self, ip: str) -> Node:
        """Returns the namespace that has this address, and makes it at the first call."""
        if ip not in self._nodes:
            self._nodes[ip] = self._add_node(ip)
        return self._nodes[ip]

    def _add_node(self, ip: str) -> Node:
        node = Node(_new_namespace(), Netlink(), next(self._indexes))
        _set({**_NO_IPV6, **_CHECK_SOURCES, **_AS_IN_CONTAINERD, "net.ipv4.ip_forward": "1"})
        # Early demultiplexing would take a pod's answer to the data path for one to the node's own socket, and drop it.
        _set({"net.ipv4.conf.default.proxy_arp": "1", "net.ipv4.ip_early_demux": "0"})
        eth0 = _join(self._netlink, node.index, ROUTER, node.netlink, node.fd, f"{ip}/24")
        # The data path sends in the name of this node and its pods, and answers for the machine's 127/8.
        own = {"rp_filter": "0", "proxy_arp": "0", "accept_local": "1", "route_localnet": "1"}
        _set({f"net.ipv4.conf.eth0.{name}": value for name, value in own.items()})
        _split_datagrams("eth0")
        node.netlink.set_route(_ALL, eth0, via=ROUTER, table=_DETOUR)
        rules = (
            PolicyRule(10, LOCAL, came_in="lo", target="127.0.0.0/16"),
            PolicyRule(11, _DETOUR, came_in="lo", target="127.0.0.0/8"),
            _own_ports(ip, NODE_PORTS),
            PolicyRule(30, LOCAL, came_in="lo"),
            PolicyRule(40, LOCAL, came_in="eth0"),
            PolicyRule(41, MAIN, came_in="eth0"),
            PolicyRule(50, _DETOUR),
        )
        with kernel.doing("route by policy"):
            for rule in rules:
                node.netlink.add_rule(rule)
            node.netlink.remove_rule(PolicyRule(0, LOCAL))  # or a pod would reach its own node past the data path
        return node

    def add_pod(self, pod: PodNetwork) -> tuple[int, int]:
        """Returns descriptors of a new pod's network namespace, and of the user namespace that owns it."""
        node, index, network = self.node(pod.node_ip), next(self._indexes), pod.ip.rpartition(".")[0]
        gateway, fd = f"{network}.1", _namespace_of_new_user()
        try:
            kernel.setns(fd)
            _set({**_NO_IPV6, **_AS_IN_CONTAINERD})
            with closing(Netlink()) as inside:
                _join(node.netlink, index, gateway, inside, fd, f"{pod.ip}/24")
            node.netlink.add_address(index, gateway)
            _set(dict(pod.sysctls))
            self._route_range(node, pod.node_ip, network)
            for rule in _host_port_rules(pod):
                node.netlink.add_rule(rule)
            return fd, fcntl.ioctl(fd, _NS_GET_USERNS)
        except OSError:
            os.close(fd)
            raise

    def remove_pod(self, pod: PodNetwork) -> None:
        """Removes what does not go with the pod's namespace. The kernel removes that when its last connection has
        ended, so the peers still learn of the end."""
        for rule in _host_port_rules(pod):
            self.node(pod.node_ip).netlink.remove_rule(rule)

    def _route_range(self, node: Node, node_ip: str, network: str) -> None:
        if network in node.pod_ranges:
            return
        self._netlink.set_route(f"{network}.0/24", node.index, via=node_ip)
        node.netlink.set_route(f"{network}.0/24", kind=UNREACHABLE)
        # A pod's gateway answers `ping`, and nothing else.
        node.netlink.add_rule(PolicyRule(25, LOCAL, target=f"{network}.1", protocol=socket.IPPROTO_ICMP))
        node.netlink.add_rule(PolicyRule(26, MAIN, came_in="lo", source=f"{network}.1"))
        node.pod_ranges.add(network)


def _own_ports(ip: str, ports: tuple[int, int]) -> PolicyRule:
    """Returns the rule by which a node's own programs reach those of its ports that the data path serves."""
    return PolicyRule(20, _DETOUR, came_in="lo", target=ip, ports=ports)


def _host_port_rules(pod: PodNetwork) -> set[PolicyRule]:
    rules = set()
    for each in pod.host_ports:
        rule = _own_ports(each.localhost or pod.node_ip, (each.port, each.port))
        if each.localhost:  # it has to come before the rule that keeps localhost in the node
            rule = replace(rule, priority=9, protocol=getattr(socket, f"IPPROTO_{each.protocol}"))
        rules.add(rule)
    return rules


def _join(outer: Netlink, index: int, gateway: str, inner: Netlink, fd: int, cidr: str) -> int:
    """Gives the namespace `fd`, in which this process is, an eth0 that leads to `outer`. Returns its index."""
    ip = cidr.partition("/")[0]
    with kernel.doing("make a veth pair"):
        outer.add_veth(f"veth{index}", index, _mac(gateway), ("eth0", _mac(ip), fd))
    eth0 = socket.if_nametoindex("eth0")
    for netlink, each in ((inner, _LO), (inner, eth0), (outer, index)):
        netlink.set_up(each)
    inner.notice_carrier(eth0)
    inner.add_address(eth0, cidr)
    inner.set_route(gateway, eth0)
    inner.set_route(_ALL, eth0, via=gateway)
    inner.set_neighbour(eth0, gateway, _mac(gateway))
    outer.set_route(ip, index)
    outer.set_neighbour(index, ip, _mac(ip))
    return eth0


def _mac(ip: str) -> bytes:
    return b"\x0a\x58" + socket.inet_aton(ip)


def _new_namespace() -> int:
    kernel.unshare(kernel.NEW_NETWORK)
    return os.open("/proc/self/ns/net", os.O_RDONLY)


def _namespace_of_new_user() -> int:
    """Returns a network namespace whose owner is a new user namespace, so that NET_ADMIN there gives no say over the
    node. This process cannot make it itself, since there is no way back from a user namespace."""
    with (
        kernel.doing("make the pod's network namespace"),
        kernel.idle_child(kernel.NEW_USER | kernel.NEW_NETWORK) as pid,
    ):
        map_ids(pid, (0, 0), (0, 0))
        return os.open(f"/proc/{pid}/ns/net", os.O_RDONLY)


def _set(settings: Mapping[str, str]) -> None:
    """Writes sysctls of the namespace in which this process is. Those of IPv6 are missing on some machines."""
    for name, value in settings.items():
        if name not in _NO_IPV6 or os.path.exists(kernel.sysctl_path(name)):
            kernel.set_sysctl(name, value)


def _split_datagrams(name: str) -> None:
    """Has an interface split the batches of UDP_SEGMENT, which a raw socket would take for one datagram each."""

    def ethtool(request: bytes, room: int = 0) -> bytes:
        buffer = ctypes.create_string_buffer(request, len(request) + room)
        fcntl.ioctl(sock, _SIOCETHTOOL, struct.pack("16sP16x", name.encode(), ctypes.addressof(buffer)))
        return buffer.raw[len(request) :]

    get_counts, get_names, set_features, features = 0x37, 0x1B, 0x3B, 4
    with socket.socket(type=socket.SOCK_DGRAM) as sock, suppress(ValueError):  # an old veth always splits them
        [total] = struct.unpack("I", ethtool(struct.pack("IIQ", get_counts, 0, 1 << features), 4))
        names = ethtool(struct.pack("III", get_names, features, total), 32 * total)
        block, bit = divmod(names.index(b"tx-udp-segmentation\0") // 32, 32)
        blocks = [struct.pack("II", (at == block) << bit, 0) for at in range(-(-total // 32))]
        ethtool(struct.pack("II", set_features, len(blocks)) + b"".join(blocks))
