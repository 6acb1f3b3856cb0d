"""Says what cannot go with `cluster.skipRoutine`, because it needs the work that the setting leaves out."""

from collections.abc import Iterable, Iterator

from capstan.scenario.actions import ACTIONS, RAFT_GROUPS
from capstan.scenario.model import Condition, Scenario, Step
from cluster.config.timers import ELECTION, HEARTBEAT, TIMERS, excess

_REMEDY = "leave out cluster.skipRoutine"
CHECKS_OF_LEASES = ("no-dead-endpoints", "nodes-get-their-grace", "one-holder-per-lease", "proxies-follow")
_SUBJECTS = ("event", "lease")


def refusals(
    scenario: Scenario, world: str, steps: Iterable[Step] = (), conditions: Iterable[Condition] = ()
) -> list[tuple[str, str]]:
    """Returns each problem with its remedy."""
    if not scenario.shape.skip_routine:
        return []
    return [(f"skipRoutine cannot go with {what}", _REMEDY) for what in _obstacles(scenario, world, steps, conditions)]


def _obstacles(scenario: Scenario, world: str, steps: Iterable[Step], conditions: Iterable[Condition]) -> Iterator[str]:
    if world != "sim":
        yield "real processes"
    if scenario.nemesis is not None:
        yield "a hunt, which has to test the routine too"
    if scenario.shape.master_nodes:
        yield "masters that are Nodes"
    if scenario.shape.members:
        yield "a federation"
    # The routine goes on for a fixed time after a fault, which outlasts only timers up to Kubernetes' own.
    # The members of the store never skip their heartbeats, so their pace does not matter.
    timers = scenario.shape.timers
    waits = (name for name in timers if TIMERS[name].unit == "seconds" and name not in (HEARTBEAT, ELECTION))
    longer = (name for name in waits if excess("kubernetes", timers, {name: 1}))
    yield from (f"a {name} longer than Kubernetes' own" for name in longer)
    yield from (f"the check {each.check}" for each in scenario.checks if each.check in (*CHECKS_OF_LEASES, "messages"))
    for step in steps:
        if ACTIONS[step.action].group in RAFT_GROUPS or step.action == "runtime":
            yield f"the action {step.action}"
    yield from (f"the condition {each.text!r}" for each in conditions if each.subject in _SUBJECTS)
