"""The context of a cluster that stands by itself, without a scenario."""

import math
from typing import TYPE_CHECKING

from capstan.execution.context import SIM, RunContext, RunEnvironment
from capstan.execution.recording.run_log import RunLog
from capstan.scenario.model import Scenario
from cluster.config.spec import ClusterSpec
from cluster.world.interface import Spec, World

if TYPE_CHECKING:
    from capstan.nemesis.actions.action import ActionResult


class StandingContext(RunContext):
    """Gives actions and conditions their world, spec and clients. Its faults have no end unless an entry gives one."""

    def __init__(self, world: World, spec: ClusterSpec, seed: int, environment: RunEnvironment = SIM) -> None:
        began = world.time()
        log = RunLog(lambda: world.time() - began)
        super().__init__(world, Scenario("", "", ""), spec, environment, seed, log, deadline=math.inf)
        self.injected: list[ActionResult] = []
        """The faults that its user has injected, if it is simulated in this process."""

    @property
    def is_shared(self) -> bool:
        return True

    def may_get_requests(self) -> bool:
        """Any scenario may be run on it later."""
        return True

    def store_options(self, base: Spec) -> Spec:
        """Leaves a member's options as they are: only the report of a run needs its trace."""
        return base
