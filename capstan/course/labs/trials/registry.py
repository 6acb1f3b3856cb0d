"""All trials and rules that a lab.yaml can name."""

from collections.abc import Callable, Mapping

from capstan.course.labs.definition import OTHER_RULES, Lab
from capstan.course.labs.scenarios import preparing, trial
from capstan.course.labs.search import explore
from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials import (
    bounds,
    cache,
    daemonset,
    experiment,
    kv,
    lease,
    lost_nodes,
    once,
    proxy,
    replica,
    scheduler,
    shards,
    wal,
)
from capstan.course.labs.trials.raft import cases as raft_cases
from capstan.course.labs.trials.raft import member_cases, member_runs, snapshot_cases, snapshot_runs
from capstan.course.labs.trials.raft import runs as raft_runs
from cluster.base.errors import UsageError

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
    kv,
    bounds,
    snapshot_cases,
    snapshot_runs,
    member_cases,
    member_runs,
    shards,
)

TRIALS: Mapping[str, Callable[[Simulation], None]] = {n: t for module in _MODULES for n, t in module.TRIALS.items()}
RULES: Mapping[str, tuple[str, str]] = {
    OTHER_RULES: ("The rules without a row of their own hold, also those of the labs before", "the labs' texts"),
    **explore.RULES,
    **{name: rule for module in _MODULES for name, rule in module.RULES.items()},
}
"""By name: the rule, and where it is written."""


def trial_of(lab: Lab, name: str) -> Callable[[Simulation], None]:
    return trial.play if lab.scenarios else TRIALS[name]


def validate(lab: Lab) -> None:
    if lab.scenarios:
        return preparing.validate(lab)
    search = ("search", [lab.search] if lab.search else [], explore.NAMES)
    for what, names, known in (("trial", lab.trials, TRIALS), ("check", lab.checks, RULES), search):
        for name in names:
            if name not in known:
                place = str(lab.folder / "lab.yaml")
                raise UsageError(f"no {what} {name!r}", place=place, remedy=f"one of {', '.join(known)}")
