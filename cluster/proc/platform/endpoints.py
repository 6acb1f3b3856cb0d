"""The address and the port at which each server of a cluster listens on this computer.

On Linux all of 127/8 is there, so each machine has its address of `cluster/config/addresses.py` and the usual ports.
macOS has only 127.0.0.1, unless root adds aliases. There the subnet S stands for the 100 ports from 7000 + 100 S on:

    +0          the balancer
    +1 to +9    the apiservers
    +10 to +39  the kubelets of worker-0 to worker-29; further ones serve no HTTPS
    +40         the claim of a cluster that is about to start
    +41 to +99  the hosts' sockets on the bus; further ones get ports from the kernel

All lie below the ports that kernels give to outgoing connections. Nodes, pods and Services keep their addresses in the
API, and nothing listens at those.
"""

from cluster.config.addresses import API_PORT, BALANCER, KUBELET_PORT, machine_ip, split_machine
from cluster.proc.platform import IS_LINUX

Endpoint = tuple[str, int]
LOCALHOST = "127.0.0.1"
FIRST_PORT = 7001
"""The first port of the bus on a machine that has an address of its own."""
_KUBELETS, _CLAIM, _BLOCK = 10, 40, 100


def port_block(subnet: int) -> range:
    """Returns the ports of 127.0.0.1 that stand for a subnet where the machines have no addresses."""
    return range(7000 + _BLOCK * subnet, 7000 + _BLOCK * (subnet + 1))


def local_ip(ip: str) -> str:
    """Returns the address that a machine binds, whose address in 127/8 is `ip`."""
    return ip if IS_LINUX else LOCALHOST


def api_endpoint(subnet: int, machine: str = BALANCER) -> Endpoint:
    """Returns where the balancer, or the apiserver of a master, serves kubectl."""
    if IS_LINUX:
        return machine_ip(subnet, machine), API_PORT
    return LOCALHOST, port_block(subnet)[0 if machine == BALANCER else 1 + split_machine(machine)[1]]


def api_url(subnet: int, machine: str = BALANCER) -> str:
    ip, port = api_endpoint(subnet, machine)
    return f"https://{ip}:{port}"


def kubelet_endpoint(node_ip: str) -> Endpoint | None:
    """Returns where the kubelet of the node with this address serves HTTPS, or None if it has no port."""
    if IS_LINUX:
        return node_ip, KUBELET_PORT
    subnet = int(node_ip.split(".")[1])
    for number, port in enumerate(port_block(subnet)[_KUBELETS:_CLAIM]):
        if machine_ip(subnet, f"worker-{number}") == node_ip:
            return LOCALHOST, port
    return None


def claim_endpoint(subnet: int) -> Endpoint:
    """Returns what a program binds, without listening, to keep a subnet for the cluster that it is about to start."""
    return (f"127.{subnet}.255.254", FIRST_PORT) if IS_LINUX else (LOCALHOST, port_block(subnet)[_CLAIM])


def bus_ports(subnet: int) -> range:
    """Returns the ports among which a host without a configured one gets the first that is free."""
    return range(FIRST_PORT, 65536) if IS_LINUX else port_block(subnet)[_CLAIM + 1 :]
