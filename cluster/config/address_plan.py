"""The addresses that a cluster's pods and API objects have, on either pod network.

On `loopback` they are those of addresses.py. On `private` they exist only inside the cluster's network namespaces,
while the hosts keep their addresses in 127/8. So each machine and each pod has two, which stand for each other:

                            on loopback         private             private, in a member of a federation
    masters, the balancer   127.S.0.x           10.240.0.x          the member's range + 0.x
    workers                 127.S.1.x           10.240.1.x          + 1.x
    hosts of masters        127.S.13.x          10.240.13.x         + 2.x
    load balancers          127.S.14.x          10.240.14.x         + 3.x
    pods of worker-i        127.S.(16+i).x      10.244.i.x          + (8+i).x
    Services                127.S.240.0/20      10.96.0.0/12        + 4.0/22
    the user's machine      127.0.0.0/23        10.240.254.0/23     the same

A member's range is the S-th /19 of 10.192.0.0/11. Members differ in S, so their ranges cannot overlap.
"""

import re
from dataclasses import dataclass
from ipaddress import IPv4Network

from cluster.base.errors import UsageError
from cluster.config import addresses

LOOPBACK, PRIVATE = POD_NETWORKS = ("loopback", "private")
PRIVATE_RANGES = ("10.96.0.0/12", "10.192.0.0/11", "10.240.0.0/16", "10.244.0.0/16")
USERS_MACHINE = "10.240.254.1"
"""The address of the user's machine on a private network, both as a server and as a client."""
ROUTER = "10.240.0.254"
"""The next hop of every node, which is the data path."""
INGRESS_SERVICE = "kube-system/kube-ingress"
MOST_WORKERS, MOST_WORKERS_OF_MEMBER = addresses.POD_RANGES, 24
_SECOND_OCTETS = frozenset(map(str, (*range(96, 112), *range(192, 224), 240, 244)))
_FIRST_POD_RANGE = 16
_MACHINE_RANGES = (0, 1, 13, 14)
_MEMBER_RANGES = (*_MACHINE_RANGES, *range(240, 244), *range(_FIRST_POD_RANGE, _FIRST_POD_RANGE + 24))
"""This gives the third octet on loopback for each /24 of a member's range."""
_TEN = re.compile(r"10\.(\d+)\.\d+\.\d+")


def is_private(ip: str) -> bool:
    """Returns whether the address is in PRIVATE_RANGES."""
    found = _TEN.fullmatch(ip)
    return found is not None and found[1] in _SECOND_OCTETS


def to_private(ip: str, subnet: int) -> str:
    """Returns the private address that stands for one in 127/8. `subnet` is that of the cluster, or of its hub."""
    _, second, third, last = map(int, ip.split("."))
    if second in (0, 255) and third < 2:
        return f"10.240.{254 + third}.{last}"
    if second == subnet and third in _MACHINE_RANGES:
        return f"10.240.{third}.{last}"
    if second == subnet and 0 <= third - _FIRST_POD_RANGE < MOST_WORKERS:
        return f"10.244.{third - _FIRST_POD_RANGE}.{last}"
    if second != subnet and third in _MEMBER_RANGES:
        return f"10.{192 + second // 8}.{second % 8 * 32 + _MEMBER_RANGES.index(third)}.{last}"
    return USERS_MACHINE


def to_loopback(ip: str, subnet: int) -> str:
    """Returns the address in 127/8 that stands for a private one, or "" for that of a Service."""
    _, second, third, last = map(int, ip.split("."))
    if second == 240:
        return f"127.0.{third - 254}.{last}" if third >= 254 else f"127.{subnet}.{third}.{last}"
    if second == 244 and third < MOST_WORKERS:
        return f"127.{subnet}.{_FIRST_POD_RANGE + third}.{last}"
    if 192 <= second < 224 and _MEMBER_RANGES[third % 32] < 240:
        return f"127.{(second - 192) * 8 + third // 32}.{_MEMBER_RANGES[third % 32]}.{last}"
    return ""


def is_in_cluster(ip: str) -> bool:
    """Returns whether a cluster on either network can have this address."""
    return ip.startswith("127.") or is_private(ip)


def is_users_machine(ip: str) -> bool:
    return ip.startswith(("10.240.254.", "10.240.255."))


@dataclass(frozen=True, slots=True)
class AddressPlan:
    """The addresses of one cluster. `member` says whether it is a member of a federation."""

    subnet: int
    private: bool = False
    member: bool = False

    @classmethod
    def around(cls, ip: str) -> AddressPlan:
        """Returns the plan to which the address of a pod, a machine or a Service belongs. The address of a private
        cluster that is no member does not show its subnet, which is given as 1."""
        _, second, third, _ = map(int, ip.split("."))
        if not is_private(ip):
            return cls(second)
        return cls((second - 192) * 8 + third // 32, True, True) if 192 <= second < 224 else cls(1, True)

    def machine_ip(self, machine: str) -> str:
        """Returns the address at which pods know a machine. Raises UsageError if it can have none."""
        if self.private and machine.startswith("worker-"):
            most = MOST_WORKERS_OF_MEMBER if self.member else MOST_WORKERS
            if addresses.split_machine(machine)[1] >= most:
                remedy = f"at most {most} workers, up to worker-{most - 1}; or a cluster with --pod-network loopback"
                raise UsageError(f"there is no private address for {machine}", remedy=remedy)
        return self.inside(addresses.machine_ip(self.subnet, machine))

    def client_ip(self, machine: str) -> str:
        """Returns the address of a client on a machine of the cluster, or on the user's if `machine` is "". On
        loopback the user's has none of its own, and gets ""."""
        return self.machine_ip(machine) if machine else USERS_MACHINE if self.private else ""

    def pod_cidr(self, machine: str) -> str:
        return self._own_range(addresses.pod_cidr(self.subnet, machine))

    @property
    def service_cidr(self) -> str:
        if not self.private:
            return addresses.service_cidr(self.subnet)
        return f"{self.inside(f'127.{self.subnet}.240.0')}/22" if self.member else PRIVATE_RANGES[0]

    @property
    def load_balancer_cidr(self) -> str:
        return self._own_range(addresses.load_balancer_cidr(self.subnet))

    @property
    def subnet_range(self) -> str:
        """The addresses that follow from the subnet, as a message shows them."""
        return f"{self.inside(f'127.{self.subnet}.0.0')}/19" if self.member else f"127.{self.subnet}.x.y"

    @property
    def dns_ip(self) -> str:
        return str(IPv4Network(self.service_cidr)[10])

    def as_pods_reach(self, ip: str) -> str:
        """Returns the address at which a pod reaches what the machine's own programs reach at `ip`. A port may follow
        the address."""
        ip, colon, port = ip.partition(":")
        there = addresses.as_pods_reach(ip)
        return (to_private(ip, self.subnet) if self.private and there != ip else there) + colon + port

    def inside(self, ip: str) -> str:
        """Returns the address by which pods know a machine or a pod that has `ip` on loopback."""
        return to_private(ip, self.usual_subnet) if self.private else ip

    @property
    def usual_subnet(self) -> int:
        """The subnet that the usual private ranges stand for. A member has other ranges, even when it runs alone."""
        return -1 if self.member else self.subnet

    def exposed_at(self, ip: str, service: str) -> str:
        """Returns the address at which the user's machine reaches an address of the Service "namespace/name", or ""
        if it cannot. The data path listens there."""
        if not (self.private and is_private(ip)):
            return ip if ip.startswith("127.") else ""
        if self.is_exposed(ip):
            return self.as_shell_reaches(ip)
        return self.ingress_on_loopback if service == INGRESS_SERVICE else ""

    def as_shell_reaches(self, ip: str) -> str:
        """Returns the address at which the user's shell reaches the exposed ports of a node or a load balancer."""
        return to_loopback(ip, self.subnet) if self.private and is_private(ip) else ip

    def is_of_machine(self, ip: str) -> bool:
        """Returns whether a private address can be that of a machine, of a host or of the user's machine."""
        return ip == USERS_MACHINE or self._range_of(ip) in (0, 1, 13)

    def is_exposed(self, ip: str) -> bool:
        """Returns whether a private address is a worker's or a load balancer's, which the user's shell reaches."""
        return self._range_of(ip) in (1, 14)

    def _range_of(self, ip: str) -> int | None:
        """Returns the third octet that a private address has on loopback."""
        twin = "" if is_users_machine(ip) else to_loopback(ip, self.subnet)
        return int(twin.split(".")[2]) if twin else None

    @property
    def ingress_on_loopback(self) -> str:
        """The address at which the user's shell reaches the Ingress controller of a private network."""
        return f"127.{self.subnet}.240.80"

    def _own_range(self, cidr: str) -> str:
        return f"{self.inside(cidr.removesuffix('/24'))}/24"
