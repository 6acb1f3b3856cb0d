"""The themes of a store that runs alone."""

from __future__ import annotations

from collections.abc import Sequence
from random import Random
from typing import Any

from cluster._hunt.catalogue import Catalogue, Entry, Fault, Stage, Theme


def _crash(rng: Random, stage: Stage) -> list[Entry]:
    return [{"kill": rng.choice(["leader:store", "one of members"]), "for": round(rng.uniform(0.05, 1.5), 3)}]


def _cut(rng: Random, stage: Stage) -> list[Entry]:
    if stage["cluster.masters"] < 3:
        return []
    shape = rng.choice(["halves", "bridge", "minority-with-leader"])
    return [{"partition": {"shape": shape}, "for": round(rng.uniform(0.05, 1.5), 3)}]


def _settings(rng: Random, stage: Stage) -> dict[str, Any]:
    return {
        "cluster.masters": rng.choice((3, 3, 5)),
        "workloads": ["register"],
        "nemesis.for": round(rng.uniform(4.0, 8.0), 1),
        "nemesis.lanes": rng.choice((1, 2, 2)),
        "nemesis.calm": rng.choice((0.3, 0.8, 1.5)),
    }


def _checks(stage: Stage, entries: Sequence[Entry]) -> list[str | Entry]:
    return ["linearizable", "one-leader-per-term", "converged"]


_FAULTS = {"crash": Fault("A member is killed.", _crash), "cut": Fault("The members are divided.", _cut)}
_THEMES = {"mixed": Theme("Crashes and partitions.", {"crash": 1, "cut": 1})}
CATALOGUE = Catalogue("store", _FAULTS, _THEMES, _settings, _checks)
