"""Puts a simulated cluster back after a run or a strike. Such a cluster has no supervisor that would do it."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Collection, Iterator, Mapping, Sequence

from cluster._base.cluster_names import in_world
from cluster._base.errors import UsageError
from cluster._entrances.admin.simulated_clocks import SimulatedClocks
from cluster._experiments.execution.context import RunContext
from cluster._experiments.execution.nemesis.action import ActionContext, ActionResult
from cluster._experiments.scenario.actions import ACTIONS
from cluster._world.faults import Rule
from cluster._world.interface import HostStatus
from cluster._world.member_world import MemberWorld
from cluster._world.sim import SimWorld


class SimulatedCustody:
    """The `Custody` of one run or strike. `others` are the faults of the cluster's user, by the member that has them.

    What its `restart`, `resume` and `poweron` overrule comes back only if it `borrows`."""

    def __init__(
        self,
        context: RunContext,
        others: Mapping[str, Sequence[ActionResult]],
        clocks: Sequence[SimulatedClocks],
        *,
        borrows: bool,
    ) -> None:
        world = context.world.whole if isinstance(context.world, MemberWorld) else context.world
        assert isinstance(world, SimWorld)
        self._world = world
        self._cluster = context.cluster
        self._others = others
        self._borrows = borrows
        self._hosts: dict[str, HostStatus] = {}
        self._clocks = clocks
        self._rules: Sequence[Rule] = ()

    async def note_state(self) -> None:
        """Keeps the state that `put_back` returns to."""
        self._hosts = dict(await self._world.host_statuses())
        self._rules = list(await self._world.rules_in_force())

    async def carry_out(self, action: ActionContext, act: Callable[[], Awaitable[ActionResult]]) -> ActionResult:
        result = await act()
        targets, own_undo = [in_world(self._cluster, name) for name in result.targets], result.undo
        if ACTIONS[action.step.action].ends and not self._borrows:
            self._hosts = {name: status for name, status in self._hosts.items() if name not in targets}

        async def undo() -> None:
            assert own_undo is not None
            await own_undo()
            await self._hold_again(targets)

        if own_undo is not None:
            result.undo = undo
        return result

    def _in_force(self) -> Iterator[tuple[str, ActionResult]]:
        """Yields the user's faults that have not ended, as one with `lasting` may have during the run."""
        for cluster, results in self._others.items():
            yield from ((cluster, result) for result in results if result.undo is not None)

    def _held(self) -> set[str]:
        held: set[str] = set()
        for cluster, result in self._in_force():
            if not result.rules:
                held.update(in_world(cluster, name) for name in result.targets)
        return held

    async def _hold_again(self, names: Collection[str]) -> None:
        """Gives those of these hosts and machines that the user's faults hold their state from before."""
        world, statuses = self._world, await self._world.host_statuses()
        for clocks in self._clocks:
            await clocks.restore(names)
        for name in sorted(self._held().intersection(names)):
            if name not in self._hosts or name not in statuses:
                continue
            before, now = self._hosts[name].state, statuses[name].state
            if before == "down" and now != "down":
                await world.crash(name)
            elif before == "paused" and now == "running":
                await world.pause(name)

    async def put_back(self) -> Sequence[str]:
        await self._restore_rules()
        problems, held = [], self._held()
        for name, status in (await self._world.host_statuses()).items():
            if status.state == "down" and name not in held and self._hosts.get(name, status).state != "down":
                try:
                    await self._world.restart(name)
                except UsageError as error:
                    problems.append(str(error))
        await self._hold_again(held)
        return problems

    async def _restore_rules(self) -> None:
        world, wanted = self._world, {id for _, result in self._in_force() for id in result.rules}
        earlier, now = {rule.id for rule in self._rules}, {rule.id for rule in await world.rules_in_force()}
        for id in sorted(now - earlier - wanted):
            await world.heal(id)
        for rule in self._rules:
            if rule.id in wanted - now and not 0 < rule.expires <= world.time():
                await world.fault(rule, duration=rule.expires and rule.expires - world.time())
