"""Keeps the writes of a timeline away from an apiserver that one of its own faults has silenced.

A write that gets no answer is not repeated, since it may have been carried out. So after `poweroff: master-0`, an
`apply` would wait for apiserver-0 and fail, although two others work. A command asks the world first, and so does this.
"""

from capstan.execution.context import RunContext
from capstan.execution.store_cuts import is_cut_off
from capstan.scenario.actions import ACTIONS
from capstan.scenario.model import Step
from cluster.faults.ruleset import RuleSet


def writes_objects(step: Step) -> bool:
    spec = ACTIONS[step.action]
    changes_nodes_or_pods = spec.needs_workers and (spec.is_slow or spec.is_stored)
    return spec.group == "objects" or changes_nodes_or_pods


async def avoid_silent_apiservers(context: RunContext) -> None:
    """Moves the run's client on to an apiserver that can answer a write, if there is one.

    One that was killed is no obstacle, because its machine refuses the connection at once."""
    if not context.has_apiservers:
        return
    statuses, servers = await context.world.host_statuses(), (await context.client()).servers
    rules = RuleSet(list(await context.world.rules_in_force()))
    machines = {name: statuses[name].machine for name in context.members if name in statuses}
    cut_off = {machine for member, machine in machines.items() if is_cut_off(member, machines, rules)}

    def is_silent(server: str) -> bool:
        if (status := statuses.get(server)) is None:
            return False
        return status.state == "paused" or status.machine in context.switched_off or status.machine in cut_off

    if all(map(is_silent, servers.names)):
        return
    while is_silent(servers.current):
        servers.fail_over(servers.current)
