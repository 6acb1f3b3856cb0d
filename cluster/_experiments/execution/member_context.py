"""The context through which a run observes and changes one member of its federation."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from functools import partial
from typing import Any

from cluster._base.cluster_names import in_world, seen_from
from cluster._base.spool import Spool
from cluster._experiments.execution.context import RunContext, RunEnvironment
from cluster._experiments.execution.run_log import RunLog
from cluster._experiments.history.run import EVENT_SPOOLING
from cluster._experiments.scenario.federation import member_shape
from cluster._kubernetes.topology import member_spec
from cluster._world.host import Address
from cluster._world.interface import Spec
from cluster._world.member_world import MemberWorld
from cluster._world.rpc import Rpc

_OWN_PARTS = ("_whole", "events", "gaps", "watches", "finals")


class MemberLog(RunLog):
    """Keeps what was observed in one member. Faults, phases, operations and problems are those of the whole run."""

    def __init__(self, whole: RunLog) -> None:
        self._whole = whole
        self.events, self.gaps, self.watches, self.finals = Spool(EVENT_SPOOLING), [], [], {}

    def __getattr__(self, name: str) -> Any:
        return getattr(self._whole, name)

    def __setattr__(self, name: str, value: Any) -> None:
        object.__setattr__(self if name in _OWN_PARTS else self._whole, name, value)


class MemberContext(RunContext):
    """Has the member's own names. The hub's context holds its connections, and knows which machines are off."""

    def __init__(self, hub: RunContext, name: str) -> None:
        assert hub.spec.federation is not None
        members, self._of_hub = hub.spec.federation.members, hub
        environment = environment_of(hub, name)
        spec = environment.spec or member_spec(hub.spec, members[name], environment.subnet)
        scenario = replace(hub.scenario, shape=member_shape(hub.scenario.shape, name))
        world = MemberWorld(hub.world, name)
        super().__init__(world, scenario, spec, environment, hub.seed, MemberLog(hub.log), hub.deadline)
        self.holds = hub.holds.renamed(partial(in_world, name))
        self.switched_off = {seen_from(name, machine) for machine in hub.switched_off}

    @property
    def hub(self) -> RunContext:
        return self._of_hub

    def switch(self, machines: Iterable[str], *, on: bool) -> None:
        self.hub.switch([in_world(self.cluster, machine) for machine in machines], on=on)

    def may_get_requests(self) -> bool:
        return self.hub.may_get_requests()

    def store_options(self, base: Spec) -> Spec:
        """A member's store is traced in a run, as the hub's is."""
        return super().store_options(base) if self.environment.spec is None else base

    async def connect(self, name: Address, machine: str) -> Rpc:
        return await self.hub.connect(in_world(self.cluster, name), in_world(self.cluster, machine))


def environment_of(hub: RunContext, name: str) -> RunEnvironment:
    """Returns where a member runs. Unless the hub's environment says so, its subnet follows that of the hub."""
    assert hub.spec.federation is not None
    whole, members = hub.environment, hub.spec.federation.members
    if given := whole.members.get(name):
        return replace(whole, spec=given.spec, folders=given.folders, subnet=given.subnet, members={})
    subnet = (hub.spec.subnet + list(members).index(name)) % 254 + 1
    spec = whole.spec and member_spec(hub.spec, members[name], subnet)
    return replace(whole, spec=spec, folders=None, subnet=subnet, members={})
