"""All trials and rules that a lab.yaml can name."""

from __future__ import annotations

from collections.abc import Callable, Mapping

from cluster._base.errors import UsageError
from cluster._course.labs.definition import OTHER_RULES, Lab
from cluster._course.labs.search import explore
from cluster._course.labs.simulation import Simulation
from cluster._course.labs.trials import (
    cache,
    daemonset,
    experiment,
    lease,
    lost_nodes,
    once,
    proxy,
    raft_cases,
    raft_runs,
    replica,
    scheduler,
    wal,
)
from cluster._course.labs.trials import kv as _kv
from cluster._course.labs.trials import member_cases as _member_cases
from cluster._course.labs.trials import member_runs as _member_runs
from cluster._course.labs.trials import shards as _shards
from cluster._course.labs.trials import snapshot_cases as _snapshot_cases
from cluster._course.labs.trials import snapshot_runs as _snapshot_runs

_MODULES = (
    once,
    raft_cases,
    raft_runs,
    wal,
    replica,
    cache,
    daemonset,
    scheduler,
    lost_nodes,
    lease,
    proxy,
    experiment,
    _kv,
    _snapshot_cases,
    _snapshot_runs,
    _member_cases,
    _member_runs,
    _shards,
)

TRIALS: Mapping[str, Callable[[Simulation], None]] = {n: t for module in _MODULES for n, t in module.TRIALS.items()}
RULES: Mapping[str, tuple[str, str]] = {
    OTHER_RULES: ("The rules of the labs before still hold", "their texts"),
    **explore.RULES,
    **{name: rule for module in _MODULES for name, rule in module.RULES.items()},
}
"""By name: the rule, and where it is written."""


def validate(lab: Lab) -> None:
    search = ("search", [lab.search] if lab.search else [], explore.WORLDS)
    for what, names, known in (("trial", lab.trials, TRIALS), ("check", lab.checks, RULES), search):
        for name in names:
            if name not in known:
                place = str(lab.folder / "lab.yaml")
                raise UsageError(f"no {what} {name!r}", place=place, remedy=f"one of {', '.join(known)}")
