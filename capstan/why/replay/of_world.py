"""Replays a cluster of `Cluster.simulated`: a new world boots its spec, and gets its inputs again."""

from collections.abc import Sequence

from capstan.connection import opening
from capstan.execution.timer_phases import TimerPhases
from capstan.why.gathering.simulated_evidence import evidence_of_simulation
from capstan.why.replay.inputs import inputs_in
from capstan.why.replay.omissions import Omission
from capstan.why.replay.oracle import Replayed, Undecided, end_for, situations_in
from capstan.why.replay.repeater import Repeater, run_until, start
from capstan.why.situation import Question
from cluster.config.spec import ClusterSpec
from cluster.sim import SimWorld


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
            cluster = world.run(opening.simulated(world, self._spec, self._phases))
            cluster.context.custody = None  # the repeater ends the faults
            repeater, end = Repeater(world, cluster.context), end_for(questions, self._now)
            start(world, repeater.repeat(omission.applied_to(self.inputs.all), self.inputs.chances))
            run_until(world, lambda: end, repeater.raise_failure)
            return Replayed(situations_in(evidence_of_simulation(cluster.context), questions), repeater.failed)
