"""The cluster's address plan in 127/8, and which real port stands for a privileged one.

Second octet `subnet` (ClusterSpec.subnet) keeps clusters on one machine apart:

    127.S.0.(1+i)            master-i
    127.S.0.250              the balancer in front of the masters
    127.S.0.251              the pretend cloud; 127.S.14.0/24: its load balancers
    127.S.13.x               single hosts of masters, where faults must tell their TCP connections apart
    127.S.1.(1+i)            worker-i; from i = 250 on the third octet goes up by one every 250;
                             from i = 3750 on it is the address .0 of the worker's range for pods, which no pod gets
    127.S.(16+i).0/24        pods of worker-i; from i = 224 on the second octet goes up by one every 224
    127.S.(239-i).0/24       pods of master-i, if the masters are Nodes
    127.S.240.0/20           Services

No cluster has the subnet 255:

    127.255.0.0/23           what pods call the machine's own 127.0.0.0/23
    127.255.2.0 and above    the addresses that stand for the localhost of each pod
"""

from ipaddress import IPv4Address

from cluster.base.errors import UsageError

CLUSTER_DOMAIN = "cluster.local"
SEARCH_LIKE_A_POD = {
    "LOCALDOMAIN": f"default.svc.{CLUSTER_DOMAIN} svc.{CLUSTER_DOMAIN} {CLUSTER_DOMAIN}",
    "RES_OPTIONS": "ndots:5",
}
"""The variables with which glibc completes a name as in a pod of the namespace default."""
DNS_PORT = 53
PORT_SHIFT = 20_000
MASTERS = 249
"""Their addresses are below the balancer's."""
WORKERS_PER_OCTET = 250
WORKER_OCTETS = 15
"""Third octets below those of pods."""
_WORKER_NUMBERS = 10_000
"""Twice the workers of the largest cluster, because a removed worker leaves a gap in the numbers."""
BALANCER = "balancer"
"""The machine of the one address that stands for all masters."""
CLOUD, CLOUD_HOST = "cloud", "cloud-0"
"""The machine of the pretend cloud, and its one host."""
POD_RANGES = 224
"""Third octets 16 to 239 of one second octet."""
MACHINE_LOCALHOST = "127.255.0.1"
"""Where a pod reaches the 127.0.0.1 of the machine, since its own 127.0.0.1 is another."""
MACHINE_NAME = "host.capstan.internal"
"""The name by which pods know the user's machine."""
API_PORT, ETCD_CLIENT_PORT, ETCD_PEER_PORT = 6443, 2379, 2380
KUBELET_PORT = 10250
_HOSTS_WITH_ADDRESSES = ("store", "apiserver", "controller-manager", "scheduler")


def host_ip(subnet: int, host: str) -> str:
    """Returns the address from which a host of a master opens TCP connections, or "" for any other host."""
    component, _, number = host.rpartition("-")
    if component not in _HOSTS_WITH_ADDRESSES or not number.isdecimal() or int(number) >= 9:
        return ""
    return f"127.{subnet}.13.{10 * _HOSTS_WITH_ADDRESSES.index(component) + 1 + int(number)}"


def host_at(ip: str) -> str:
    """Returns the host that has this address of its own, or ""."""
    octets = ip.split(".") if ".13." in ip else ()
    if len(octets) != 4 or (octets[0], octets[2]) != ("127", "13") or not octets[3].isdecimal():
        return ""
    component, number = divmod(int(octets[3]), 10)
    return f"{_HOSTS_WITH_ADDRESSES[component]}-{number - 1}" if number and component < 4 else ""


def as_pods_reach(ip: str) -> str:
    """Returns the address at which a pod reaches what the machine's own programs reach at `ip`."""
    return f"127.255.{ip.removeprefix('127.0.')}" if ip.startswith(("127.0.0.", "127.0.1.")) else ip


def on_users_machine(ip: str) -> str:
    """Returns the machine's own name for an address that a pod has used. This undoes `as_pods_reach`."""
    return f"127.0.{ip.removeprefix('127.255.')}" if ip.startswith(("127.255.0.", "127.255.1.")) else ip


def real_port(port: int, unprivileged_start: int, euid: int) -> int:
    """The port to bind or dial for `port` on this machine: itself, or 20,000 more if only root may bind it.

    `unprivileged_start`: the first port that any user may bind (Linux: net.ipv4.ip_unprivileged_port_start). All
    processes of a machine compute the same, so servers and clients agree."""
    if euid == 0 or port >= unprivileged_start or port == 0:
        return port
    return port + PORT_SHIFT


def machine_ip(subnet: int, machine: str) -> str:
    """The address of "master-1", "worker-3" or "balancer". UsageError for another name, or a number too high."""
    if machine == BALANCER:
        return f"127.{subnet}.0.250"
    if machine == CLOUD:
        return f"127.{subnet}.0.251"
    role, index = split_machine(machine)
    most = MASTERS if role == "master" else _WORKER_NUMBERS
    if index >= most:
        raise UsageError(f"there is no address for {machine}", remedy=f"{role}-0 to {role}-{most - 1}")
    if role == "master":
        return f"127.{subnet}.0.{1 + index}"
    if index >= WORKERS_PER_OCTET * WORKER_OCTETS:
        return pod_cidr(subnet, machine).removesuffix("/24")
    return f"127.{subnet}.{1 + index // WORKERS_PER_OCTET}.{1 + index % WORKERS_PER_OCTET}"


def pod_cidr(subnet: int, machine: str) -> str:
    """The range that the node `machine` gives its pods addresses from."""
    role, index = split_machine(machine)
    if role == "master":
        index = POD_RANGES - 1 - index
    octet = (subnet - 1 + index // POD_RANGES) % 254 + 1
    return f"127.{octet}.{16 + index % POD_RANGES}.0/24"


def service_cidr(subnet: int) -> str:
    """The range of ClusterIPs."""
    return f"127.{subnet}.240.0/20"


def load_balancer_cidr(subnet: int) -> str:
    return f"127.{subnet}.14.0/24"


def dns_ip(subnet: int) -> str:
    """The ClusterIP of kube-dns."""
    return f"127.{subnet}.240.10"


def name_servers(text: str, place: str) -> list[tuple[str, int]]:
    """Of "IP[:PORT],..."."""
    try:
        words = [word.strip().partition(":") for word in text.split(",") if word]
        servers = [(str(IPv4Address(ip)), int(port or DNS_PORT)) for ip, _, port in words]
        if all(0 < port < 65536 for _, port in servers):
            return servers
    except ValueError:
        pass
    raise UsageError(f"{text!r} is not a list of name servers", place=place, remedy="IP[:PORT],...")


def pack_of(machine: str, size: int) -> str:
    """The process that a worker's hosts run in, with `size` workers in each; "" if they have their own."""
    role, _, number = machine.rpartition("-")
    return f"pack-{int(number) // size}" if size and role == "worker" and number.isdecimal() else ""


def split_machine(machine: str) -> tuple[str, int]:
    """("worker", 3) of "worker-3"."""
    role, dash, number = machine.rpartition("-")
    if role not in ("master", "worker") or not dash or not number.isdecimal():
        raise UsageError(f"{machine!r} is not a machine", remedy="master-N or worker-N")
    return role, int(number)
