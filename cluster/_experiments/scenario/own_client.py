"""Says what a workload with the field `client` needs of its scenario and of this machine."""

from __future__ import annotations

from collections.abc import Iterator
from importlib.util import find_spec

from cluster._experiments.scenario.federation import member_shape
from cluster._experiments.scenario.limits import MAX_OWN_CLIENTS
from cluster._experiments.scenario.model import Scenario, Workload
from cluster._experiments.scenario.ready_clients import READY_CLIENTS

TYPES = ("register", "append")
USUAL_CHECKS = {"register": ("linearizable", "lost-writes"), "append": ("list-append", "lost-writes")}
"""The checks that a hunt makes for each type of workload, unless its scenario names others."""
NOT_SIMULATED = "a client is a real program, and the simulator runs none"


def problems(workload: Workload, scenario: Scenario) -> Iterator[tuple[str, str]]:
    """Yields each mistake in a workload that has a client, with its remedy."""
    if workload.type not in TYPES:
        yield f"workload {workload.type} cannot have a client", f"a workload of type {' or '.join(TYPES)}"
    if "proc" not in scenario.worlds:
        yield NOT_SIMULATED, "worlds: [proc]"
    shape = member_shape(scenario.shape, workload.cluster)
    if shape.only == "store" or not shape.workers or shape.pack:
        yield "a client needs a cluster whose workers run real pods", "cluster: {only: cluster, workers: 1, pack: 0}"
    if workload.at and workload.client is not None and workload.client.pod is not None:
        yield "a client runs either in a `pod` or `at` a machine", "leave out one of the two"
    if workload.clients > MAX_OWN_CLIENTS:
        yield f"{workload.clients} clients would be as many processes", f"at most {MAX_OWN_CLIENTS}"
    label = workload.name or workload.type
    if sum(label == (other.name or other.type) for other in scenario.workloads) > 1:
        yield f"checks cannot tell this workload from another one called {label!r}", "give it a `name`"


def missing_extras(scenario: Scenario) -> list[str]:
    """Returns the extras of Capstan that the scenario's ready clients need, and that are not installed."""
    needed = (READY_CLIENTS[each.client.use] for each in scenario.workloads if each.client and each.client.use)
    return sorted({each.extra for each in needed if find_spec(each.library) is None})
