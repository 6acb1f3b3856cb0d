"""The scenario that grows with each click."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

import yaml

from cluster._base.documents.dumper import Dumper
from cluster._base.units import format_duration
from cluster._experiments.checkers.registry import CHECKS
from cluster._experiments.scenario import reader
from cluster._experiments.scenario.model import ClusterShape
from cluster._experiments.scenario.sections import FORMAT
from cluster._experiments.scenario.writer import member_fields

LEAD_IN = 3.0
LONGEST_PAUSE = 10.0
"""Seconds. Of a longer time without a fault or a click, the rest is left out."""
NAME = "my-scenario"
_CALM = 4.0
"""Seconds without a fault before a click, in which the lead of the store can be moved."""


@dataclass(slots=True)
class Click:
    """One entry of the draft. `lasting` is as long as it was meant, and once the fault is healed, as it was.

    `entry` names masters by their roles, and `by_name` by their names. `masters` has the role of each master that
    was clicked, or "" for one without a role. `leader` led the store at that time."""

    time: float
    entry: dict[str, Any]
    text: str
    command: str
    lasting: float = 0.0
    by_name: dict[str, Any] | None = None
    masters: Mapping[str, str] = field(default_factory=dict)
    leader: str = ""


@dataclass(slots=True)
class Draft:
    """`shape`: of the cluster, with its objects, before the first click."""

    shape: ClusterShape = field(default_factory=ClusterShape)
    clicks: list[Click] = field(default_factory=list)
    checks: Sequence[str] = ("linearizable", "lost-writes", "converged")

    def begin(self, shape: ClusterShape) -> None:
        """Sets the cluster that the scenario starts from. A single member has no other to converge with."""
        self.shape = shape
        self.checks = tuple(check for check in self.checks if check != "converged" or shape.masters > 1)

    def set_checks(self, checks: Sequence[str]) -> None:
        """UsageError, and no change, if one of them cannot judge this scenario."""
        checks = tuple(dict.fromkeys(checks))
        reader.read(Draft(self.shape, self.clicks, checks).text(), NAME, None, CHECKS)
        self.checks = checks

    def timeline(self) -> tuple[list[dict[str, Any]], float]:
        """Its entries, and when the last is over."""
        entries: list[dict[str, Any]] = []
        end, leader, by_role = 0.0, "", self._has_roles()
        clicks = sorted(self.clicks, key=lambda click: click.time)
        origin = clicks[0].time - LEAD_IN if clicks else 0.0
        for click in clicks:
            origin = max(origin, click.time - end - LONGEST_PAUSE)
            at = click.time - origin
            if not by_role and click.leader not in ("", leader) and (not entries or at - end >= _CALM):
                leader = click.leader
                entries += self._make_leader(leader, at)
            end = max(end, at + click.lasting)
            lasting = {"for": _duration(click.lasting)} if click.lasting else {}
            entry = click.entry if by_role else click.by_name or click.entry
            entries.append({**entry, "at": _duration(at), **lasting})
        return entries, end

    def _has_roles(self) -> bool:
        """Returns whether each clicked master had one role throughout, which no other clicked master ever had."""
        pairs = {pair for click in self.clicks for pair in click.masters.items()}
        return len(pairs) == len({master for master, _ in pairs}) == len({role for _, role in pairs if role})

    def _make_leader(self, member: str, before: float) -> list[dict[str, Any]]:
        """Returns the entries that give a member the lead, or none in a store that cannot do that."""
        members = [f"store-{number}" for number in range(self.shape.masters)]
        if self.shape.engine != "raft" or len(members) < 3 or member not in members:
            return []
        # If the member led already, a single move would hit nothing, and that makes the verdict unknown.
        moves = ((f"one of followers:store except {member}", before - 2), (member, before - 1))
        return [{"moveLeader": to, "at": _duration(at)} for to, at in moves]

    def text(self, name: str = NAME) -> str:
        shape, (timeline, end) = self.shape, self.timeline()
        cluster = {key: getattr(shape, key) for key in ("masters", "workers", "engine", "profile", "zones", "objects")}
        if shape.members is not None:
            members = {name: member_fields(member) for name, member in shape.members.items()}
            cluster |= {"workers": (), "members": members, "failover": shape.failover}
        more = f", and {len(self.clicks) - 1} more" if len(self.clicks) > 1 else ""
        data = {
            "capstan": FORMAT,
            "name": name,
            "title": f"From the live page: {self.clicks[0].text if self.clicks else 'nothing yet'}{more}",
            "timeline": timeline,
            "duration": format_duration(math.ceil(end + LEAD_IN)),
            "checks": list(self.checks),
            "workload": [{"type": "register", "clients": max(2, shape.masters), "at": "masters"}],
            "cluster": {key: value for key, value in cluster.items() if value != ()},
        }
        return yaml.dump(data, Dumper=Dumper, sort_keys=False, allow_unicode=True, width=110)

    def shown(self) -> dict[str, Any]:
        clicks = [{"text": click.text, "command": click.command} for click in self.clicks]
        return {"clicks": clicks, "checks": self.checks, "text": self.text(), "byRole": self._has_roles()}


def _duration(seconds: float) -> str:
    return f"{max(0.1, round(seconds, 1)):g}s"
