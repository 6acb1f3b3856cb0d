"""Words why the user's shell does not reach a port of the cluster, for every command that says so."""

from collections.abc import Iterable

from capstan.doctor.finding import Finding
from cluster.config.addresses import PORT_SHIFT
from cluster.proc.network.blocked_ports import BlockedPort


def check_blocked(ports: Iterable[BlockedPort]) -> list[Finding]:
    """Returns a warning for each port. One stands for a NodePort that is blocked on many workers."""
    first: dict[object, BlockedPort] = {}
    for port in ports:
        first.setdefault((port.owner, port.protocol, port.in_cluster.partition(":")[2], port.cause), port)
    return [explain_blocked(port) for port in first.values()]


def explain_blocked(port: BlockedPort) -> Finding:
    remedy = "choose another port, or use `kubectl port-forward`"
    match port.cause:
        case "host":
            why = f"that port is kept for Capstan's {port.by}"
        case "collision":
            why = f"that address leads to {port.by}, because privileged ports are {PORT_SHIFT} higher for this shell"
        case "program":
            why = "another program of this machine listens on that port"
            remedy = f"end that program or bind it to 127.0.0.1; or {remedy}"
        case "error":
            why = f"the data path cannot listen there ({port.by})"
    problem = f"this shell does not reach {port.owner} ({port.in_cluster}/{port.protocol}) at {port.address}: {why}"
    return Finding("warning", "ports", problem, remedy)
