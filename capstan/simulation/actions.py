"""What its users have done to a simulated cluster, read from its log of inputs, and the scenario that does the same."""

import json
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from operator import itemgetter
from pathlib import Path
from typing import Any

from capstan.simulation import input_log
from capstan.simulation.commands import Cut
from capstan.simulation.files import INPUTS, seconds_text
from cluster.base.printable import printable
from cluster.config.spec import ClusterSpec, stored_spec
from cluster.journal.reasons import STRUCK, UNDONE
from cluster.journal.records import Record
from cluster.proc.layout import Layout
from cluster.proc.reason_files import FAULTS, FILE_BYTES, hosts_in, read_latest
from cluster.world.choices import Choice


@dataclass(frozen=True, slots=True)
class Action:
    """A fault or a write, which was carried out at the time `since`. Its command or call `began` with the same or an
    earlier one. `entry` does the same in a timeline, if one can. `ends` says that it has only ended other faults.
    A fault has `ids`, and was over at the time `ended`. A write has led to the resourceVersion `version`.

    `names` are the hosts and machines that it has struck, added or removed. `overrules` has the IDs of the faults that
    it has ended, and `partly_ended` says that only some of its own `ids` are over. The log gives it two numbers: the
    `position` of its note, and that of its `command`, counted from 1. One that `is_choice` has no entry."""

    since: float
    began: float
    text: str
    entry: Mapping[str, Any] | None = None
    writes: bool = False
    ends: bool = False
    ids: Sequence[str] = ()
    ended: float | None = None
    version: str = ""
    names: Sequence[str] = ()
    overrules: Sequence[str] = ()
    partly_ended: bool = False
    position: int = 0
    command: int = 0
    is_choice: bool = False

    def __str__(self) -> str:
        end = "" if self.ended is None else f", until {seconds_text(self.ended)}"
        return f"{seconds_text(self.since):>11}  {printable(self.text)}{end}"


def actions_in(where: Path) -> list[Action]:
    notes = read_latest(Layout.of(where).reasons, (FAULTS,), 2 * FILE_BYTES).records
    ends = {note[5].get("rule"): note[0] for note in notes if note[4] in ("heal", "expire")}
    ends = _with_ends_of_spent_rules(ends, notes)
    numbers: dict[object, int] = {}
    actions = []
    for position, entry in input_log.with_operation(where / INPUTS, "action", input_log.CHOOSE):
        command = numbers.setdefault(entry.message.get("command", position), len(numbers) + 1)
        actions.append(_with_end(Action(**_fields(entry), position=position, command=command), ends))
    return sorted(actions, key=lambda action: action.since)


def _fields(entry: input_log.Input) -> Mapping[str, Any]:
    if entry.message["op"] != input_log.CHOOSE:
        return dict(entry.message["action"])
    text = Choice.from_row(entry.message["choice"]).sentence()
    return {"since": entry.time, "began": entry.time, "text": text, "is_choice": True}


def _with_ends_of_spent_rules(ends: Mapping[str, float], notes: Sequence[Record]) -> dict[str, float]:
    """The rule of a `killAfter` ends when it strikes. The fault goes on until it is undone, which boots the host."""
    undone = {(note[5]["name"], note[5]["since"]): note[0] for note in notes if note[4] == UNDONE}
    corrected = dict(ends)
    armed_kills = [note[5] for note in notes if note[4] == STRUCK and note[5]["action"] == "killAfter"]
    for fault in armed_kills:
        time = undone.get((fault["name"], fault["since"]))
        for rule in fault["rules"]:
            if time is None:
                corrected.pop(rule, None)
            else:
                corrected[rule] = time
    return corrected


def _with_end(action: Action, ends: Mapping[str, float]) -> Action:
    times = [ends[id] for id in action.ids if id in ends]
    if times and len(times) == len(action.ids):
        return replace(action, ended=max(times))
    return replace(action, partly_ended=bool(times))


def log_lines(actions: Sequence[Action]) -> list[str]:
    """Returns a line for each action. Those after the first of a command begin with "and"."""
    lines, before = [], 0
    for action in actions:
        goes_on = action.command == before != 0
        lines.append(str(replace(action, text=f"and {action.text}") if goes_on else action))
        before = action.command
    return lines


def actions_since(actions: Sequence[Action], cut: Cut, over: Collection[int] = ()) -> list[Action]:
    """Returns the later actions, and one for each later end of an earlier fault that is not among them.

    An end has no position. So for the very time of the cut, `over` has those of the faults that had ended before it."""
    later = [each for each in actions if each.position >= cut.position]
    named = {each.since for each in later if each.ends}
    ends = []
    for each in actions:
        if each.ended is None or each.position >= cut.position or each.position in over:
            continue
        if each.ended >= cut.time and each.ended not in named:
            ends.append(Action(each.ended, each.ended, f"end of: {each.text}", ends=True))
    return sorted([*later, *ends], key=lambda action: action.since)


def first_spec(where: Path) -> ClusterSpec:
    """Returns the spec that the cluster began with."""
    _, first = next(input_log.with_operation(where / INPUTS, "spec"))
    return stored_spec(json.loads(first.message["data"]), place=INPUTS)


def spec_before(where: Path, position: int) -> ClusterSpec:
    """Returns the spec that the cluster had after so many inputs."""
    specs = [entry for number, entry in input_log.with_operation(where / INPUTS, "spec") if number < position]
    return stored_spec(json.loads(specs[-1].message["data"]), place=INPUTS)


def store_leader_at(where: Path, time: float) -> str:
    """Returns the member that was elected last before that time, or "" if no record says it any more."""
    folder = Layout.of(where).reasons
    members = [host for host in hosts_in(folder) if host.startswith("store-")]
    notes = read_latest(folder, members, 2 * FILE_BYTES * len(members)).records
    elected = [note for note in notes if note[4] == "role" and note[5]["role"] == "leader" and note[0] <= time]
    return str(max(elected, key=itemgetter(0))[2]) if elected else ""
