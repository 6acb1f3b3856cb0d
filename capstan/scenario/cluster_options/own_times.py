"""Says what cannot go with `latency`, `links` and `syncTime`, the times that a cluster takes without any fault."""

from collections.abc import Iterator, Sequence

from capstan.scenario.model import ClusterShape, Scenario, Target

MOST_LINKS, MOST_GROUPS = 100, 20
FIXED_ROLES = ("name", "kind", "members", "masters", "workers", "all", "cluster", "zone", "rest")
"""The roles whose hosts are known before the cluster starts."""


def added_on_processes(shape: ClusterShape) -> str:
    """Returns the sentence that a run on real processes says of the times that its scenario states."""
    names = ", ".join(f"`{name}`" for name in shape.own_times)
    return f"real processes add the stated times ({names}) to their own, in steps of about 1 ms"


def group_problems(groups: Sequence[Sequence[Target]]) -> Iterator[tuple[str, str]]:
    """Yields each problem of a link's `between`, with its remedy."""
    if len(groups) > MOST_GROUPS:
        yield f"{len(groups)} groups are too many", f"at most {MOST_GROUPS}"
    for target in (each for group in groups for each in group):
        terms = (*target.included, *target.excluded, *target.on)
        if target.amount != "all" or any(term.role not in FIXED_ROLES for term in terms):
            remedy = "name hosts, machines, kinds, zones or clusters; `delay` takes any target"
            yield f"a link is there from the start, when {target.text!r} is not known yet", remedy


def refusals(scenario: Scenario) -> Iterator[tuple[str, str]]:
    """Yields each problem with its remedy."""
    shape = scenario.shape
    for name in shape.own_times:
        if shape.skip_routine:
            yield f"skipRoutine cannot go with `{name}`", "leave out one of the two"
        if shape.engine == "etcd":
            yield f"`{name}` does not reach the members of etcd", "take the engine raft, or slow etcd down by a fault"
    if (shape.latency or shape.links) and any(each.options.get("computed") for each in scenario.workloads):
        yield "computed requests take no time, whatever the latency is", "leave out `computed`"
