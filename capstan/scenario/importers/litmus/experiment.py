"""One experiment of Litmus: its variables, and the forms in which its fault becomes entries of a timeline."""

import json
import math
import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from capstan.scenario.actions import FIRST
from capstan.scenario.importers.chaosmesh.faults import AT_ONCE, MeshConverter, number
from capstan.scenario.model import Condition, Step, Target
from capstan.scenario.ranges import Range
from capstan.scenario.yaml_source import YamlPart

_RECOVERY = 180.0
"""Seconds for which Litmus waits for the pods to be Ready, between two rounds."""
_NEVER_DRAW = ("pod-cpu-hog-exec", "pod-memory-hog-exec", "pod-dns-error")
"""The experiments whose programs take no range of pods, and no random SEQUENCE."""


def over_ranges(function: Callable[..., float], *values: float) -> float:
    """Applies a rising function to numbers, of which some may be ranges."""
    low = function(*(each.start if isinstance(each, Range) else each for each in values))
    high = function(*(float(each) if isinstance(each, Range) else each for each in values))
    return high if low == high else Range(low, high)


@dataclass(slots=True)
class Experiment:
    """One experiment of an engine. Its variables are taken one by one, so that the rest can be reported.

    `of_hub` has the values of those that nothing in the file sets. `ready` says that the selected pods are Ready."""

    name: str
    part: YamlPart
    mesh: MeshConverter
    variables: dict[str, YamlPart]
    of_hub: Mapping[str, str]
    targets: tuple[Target, ...] = ()
    ready: Condition | None = None
    sequences: tuple[str, ...] = ("parallel",)
    """The values of SEQUENCE among which a seed picks."""

    @property
    def draws(self) -> bool:
        return self.name not in _NEVER_DRAW

    def text(self, name: str, default: str = "") -> str:
        found = self.variables.pop(name, None)
        return (found.text or "").strip() if found is not None else self.of_hub.get(name, default)

    def choice(self, name: str, default: str, *others: str) -> str:
        """Returns which of its possible values a variable has."""
        where = self.variables.get(name, self.part)
        if (given := self.text(name, default)).lower() not in (default, *others):
            self.mesh.problem(where, f"{name} cannot be {given!r}", " or ".join((default, *others)))
        return given.lower()

    def number(self, name: str, default: int, most: int = 86400, least: int = 0) -> int:
        found = self.variables.pop(name, None)
        return int(self.of_hub.get(name, default)) if found is None else number(found, most, self.mesh, least)

    def drawn(self, name: str, default: int, most: int, least: int = 0, *, takes_zero: bool = False) -> float:
        """Returns a number, or the range LOW-HIGH. Most variables mean something else by 0, so no range has it."""
        found = self.variables.get(name)
        ends = re.fullmatch(r"(\d+)-(\d+)", (found.text or "").strip(), re.ASCII) if found else None
        if found is None or ends is None or not self.draws:
            return self.number(name, default, most, least)
        del self.variables[name]
        low = number(found.with_text(ends[1]), most, self.mesh, 0 if takes_zero else max(1, least))
        high = number(found.with_text(ends[2]), most, self.mesh, low)
        return low if low == high else Range(low, high)

    def note_overridden(self, name: str, winner: str) -> None:
        """Takes a variable that has no effect beside another, and says so if it is set."""
        if self.text(name) not in ("", "0"):
            self.mesh.notes.append(f"as in Litmus, {name} has no effect beside {winner}")

    def json(self, name: str, kind: type) -> Any:
        """Returns the list or mapping of texts that a variable holds as JSON."""
        where = self.variables.get(name, self.part)
        try:
            found = json.loads(self.text(name) or json.dumps(kind()))
        except ValueError, RecursionError:
            found = None
        values = found.values() if isinstance(found, dict) else found
        if not isinstance(found, kind) or not all(isinstance(value, str) for value in values):
            self.mesh.problem(where, f"{name} is no JSON {'list' if kind is list else 'object'} of texts")
            return kind()
        return found

    def containers(self) -> tuple[str, ...]:
        names = self.text("TARGET_CONTAINER") or FIRST
        return () if names == "all" else tuple(names.replace(",", " ").split())

    def lasting(self, action: str, args: Mapping[str, Any], seconds: int = 60) -> list[Step]:
        """Returns a fault that lasts for the experiment's duration, and the wait for its end."""
        return self._lasting(action, [args], seconds)

    def _lasting(self, action: str, choices: Sequence[Mapping[str, Any]], seconds: int) -> list[Step]:
        seconds = self.number("TOTAL_CHAOS_DURATION", seconds, least=1)

        def entries(is_serial: bool) -> list[Step]:
            faults = [[self.mesh.entry(self.part, action, args, float(seconds))] for args in choices]
            steps = [*self._one_of(faults), self.wait(seconds)]
            return [self._in_turns(steps)] if is_serial else steps

        return self._one_of([entries(each == "serial") for each in self.sequences])

    def repeated(self, action: str, args: Mapping[str, Any], seconds: int, *, same_pods: bool = False) -> list[Step]:
        """Returns the rounds of a fault. Each begins an interval after the one before, once the pods are Ready, and
        none begins after the experiment's duration."""
        seconds = self.number("TOTAL_CHAOS_DURATION", seconds, least=1)
        every = self.number("CHAOS_INTERVAL", 10, least=1)

        def when_ready(step: Step) -> Step:
            return self.mesh.changed(step, when=self.ready, within=_RECOVERY)

        def in_rounds(step: Step, pause: float) -> Step:
            if seconds <= every:
                return step
            limits = {"repeat": math.ceil(seconds / every), "repeat_for": float(seconds), "same_targets": same_pods}
            return self.mesh.changed(when_ready(step), every=pause, each_time=True, blocking=True, **limits)

        def entries(is_serial: bool) -> list[Step]:
            fault = when_ready(self.mesh.entry(self.part, action, {"targets": self.targets, **args}))
            if is_serial and not same_pods:  # each round goes through newly chosen pods
                return [in_rounds(self._in_turns([fault, self.wait(every)]), AT_ONCE)]
            steps = [in_rounds(fault, float(every)), self.wait(every)]
            return [self._in_turns(steps)] if is_serial else steps

        return self._one_of([entries(each == "serial") for each in self.sequences])

    def _in_turns(self, steps: list[Step]) -> Step:
        return self.mesh.changed(self.mesh.nested(self.part, "sequence", steps), one_by_one=True)

    def _one_of(self, choices: Sequence[list[Step]]) -> list[Step]:
        """Returns entries that carry out one of these lists, which each seed picks."""
        if len(choices) == 1:
            return choices[0]
        each = [self.mesh.nested(self.part, "sequence", steps) for steps in choices]
        return [self.mesh.changed(self.mesh.nested(self.part, "parallel", each), pick_one=True)]

    def wait(self, seconds: int) -> Step:
        return self.mesh.entry(self.part, "wait", {"for": float(seconds)})

    def on_links(self, action: str, args: Mapping[str, Any]) -> list[Step]:
        self.text("TARGET_CONTAINER")  # all containers of a pod share its network
        return self.lasting(action, {"from": self.targets, **args})

    def on_http(self, *choices: Mapping[str, Any]) -> list[Step]:
        self.text("TARGET_CONTAINER")
        port, share = self.number("TARGET_SERVICE_PORT", 80, 65535, 1), self.number("TOXICITY", 100, 100) / 100
        common = {"targets": self.targets, "port": port, "probability": share}
        return self._lasting("http", [{**common, **args} for args in choices], 60)
