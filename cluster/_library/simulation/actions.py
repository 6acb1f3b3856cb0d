"""What its users have done to a simulated cluster, read from its log of inputs, and the scenario that does the same."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from operator import itemgetter
from pathlib import Path
from typing import Any

from cluster._base.config import ClusterSpec, stored_spec
from cluster._base.printable import printable
from cluster._library.simulation import input_log
from cluster._library.simulation.files import INPUTS, seconds_text
from cluster._world.proc.layout import Layout
from cluster._world.proc.reason_files import FAULTS, FILE_BYTES, hosts_in, read_latest
from cluster._world.wire import pack


@dataclass(frozen=True, slots=True)
class Action:
    """A fault or a write, which was carried out at the time `since`. Its command or call `began` with the same or an
    earlier one. `entry` does the same in a timeline, if one can. `ends` says that it has only ended other faults.
    A fault has `ids`, and was over at the time `ended`. A write has led to the resourceVersion `version`."""

    since: float
    began: float
    text: str
    entry: Mapping[str, Any] | None = None
    writes: bool = False
    ends: bool = False
    ids: Sequence[str] = ()
    ended: float | None = None
    version: str = ""

    def __str__(self) -> str:
        end = "" if self.ended is None else f", until {seconds_text(self.ended)}"
        return f"{seconds_text(self.since):>11}  {printable(self.text)}{end}"


def actions_in(where: Path) -> list[Action]:
    notes = read_latest(Layout.of(where).reasons, (FAULTS,), 2 * FILE_BYTES).records
    ends = {note[5].get("rule"): note[0] for note in notes if note[4] in ("heal", "expire")}
    actions = [Action(**message["action"]) for message in _messages(where, "action")]
    return sorted((_with_end(action, ends) for action in actions), key=lambda action: action.since)


def _with_end(action: Action, ends: Mapping[str, float]) -> Action:
    is_over = bool(action.ids) and all(id in ends for id in action.ids)
    return replace(action, ended=max(ends[id] for id in action.ids)) if is_over else action


def actions_since(actions: Sequence[Action], time: float) -> list[Action]:
    """Returns the later actions, and one for each later end of an earlier fault that is not among them."""
    later = [each for each in actions if each.since >= time]
    named = {each.since for each in later if each.ends}
    ends = [
        Action(each.ended, each.ended, f"end of: {each.text}", ends=True)
        for each in actions
        if each.ended is not None and each.since < time <= each.ended and each.ended not in named
    ]
    return sorted([*later, *ends], key=lambda action: action.since)


def first_spec(where: Path) -> ClusterSpec:
    """Returns the spec that the cluster began with."""
    return stored_spec(json.loads(_messages(where, "spec")[0]["data"]), place=INPUTS)


def store_leader_at(where: Path, time: float) -> str:
    """Returns the member that was elected last before that time, or "" if no record says it any more."""
    folder = Layout.of(where).reasons
    members = [host for host in hosts_in(folder) if host.startswith("store-")]
    notes = read_latest(folder, members, 2 * FILE_BYTES * len(members)).records
    elected = [note for note in notes if note[4] == "role" and note[5]["role"] == "leader" and note[0] <= time]
    return str(max(elected, key=itemgetter(0))[2]) if elected else ""


def _messages(where: Path, op: str) -> list[dict[str, Any]]:
    inputs = input_log.read(where / INPUTS, containing=pack("op") + pack(op))
    return [each.message for each in inputs if each.message["op"] == op]
