"""Replays a simulated run. Its timeline gives way to the inputs that it has made, at their times and on their targets.

An `await` for the effect of a fault that is left out would otherwise delay all that follows, and `leader:store` might
mean another member. The run is simulated once as it was, to learn those inputs.
"""

import asyncio
from collections.abc import Sequence
from dataclasses import replace

from capstan.execution.context import RunEnvironment
from capstan.execution.runner import Runner, run_to_end
from capstan.history.run import Run
from capstan.scenario.model import Scenario
from capstan.why.evidence import Evidence
from capstan.why.indexes.objects import Object
from capstan.why.loading import evidence_of_run, faults_of
from capstan.why.replay.inputs import Edit, Input, inputs_in, place_of
from capstan.why.replay.omissions import Omission
from capstan.why.replay.oracle import Replayed, Undecided, end_for, situations_in
from capstan.why.replay.repeater import Repeater, run_until, start
from capstan.why.situation import Question
from capstan.why.standing import noted_faults
from cluster.api import meta
from cluster.base.errors import UsageError
from cluster.sim import SimWorld


class RunRecording:
    def __init__(self, run: Run, scenario: Scenario, place: str) -> None:
        """Raises UsageError if the scenario and the seed no longer give this run."""
        self._meta, self._scenario = run.meta, scenario
        with self._new_world() as world:
            trace, runner = world.trace_inputs(), self._runner(world, scenario)
            run_to_end(world, runner)
            is_same = world.digest() == run.meta.digest
            self.inputs = inputs_in(trace.data(), clients=runner.workloads.machines)
        if run.meta.digest and not is_same:
            text = "its scenario and seed give another run now, because Capstan or a manifest has changed"
            raise UsageError(text, place=place, remedy="run the scenario again, and verify that run", status=1)
        self._began, self._ended = run.meta.phases.get("timeline", (run.meta.seconds, run.meta.seconds))
        self._first_of_timeline = sum(not self._is_of_timeline(each) for each in self.inputs.all)

    def _is_of_timeline(self, each: Input) -> bool:
        """The timeline may begin in the instant in which the scenario's last object was written."""
        return each.time > self._began or (each.time == self._began and not isinstance(each, Edit))

    def _new_world(self) -> SimWorld:
        return SimWorld(self._meta.seed, tolerate_exits=True, schedule=self._meta.schedule)

    def _runner(self, world: SimWorld, scenario: Scenario) -> Runner:
        return Runner(world, scenario, self._meta.seed, RunEnvironment(schedule=self._meta.schedule))

    def beginning_for(self, number: int, until: float) -> int:
        return self._first_of_timeline

    def is_exact(self, first: int, omission: Omission) -> bool:
        return False

    def replay(self, first: int, omission: Omission, questions: Sequence[Question]) -> Replayed:
        end = end_for(questions, self._meta.seconds)
        if any(getattr(self.inputs.all[number], "entry", True) is None for number in omission.left_out):
            raise Undecided("a replay of a run cannot leave out one of its choices")
        inputs = [each for each in omission.applied_to(self.inputs.all) if self._is_of_timeline(each)]
        inputs = [each for each in inputs if isinstance(each, Edit) or each.entry is not None]  # choices come anyway
        with self._new_world() as world:
            placements = world.trace_inputs().placements
            placements.follow(self.inputs.placements)
            runner = self._runner(world, self._with_objects(omission))
            repeater, late = Repeater(world, runner.context), 0.0

            async def timeline() -> None:
                nonlocal late
                late = world.time() - self._began if end > self._began else 0.0
                placements.follow([each for each in self.inputs.placements if each[0] >= self._began], late)
                chances = [chance for chance in self.inputs.chances if chance.time >= self._began]
                # The runner knows none of the repeated faults, so it would not wait for the recovery from them, and
                # would stop its clients and its record of the objects too early.
                runner.earliest_ends = {name: until + late for name, (_, until) in self._meta.phases.items()}
                start(world, repeater.repeat(inputs, chances, late))
                await asyncio.sleep(self._ended - self._began)

            runner.in_place_of_timeline = timeline
            start(world, runner.run())
            try:
                run_until(world, lambda: end + late, repeater.raise_failure)
            finally:
                runner.workloads.close_generators()
            if inputs and inputs[0].time <= end and "timeline" not in runner.log.phases:
                raise Undecided("the replay has not reached its steady state in time")
            return Replayed(situations_in(_evidence(world, runner), questions, late), repeater.failed)

    def _with_objects(self, omission: Omission) -> Scenario:
        """Returns the scenario without the objects and the fields that the omission takes from before its timeline."""
        objects = list(self._scenario.shape.objects)
        for change in omission.fields:
            if change.first < self._first_of_timeline:
                place = _place_among(objects, self.inputs.all[change.first])
                objects[place] = change.applied_to(objects[place])
        for number in omission.left_out:
            if number < self._first_of_timeline:
                del objects[_place_among(objects, self.inputs.all[number])]
        return replace(self._scenario, shape=replace(self._scenario.shape, objects=tuple(objects)))


def _place_among(objects: Sequence[Object], edit: Input) -> int:
    for place, obj in enumerate(objects):
        if isinstance(edit, Edit) and edit.subject.startswith(f"{obj['kind']}/"):
            name, namespace = place_of(edit)
            if meta.name_of(obj) == name and namespace in ("", meta.namespace_of(obj) or "default"):
                return place
    raise Undecided("a replay can change only the scenario's own objects, and not those of a chart or an add-on")


def _evidence(world: SimWorld, runner: Runner) -> Evidence:
    """The run's log knows only the faults of its own timeline."""
    run = runner.build_run(world.network.records, world.network.rules.counts())
    faults = noted_faults([*world.fault_notes, *evidence_of_run(run).notes])
    return replace(evidence_of_run(run), faults=faults_of(faults))
