"""The context of a cluster that stands by itself, without a scenario."""

import math

from capstan.execution.context import SIM, RunContext, RunEnvironment
from capstan.execution.recording.run_log import RunLog
from capstan.scenario.model import Scenario
from cluster.config.spec import ClusterSpec
from cluster.world.interface import Spec, World


class StandingContext(RunContext):
    """Gives actions and conditions their world, spec and clients. Its faults have no end unless an entry gives one."""

    def __init__(self, world: World, spec: ClusterSpec, seed: int, environment: RunEnvironment = SIM) -> None:
        began = world.time()
        log = RunLog(lambda: world.time() - began)
        super().__init__(world, Scenario("", "", ""), spec, environment, seed, log, deadline=math.inf)

    @property
    def is_shared(self) -> bool:
        return True

    def may_get_requests(self) -> bool:
        """Any scenario may be run on it later."""
        return True

    def store_options(self, base: Spec) -> Spec:
        """Leaves a member's options as they are: only the report of a run needs its trace."""
        return base
