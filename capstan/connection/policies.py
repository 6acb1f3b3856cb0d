"""Says whether a cluster can enforce NetworkPolicies."""

from pathlib import Path

from cluster.proc.layout import Layout
from cluster.proc.network import client as data_path

NOT_ENFORCED = "NetworkPolicies are not enforced on connections that pods open"
REMEDY = "docs/reference/faults.md#what-is-reached says what a machine needs for that"


async def why_not_enforced(where: Path) -> list[str]:
    """Returns the reasons that the data path of a running cluster knows. Without any, it sees every connection."""
    return list((await data_path.ask(Layout.of(where).network, "status")).get("unreached", ()))
