"""The ports of a cluster that the data path cannot offer to the user's machine."""

from dataclasses import dataclass
from typing import Literal

from cluster.proc.layout import Layout
from cluster.proc.network.client import ask

Cause = Literal["host", "collision", "program", "error"]


@dataclass(frozen=True, slots=True)
class BlockedPort:
    """A port for which the data path cannot listen at `address`. That and `in_cluster` are "IP:PORT".

    `owner` is "svc/NAMESPACE/NAME", or "pod/NAMESPACE/NAME" for a hostPort. `by` depends on the cause: it is the name
    of the host, the `in_cluster` of the port that came first, "" for another program, or the system's error."""

    owner: str
    protocol: str
    in_cluster: str
    address: str
    cause: Cause
    by: str = ""


async def blocked_ports(layout: Layout) -> list[BlockedPort]:
    """Returns those of all clusters that share the data path, or none if it does not run."""
    return [BlockedPort(**each) for each in (await ask(layout.network, "blocked")).get("ports", ())]
