"""Keeps what a timeline does to objects for a replay, which needs the same pod but none of the faults.

A state is tried on the pod as it is at the end of the run, so the changes after the record count too.
"""

from collections.abc import Sequence
from dataclasses import replace

from capstan.scenario.actions import ACTIONS
from capstan.scenario.model import Step
from capstan.scenario.semantics import walk_steps


def with_set_up(timeline: Sequence[Step], record: Step, replay: Step) -> tuple[Step, ...]:
    """Returns the timeline with the sequence `replay` in place of `record`, or only the entries of that sequence if
    nothing is set up."""
    steps = list(walk_steps(timeline))
    if not any(_changes_objects(each) and not ACTIONS[each.action].is_fault for each in steps):
        return replay.steps
    return _Rewriter(steps[steps.index(record)], replay).rewrite(timeline)


def _changes_objects(step: Step) -> bool:
    """A deletion is among these, since it may make room for another pod."""
    return ACTIONS[step.action].group == "objects"


class _Rewriter:
    def __init__(self, record: Step, replay: Step) -> None:
        self._record, self._replay = record, replay
        self._follows_fault = False
        """A condition between a fault and the next change of objects may wait for what that fault does."""

    def rewrite(self, steps: Sequence[Step]) -> tuple[Step, ...]:
        return tuple(map(self._rewritten, steps))

    def _rewritten(self, step: Step) -> Step:
        if step is self._record:
            return self._timed(self._replay, step)
        if not self._is_kept(step):
            note = self._timed(Step(step.place, "say", {"text": f"the replay leaves out `{step.action}`"}), step)
            self._follows_fault |= ACTIONS[step.action].is_fault
            return note
        kept = self._timed(step, step)
        self._follows_fault &= not _changes_objects(step)
        return replace(kept, steps=self.rewrite(step.steps), same_targets=False)

    def _is_kept(self, step: Step) -> bool:
        if step.action == "await":
            return step.args["expect"] == "yes" and not self._follows_fault
        return _changes_objects(step) or step.action in ("wait", "sequence", "parallel", "say")

    def _timed(self, step: Step, original: Step) -> Step:
        """Lets it begin when the original would, since a pod may need that time to start."""
        timed = replace(step, at=original.at, after=original.after)
        if original.when is None:
            return timed
        if self._follows_fault:
            return replace(timed, when=None, within=self._replay.within)
        return replace(timed, when=original.when, within=original.within)
