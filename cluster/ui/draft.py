"""The scenario that grows with each click."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any

import yaml

from cluster.checkers.registry import CHECKS
from cluster.documents.dumper import Dumper
from cluster.scenario import reader
from cluster.scenario.model import ClusterShape
from cluster.scenario.sections import FORMAT
from cluster.units import format_duration

LEAD_IN = 3.0
LONGEST_PAUSE = 10.0
"""Seconds. Of a longer time without a fault or a click, the rest is left out."""
NAME = "my-scenario"


@dataclass(slots=True)
class Click:
    """`lasting`: as it was meant, and once the fault is healed, as it was."""

    time: float
    entry: dict[str, Any]
    text: str
    command: str
    lasting: float = 0.0


@dataclass(slots=True)
class Draft:
    """`shape`: of the cluster, with its objects, before the first click."""

    shape: ClusterShape = field(default_factory=ClusterShape)
    clicks: list[Click] = field(default_factory=list)
    checks: Sequence[str] = ("linearizable", "lost-writes", "converged")

    def set_checks(self, checks: Sequence[str]) -> None:
        """UsageError, and no change, if one of them cannot judge this scenario."""
        checks = tuple(dict.fromkeys(checks))
        reader.read(Draft(self.shape, self.clicks, checks).text(), NAME, None, CHECKS)
        self.checks = checks

    def timeline(self) -> tuple[list[dict[str, Any]], float]:
        """Its entries, and when the last is over."""
        entries, end = [], 0.0
        clicks = sorted(self.clicks, key=lambda click: click.time)
        origin = clicks[0].time - LEAD_IN if clicks else 0.0
        for click in clicks:
            origin = max(origin, click.time - end - LONGEST_PAUSE)
            at = click.time - origin
            end = max(end, at + click.lasting)
            lasting = {"for": _duration(click.lasting)} if click.lasting else {}
            entries.append({**click.entry, "at": _duration(at), **lasting})
        return entries, end

    def text(self, name: str = NAME) -> str:
        shape, (timeline, end) = self.shape, self.timeline()
        cluster = {key: getattr(shape, key) for key in ("masters", "workers", "engine", "profile", "zones", "objects")}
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
        return {"clicks": clicks, "checks": self.checks, "text": self.text()}


def _duration(seconds: float) -> str:
    return f"{max(0.1, round(seconds, 1)):g}s"
