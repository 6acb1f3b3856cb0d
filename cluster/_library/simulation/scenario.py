"""Writes the actions of a simulated cluster's users as a scenario, at the same times."""

from __future__ import annotations

import math
import os
import re
import textwrap
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

import yaml

from cluster._base.added_hosts import AddedHosts
from cluster._base.config import ClusterSpec
from cluster._base.documents.dumper import Dumper
from cluster._base.errors import UsageError
from cluster._base.printable import printable
from cluster._base.units import format_duration
from cluster._experiments.checkers.registry import CHECKS
from cluster._experiments.scenario import reader, writer
from cluster._experiments.scenario.model import ClusterShape, Scenario
from cluster._experiments.scenario.sections import FORMAT
from cluster._library.simulation.actions import Action

_SHORTEST = 0.001
_MOST_NAMED = 10


def scenario_text(
    name: str, spec: ClusterSpec, seed: int, actions: Sequence[Action], now: float, leader: str, folder: Path
) -> str:
    """Returns the text of a scenario that repeats the actions.

    `leader` led the store before the first action. Raises UsageError if a timeline can do none of the actions."""
    kept = [action for action in actions if action.entry is not None]
    if not kept:
        raise UsageError("nothing was done that a scenario could repeat", remedy="inject a fault, or apply a manifest")
    timeline = [_entry(action) for action in kept]
    names_masters = any(re.search(r"\b(store|master)-\d", str(action.entry)) for action in kept if not action.writes)
    if leader and names_masters and spec.engine == "raft" and spec.masters >= 3:
        timeline.insert(0, {"moveLeader": leader, "at": "0s", "mayMiss": True})  # a new cluster may elect another
    data = {
        "capstan": FORMAT,
        "name": name,
        "title": f"From a simulated cluster: {printable(kept[-1].text)[:200]}",
        "seed": seed,
        **({"cluster": cluster} if (cluster := _cluster(spec)) else {}),
        "timeline": timeline,
        "duration": format_duration(math.ceil(now + _SHORTEST)),
        "checks": ["faults-hit"],
    }
    reader.read(_dump(data), name, None, CHECKS)
    if spec.added:
        data["cluster"] = _cluster(
            replace(spec, added={kind: _seen_from(folder, each) for kind, each in spec.added.items()})
        )
    return _note(actions) + _dump(data)


def _dump(data: Mapping[str, Any]) -> str:
    return yaml.dump(data, Dumper=Dumper, sort_keys=False, allow_unicode=True, width=110)


def _seen_from(folder: Path, hosts: AddedHosts) -> AddedHosts:
    """Returns the hosts with a relative path, so that the scenario can be handed on together with their file."""
    return replace(hosts, run=f"{os.path.relpath(hosts.file, folder.resolve())}:{hosts.function}")


def _cluster(spec: ClusterSpec) -> dict[str, Any]:
    if spec.only:
        shape = ClusterShape("hosts", add=spec.added)
    else:
        sizes = spec.masters, spec.workers, spec.zones, spec.profile, spec.engine
        shape = ClusterShape("cluster", *sizes, addons=spec.addons, timers=spec.timers, add=spec.added)
        shape = replace(
            shape, scheduler=spec.scheduler_config or None, options=spec.store_options, replace=spec.replace
        )
        shape = replace(shape, master_nodes=spec.master_nodes, kubelet=spec.kubelet)
    fields: dict[str, Any] = writer.scenario_to_dict(Scenario("", "", "", shape=shape)).get("cluster", {})
    return fields


def _entry(action: Action) -> dict[str, Any]:
    entry = {**(action.entry or {}), "at": _duration(action.since)}
    return entry if action.ended is None else {**entry, "for": _duration(action.ended - action.since)}


def _duration(seconds: float) -> str:
    return f"{max(_SHORTEST, seconds):.3f}".rstrip("0").rstrip(".") + "s"


def _note(actions: Sequence[Action]) -> str:
    left_out = list(dict.fromkeys(each.text for each in actions if each.entry is None and not each.ends))
    if not left_out:
        return ""
    more = f", and {len(left_out) - _MOST_NAMED} more" if len(left_out) > _MOST_NAMED else ""
    sentence = f"This file leaves out: {printable('; '.join(left_out[:_MOST_NAMED]))}{more}."
    return "".join(f"# {line}\n" for line in textwrap.wrap(sentence, 108, break_on_hyphens=False))
