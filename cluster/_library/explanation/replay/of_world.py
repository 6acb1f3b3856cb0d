"""Replays a cluster of `Cluster.simulated`: a new world boots its spec, and gets its inputs again."""

from collections.abc import Sequence

from cluster._base.config import ClusterSpec
from cluster._experiments.execution.timer_phases import TimerPhases
from cluster._experiments.why.situation import Question
from cluster._library.connection.running_cluster import RunningCluster
from cluster._library.explanation.replay.inputs import inputs_in
from cluster._library.explanation.replay.omissions import Omission
from cluster._library.explanation.replay.oracle import Replayed, Undecided, end_for, situations_in
from cluster._library.explanation.replay.repeater import Repeater, run_until, start
from cluster._library.explanation.simulated_evidence import evidence_of_simulation
from cluster._world.sim import SimWorld


class WorldRecording:
    """This recording replays a cluster that lives in the memory of this process.

    `spec` is the one with which the cluster began."""

    def __init__(self, world: SimWorld, spec: ClusterSpec, phases: TimerPhases) -> None:
        assert world.input_trace is not None
        self.inputs = inputs_in(world.input_trace.data())
        self._seed, self._spec, self._now = world.seed, spec, world.time()
        self._phases = phases

    def beginning_for(self, number: int, until: float) -> int:
        return 0

    def is_exact(self, first: int, omission: Omission) -> bool:
        return False

    def replay(self, first: int, omission: Omission, questions: Sequence[Question]) -> Replayed:
        if self.inputs.forgotten >= 0:
            raise Undecided("the cluster has had more inputs than it keeps")
        with SimWorld(self._seed, tolerate_exits=True) as world:
            world.trace_inputs().placements.follow(self.inputs.placements)
            cluster = world.run(RunningCluster.simulated(world, self._spec, self._phases))
            cluster.context.custody = None  # the repeater ends the faults
            repeater, end = Repeater(world, cluster.context), end_for(questions, self._now)
            start(world, repeater.repeat(omission.applied_to(self.inputs.all), self.inputs.chances))
            run_until(world, lambda: end, repeater.raise_failure)
            return Replayed(situations_in(evidence_of_simulation(cluster.context), questions), repeater.failed)
