"""Words the story of a violation."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from cluster._base.printable import printable
from cluster._base.units import format_duration
from cluster._experiments.checkers.checker import Verdict
from cluster._experiments.checkers.numbers import counted
from cluster._experiments.history.bodies import as_json_data
from cluster._experiments.history.run import InjectedFault, Run
from cluster._experiments.report.story.selection import select
from cluster._experiments.report.story.steps import Sent, Step, Steps
from cluster._world.decisions import own_words
from cluster._world.decisions.values import decision_of
from cluster._world.shown_states import State
from cluster._world.state_words import brief_state, brief_value

_MOST_STEPS = 40
_MOST_LINES = 3
"""Of one step, so many arrivals, decisions and kinds of messages are worded."""
_MOST_FIELDS, _MOST_HOSTS = 10, 8
_INDENT = " " * 15
_FATES = {"loss": "lost", "delay": "delayed", "reorder": "delayed and may be overtaken", "duplicate": "repeated"}
_DISKS = {"synced": ", loses what it has not synced", "torn": ", loses a part of what it has not synced"}


class Story(NamedTuple):
    """`steps` has the lines of each numbered step. `opening` has the states before the first."""

    opening: list[str]
    steps: list[list[str]]
    closing: str

    def lines(self) -> list[str]:
        if not self.steps:
            return []
        lines = list(self.opening)
        for number, (first, *others) in enumerate(self.steps, 1):
            lines += [f"{number:>2}. {first}", *(_INDENT + line for line in others)]
        return [*lines, self.closing]


def story_of(run: Run, verdict: Verdict) -> Story:
    """Returns the story of a violated simulated run with added hosts. Secret values are masked."""
    run = run.for_showing()
    steps = Steps(run)
    told = select(run, verdict, steps)
    wording = _Wording(run, told)
    too_many = f" The first {counted(len(told) - _MOST_STEPS, 'step')} of the story too." if told[_MOST_STEPS:] else ""
    told = told[-_MOST_STEPS:]
    others = sum(step.time <= told[-1].time for step in steps.all) - len(told) if told else 0
    closing = f"The hosts made {counted(others, 'further step')} until then, which are left out.{too_many}"
    opening = _states(told[0].before) if told else []
    return Story(opening, [list(map(printable, wording.lines_of(step))) for step in told], closing)


def _states(states: Mapping[str, State]) -> list[str]:
    lines = [printable(f"    {host}: {brief_state(state)}") for host, state in states.items()]
    return ["Before the first step, the hosts show this:", *lines[:_MOST_HOSTS]] if lines else []


class _Wording:
    def __init__(self, run: Run, told: Sequence[Step]) -> None:
        self._secrets = run.secrets
        self._bodies = {(sent[2], sent[7]): packed for sent, packed in run.bodies}
        self._received = {sent for step in told for sent in step.received}

    def lines_of(self, step: Step) -> list[str]:
        lines = list(self._events(step))
        lines += [f"CHOICE: {_choice(fault)}" if "moment" in fault.args else _fault(fault) for fault in step.faults]
        return [f"{step.time:7.3f} s  {lines[0]}", *lines[1:]]

    def _events(self, step: Step) -> Iterator[str]:
        if not step.host:
            return
        if step.is_start:
            yield f"{step.host} starts"
        elif not step.received:
            yield f"{step.host} wakes up"
        for sent in step.received[:_MOST_LINES]:
            age = step.time - sent.time
            late = f", sent {_duration(age)} ago" if step.has_late_message and age > 0.003 else ""
            yield f"{step.host} gets {self._message(sent)} from {sent.sender}{late}"
        if step.changes:
            yield ", ".join(f"{name}: {_change(old, new)}" for name, (old, new) in step.changes.items())
        for note in step.decisions[-_MOST_LINES:]:
            yield own_words.sentence(decision_of(note[5]))
        yield from self._sendings(step)

    def _sendings(self, step: Step) -> Iterator[str]:
        """Prefers the messages that are lost, or that a later step gets."""
        receivers: dict[str, list[str]] = {}
        for sent in sorted(step.sent, key=lambda sent: not (sent.is_lost or sent in self._received)):
            receivers.setdefault(self._message(sent), []).append(sent.receiver + (" (lost)" if sent.is_lost else ""))
        for message, names in list(receivers.items())[:_MOST_LINES]:
            yield f"sends {message} to {', '.join(sorted(names)[:_MOST_HOSTS])}"
        if len(receivers) > _MOST_LINES:
            yield f"sends {counted(len(receivers) - _MOST_LINES, 'other message')}"

    def _message(self, sent: Sent) -> str:
        packed = self._bodies.get((sent.sender, sent.id))
        body = None if packed is None else as_json_data(packed)
        if self._secrets is not None:
            body = self._secrets.in_own_body(body)
        return sent.kind if body is None else f"{sent.kind} {_body(body)}"


def _body(body: Any) -> str:
    if not isinstance(body, dict):
        return brief_value(body)
    fields = [f"{name}: {brief_value(value)}" for name, value in list(body.items())[:_MOST_FIELDS]]
    if len(body) > _MOST_FIELDS:
        fields.append(f"({len(body) - _MOST_FIELDS} more)")
    return f"{{{', '.join(fields)}}}"


def _change(old: Any, new: Any) -> str:
    """Words only the part of a list or a dict that differs."""
    if isinstance(old, list) and isinstance(new, list) and old and new:
        same = next((at for at, pair in enumerate(zip(old, new, strict=False)) if pair[0] != pair[1]), None)
        if same is None and len(new) > len(old):
            return f"adds {brief_value(new[len(old) :])} at {len(old)}"
        start = min(len(old), len(new)) if same is None else same
        return f"from {start} on {brief_value(old[start:])} -> {brief_value(new[start:])}"
    if isinstance(old, dict) and isinstance(new, dict) and old and new:
        keys = [key for key in {**old, **new} if key not in old or key not in new or old[key] != new[key]]
        old, new = ({key: each[key] for key in keys if key in each} for each in (old, new))
    return f"{brief_value(old)} -> {brief_value(new)}"


def _duration(seconds: float) -> str:
    return format_duration(round(seconds, 3)) if seconds >= 0.0005 else "no time"


def _fault(fault: InjectedFault) -> str:
    return f"FAULT: {fault.text or fault.name}{_lasting(fault, ', for {}')}"


def _lasting(fault: InjectedFault, form: str, otherwise: str = "") -> str:
    return otherwise if fault.until is None else form.format(_duration(fault.until - fault.since))


def _choice(fault: InjectedFault) -> str:
    hosts = ", ".join(fault.targets)
    if fault.action == "kill":
        when = " just before a sync" if fault.args["event"] == "sync" else ""
        disk = _DISKS.get(fault.args["disk"], "")
        return f"{hosts} crashes{when}{disk}{_lasting(fault, ', and starts again after {}')}"
    if fault.action == "pause":
        return f"{hosts} stands still {_lasting(fault, 'for {}', 'from now on')}"
    if fault.action == "isolate":
        return f"{hosts} is cut off {_lasting(fault, 'for {}', 'from now on')}"
    if fault.action == "clockJump":
        by = fault.args["by"]
        return f"the clocks of {hosts} jump ahead " + (f"by {_duration(by)}" if by else "to its next timeout")
    fate = _FATES[fault.action]
    if "messages" in fault.args:
        return f"{_lasting(fault, 'for {}', 'from now on')}, {fault.args['messages']} are {fate}"
    length = "" if fault.action == "loss" else _lasting(fault, ", by {}")
    return f"its {fault.args['kinds'][0]} to {fault.targets[1]} is {fate}{length}"
