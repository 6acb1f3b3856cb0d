"""Replays a cluster of `up --world sim` from shortly before the input that is left out.

The cluster's process keeps a sleeping copy of itself from before some of its bursts of changes (`server/copies.py`).
Such a copy makes the replay. Without one, this process repeats the log of inputs from the seed up to that burst.
"""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any

from capstan.simulation.actions import actions_in, first_spec
from capstan.simulation.bursts import Burst, copy_socket
from capstan.why.replay.inputs import Injected, Input, as_row, inputs_in
from capstan.why.replay.omissions import Omission
from capstan.why.replay.oracle import Replayed, Undecided, end_for
from capstan.why.situation import Question, Situation
from cluster.base.errors import UsageError
from cluster.proc.layout import Layout
from cluster.supervisor.control_protocol import call_blocking

_LONGEST_REPLAY = 24 * 3600.0


class ClusterRecording:
    def __init__(self, layout: Layout) -> None:
        """Raises UsageError if the cluster is down, or plays a scenario."""
        self._layout = layout
        self._facts = call_blocking(layout.control, "trace")
        self.inputs = inputs_in(self._facts["trace"])
        self._bursts = [Burst(*row) for row in self._facts["bursts"]]
        self._commands = [action.position for action in actions_in(layout.root)]

    def beginning_for(self, number: int, until: float) -> int:
        """A replay begins between two bursts, and before each fault whose end or whose repetitions it has to make."""
        for burst in reversed(self._bursts):
            first = self._first_of(burst)
            if first <= number and not any(_lasts_into(each, burst, until) for each in self.inputs.all[:first]):
                if burst.quiet_since < self.inputs.forgotten:
                    break
                return first
        raise Undecided("the cluster no longer has all of its inputs since then, or `up` has made this one")

    def _first_of(self, burst: Burst) -> int:
        return sum(each.time <= burst.quiet_since for each in self.inputs.all)

    def _burst_at(self, first: int) -> Burst:
        return [burst for burst in self._bursts if self._first_of(burst) == first][-1]

    def is_exact(self, first: int, omission: Omission) -> bool:
        if first_spec(self._layout.root).added:  # the user's code may have changed since
            return False
        later, position = range(first, len(self.inputs.all)), self._burst_at(first).position
        has_other_actions = sum(each >= position for each in self._commands) > len(later)
        return omission.numbers.issuperset(later) and not has_other_actions

    def replay(self, first: int, omission: Omission, questions: Sequence[Question]) -> Replayed:
        burst = self._burst_at(first)
        inputs = [each for each in omission.applied_to(self.inputs.all) if each.time > burst.quiet_since]
        order = {
            "burst": tuple(burst),
            "inputs": list(map(as_row, inputs)),
            "chances": [tuple(chance) for chance in self.inputs.chances if chance.time >= burst.time],
            "placements": self.inputs.placements,
            "questions": questions,
            "end": end_for(questions, self._facts["now"]),
        }
        answer = self._by_copy(burst, order) or self._from_seed(order)
        return Replayed(list(map(Situation.of_row, answer["situations"])), answer["failed"])

    def _by_copy(self, burst: Burst, order: Mapping[str, Any]) -> Mapping[str, Any] | None:
        for earlier in reversed(self._bursts[: self._bursts.index(burst) + 1]):
            if (path := copy_socket(self._layout, earlier)).exists():
                with suppress(UsageError):  # it has made room for a newer copy
                    answer: Mapping[str, Any] = call_blocking(path, "replay", timeout=_LONGEST_REPLAY, **order)
                    return answer
        return None

    def _from_seed(self, order: Mapping[str, Any]) -> Mapping[str, Any]:
        # A replay by a copy does without these slow imports.
        from capstan.simulation.server.simulation import Simulation
        from capstan.why.replay.in_simulation import replay_in

        simulation = Simulation(self._facts["seed"])
        with simulation.world:
            return replay_in(simulation, self._layout, 0, [], order)


def _lasts_into(each: Input, burst: Burst, until: float) -> bool:
    if not isinstance(each, Injected):
        return False
    if each.noted > burst.time:
        return True
    if each.until is None:
        return each.repeats
    return burst.quiet_since < each.until and (each.repeats or each.until <= until)
