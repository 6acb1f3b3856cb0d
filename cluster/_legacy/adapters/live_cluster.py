"""A running cluster as the actions of a timeline see it: `kill`, `partition` and `strike` carry out the same entries.

`strike` undoes what it did when it ends. The other commands leave it in force: a process stays dead until `restart`, a
partition stays until `heal`, or ends by itself after `--for`.
"""

import os
import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from random import Random
from typing import TYPE_CHECKING, Any

from cluster._experiments.execution.context import OBSERVER, RunContext, RunEnvironment
from cluster._experiments.execution.nemesis.action import ActionContext
from cluster._experiments.execution.nemesis.registry import ACTION_FUNCTIONS
from cluster._experiments.execution.observer import Observer
from cluster._experiments.execution.run_log import RunLog
from cluster._experiments.execution.targets import TargetResolver
from cluster._experiments.scenario.model import Scenario, Step
from cluster._kubernetes.client.client import Client
from cluster._library.connection.session import CLIENT_MACHINE, Session
from cluster._world.faults import Rule
from cluster._world.host import Address
from cluster._world.rpc import Rpc

if TYPE_CHECKING:
    from store.engines import Store


class CommandContext(RunContext):
    """The context of one command: its clients are those of the command's session."""

    def __init__(self, session: Session, scenario: Scenario, seed: int) -> None:
        world = session.world
        began = world.time()
        log = RunLog(lambda: world.time() - began)
        super().__init__(world, scenario, session.spec, RunEnvironment("proc", session.spec), seed, log)
        self._session = session

    async def connect(self, name: Address, machine: str) -> Rpc:
        """Several commands may do so at a time."""
        return await super().connect(f"{name}-{os.getpid()}", CLIENT_MACHINE if machine == OBSERVER else machine)

    async def client(self) -> Client:
        return await self._session.client()

    async def store(self) -> Store:
        return await self._session.store()


@dataclass(slots=True)
class PermanentAction(ActionContext):
    """An action that nothing undoes. `rules`: what it has installed, by id; `seconds`: how long that took."""

    rules: dict[str, Rule] = field(default_factory=dict)
    seconds: float = 0.0

    async def install_rules(self, rules: Sequence[Rule], *, longer: float = 0.0) -> tuple[str, ...]:
        begin = time.monotonic()
        ids = await self.context.world.faults(rules, duration=self.step.lasting and self.step.lasting + longer)
        self.seconds += time.monotonic() - begin
        self.rules.update(zip(ids, rules, strict=True))
        return tuple(ids)

    async def any_machine(self) -> tuple[str, ...]:
        """No restriction: links of clients outside of the cluster are affected too."""
        return ()


class LiveCluster:
    """`command`: the name of the command, which errors begin with."""

    def __init__(self, session: Session, command: str) -> None:
        self.session = session
        self.rng = Random()
        self._command = command
        self._context = CommandContext(session, Scenario(command, command, command), 0)
        self._observer = Observer(self._context)
        self.resolver = TargetResolver(self._observer)

    async def run(self, action: str, args: Mapping[str, Any], lasting: float = 0.0) -> PermanentAction:
        """Carry out one entry of a timeline: `args` are the fields of the action."""
        step = Step(self._command, action, args, lasting=lasting)
        act = PermanentAction(self._context, self.resolver, self._observer, step, self.rng)
        await ACTION_FUNCTIONS[action](act)
        return act
