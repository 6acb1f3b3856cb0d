"""Says which parts of a scenario need to observe the store's members from inside, and which clusters allow that."""

from collections.abc import Iterable, Iterator

from capstan.scenario.model import ClusterShape, Scenario, Step, Workload

ACTIONS = ("ambush", "loseDisk")
CHECKS = ("raft-safety", "store-recovers", "answers-fit", "leases-fit", "watches-fit")
WORKLOAD = "mixed"
_INSTEAD = {
    "workload": "use the workloads register, keyspace and watch",
    "check": "use checks such as linearizable, lost-writes and converged",
    "action": "leave it out",
}


def users(scenario: Scenario) -> Iterator[tuple[str, str, str]]:
    """Yields the place, the sort and the name of each part that needs the inspection."""
    yield from ((each.place, "workload", each.type) for each in scenario.workloads if each.type == WORKLOAD)
    yield from _actions(scenario.timeline)
    yield from ((each.place, "check", each.check) for each in scenario.checks if each.check in CHECKS)


def _actions(steps: Iterable[Step]) -> Iterator[tuple[str, str, str]]:
    for step in steps:
        if step.action in ACTIONS:
            yield step.place, "action", step.action
        yield from _actions(step.steps)


def workload_problems(workload: Workload) -> Iterator[tuple[str, str]]:
    if workload.type != WORKLOAD:
        return
    readers = workload.options.get("readers", 0)
    if (others := workload.options.get("watchers", 1) + readers) >= workload.clients:
        yield "all of its clients only watch or read, so none writes", f"clients: {others + 1}"
    if workload.reads != Workload("", "").reads and not readers:
        yield "`reads` is the mode of its `readers`, and the other clients use all modes", "options: {readers: 1}"


def obstacle(shape: ClusterShape) -> str:
    """Returns what keeps the simulator from inspecting this cluster's store, or "" if nothing does."""
    if shape.engine != "raft":
        return f"engine {shape.engine}"
    if any(name.partition("-")[0] == "store" for name in shape.replace):
        return "a replaced store"
    return "a federation" if shape.members is not None else ""


def refusals(scenario: Scenario, world: str = "sim") -> Iterator[tuple[str, str, str]]:
    """Yields the place, the problem and the remedy for each part that needs an inspection which is not possible."""
    for place, sort, name in users(scenario):
        what = f"the {sort} {name} looks inside the members of our Raft"
        if world != "sim":
            yield place, f"{what}, which only the simulator can do", "--world sim"
        elif why := obstacle(scenario.shape):
            yield place, f"{what}, and is not possible with {why}", _INSTEAD[sort]
        elif _restores(scenario.timeline):
            yield place, f"{what}, and cannot follow them through a restore", _INSTEAD[sort]


def _restores(steps: Iterable[Step]) -> bool:
    return any(step.action == "restore" or _restores(step.steps) for step in steps)
