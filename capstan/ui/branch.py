"""The scenario that is the same as a simulated run up to a moment, and goes on with another strike.

Entries keep their positions, from which their random numbers come. One that is under way at that moment stays, with the
strike beside it: an `await` sends requests, so the past would be another without it.
"""

import math
from collections.abc import Sequence
from dataclasses import replace

from capstan.history.run import Run
from capstan.nemesis.timeline import BACKGROUND_ACTIONS
from capstan.scenario.model import Condition, Scenario, Step
from capstan.scenario.ranges import with_draws
from capstan.scenario.semantics import minimum_duration, walk_steps
from cluster.base.errors import UsageError

AFTERMATH = 3.0
"""Seconds that the timeline goes on after the new strike, at the least."""


def branch(scenario: Scenario, run: Run, time: float, strike: Step) -> Scenario:
    """`time`: in the run. UsageError if it is outside of the timeline."""
    if run.meta.world != "sim":
        raise UsageError("a run on processes cannot be repeated exactly", remedy="run it in the simulator")
    began, ended = run.meta.phases.get("timeline", (0.0, 0.0))
    if not began <= time < ended:
        raise UsageError(f"{time:.2f} s is outside of the timeline", remedy=f"choose {began:.2f} s to {ended:.2f} s")
    at = math.ceil((time - began) * 1000) / 1000
    scenario = with_draws(scenario, run.meta.seed)
    scenario = replace(scenario, timer_phases=run.meta.timer_phases)
    steps = _Cutter(run, began, at).cut(scenario.timeline, 0.0, (replace(strike, at=at),))
    # A run looks up what may have "changed" before each fault, also for the conditions of entries that come later.
    kept = _changes(steps)
    lost = [condition for condition in _changes(scenario.timeline) if condition not in kept]
    steps += tuple(Step("", "await", {"condition": condition}, chance=0.0) for condition in lost)
    seconds = math.ceil(max(ended - began, at + strike.lasting + AFTERMATH, minimum_duration(steps)))
    title = f"{scenario.title}; from {time:.2f} s on: {strike.action}"
    return replace(scenario, title=title, teaches="", seed=run.meta.seed, timeline=steps, seconds=float(seconds))


def same_until(one: Run, other: Run) -> float:
    """The time of the first record in which their journals differ."""
    differing = (min(a[0], b[0]) for a, b in zip(one.records, other.records, strict=False) if a != b)
    return float(next(differing, min(one.meta.seconds, other.meta.seconds)))


def _changes(steps: Sequence[Step]) -> list[Condition]:
    found = (c for step in walk_steps(steps) for c in (step.when, step.until, step.args.get("condition")))
    return [c for c in found if isinstance(c, Condition) and c.predicate.startswith("changed")]


class _Cutter:
    """Times are seconds since the timeline began."""

    def __init__(self, run: Run, began: float, at: float) -> None:
        self._at = at
        logged = [(m.time, m.place) for m in run.moments] + [(s.since, s.place) for s in run.strikes]
        self._logged = sorted((time - began, place) for time, place in logged)

    def cut(self, steps: Sequence[Step], last: float, new: tuple[Step, ...]) -> tuple[Step, ...]:
        for number, step in enumerate(steps):
            begins, ends = self._interval(step, last)
            if begins >= self._at:
                return (*steps[:number], *new)
            if ends > self._at:
                if step.action == "sequence":
                    step = replace(step, steps=self.cut(step.steps, begins, new) or (_NOTHING,))
                elif step.action == "parallel":
                    inner = ((self.cut((child,), begins, ()) or (_NOTHING,))[0] for child in step.steps)
                    step = replace(step, steps=(*inner, *new))
                elif step.action == "wait" and step.when is None:
                    return (*steps[:number], *new)
                elif new:
                    step = Step("", "parallel", steps=(step, *new))
                return (*steps[:number], step)
            last = ends
        return (*steps, *new)

    def _interval(self, step: Step, last: float) -> tuple[float, float]:
        """When it began, and when the next entry could."""
        begins = ends = last + step.after if step.at is None else max(last, step.at)
        if step.action == "wait":
            ends += float(step.args["for"])
        elif step.action == "parallel":
            ends = max(self._interval(child, begins)[1] for child in step.steps)
        elif step.action == "sequence":
            for child in step.steps:
                ends = self._interval(child, ends)[1]
        elif step.action not in BACKGROUND_ACTIONS:
            ends = next((t for t, place in self._logged if place == step.place and t >= begins - 1e-6), begins)
        if step.blocking:
            ends = max(ends, minimum_duration((step,), last))
        return begins, ends


_NOTHING = Step("", "say", {"text": "An entry of the first run is left out."})
