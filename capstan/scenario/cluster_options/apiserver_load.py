"""Checks `cluster.apiserver`, which states the apiservers' capacity and what pods ask of them."""

from collections.abc import Mapping
from typing import Any

from capstan.scenario.model import PodClient, Scenario
from capstan.scenario.yaml_source import suggest
from cluster.api.kinds import KINDS
from cluster.api.pod_selectors import parse_pods
from cluster.base.errors import StatusError, UsageError

LISTED_KINDS = {kind.plural: kind.key for kind in KINDS.values() if "list" in kind.verbs}


def pod_client_of(found: Mapping[str, Any]) -> PodClient:
    """Returns the client that these fields describe. Raises UsageError."""
    client = PodClient(
        found["pods"], found["list"], found.get("every"), found.get("ownNode", False), found.get("seats")
    )
    try:
        parse_pods(client.pods)
    except StatusError as error:
        raise UsageError(error.message, remedy="such as pods: app=agent") from None
    if not client.kinds:
        raise UsageError("it lists nothing", remedy="such as list: [pods, nodes]")
    for plural in client.kinds:
        if plural not in LISTED_KINDS:
            raise UsageError(f"{plural!r} is not the plural of a built-in kind", remedy=suggest(plural, LISTED_KINDS))
    if client.own_node and client.kinds != ("pods",):
        raise UsageError("only pods can be selected by their node", remedy="list other kinds in a second entry")
    return client


def refusals(scenario: Scenario, world: str) -> list[tuple[str, str]]:
    """Returns each problem with its remedy."""
    shape = scenario.shape
    if shape.apiserver is None:
        return []
    obstacles = (
        (world != "sim", "real processes, which are as fast as your machine", "run it in the simulator"),
        (shape.only == "store", "a cluster of the store alone", "only: cluster"),
        (shape.members is not None, "a federation", "use a single cluster"),
        (shape.skip_routine, "skipRoutine, which leaves out renewals of Leases", "leave out cluster.skipRoutine"),
        (scenario.nemesis is not None, "a hunt, which expects healing to end all trouble", "write a timeline"),
    )
    return [(f"cluster.apiserver cannot go with {what}", remedy) for applies, what, remedy in obstacles if applies]
